/* Reports a task's replays and holds, for both protocols (see task_report.h). */
#include "gate/flow/task_report.h"

#include "gate/flow/task.h"

/* `op repeat` is refused while the operation is in progress. */
static bool is_held(const struct request *request)
{
	enum operation_state state = request->result.state;

	return request->repeat.verdict == REPEAT_HOLD &&
	       (operation_is_terminal(state) || state == STATE_UNKNOWN);
}

void task_report(const struct request *request, const struct report_place *place,
		 struct run_report *report)
{
	const struct request_result *result = &request->result;
	struct str run = request->repeat.task.run;
	struct report_item item;

	/* The retry of a tool call is a task too, but its writes belong to one run. */
	if (!request->input.tasks[TASK_OF_RUN].run || !request_has_other_runs_result(request) ||
	    !result->has_operation || str_equal(run, request->input.run))
		return;
	item = (struct report_item){.id = result->id, .place = *place};
	snprintf(item.run, sizeof(item.run), "%.*s", STR_ARG(run));
	if (is_held(request)) {
		item.kind = REPORT_TASK_HELD;
		run_report_add(report, &item);
	} else if (result->is_replay && !result->problem.problem) {
		item.kind = REPORT_TASK_REPLAYED;
		run_report_add_replay(report, &item);
	}
}
