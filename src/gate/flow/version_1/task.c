/* Gives the claim, the repeat step and the settlement what they need for a task (see task.h). */
#include "gate/flow/version_1/task.h"

enum { QUOTE_SHOWN = 200 }; /* the store returns more, so that a marker can be removed whole */

void request_task_scope(const struct request *request, struct str id, struct task_run *task)
{
	int from = request->policy.settings->accounts.from;

	if (!task->run || from == SETTINGS_ACCOUNTS_CREDENTIAL)
		return;
	if (from != SETTINGS_ACCOUNTS_KEY && !request->input.caller.has_proxy_jwt)
		id = str_of((const char *)task->task.bytes, HASH_SIZE);
	task->task = task_run_of(TASK_OF_RUN, request->input.caller.account, id, STR("")).task;
}

void request_task_enter(struct request *request, struct task_attempt job,
			const struct interception *run, bool is_noted)
{
	struct request_input *input = &request->input;

	if (!job.task.len)
		return;
	input->task = job.task;
	input->run = job.attempt;
	input->job =
		run ? interception_job(run, job) : task_run_of_attempt(input->caller.account, job);
	if (run)
		request_task_scope(request, job.task, &input->job);
	input->tasks[TASK_OF_RUN] = is_noted ? input->job : (struct task_run){0};
}

struct store_task *request_task_new(struct request *request)
{
	struct store_task *task = arena_zalloc(request->mem, sizeof(*task));

	if (task) {
		memcpy(task->runs, request->input.tasks, sizeof(task->runs));
		task->is_job = request->input.job.run != 0;
	}
	request->input.repeat.task = task;
	return task;
}

/* The store falls back to the usual retention for a write that its task does not remember. */
void version_1_claim(const struct request *request, struct store_claim *claim)
{
	const struct store_task *task = request->input.repeat.task;

	claim->repeat.task = task;
	claim->repeat.has_paused = request->repeat.paused_ms >= TASK_PAUSE_DIFFERS_MS &&
				   !request->input.observes_repeats;
	claim->repeat.confirmed_ms = request->input.confirmed_ms;
	if (!task || !task->runs[TASK_OF_RUN].run)
		return;
	claim->may_be_forbidden = !request->input.observes_repeats || claim->rules.has_unique;
	claim->retention_ms = time_add(claim->retention_ms, claim->tombstone_ms);
	if (task->may_create && !task->is_final_edit && claim->blocking.kind &&
	    !request->input.observes_repeats)
		claim->blocking = (struct store_blocking){BLOCKING_GUARDED, 0};
}

static const char *reason_of(const struct request *request)
{
	switch (request->repeat.facts.task.obstacle) {
	case TASK_DIFFERS:
		return "It was not identical, but has not been sent again since, so this may be "
		       "the same write in other words.";
	case TASK_OTHER_KEY:
		return "It was identical, except for its idempotency key.";
	case TASK_DELETED:
		return "It was identical, but the task sent a DELETE afterwards, so what it "
		       "created may be gone.";
	case TASK_ERROR:
		return "It was identical and ended in an error, but may have taken effect.";
	case TASK_REPLAYED:
		return "It was identical, and its response has already been replayed.";
	default:
		return "It was identical, but its response was not stored and cannot be replayed.";
	}
}

/* Would it have been sent or replayed under --exact? */
static bool needs_exact(const struct request *request)
{
	enum task_obstacle obstacle = request->repeat.facts.task.obstacle;

	return request->repeat.task.kind == TASK_OF_RUN &&
	       !request->input.tasks[TASK_OF_RUN].is_exact &&
	       (obstacle == TASK_DIFFERS || obstacle == TASK_OTHER_KEY ||
		(obstacle == TASK_DELETED && !request->input.repeat.task->is_named));
}

void request_task_explain(const struct request *request, const char *subject, const char *data,
			  struct buf *out)
{
	const struct store_operation *earlier = &request->command.operation;
	char id[OPERATION_ID_TEXT + 1], when[25];

	operation_id_write(&earlier->id, id);
	time_format(earlier->created_ms, when);
	buf_printf(out, "%s made such a %s at %s (operation %s, %s",
		   request->repeat.task.kind == TASK_OF_CALL
			   ? "An earlier attempt of this tool call"
			   : "Another run of this task",
		   subject, when, id, operation_state_name(earlier->state));
	if (request->repeat.task.kind == TASK_OF_RUN && request->repeat.task.run.len)
		buf_printf(out, ", %.*s", STR_ARG(request->repeat.task.run));
	buf_printf(out, "). %s", reason_of(request));
	if (needs_exact(request))
		buf_printf(out, " " TASK_EXACT_ADVICE ".");
	if (request->repeat.facts.task.obstacle != TASK_NOT_STORED)
		return;
	if (earlier->reference.len)
		buf_printf(out, " Its reference is %.*s.", STR_ARG(earlier->reference));
	if (record_is_erased(earlier))
		return;
	buf_printf(out, " It took effect, and an operator can ");
	report_advise_response(id, data, out);
}

bool request_task_hold_path(struct request *request, const struct repeat_facts *it)
{
	const struct repeat_decision decision = repeat_decide(it);

	if (decision.verdict != REPEAT_HOLD)
		return false;
	request->repeat.decision = decision;
	request->result.outcome = OUTCOME_REFUSED;
	request_problem(request, PROBLEM_POSSIBLE_REPEAT,
			"This request was not sent. An earlier attempt of this tool call wrote to "
			"another path, so this may be the same write under another name.");
	request->result.problem.title = "This may repeat an earlier write";
	return true;
}

void request_task_quote(const struct request *request, struct buf *out)
{
	const struct store_task_match *match = &request->repeat.task;
	char id[OPERATION_ID_TEXT + 1];

	for (size_t i = 0; i < match->quote_count; i++) {
		const struct store_quote *quote = &match->quotes[i];
		struct str body = str_trim(str_cut(quote->body, QUOTE_SHOWN));

		operation_id_write(&quote->id, id);
		buf_printf(out, " Also not repeated: operation %s, %s", id,
			   operation_state_name(quote->state));
		if (body.len && json_is_utf8(body) && str_find(body, '\0') == body.len)
			buf_printf(out, ": %.*s%s", STR_ARG(body),
				   quote->body.len > QUOTE_SHOWN ? "..." : "");
		else
			buf_append_byte(out, '.');
	}
}

bool request_task_needs_attempt(const struct request *request)
{
	return request->input.tasks[TASK_OF_RUN].run && request->policy.is_named &&
	       request->result.state == STATE_COMPLETED &&
	       request->command.operation.answer.is_kept &&
	       (request->repeat.decision.reason == REASON_DELIVERED ||
		request->repeat.facts.task.obstacle == TASK_REPLAYED);
}

static int64_t detail_of_hold(const struct request *request)
{
	if (request->repeat.facts.is_unknown)
		return needs_exact(request) ? DETAIL_NEEDS_EXACT_OR_OUTCOME : DETAIL_NEEDS_OUTCOME;
	if (request->repeat.facts.task.obstacle == TASK_NOT_STORED &&
	    !record_is_erased(&request->command.operation))
		return DETAIL_NEEDS_RESPONSE;
	if (request_task_needs_attempt(request))
		return DETAIL_NEEDS_ATTEMPT;
	return needs_exact(request) ? DETAIL_NEEDS_EXACT : 0;
}

void task_report_name_run(const struct request *request, struct str run, struct report_item *item)
{
	if (request->input.job.run)
		run = STR(REPORT_OF_JOBS);
	snprintf(item->run, sizeof(item->run), "%.*s", STR_ARG(run));
}

void task_report(const struct request *request, const struct report_place *place,
		 struct run_report *report)
{
	struct report_item item = {.id = request->repeat.earlier, .place = *place};
	struct str run = request->repeat.task.run;
	/* The retry of a tool call is a task too, but its writes belong to one run. */
	bool is_from_other_run =
		request_has_other_runs_result(request) && !str_equal(run, request->input.run);

	if (!request->input.tasks[TASK_OF_RUN].run ||
	    operation_id_equal(&item.id, &(struct operation_id){0}))
		return;
	task_report_name_run(request, is_from_other_run ? run : STR(""), &item);
	if (request->repeat.decision.verdict == REPEAT_HOLD) {
		item.kind = REPORT_TASK_HELD;
		item.detail = detail_of_hold(request);
		run_report_add(report, &item);
	}
}
