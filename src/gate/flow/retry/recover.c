/*
 * The retry of an unknown write asks for a probe or resend, unless it has done so already. It waits
 * if one is due in time, and otherwise gets outcome-unknown.
 */
#include "gate/flow/retry/retry.h"

#include "gate/background/plan.h"
#include "gate/flow/declared/planned_send.h"
#include "gate/flow/declared/wording.h"
#include "gate/flow/keys/client_key.h"

static int64_t upstream_wait_ms(const struct request *request)
{
	int64_t now_ms = env_wall_ms(request->loop->env);

	return record_retry_after_ms(&request->command.operation, now_ms) - now_ms;
}

static bool can_find_out(const struct request *request)
{
	return policy_first_look_ms(&request->policy) > 0 ||
	       request->command.operation.job.accepted_ms;
}

/*
 * Waits for a probe or resend that is due in time, or else says how long to wait.
 * A model cannot sleep, so under `confirm` with `hold` its retry always waits.
 */
static enum step await_recovery(struct request *request, enum problem problem)
{
	const struct store_operation *write = &request->command.operation;
	int64_t now_ms = env_wall_ms(request->loop->env);
	int64_t left_ms = request_next_action(request, *write).recovery_ms;

	request->probe_doubt = write->probe_doubt;
	/* After a crash, a write is due even if nothing can recover it. */
	if (!request->probe_doubt.len && !planned_send_finishes(request) &&
	    step_wait_is_wished(request) && can_find_out(request) && write->due_ms &&
	    (write->due_ms - now_ms < request->wait_until_ms - request->loop->now_ms ||
	     plan_is_probing(&request->policy, write, now_ms) ||
	     (request_confirms(request) && wording_has_hold(request))))
		return STEP_WAIT;
	request->result.outcome = OUTCOME_UNKNOWN;
	request_problem(request,
			request->role == AS_SUBMITTER ? PROBLEM_OUTCOME_UNKNOWN_NOW : problem,
			NULL);
	request->recovers_itself = left_ms >= 0 && !request->probe_doubt.len;
	if (request->probe_doubt.len)
		request->result.problem.detail =
			arena_printf(request->mem,
				     "The probe is inconclusive: %.*s. Each retry runs it again.",
				     STR_ARG(request->probe_doubt))
				.at;
	if (left_ms >= 0)
		request->result.problem.after_s = left_ms ? (int)((left_ms + 999) / 1000) : 1;
	return STEP_ANSWER;
}

enum step retry_recover(struct request *request)
{
	enum problem problem = !request_has_business_key(request) &&
					       request->input.is_transparent &&
					       client_key_was_passed_on(request)
				       ? PROBLEM_OUTCOME_UNKNOWN_NOW
				       : PROBLEM_OUTCOME_UNKNOWN;
	bool is_declared = policy_is_declared_write(&request->policy);
	int64_t asked_ms = is_declared ? upstream_wait_ms(request) : 0;

	/* If the upstream's wait ends in time, the look below makes the write due at its end. */
	if (asked_ms > 0 && asked_ms >= request->wait_until_ms - request->loop->now_ms)
		return await_recovery(request, problem);
	/* It may have joined a background look, which does not resend such a write. */
	if (request->reconciliation == RECONCILE_ASKED && request->epoch == request->looked_epoch &&
	    request_next_action(request, request->command.operation).retry_may_resend)
		request->reconciliation = RECONCILE_WILL_ASK_AGAIN;
	if (!request_has_reconciled(request) && can_find_out(request))
		return STEP_FIND_OUT;
	if (is_declared)
		return await_recovery(request, problem);
	request->result.outcome = OUTCOME_UNKNOWN;
	return request_problem(request, problem, NULL);
}
