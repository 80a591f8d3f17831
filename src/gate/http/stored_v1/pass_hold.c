/* Only an authenticated caller learns of a hold (see pass_hold.h). */
#include "gate/http/stored_v1/pass_hold.h"

#include "core/token.h"
#include "gate/caller/caller.h"
#include "gate/http/pass.h"
#include "gate/http/status.h"

bool pass_hold(struct worker *worker, struct exchange *exchange, const struct policy *policy,
	       void (*route)(struct worker *, struct exchange *))
{
	const struct http_request *http = &exchange->request;
	struct problem_facts unused;
	struct held_request held = {
		policy,
		http_request_value(http, policy->settings->tokens.header),
		{.method = http->method,
		 .path = http->parts.path,
		 .query = http->parts.query,
		 .has_query = http->parts.has_query,
		 .content_type = http_request_value(http, STR("Content-Type")),
		 .content_encoding = http_request_value(http, STR("Content-Encoding")),
		 .body = exchange->body_text.len ? exchange->body_text : STR("")}};
	struct hold_refusal refusal;
	struct caller caller;

	if (!holds_concern(&held, &exchange->mem) ||
	    caller_identify(worker, exchange, &caller, &unused) != PROBLEM_NONE)
		return false;
	if (exchange_has_body(exchange) && !exchange->is_collecting) {
		pass_peek(worker, exchange, policy->action, 0, route);
		return true;
	}
	if (held.key.len)
		(void)token_read_text(held.key, &exchange->mem, &held.key, &unused.detail);
	refusal = holds_check(worker->gate, &held, &exchange->mem);
	if (refusal.problem)
		status_refuse_with(worker, exchange,
				   &(struct problem_facts){.problem = refusal.problem,
							   .detail = refusal.detail,
							   .after_s = -1});
	return refusal.problem != PROBLEM_NONE;
}
