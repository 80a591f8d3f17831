/* Routes a request under a version 1 file, by its patterns, its task and without_token. */
#include "gate/http/version_1/entry.h"

#include "gate/headers.h"
#include "gate/http/face.h"
#include "gate/http/named_route.h"
#include "gate/http/pass.h"
#include "gate/http/version_1/keyless_route.h"
#include "gate/task_headers.h"
#include "gate/tunnel.h"
#include "gate/version_1/call_trace.h"

/* Without an idempotency key, keyless_route() has already taken every write. */
static void pass(struct worker *worker, struct exchange *exchange, const struct action *action,
		 enum access access)
{
	if (tunnel_is_requested(&exchange->request) ||
	    (access != ACCESS_READ && !reads_is_safe_method(exchange->request.method)))
		traced_pass(exchange);
	pass_begin(worker, exchange, action, access);
}

/* False: neither `undeclared: record` nor without_token affects the request. */
static bool route_unnamed(struct worker *worker, struct exchange *exchange,
			  const struct action *action, enum access access,
			  void (*route)(struct worker *, struct exchange *))
{
	const struct http_request *http = &exchange->request;

	if (keyless_route_recorded(worker, exchange, action, access, route))
		return true;
	if (!http_field_find(http->fields, http->field_count,
			     exchange_generation(worker, exchange)->settings->tokens.header))
		return keyless_route(worker, exchange, action, access, route);
	return exchange->adoption && !action &&
	       keyless_route_oversized(worker, exchange, access, route);
}

bool version_1_enter_task(const struct worker *worker, struct exchange *exchange,
			  const struct action *action, enum access access,
			  struct problem_facts *out_refusal)
{
	static const struct keyless_options as_in_run;
	const struct settings *settings = exchange_generation(worker, exchange)->settings;
	bool is_remembered;

	if (!exchange->job.task.len)
		return true;
	if (adoption_is_remote(exchange->adoption) &&
	    !headers_value(&exchange->request, STR(ATTEMPT_HEADER)).len)
		return true; /* a connection's task covers every host, like --task */
	is_remembered = task_headers_remember(settings, exchange, action);
	if (exchange->adoption)
		*interception_of(exchange)->has_jobs = true;
	else
		exchange->keyless = is_remembered ? &as_in_run : NULL;
	if (worker->gate->tap && !settings->action_count) /* `init` is finding the writes to name */
		return true;
	return is_remembered || access == ACCESS_READ || access == ACCESS_NEEDS_BODY ||
	       reads_is_safe_method(exchange->request.method) ||
	       task_headers_admit(settings, exchange, out_refusal);
}

void version_1_route(struct worker *worker, struct exchange *exchange, const struct action *action,
		     enum access access, bool is_protected,
		     void (*route)(struct worker *, struct exchange *))
{
	if (exchange->named && access != ACCESS_NEEDS_BODY)
		named_route_begin(worker, exchange, action);
	else if (!exchange->named && route_unnamed(worker, exchange, action, access, route))
		return;
	else if (access == ACCESS_NEEDS_BODY)
		pass_collect(worker, exchange, action, route);
	else if (is_protected)
		http_face_begin(worker, exchange, action);
	else
		pass(worker, exchange, action, access);
}
