/* Runs an unknown operation's probe once and reports the verdict, without acting on it. */
#include "admin/api/api.h"

#include "core/path_mask.h"
#include "gate/background/probe_check.h"

static const char *verdict_name(const struct probe_report *report)
{
	static const char *const names[] = {[INQUIRY_FOUND] = "found",
					    [INQUIRY_ABSENT] = "absent",
					    [INQUIRY_DOUBT] = "inconclusive"};

	return report->has_run ? names[report->verdict] : "skipped";
}

static void answer(void *owner, const struct probe_report *report)
{
	struct api_call *call = owner;
	char id[OPERATION_ID_TEXT + 1];
	struct masked_path room;
	struct json_writer json;
	struct buf body;

	operation_id_write(&call->command.operation.id, id);
	api_json_begin(&json, &body);
	json_open_object(&json);
	json_pair(&json, "operation", str_from(id));
	json_pair(&json, "verdict", str_from(verdict_name(report)));
	json_pair(&json, "reason", str_from(report->why));
	json_put_text(&json, "field", report->field);
	json_put_text(&json, "target", path_mask(report->target, &room));
	json_put_text(&json, "tool", report->tool);
	json_name(&json, "status");
	if (report->status && !report->tool.len)
		json_integer(&json, report->status);
	else
		json_null(&json);
	json_put_text(&json, "reference", report->reference);
	json_name(&json, "failed");
	json_boolean(&json, report->shows_failure);
	json_name(&json, "counts_from");
	if (report->counts_from_ms)
		json_time(&json, report->counts_from_ms);
	else
		json_null(&json);
	json_close_object(&json);
	api_json_end(call, 200, &body);
}

/* The store has confirmed that the caller may see the operation. */
static void found(struct store_command *command)
{
	struct api_call *call = api_call_of(command);

	if (!api_operation_failed(call) &&
	    !probe_check_start(call->admin->gate, &command->operation.id, answer, call))
		api_problem(call, PROBLEM_OVERLOADED, NULL);
}

void api_probe(struct api_call *call)
{
	struct operation_id id;

	if (api_operation_id(call, &id))
		api_find_operation(call, &id, found);
}
