/* Reads what a request takes from its action's caps (see cap.h). */
#include "core/command/cap.h"

#include "base/err.h"
#include "core/command/money.h"

#include <stdio.h>

static bool lists_currency(const struct action *action, struct str field, struct str currency)
{
	for (size_t i = 0; i < action->cap_count; i++) {
		if (str_equal(action->caps[i].amount, field) &&
		    str_equal(str_from(action->caps[i].currency), currency))
			return true;
	}
	return false;
}

static enum cap_fault read_amount(const struct action *action, const struct cap *cap,
				  const struct json_value *command, int64_t *out_amount)
{
	const struct json_value *money = command ? json_at(command, cap->amount) : NULL;
	const struct json_value *units = money ? json_member(money, STR("minor_units")) : NULL;
	struct str currency;
	int64_t amount;

	if (!units || units->type != JSON_NUMBER || !json_number_to_i64(&units->number, &amount))
		return CAP_NO_AMOUNT;
	if (amount < 0)
		return CAP_NEGATIVE;
	currency = json_member_str(money, "currency");
	if (!str_equal(currency, str_from(cap->currency)))
		return lists_currency(action, cap->amount, currency) ? CAP_FITS
								     : CAP_OTHER_CURRENCY;
	*out_amount = amount;
	return amount > cap->limit ? CAP_ABOVE_MAX : CAP_FITS;
}

int cap_request_of(const struct action *action, const struct json_value *command, struct arena *mem,
		   const struct cap_request **out_request)
{
	struct cap_request *request;

	*out_request = NULL;
	if (!action || !action->cap_count)
		return 0;
	request = arena_zalloc(mem, sizeof(*request));
	if (!request)
		return FAIL_MEMORY;
	request->action = arena_str(mem, action->name);
	request->caps = arena_alloc(mem, action->cap_count * sizeof(*request->caps));
	if (!request->action.at || !request->caps)
		return FAIL_MEMORY;
	request->count = action->cap_count;
	for (size_t i = 0; i < request->count; i++) {
		const struct cap *cap = &action->caps[i];

		request->caps[i] = *cap;
		request->caps[i].amount = STR("");
		request->amounts[i] = cap->amount.len ? -1 : 1;
		if (!cap->amount.len || request->fault)
			continue;
		request->fault = read_amount(action, cap, command, &request->amounts[i]);
		request->faulty = i;
	}
	*out_request = request;
	return 0;
}

const struct cap *cap_find(const struct action *action, const struct cap *like)
{
	for (size_t i = 0; action && i < action->cap_count; i++) {
		if (action->caps[i].period == like->period &&
		    strcmp(action->caps[i].currency, like->currency) == 0)
			return &action->caps[i];
	}
	return NULL;
}

int64_t cap_period_end(enum cap_period period, int64_t now_ms)
{
	static const int64_t lengths_ms[] = {60000, 3600000, 86400000};

	return (now_ms / lengths_ms[period] + 1) * lengths_ms[period];
}

const char *cap_period_name(enum cap_period period)
{
	static const char *const names[] = {"minute", "hour", "day"};

	return names[period];
}

const char *cap_describe(const struct cap *cap, char out[CAP_TEXT])
{
	const char *writes = cap->limit == 1 ? "write" : "writes";
	char limit[MONEY_TEXT];

	money_format(cap->limit, cap->digits, limit);
	snprintf(out, CAP_TEXT, "%s %s per %s", limit, cap->currency[0] ? cap->currency : writes,
		 cap_period_name(cap->period));
	return out;
}
