/* A write of a task on its way through the flow (see core/task.h), for both protocols. */
#ifndef GATE_FLOW_REPEAT_TASK_H
#define GATE_FLOW_REPEAT_TASK_H

#include "gate/flow/request.h"
#include "gate/interception.h"
#include "gate/run_report.h"

#define TASK_TAKEN_DETAIL                                                                          \
	"This write was not sent. Its task has requested it with another credential or "           \
	"signature, which is another account, and it may or may not have executed. Retry with "    \
	"that credential, or ask an operator: `counterfoil op list --task` shows its outcome. "    \
	"To let future jobs use a new token, set accounts.from to key, jwt or header. "            \
	"Different callers need different task IDs."

/* In a parallel batch, a new write can overtake the replays. */
enum { TASK_PAUSE_DIFFERS_MS = 250 };

static inline bool request_has_task(const struct request *request)
{
	return request->input.tasks[TASK_OF_CALL].run || request->input.tasks[TASK_OF_RUN].run;
}

/* Has its task's memory, and not the ordinary rule, decided what it gets? */
static inline bool request_is_decided_by_task(const struct request *request)
{
	return request->repeat.facts.task.matches && request->repeat.decision.verdict != REPEAT_RUN;
}

/* Does its result come from an operation that only another run has sent? */
static inline bool request_has_other_runs_result(const struct request *request)
{
	return request_is_decided_by_task(request) && !request->is_claimed;
}

/* Limits the task `id` of a run to the caller's account, which need not be the run's. */
void request_task_scope(const struct request *request, struct str id, struct task_run *task);

/*
 * Once its caller and policy are known: moves the request into the task that its headers name, if
 * any. `run` is NULL on a listener. Unless `is_noted`, the task only separates it from other jobs.
 */
void request_task_enter(struct request *request, struct task_attempt job,
			const struct interception *run, bool is_noted);

/* For a face, before the first claim: a description to complete, or NULL without memory. */
struct store_task *request_task_new(struct request *request);

/* After the face's part: completes the claim of a request that has a description. */
void version_1_claim(const struct request *request, struct store_claim *claim);

/* Adds what a task or --once must know, should move->answer complete the write. */
void version_1_settle(const struct request *request, struct store_move *move);

/* Is it a RESPONSE_REFUSAL? */
bool response_reports_failure(const struct request *request, const struct store_answer *answer);

/*
 * Why its task holds it: sentences about "this `subject`", which leave out the first response.
 * `data` is as for report_end_command().
 */
void request_task_explain(const struct request *request, const char *subject, const char *data,
			  struct buf *out);

/* Before its first claim: refuses a tool call's write if the rule holds it. True if so. */
bool request_task_hold_path(struct request *request, const struct repeat_facts *it);

/* The further creations that hold it, if any. */
void request_task_quote(const struct request *request, struct buf *out);

/* `run` made the item's operation, unless it is empty. */
void task_report_name_run(const struct request *request, struct str run, struct report_item *item);

/* Once its result is final, on the report's worker. Adds nothing unless it was held. */
void task_report(const struct request *request, const struct report_place *place,
		 struct run_report *report);

/* For a held write: would the next attempt of its task get the earlier result? */
bool request_task_needs_attempt(const struct request *request);

#endif
