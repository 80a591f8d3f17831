/*
 * Find out: what became of an operation of which nobody knows, before its caller is told so.
 *
 * The reconciler asks the service, or sends again where the service knows the operation by its key,
 * and calls the waiting room when that try has ended, whatever came of it. The request sits there
 * meanwhile, for as long as that can take or its caller wishes to wait, and looks again. Once for
 * each attempt: what is unknown after that is told as it is.
 *
 * A running job is polled in the same way, because its client may know already that it has failed.
 */
#include "gate/background/background.h"
#include "gate/flow/declared/declared.h"
#include "gate/flow/declared/enclosing_call.h"
#include "gate/flow/declared/wording.h"

enum { FIND_OUT_SPARE_MS = 1000 }; /* for the store's part of it */

/* A question and a sending, one after the other. */
static int64_t longest_ms(const struct request *request)
{
	const struct action *action = request->policy.action;

	return policy_wait_ms(&request->policy) + (action ? action->probe.timeout_ms : 0) +
	       FIND_OUT_SPARE_MS;
}

bool step_find_out_polls_job(const struct request *request, const struct store_operation *write)
{
	const struct action *action = request->policy.action;

	return write->state == STATE_RUNNING && write->job.accepted_ms && action &&
	       action->job.is_declared && !request_has_reconciled(request) &&
	       !request->has_waited && request->role != AS_SUBMITTER && !request->input.intake;
}

/* The stored response is ready, so it waits for one poll at most. */
static int64_t poll_wait_ms(const struct request *request)
{
	int64_t wait_ms = request->policy.action->job.timeout_ms + FIND_OUT_SPARE_MS;
	int64_t max_ms = request->policy.settings->tokens.max_wait_ms;

	return max_ms && max_ms < wait_ms ? max_ms : wait_ms;
}

static enum step ask_and_sit(struct request *request)
{
	int64_t wished_ms = request->wait_until_ms - request->loop->now_ms;
	int64_t longest = longest_ms(request);
	bool polls_job = step_find_out_polls_job(request, &request->command.operation);

	request->reconciliation = request->reconciliation ? RECONCILE_ASKED_AGAIN : RECONCILE_ASKED;
	request->looked_epoch = request->epoch;
	if (!step_wait_enter(request))
		return STEP_CLAIM;
	if (!background_wish(request->worker->gate, &request->result.id, WISH_RETRY))
		return step_wait_leave(request);
	/* A retry that may be sent after this probe must see its result. */
	if (policy_is_declared_write(&request->policy) && request->wait_until_ms &&
	    !enclosing_call_decides(request) &&
	    !(request_confirms(request) && wording_has_hold(request)))
		longest = 1; /* tokens.max_wait is its only limit */
	if (polls_job)
		wished_ms = longest = poll_wait_ms(request);
	waiting_sit(&request->waiter, wished_ms > longest ? wished_ms : longest);
	return FLOW_WAITS;
}

/* One that waited for its end before it was unknown leaves the room first: that call is spent. */
enum step step_find_out_start(struct request *request)
{
	return request->waiter_state ? step_wait_leave(request) : ask_and_sit(request);
}

enum step step_find_out_finish(struct request *request)
{
	if (request->waiter_state)
		return step_wait_leave(request);
	return request_has_reconciled(request) ? STEP_CLAIM : ask_and_sit(request);
}
