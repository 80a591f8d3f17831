/*
 * Budgets and caps, for whoever looks.
 *
 * What is spent counts what has not failed: what is under way, too. Whose a budget is, its opener
 * says; one whose opener is forgotten is shown only to those who see every account.
 */
#include "admin/api/api.h"

#include "config/settings.h"
#include "core/command/money.h"
#include "gate/message/caps.h"
#include "gate/message/query.h"
#include "gate/project/project.h"
#include "gate/view/operation_json.h"

static void write_opener(struct json_writer *json, const struct store_budget *budget)
{
	static const struct operation_id nobody;

	json_name(json, "opener");
	if (memcmp(&budget->opener, &nobody, sizeof(nobody)) == 0) {
		json_null(json);
		return;
	}
	json_open_object(json);
	operation_id_json(json, "id", &budget->opener);
	json_pair(json, "account", budget->account);
	json_pair(json, "action", budget->action);
	json_pair(json, "reference", budget->reference);
	json_close_object(json);
}

static void write_text(struct json_writer *json, const char *name, int64_t amount, int digits)
{
	char text[MONEY_TEXT];

	money_format(amount, digits, text);
	json_put_c_text(json, name, text);
}

/* The first settings that declare its opener, or else the gateway's. */
static const struct settings *settings_for(const struct gate *gate,
					   const struct store_budget *budget)
{
	const struct settings *settings = NULL;

	while ((settings = gate_next_settings(gate, settings))) {
		if (settings_action(settings, budget->action))
			return settings;
	}
	return gate_settings(gate);
}

/* A budget can outlive its opener. Its upstream is then known only if no other opens budgets. */
static const struct currency_digits *digits_of(const struct settings *settings,
					       const struct store_budget *budget)
{
	const struct action *opener = settings_action(settings, budget->action);

	if (opener)
		return &opener->currency_digits;
	for (size_t i = 0; i < settings->action_count; i++) {
		const struct action *action = &settings->actions[i];

		if (!action->opens_budget.is_declared)
			continue;
		if (opener && opener->upstream != action->upstream)
			return NULL;
		opener = action;
	}
	return opener ? &opener->currency_digits : NULL;
}

/* In minor units for programs, as `text` for people. */
static void write_amounts(struct json_writer *json, const struct settings *settings,
			  const struct store_budget *budget)
{
	int digits = money_digits(digits_of(settings, budget), str_from(budget->currency));
	int64_t left = budget->total - budget->used;

	json_put_c_text(json, "currency", budget->currency);
	json_put_integer(json, "opened", budget->total);
	json_put_integer(json, "used", budget->used);
	json_put_integer(json, "left", left);
	json_put_object(json, "text");
	write_text(json, "opened", budget->total, digits);
	write_text(json, "used", budget->used, digits);
	write_text(json, "left", left, digits);
	json_close_object(json);
}

/* "forever" was counted from the day that it was opened: nothing else reaches so far. */
static bool is_for_good(const struct store_budget *budget)
{
	return budget->until_ms >= SETTINGS_FOREVER_MS;
}

static void write_budget(struct json_writer *json, const struct settings *settings,
			 const struct store_budget *budget)
{
	json_open_object(json);
	write_opener(json, budget);
	write_amounts(json, settings, budget);
	api_put_time(json, "until", is_for_good(budget) ? 0 : budget->until_ms);
	json_close_object(json);
}

/* With the limit that applies now. The file of a run that has ended is not known. */
static void write_cap(struct json_writer *json, const struct gate *gate, struct store_cap use)
{
	const struct settings *settings =
		gate_settings_of(gate, &(struct store_operation){.upstream = use.upstream});
	const struct cap *cap = cap_find(settings_action(settings, use.action), &use.cap);
	int64_t stored_limit = use.cap.limit;

	if (!cap)
		cap = cap_find(settings_action(gate_settings(gate), use.action), &use.cap);
	if (cap)
		use.cap = *cap;
	else if (settings != gate->no_settings)
		return;
	json_open_object(json);
	cap_write_json(json, &use);
	json_put_boolean(json, "refused", use.has_refused);
	json_put_boolean(json, "full",
			 use.used >= use.cap.limit ||
				 (use.is_as_refused && use.cap.limit <= stored_limit));
	json_close_object(json);
}

static void listed(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	const struct gate *gate = call->admin->gate;
	struct json_writer *json = &call->json;
	bool is_caps = command->kind == STORE_CAPS;

	if (api_failed(call, NULL))
		return;
	json_open_object(json);
	json_put_array(json, is_caps ? "caps" : "budgets");
	for (size_t i = 0; is_caps && i < command->caps.count; i++)
		write_cap(json, gate, command->caps.caps[i]);
	for (size_t i = 0; !is_caps && i < command->budgets.budget_count; i++)
		write_budget(json, settings_for(gate, &command->budgets.budgets[i]),
			     &command->budgets.budgets[i]);
	json_close_array(json);
	list_next_json(json, command->page.has_more ? &command->page.next_before : NULL, "");
	api_end_object(call);
}

static const char *read_parameter(void *state, struct str name, struct str value)
{
	struct store_command *command = state;

	if (str_equal(name, STR("limit")))
		return query_limit(value, &command->page.limit);
	if (!str_equal(name, STR("cursor")))
		return "The supported query parameters are limit and cursor.";
	return operation_id_read(value, &command->page.before)
		       ? NULL
		       : "cursor must be the `next` value of an earlier page.";
}

void api_list_limits(struct api_call *call)
{
	const char *wrong;

	call->command = (struct store_command){
		.kind = (enum store_kind)call->endpoint->kind,
		.page.limit = STORE_LIST_MAX,
		.page.filter_account = api_scope(call),
	};
	wrong = query_read_all(call->exchange->request.parts.query, &call->exchange->mem,
			       read_parameter, &call->command);
	if (wrong)
		api_problem(call, PROBLEM_QUERY_MALFORMED, wrong);
	else
		api_ask(call, listed);
}
