/* Resolves an action's caps, and rejects those that could not hold. */
#include "config/check/check_part.h"

#include "base/err.h"
#include "core/command/cap.h"
#include "core/command/money.h"

#define BOTH_FORMS                                                                                 \
	"write {writes: 100, per: hour} or {amount: FIELD, max: 500000, currency: EUR, per: day}"

static int reject(struct reading *reading, const struct cap_draft *item, const char *what,
		  const char *fix)
{
	report_add(reading->report, item->map->place, fix, "a cap %s", what);
	return PART_WRONG;
}

static int resolve_amount(struct reading *reading, const struct action_draft *draft,
			  const struct cap_draft *item, struct cap *cap)
{
	struct naming naming = {reading, draft, "a cap", item->amount, item->map->place};
	struct str currency;
	int r;

	if (!item->max || !json_number_to_i64(item->max, &cap->limit) || cap->limit < 1 ||
	    str_contains(node_at(item->map, "max")->text, STR(".")))
		return reject(reading, item, "on an amount needs a positive whole number in `max`",
			      "give it in minor units, such as 500000 for 5000.00 EUR");
	if (!draft->action.has_fields)
		return reject(
			reading, item, "on an amount needs a declared money field",
			"declare it in `fields` with the API's `unit` and `currency`, as under "
			"\"Caps\" in docs/guide/actions.md");
	r = draft_knows_fields(draft) ? naming_take(&naming) : PART_WRONG;
	if (r != 0)
		return r;
	if (!naming.field || naming.field->type != FIELD_MONEY)
		return reject(reading, item, "has an `amount` that is not a money field",
			      "use a field of type money");
	if (naming.field->lacks_unit)
		return reject(reading, item, "reads a money field that has no `unit`", MEND_UNIT);
	if (naming.field->is_secret)
		return reject(reading, item, "reports what is used, so its amount cannot be secret",
			      "remove secret from the field, or remove the cap");
	currency = item->currency.len ? item->currency : naming.field->currency;
	cap->digits = money_digits(&draft->action.currency_digits, currency);
	if (cap->digits < 0 || currency.len != sizeof(cap->currency) - 1)
		return reject(reading, item, "on an amount needs a known `currency`",
			      "use an ISO 4217 code, such as EUR");
	if (naming.field->currency.len && !str_equal_nocase(currency, naming.field->currency))
		return reject(reading, item, "has a different currency from its field",
			      "use the field's currency");
	for (size_t i = 0; i < currency.len; i++)
		cap->currency[i] = (char)(ascii_lower(currency.at[i]) - 'a' + 'A');
	cap->amount = naming.part.pointer;
	return 0;
}

/* 0; PART_WRONG: reported; FAIL_MEMORY. */
static int resolve(struct reading *reading, const struct action_draft *draft,
		   const struct cap_draft *item, struct cap *cap)
{
	int r;

	*cap = (struct cap){.period = (enum cap_period)item->per, .limit = item->writes};
	if (!node_at(item->map, "per"))
		return reject(reading, item, "has no `per`", "add per: minute, hour or day");
	if (item->writes && (item->amount.len || item->max || item->currency.len))
		return reject(reading, item, "limits either writes or an amount", BOTH_FORMS);
	if (!item->writes && !item->amount.len)
		return reject(reading, item, "has neither `writes` nor `amount`", BOTH_FORMS);
	r = item->writes ? 0 : resolve_amount(reading, draft, item, cap);
	if (r == 0 && cap_find(&draft->action, cap))
		return reject(reading, item, "repeats the period and unit of an earlier one",
			      "keep one count, and one amount in each currency, for each period");
	return r;
}

int check_caps(struct reading *reading, struct action_draft *draft)
{
	const struct cap_list *list = &draft->rules.caps;
	struct action *action = &draft->action;
	struct cap *caps = arena_alloc(&reading->settings->mem, list->count * sizeof(*caps));
	int r = caps ? 0 : fail(FAIL_MEMORY);

	if (reading->settings->accounts.from == SETTINGS_ACCOUNTS_CREDENTIAL)
		report_add(reading->report, draft_place(draft, "caps"),
			   "use accounts.from: key, jwt or header",
			   "caps cannot be combined with accounts.from: credential, where each new "
			   "token would reset them");
	action->caps = caps;
	for (size_t i = 0; r >= 0 && i < list->count; i++) {
		r = resolve(reading, draft, &list->items[i], &caps[action->cap_count]);
		action->cap_count += r == 0;
	}
	return r < 0 ? r : 0;
}
