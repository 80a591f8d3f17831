/*
 * Decides when the caller of an operation that is still open gets the upstream's error response
 * instead of the gateway's problem document.
 */
#include "gate/flow/request.h"

#include "core/refusal.h"
#include "core/text.h"
#include "gate/flow/keys/client_key.h"

static bool is_own_attempt(const struct request *request)
{
	return request->command.kind == STORE_SETTLE;
}

/*
 * The API's client expects such an error under a success status. A client without a stream, such
 * as an MCP host, would read it as a success.
 */
bool relay_is_rpc_error(const struct request *request)
{
	const struct forward *forward = &request->forward;

	return is_own_attempt(request) && !forward->was_uncertain && request->face->stream &&
	       (forward->rpc != RPC_NO_ERROR || forward->body_error == RESPONSE_ERROR ||
		forward->body_error == RESPONSE_DENIAL);
}

bool relay_is_unconditional(const struct request *request)
{
	return policy_has_business_key(&request->policy) ||
	       (policy_is_declared_write(&request->policy) && request->input.is_transparent);
}

/* A stored error answered another request, so this one gets the gateway's own. */
static bool met_business_key(const struct request *request)
{
	return policy_has_business_key(&request->policy) && !is_own_attempt(request) &&
	       request->role != AS_SUBMITTER && request->decided.verdict != RETRY_NOT_SENT;
}

static bool gets_any_response(const struct request *request)
{
	bool was_sent_for_it = request->role == AS_SUBMITTER &&
			       request->result.state == STATE_UNKNOWN && request->epoch == 1;

	return (is_own_attempt(request) || was_sent_for_it) && relay_is_unconditional(request);
}

/* The upstream's last response. Its status is 0 unless it may be relayed and is complete. */
static struct store_answer upstream_error(const struct request *request)
{
	const struct forward *forward = &request->forward;
	struct store_answer error = request->command.operation.answer;
	bool is_doubted =
		!is_own_attempt(request) && record_is_doubted(&request->command.operation);

	if (is_own_attempt(request))
		error = (struct store_answer){
			.status = forward->status,
			.is_kept = forward->sending == SENDING_ANSWERED && !forward->is_over &&
				   request->command.result == 0,
			.headers = buf_str(&forward->answer_headers),
			.body = buf_str(&forward->answer_body),
		};
	if ((error.status < 400 && !is_doubted && !relay_is_rpc_error(request) &&
	     !gets_any_response(request)) ||
	    error.status > 599 || met_business_key(request) || !error.is_kept)
		error.status = 0;
	return error;
}

static bool invites_retry(const struct request *request)
{
	if (is_own_attempt(request))
		return request->forward.invites_retry;
	return forward_stored_invites_retry(&request->policy, &request->command.operation.answer);
}

int relay_queued_refusal(const struct request *request)
{
	int status = upstream_error(request).status;

	if (!status || !invites_retry(request) || policy_is_inbox(&request->policy))
		return 0;
	/* The caller cannot renew a credential that belongs to the gateway. */
	return status == 401 && policy_upstream(&request->policy)->credential.secret.len ? 0
											 : status;
}

static bool is_relayed(const struct request *request, int status)
{
	switch (request->result.problem.problem) {
	case PROBLEM_NOT_SENT:
		return request->input.is_transparent || invites_retry(request) ||
		       relay_is_rpc_error(request) || gets_any_response(request);
	case PROBLEM_OPERATION_QUEUED:
		return relay_queued_refusal(request) != 0;
	case PROBLEM_OUTCOME_UNKNOWN:
	case PROBLEM_OUTCOME_UNKNOWN_NOW:
		if (relay_is_rpc_error(request) || gets_any_response(request))
			return true;
		/* Any other 4xx answered a resend, and would read as "the write did not happen".
		 * A retry that is passed on gets what it would have got from the API. */
		return request->input.is_transparent &&
		       (status / 100 != 4 || client_key_was_passed_on(request) ||
			outcome_is_inconclusive(status) || invites_retry(request) ||
			status_class_has(request->policy.statuses->unknown, status));
	default:
		return false;
	}
}

/* Like a 4xx, the fault for a resend would read as "the write did not happen". */
static bool is_fault_of_resend(const struct request *request, struct str body)
{
	bool may_follow_effect = is_own_attempt(request) ? request->forward.was_uncertain
							 : request->command.operation.epoch > 1;

	return request->result.state == STATE_UNKNOWN && may_follow_effect &&
	       !gets_any_response(request) && refusal_is_soap_fault(body);
}

/* The Retry-After of a stored error is out of date. */
static struct str with_time_left(const struct request *request, struct str lines)
{
	struct http_field field;
	struct buf out;

	buf_init(&out, 2 * lines.len + sizeof("Retry-After: 2147483647\r\n"));
	while (http_next_line(&lines, &field)) {
		if (!str_equal_nocase(field.name, STR("Retry-After")))
			http_copy_field(&out, &field);
	}
	buf_printf(&out, "Retry-After: %d\r\n", request->result.problem.after_s);
	return text_take(&out, request->mem);
}

void relay_upstream_error(struct request *request)
{
	const struct store_answer error = upstream_error(request);

	if (!error.status || !is_relayed(request, error.status) ||
	    is_fault_of_resend(request, error.body))
		return;
	request->result.problem.problem = PROBLEM_NONE;
	request->result.status = error.status;
	request->result.headers =
		(request->recovers_itself || request->probe_doubt.len) && !is_own_attempt(request)
			? with_time_left(request, error.headers)
			: error.headers;
	request->result.body = error.body;
	request->relays_own_attempt = is_own_attempt(request);
}
