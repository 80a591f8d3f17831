/*
 * Admit: the claim would have sent a new write into a pause, and has stored nothing. The request
 * becomes the trial and claims again, waits briefly for another trial, or is refused.
 *
 * A retry whose client left while it waited is stopped in the same way. Its job may have rolled
 * back since, and a late write would undo that.
 */
#include "gate/flow/request.h"

#include "base/err.h"
#include "gate/flow/declared/declared.h"
#include "gate/stored_v1/holds.h"
#include "gate/upstream/pauses.h"

#include <sys/param.h>

enum { POLL_MS = 20 };

bool request_has_left(const struct request *request)
{
	return request->is_gone || (request->face->has_left && request->face->has_left(request));
}

/* A stored write with such a key is still replayed and continued. */
static bool has_key_conflict(const struct request *request)
{
	return request_has_business_key(request) && request->declared->conflict &&
	       request->declared->claim.step == DECLARED_SEND;
}

static struct hold_refusal check_holds(struct request *request)
{
	const struct request_input *input = &request->input;
	const struct held_request held = {
		&request->policy,
		request_has_business_key(request) ? request->declared->claim.token : request->token,
		{.method = input->method,
		 .path = input->parts.path,
		 .query = input->parts.query,
		 .has_query = input->parts.has_query,
		 .content_type = request_header(request, STR("Content-Type")),
		 .content_encoding = request_header(request, STR("Content-Encoding")),
		 .body = input->body.len ? input->body : STR("")}};

	return holds_check(request->worker->gate, &held, request->mem);
}

int step_admit_add_to_claim(struct request *request)
{
	struct pause_ticket *ticket = request->ticket;

	if (!ticket)
		ticket = request->ticket = arena_zalloc(request->mem, sizeof(*ticket));
	if (!ticket)
		return FAIL_MEMORY;
	ticket->gate = request->worker->gate;
	ticket->policy = &request->policy;
	ticket->account = request->account;
	ticket->path = request->input.parts.path;
	ticket->header_digests = request->headers.digests;
	ticket->key = request->rules.has_unique
			      ? str_of((const char *)request->rules.unique.bytes, HASH_SIZE)
			      : request->token;
	/* Only after a wait, because a client that half-closes at once must still get through. */
	request->left_while_waiting = (request->has_waited || request_has_reconciled(request)) &&
				      policy_is_declared_write(&request->policy) &&
				      request_has_left(request);
	if (request->command.claim.declared)
		request->command.claim.declared->has_left =
			request->left_while_waiting || request->is_gone;
	if (holds_exist(request->policy.settings))
		request->hold = check_holds(request);
	request->command.claim.is_held = request->hold.problem || has_key_conflict(request);
	request->command.claim.must_not_send =
		request->left_while_waiting || request->command.claim.is_held ||
		(pause_applies(ticket) &&
		 !(request->policy.action && request->policy.action->is_outbox));
	return 0;
}

static enum step not_sent(struct request *request, enum problem problem, const char *detail)
{
	request->is_paused = true;
	request->command.operation.answer = (struct store_answer){0}; /* of an earlier attempt */
	request->result.has_operation = false;
	request->result.state = 0;
	request->result.outcome = OUTCOME_NOT_SENT;
	return request_problem(request, problem, detail);
}

static enum step refuse(struct request *request, int64_t retry_ms)
{
	request->ticket->pause->counters[PAUSE_REFUSED]++;
	not_sent(request, PROBLEM_NOT_SENT,
		 "New writes are paused, because the upstream stopped giving definite answers. "
		 "This request was not sent. Retry it; the pause ends by itself.");
	if (retry_ms > 0)
		request->result.problem.after_s = (int)((retry_ms + 999) / 1000);
	return STEP_ANSWER;
}

static enum step admit(struct request *request, bool is_gone)
{
	int64_t retry_ms = 0;
	enum breaker_verdict verdict =
		is_gone ? BREAKER_REFUSE : pause_admit(request->ticket, &retry_ms);

	if (verdict == BREAKER_SEND)
		return STEP_CLAIM;
	if (verdict == BREAKER_REFUSE || request->loop->now_ms >= request->admit_until_ms)
		return refuse(request, retry_ms);
	flow_wake_after(request, POLL_MS);
	return FLOW_WAITS;
}

enum step step_admit_start(struct request *request)
{
	if (has_key_conflict(request)) {
		not_sent(request, PROBLEM_BODY_MALFORMED, request->declared->conflict);
		request->is_paused = false;
		request->result.outcome = OUTCOME_REFUSED;
		return STEP_ANSWER;
	}
	if (request->hold.problem)
		return not_sent(request, request->hold.problem, request->hold.detail);
	if (request->left_while_waiting)
		return not_sent(request, PROBLEM_NOT_SENT,
				"This retry was not sent, because its client stopped waiting for "
				"an earlier attempt. That does not stop a later retry.");
	if (!request->admit_until_ms)
		request->admit_until_ms =
			request->loop->now_ms +
			MIN(BREAKER_PENDING_MS, request->policy.settings->tokens.max_wait_ms);
	return admit(request, request->is_gone);
}

enum step step_admit_finish(struct request *request)
{
	return admit(request, request_has_left(request));
}
