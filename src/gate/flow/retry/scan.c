/*
 * Scan: before a tool call is refused once, look for an item that equals its unmarked write.
 *
 * Such an item may be another writer's, so it resolves nothing. The refusal only quotes it, because
 * the model's own check may read its server's cache. The retry has the write's content and caller.
 */
#include "gate/flow/retry/retry.h"

#include "core/rules/recovery_record.h"
#include "core/rules/template.h"
#include "gate/flow/declared/enclosing_call.h"

enum { SCAN_MEMORY = 8 * ASK_PAGE_MAX, TEXT_QUOTE_MAX = 200, RESOURCE_MAX = 300 };

bool step_scan_is_due(const struct request *request)
{
	const struct action *action = request->policy.action;

	return enclosing_call_decides(request) && action->probe.scan.is_declared &&
	       action->probe.scan.created.len &&
	       !template_has(action->probe.get, STR(TEMPLATE_MARKER)) &&
	       recovery_record_read(request->command.operation.probe).unmarked.len;
}

static void on_scanned(struct ask *ask)
{
	flow_wake(ask->owner);
}

enum step step_scan_start(struct request *request)
{
	const struct action *action = request->policy.action;
	const struct fingerprint_command *reading = request->reading;
	const struct template_values values = {.path = reading->path,
					       .command = reading->command ? reading->command
									   : reading->body};
	const struct buf *lines = request_lines(request);
	struct arena *mem = &request->ask_mem;
	struct str question, target;

	arena_init(mem, SCAN_MEMORY);
	memory_track(&request->worker->gate->memory, mem, request->share);
	if (lines->is_spoiled ||
	    template_fill_question(action->probe.get, action, &values, mem, &question) != 0 ||
	    template_finish(question, &request->result.id, mem, &target) != 0)
		return STEP_ANSWER;
	request->ask = arena_alloc(mem, sizeof(*request->ask));
	if (!request->ask)
		return STEP_ANSWER;
	*request->ask = (struct ask){
		.inquiry = &action->probe,
		.policy = &request->policy,
		.target = target,
		.request = {.target = request->input.target,
			    .headers = buf_str(lines),
			    .body = request->input.body},
		.operation = &request->command.operation,
		.seeks_equal_item = true,
		.mem = mem,
		.account = request->share,
		.owner = request,
		.done = on_scanned,
	};
	ask_start(request->generation, request->ask);
	return FLOW_WAITS;
}

enum step step_scan_finish(struct request *request)
{
	const struct ask *ask = request->ask;
	const struct json_value *text = NULL;
	struct str name;

	if (ask->verdict != INQUIRY_FOUND)
		return STEP_ANSWER;
	if (request->reading->command)
		text = json_at(request->reading->command, request->policy.action->marker.at);
	name = ask->facts.resource.len ? ask->facts.resource : ask->facts.reference;
	request->declared->equal_item = arena_printf(
		request->mem, "\nAn equal item was created since that call: %.*s %.*s",
		STR_ARG(str_cut(name, RESOURCE_MAX)),
		STR_ARG(text && text->type == JSON_STRING ? str_cut(text->string, TEXT_QUOTE_MAX)
							  : STR("")));
	return STEP_ANSWER;
}
