/*
 * Recover: the sender of a declared write that became unknown waits for one probe.
 *
 * Its answer is prepared already, and only a stored result replaces it. The operation is read by
 * its ID, because another claim could send the write again.
 */
#include "gate/background/background.h"
#include "gate/flow/request.h"
#include "gate/next/next_action.h"
#include "gate/upstream/pauses.h"

enum { STORE_SPARE_MS = 1000 };

static enum step read_result(struct request *request);

static bool is_worth_probing(const struct request *request)
{
	const struct forward *forward = &request->forward;

	return request->policy.action->probe.get.len && forward->retry_after_s <= 0 &&
	       (forward->sending != SENDING_ANSWERED || forward->status >= 500 ||
		forward->status == 408 ||
		(request->command.operation.has_finish && !forward->is_unconfirmed));
}

/* The answer depends on whether the gateway will send it, which only the stored write shows. */
static bool may_be_sent_later(const struct request *request)
{
	return request->command.operation.has_finish || request->is_dispatched ||
	       next_resends_unasked(&request->policy);
}

bool step_recover_is_due(const struct request *request)
{
	return request->event == EVENT_LOST_SIGHT && policy_is_declared_write(&request->policy) &&
	       request->policy.action && policy_first_look_ms(&request->policy) &&
	       !request->is_gone && !request->is_piped &&
	       (is_worth_probing(request) || may_be_sent_later(request));
}

static enum step probe(struct request *request)
{
	int64_t wait_ms = request->policy.action->probe.timeout_ms + STORE_SPARE_MS;
	int64_t max_ms = request->policy.settings->tokens.max_wait_ms;

	request->recover_phase = RECOVER_PROBES;
	if (!is_worth_probing(request) || !step_wait_enter(request) ||
	    !background_probe(request->worker->gate, &request->result.id))
		return may_be_sent_later(request) ? read_result(request) : STEP_ANSWER;
	request->waiter.seen_state = STATE_UNKNOWN;
	waiting_sit(&request->waiter, max_ms && max_ms < wait_ms ? max_ms : wait_ms);
	return FLOW_WAITS;
}

/* With a result, the request is like one that has waited for the dispatcher. */
static void on_read(struct store_command *find)
{
	struct request *request = find->owner;
	const struct store_operation *write = &find->operation;

	if (find->result == 0 && write->answer.is_kept &&
	    (write->state == STATE_COMPLETED || write->state == STATE_FAILED ||
	     (write->state == STATE_RUNNING && write->job.accepted_ms))) {
		pause_record_found(request->forward.ticket);
		request->command = *find;
		request->role = AS_SUBMITTER;
		request->result = (struct request_result){.outcome = OUTCOME_CREATED,
							  .status = write->answer.status,
							  .headers = write->answer.headers,
							  .body = write->answer.body};
		request_take_operation(request);
	} else if (find->result == 0 && may_be_sent_later(request)) {
		request->command.operation = *write;
	}
	flow_wake(request);
}

static enum step read_result(struct request *request)
{
	struct store_command *find = arena_alloc(request->mem, sizeof(*find));

	if (!find)
		return STEP_ANSWER;
	request->recover_phase = RECOVER_READS;
	*find = (struct store_command){.kind = STORE_FIND,
				       .mem = request->mem,
				       .done = on_read,
				       .owner = request,
				       .find.by_id = true,
				       .find.report = request->command.operation.has_finish &&
								      !request->is_gone
							      ? REPORTS_FAILURE
							      : REPORTS_NOTHING,
				       .operation.id = request->result.id};
	gate_ask(&request->worker->station, find);
	return FLOW_WAITS;
}

enum step step_recover_start(struct request *request)
{
	if (request->waiter_state)
		return step_wait_leave(request);
	return request->recover_phase == RECOVER_BEGINS ? probe(request) : read_result(request);
}

enum step step_recover_finish(struct request *request)
{
	return request->recover_phase == RECOVER_READS ? STEP_ANSWER : step_recover_start(request);
}
