/*
 * Identify: in whose name, under which token. Both come from the head, so that a request
 * which has neither is refused before its body is read; unless its action finds the token there.
 */
#include "gate/caller/access.h"
#include "gate/caller/account.h"
#include "gate/caller/caller.h"
#include "gate/flow/request.h"

static enum step refuse_key(struct request *request, const char *detail, const char *remedy)
{
	request_problem(request, request->input.token_problem, detail);
	problem_add_remedy(&request->result.problem, remedy, request->mem);
	return STEP_ANSWER;
}

/* Events that come in have an account of their own: whoever signs them is no caller of the gate. */
static enum step identify_event(struct request *request)
{
	request->account = arena_printf(request->mem, ACCOUNT_OF_INBOXES "%.*s",
					STR_ARG(request->policy.action->name));
	request->input.caller.account = request->account;
	request->input.retry_of = STR("");
	if (!request->account.at || !request->input.request_id.len)
		return request_problem(request, PROBLEM_OVERLOADED, NULL);
	return STEP_RECOGNISE;
}

enum step step_identify(struct request *request)
{
	const struct request_input *input = &request->input;
	struct operation_id unused;
	const char *refusal;

	if (policy_is_inbox(&request->policy))
		return identify_event(request);
	request->account = input->caller.account;
	if (caller_permit(&input->caller, policy_action_name(&request->policy),
			  &request->result.problem) != PROBLEM_NONE)
		return STEP_ANSWER;
	refusal = access_refusal(request->generation, &request->policy, request->account,
				 input->parts.path, request->mem);
	if (refusal)
		return request_problem(request, PROBLEM_FORBIDDEN, refusal);
	if (!input->request_id.len)
		return request_problem(request, PROBLEM_OVERLOADED, NULL);
	if (input->has_retry_of && !operation_id_read(input->retry_of, &unused))
		return request_problem(request, PROBLEM_RETRY_REFUSED,
				       "Counterfoil-Retry-Of is not an operation id.");
	if (policy_token_in_body(&request->policy))
		return STEP_RECOGNISE;
	if (policy_has_business_key(&request->policy) && !input->token.len &&
	    (!input->token_problem || input->token_problem == PROBLEM_KEY_MISSING))
		return STEP_RECOGNISE;
	if (input->token_problem == PROBLEM_KEY_MISSING && !input->is_tool_call &&
	    policy_is_declared_write(&request->policy))
		return refuse_key(request,
				  input->token_detail ? input->token_detail
						      : "Send an idempotency key.",
				  "If the client cannot, give the action `unique`.");
	if (input->token_problem)
		return refuse_key(request, input->token_detail, input->token_remedy);
	request->token = input->token;
	return request->token.len ? STEP_RECOGNISE
				  : request_problem(request, PROBLEM_KEY_MISSING, NULL);
}
