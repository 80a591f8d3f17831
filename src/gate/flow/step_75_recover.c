/*
 * Recover: the sender of a declared write that became unknown waits for one probe. After the
 * short default timeout of a downstream key, it waits for resends, up to the upstream's default.
 *
 * Its answer is prepared already, and only a stored result replaces it. The operation is read by
 * its ID, because another claim could send the write again.
 */
#include "gate/background/background.h"
#include "gate/flow/declared/planned_send.h"
#include "gate/flow/request.h"
#include "gate/next/next_action.h"
#include "gate/upstream/pauses.h"

#include <stdlib.h>
#include <sys/param.h>

enum { STORE_SPARE_MS = 1000, RESEND_PAUSE_MAX_MS = 5000 };

/* One look at a write that is being resent. There may be hundreds, so each frees its memory. */
struct poll {
	struct store_command find;
	struct arena mem;
};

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

static bool awaits_probe(const struct request *request)
{
	return request->event == EVENT_LOST_SIGHT && policy_is_declared_write(&request->policy) &&
	       request->policy.action && policy_first_look_ms(&request->policy) &&
	       !request->is_gone && !request->is_piped &&
	       (is_worth_probing(request) || may_be_sent_later(request));
}

static bool awaits_resend(const struct request *request)
{
	return request->forward.call.is_timed_out && policy_has_downstream_key(&request->policy) &&
	       !policy_has_timeout(&request->policy) && !request->is_piped &&
	       !request_has_left(request);
}

bool step_recover_is_due(const struct request *request)
{
	return awaits_resend(request) || awaits_probe(request);
}

static bool may_be_decided(const struct request *request, const struct store_operation *write,
			   int64_t left_ms)
{
	const struct next_action next = request_next_action(request, *write);

	if (write->state == STATE_RUNNING)
		return !write->job.accepted_ms;
	return next.retry_may_resend && !write->is_stopped && next.recovery_ms >= 0 &&
	       next.recovery_ms < left_ms;
}

/* The end of an attempt calls the waiter, which then pauses before it asks for the next. */
static void on_poll(struct store_command *find)
{
	struct poll *poll = list_entry(find, struct poll, find);
	struct request *request = find->owner;
	int64_t age_ms = request->loop->now_ms - request->forward.overdue.began_ms;
	int64_t left_ms = policy_upstream(&request->policy)->timeout_ms - age_ms;
	bool is_open = find->result < 0 ||
		       (find->result == 0 && may_be_decided(request, &find->operation, left_ms));
	bool asks = find->result == 0 && find->operation.state == STATE_UNKNOWN &&
		    !request->waiter.was_called;

	arena_fini(&poll->mem);
	free(poll);
	if (!is_open || left_ms <= 0 || request_has_left(request) || !step_wait_enter(request)) {
		request->recover_phase = RECOVER_PROBES;
		flow_wake(request);
		return;
	}
	if (asks)
		background_wish(request->worker->gate, &request->result.id, WISH_SLOW);
	waiting_sit(&request->waiter, MIN(MIN(age_ms / 30, RESEND_PAUSE_MAX_MS), left_ms));
}

static enum step poll_write(struct request *request)
{
	struct poll *poll = malloc(sizeof(*poll));

	if (!poll)
		return STEP_ANSWER;
	arena_init(&poll->mem, request->policy.settings->limits.request_memory);
	poll->find = gate_find_command(request->result.id, &poll->mem, on_poll, request);
	gate_ask(&request->worker->station, &poll->find);
	return FLOW_WAITS;
}

static enum step probe(struct request *request)
{
	int64_t wait_ms = request->policy.action->probe.timeout_ms + STORE_SPARE_MS;
	int64_t max_ms = request->policy.settings->tokens.max_wait_ms;

	request->recover_phase = RECOVER_PROBES;
	if (!is_worth_probing(request) || !step_wait_enter(request) ||
	    !background_wish(request->worker->gate, &request->result.id, WISH_PROBE))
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
	*find = gate_find_command(request->result.id, request->mem, on_read, request);
	if (request->command.operation.has_finish && !request->is_gone)
		find->find.report = REPORTS_FAILURE;
	gate_ask(&request->worker->station, find);
	return FLOW_WAITS;
}

enum step step_recover_start(struct request *request)
{
	if (request->waiter_state)
		return step_wait_leave(request);
	if (request->recover_phase != RECOVER_BEGINS)
		return read_result(request);
	if (awaits_resend(request))
		return poll_write(request);
	return awaits_probe(request) ? probe(request) : read_result(request);
}

enum step step_recover_finish(struct request *request)
{
	return request->recover_phase == RECOVER_READS ? STEP_ANSWER : step_recover_start(request);
}
