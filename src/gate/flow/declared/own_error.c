/*
 * Tells a model whose write has failed that its retry will look for that write.
 *
 * A careful model does not retry a bare 502, because that could make a duplicate, and so leaves its
 * job unfinished. Without a scan, a retry would tell it nothing new.
 */
#include "gate/flow/declared/own_error.h"

#include "gate/flow/declared/declared.h"
#include "gate/flow/declared/wording.h"

#include <sys/param.h>

enum { QUOTE_MAX = 300 };

const char *own_error_advice(const struct request *request)
{
	if (!request_confirms(request) || request->role != AS_SENDER ||
	    request->result.state != STATE_UNKNOWN || !wording_has_hold(request) ||
	    !request->policy.action->probe.scan.is_declared)
		return NULL;
	return "This write may have been made despite the error. The same call again finds out: "
	       "it searches the API, and then reports the write, or makes it if it is missing. "
	       "It makes no second write without telling you first.";
}

bool own_error_explain(struct request *request)
{
	const struct forward *forward = &request->forward;
	struct problem_facts *problem = &request->result.problem;
	struct str body = str_cut(buf_str(&forward->answer_body), QUOTE_MAX);

	if (request->policy.transport || !problem_is_unknown(problem->problem) ||
	    (forward->status < 500 && forward->status != 408) || !own_error_advice(request))
		return false;
	problem->lead = own_error_advice(request);
	problem->detail = NULL;
	problem->status = MIN(forward->status, 599);
	problem->evidence =
		arena_printf(request->mem, "\nThe API returned: HTTP %d %.*s", forward->status,
			     STR_ARG(json_is_utf8(body) ? body : STR("")));
	return true;
}
