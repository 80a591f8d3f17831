/* Writes an operation's replays, refusals and duplicates (see repeats_json.h). */
#include "gate/view/repeats_json.h"

#include "gate/view/operation_json.h"

static void write_task_requests(struct json_writer *json, const struct store_repeats *repeats)
{
	json_put_array(json, "task_requests");
	for (size_t i = 0; i < repeats->request_count; i++) {
		json_open_object(json);
		json_pair(json, "run", repeats->requests[i].run);
		json_put_time(json, "at", repeats->requests[i].at_ms);
		json_pair(json, "outcome", str_from(outcome_name(repeats->requests[i].outcome)));
		json_close_object(json);
	}
	json_close_array(json);
}

static void write_refusals(struct json_writer *json, const struct store_repeats *repeats)
{
	json_put_array(json, "refusals");
	for (size_t i = 0; i < repeats->refusal_count; i++) {
		const struct store_refusal *refusal = &repeats->refusals[i];

		json_open_object(json);
		json_pair(json, "outcome", str_from(outcome_name(refusal->outcome)));
		json_put_text(json, "problem", refusal->problem);
		json_put_text(json, "differs_in", refusal->differs_in);
		json_put_integer(json, "count", refusal->count);
		json_put_time(json, "at", refusal->at_ms);
		json_close_object(json);
	}
	json_close_array(json);
}

void repeats_members_json(struct json_writer *json, const struct store_repeats *repeats)
{
	json_name(json, "replays"); /* op explain adds its own "replayed" */
	json_integer(json, repeats->replayed);
	json_put_integer(json, "held", repeats->held);
	json_put_integer(json, "refused", repeats->refused);
	if (repeats->refused)
		write_refusals(json, repeats);
	json_put_array(json, "executed_twice");
	for (size_t i = 0; i < repeats->duplicate_count; i++)
		operation_id_json(json, NULL, &repeats->duplicates[i]);
	json_close_array(json);
	if (repeats->spans_accounts)
		json_put_boolean(json, "credential_differs", true);
	if (repeats->is_idempotent)
		json_put_boolean(json, "idempotent", true);
	if (repeats->request_count)
		write_task_requests(json, repeats);
	if (!repeats->allowed_ms)
		return;
	json_put_object(json, "repeat_allowed");
	json_put_time(json, "at", repeats->allowed_ms);
	json_put_boolean(json, "used", repeats->is_permit_used);
	json_close_object(json);
}
