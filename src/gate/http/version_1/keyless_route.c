/*
 * Decides which requests without an idempotency key get a generated one.
 *
 * A declared action always does, unless it is natural. Undeclared traffic must keep working, so
 * what is too large to store passes through, and so do reads that are sent as POST. An action with
 * `if_invalid: forward` leaves a body that is too large undeclared.
 *
 * Actions and `undeclared: deny` were applied before, so neither a name nor a run's pattern can
 * exempt a request from them.
 */
#include "gate/http/version_1/keyless_route.h"

#include "config/named.h"
#include "core/text.h"
#include "core/version_1/named_read.h"
#include "gate/headers.h"
#include "gate/http/face.h"
#include "gate/http/pass.h"
#include "gate/interception.h"
#include "gate/tunnel.h"
#include "gate/version_1/request_kind.h"
#include "gate/version_1/task_write.h"
#include "gate/well_known.h"

enum handling {
	HANDLE_PROTECT,
	HANDLE_PEEK,
	HANDLE_PEEK_PROMPT, /* a prompt may exceed limits.max_body, as it is not stored */
	HANDLE_COLLECT,
	HANDLE_READ,
	HANDLE_PRESUMED_READ,
	HANDLE_BYPASS,
	HANDLE_OVERSIZED,
	HANDLE_RECORD,
};

/* `fitting` is the handling of a body that is known to fit. */
static enum handling handle_by_size(const struct policy *policy, struct exchange *exchange,
				    enum handling fitting)
{
	const struct http_request *request = &exchange->request;

	if ((request->framing == HTTP_LENGTH && request->length > policy->max_body) ||
	    exchange->body_text.len > policy->max_body)
		return HANDLE_OVERSIZED;
	return request->framing == HTTP_CHUNKED && !exchange_is_collected(exchange) ? HANDLE_PEEK
										    : fitting;
}

static enum handling handle_undeclared(const struct policy *policy, struct exchange *exchange,
				       enum access access, enum pattern_kind pattern)
{
	const struct http_request *request = &exchange->request;
	bool may_be_query = access == ACCESS_BY_METHOD && exchange_has_body(exchange) &&
			    text_contains_nocase(request->parts.path, STR("graphql"));

	if (well_known_is_git_read(request))
		return HANDLE_READ;
	if (well_known_is_git_push(request))
		return HANDLE_BYPASS;
	if (access == ACCESS_BY_METHOD && pattern == PATTERN_NONE &&
	    request_kind_may_be_inference(exchange)) {
		if (!exchange->is_collecting &&
		    request->length <= policy->settings->limits.max_arguments)
			return HANDLE_PEEK_PROMPT;
		if (well_known_is_inference(policy->settings, exchange))
			return HANDLE_PRESUMED_READ;
	}
	if (may_be_query && !exchange_is_collected(exchange))
		return handle_by_size(policy, exchange, HANDLE_PEEK);
	if (may_be_query && reads_is_graphql_query(policy->settings, exchange))
		return HANDLE_READ;
	if (exchange->body_text.len > policy->max_body)
		return HANDLE_OVERSIZED;
	if (access == ACCESS_BY_METHOD)
		access = request_kind_access(policy->settings, exchange, pattern);
	if (access == ACCESS_READ)
		return pattern == PATTERN_NONE && request_kind_may_create(exchange)
			       ? HANDLE_PRESUMED_READ
			       : HANDLE_READ;
	return handle_by_size(policy, exchange,
			      access == ACCESS_NEEDS_BODY ? HANDLE_PEEK : HANDLE_PROTECT);
}

/* A task must remember what it has deleted. */
static bool is_delete_of_task(const struct exchange *exchange)
{
	const struct interception *interception = interception_of(exchange);

	return (exchange->job.task.len || (interception && interception->task.len)) &&
	       str_equal(exchange->request.method, STR("DELETE"));
}

/* It passes like any natural action, but is not counted as a write. */
static bool is_imported_read(const struct action *action)
{
	return action && action->assumes_natural &&
	       naming_of_path(action->method, action->route.pattern) == NAMING_READ;
}

/* Forwarding must neither reach another upstream nor lift a lower size limit. */
static enum handling handle_declared(const struct policy *policy, struct exchange *exchange,
				     enum without_token mode, enum pattern_kind pattern)
{
	if (pattern == PATTERN_NONE && is_imported_read(policy->action))
		return HANDLE_READ;
	if (policy->action->is_natural)
		return pattern == PATTERN_GUARD || pattern == PATTERN_ONCE ||
				       (keyless_generates(mode) && is_delete_of_task(exchange))
			       ? HANDLE_PROTECT
			       : HANDLE_BYPASS;
	if (!policy->action->forwards_invalid || !keyless_generates(mode) ||
	    !keyless_generates(keyless_upstream_mode(policy, exchange->keyless)) ||
	    policy->upstream != exchange->upstream ||
	    policy->max_body < policy->settings->limits.max_body)
		return HANDLE_PROTECT;
	return handle_by_size(policy, exchange, HANDLE_PROTECT);
}

/* A `reads` or `graphql` route. A body that is not read could hide a mutation that has rules. */
static enum handling handle_undecided(const struct policy *policy, struct exchange *exchange,
				      enum without_token mode)
{
	const struct settings *settings = policy->settings;

	if (policy->action || !keyless_generates(mode) ||
	    settings->undeclared == SETTINGS_UNDECLARED_DENY ||
	    !str_equal(exchange->request.method, STR("POST")))
		return HANDLE_COLLECT;
	for (size_t i = 0; i < settings->action_count; i++) {
		const struct action *action = &settings->actions[i];

		if ((action->mutation.len || action->operation.len) && !action->forwards_invalid)
			return HANDLE_COLLECT;
	}
	return handle_by_size(policy, exchange, HANDLE_COLLECT);
}

/* Would the request be protected, if it had a key or if it has none? */
static bool is_protected(const struct policy *policy, const struct http_request *request,
			 enum access access, bool has_key)
{
	if (access == ACCESS_WRITE && !policy->action)
		return has_key || policy->settings->tokens.required;
	return policy_protects(policy->settings, policy->action, request->method, has_key);
}

/* A WebSocket handshake cannot be stored. */
static enum pattern_kind pattern_of(const struct policy *policy, struct exchange *exchange)
{
	if (!exchange->adoption || !keyless_generates(keyless_mode(policy, exchange->keyless)) ||
	    tunnel_is_requested(&exchange->request))
		return PATTERN_NONE;
	return request_kind_pattern(exchange);
}

static enum handling choose(const struct policy *policy, struct exchange *exchange,
			    enum access access, enum pattern_kind pattern)
{
	const struct http_request *request = &exchange->request;
	enum without_token mode = keyless_mode(policy, exchange->keyless);

	if (access == ACCESS_NEEDS_BODY)
		return handle_undecided(policy, exchange, mode);
	if (policy->action)
		return handle_declared(policy, exchange, mode, pattern);
	if (pattern == PATTERN_NONE && !is_protected(policy, request, access, true))
		return request_method_is_safe(request->method) &&
				       !reads_has_override(request, &exchange->mem)
			       ? HANDLE_READ
			       : HANDLE_BYPASS;
	if (keyless_generates(mode))
		return handle_undeclared(policy, exchange, access, pattern);
	if (mode == WITHOUT_TOKEN_REFUSE &&
	    (access == ACCESS_WRITE || settings_protects(policy->settings, request->method)))
		return HANDLE_PROTECT;
	return is_protected(policy, request, access, false) ? HANDLE_PROTECT : HANDLE_BYPASS;
}

/* Otherwise only the next token would show that the client has left, and a model may think long. */
static void stop_model_on_eof(struct exchange *exchange)
{
	if (!exchange->is_ended && request_kind_may_be_inference(exchange))
		exchange_end_on_eof(exchange);
}

static bool start(struct worker *worker, struct exchange *exchange, const struct policy *policy,
		  enum handling handling, void (*route)(struct worker *, struct exchange *))
{
	const struct settings *settings = policy->settings;
	const struct action *action = policy->action;

	switch (handling) {
	case HANDLE_PROTECT:
		http_face_begin(worker, exchange, action);
		break;
	case HANDLE_PEEK:
		pass_peek(worker, exchange, action, 0, route);
		break;
	case HANDLE_PEEK_PROMPT:
		pass_peek(worker, exchange, NULL, settings->limits.max_arguments, route);
		break;
	case HANDLE_COLLECT:
		return false;
	case HANDLE_READ: /* a name or pattern must not widen what an API key may do */
		pass_begin(worker, exchange, action, ACCESS_BY_METHOD);
		stop_model_on_eof(exchange);
		break;
	case HANDLE_PRESUMED_READ:
		pass_presumed_read(worker, exchange);
		stop_model_on_eof(exchange);
		break;
	case HANDLE_OVERSIZED:
		task_write_admit_asset(&worker->gate->memory, policy, exchange);
		if (exchange->is_large_asset)
			http_face_begin(worker, exchange, action);
		else
			pass_oversized(worker, exchange);
		break;
	case HANDLE_RECORD:
		pass_recorded(worker, exchange, action);
		break;
	case HANDLE_BYPASS:
		pass_begin(worker, exchange, action, ACCESS_WRITE);
		break;
	}
	return true;
}

bool keyless_route(struct worker *worker, struct exchange *exchange, const struct action *action,
		   enum access access, void (*route)(struct worker *, struct exchange *))
{
	const struct settings *settings = exchange_generation(worker, exchange)->settings;
	const struct policy policy = policy_of_exchange(settings, exchange, action);
	enum pattern_kind pattern = pattern_of(&policy, exchange);
	struct str method = exchange->request.method;

	if (access == ACCESS_READ ||
	    (access != ACCESS_WRITE && reads_is_safe_method(method) && !action &&
	     !settings_protects(settings, method) && !pattern_protects(pattern)) ||
	    (keyless_mode(&policy, exchange->keyless) == WITHOUT_TOKEN_AUTO &&
	     !keyless_counts_writes(&policy, exchange)))
		return false;
	return start(worker, exchange, &policy, choose(&policy, exchange, access, pattern), route);
}

bool keyless_route_oversized(struct worker *worker, struct exchange *exchange, enum access access,
			     void (*route)(struct worker *, struct exchange *))
{
	const struct settings *settings = exchange_generation(worker, exchange)->settings;
	const struct policy policy = policy_of_exchange(settings, exchange, NULL);
	enum without_token mode = keyless_mode(&policy, exchange->keyless);
	enum handling handling = HANDLE_PROTECT;

	if (access == ACCESS_NEEDS_BODY)
		handling = handle_undecided(&policy, exchange, mode);
	else if (access != ACCESS_READ && keyless_generates(mode) &&
		 is_protected(&policy, &exchange->request, access, true))
		handling = handle_by_size(&policy, exchange, HANDLE_PROTECT);
	if (handling == HANDLE_PEEK)
		pass_peek(worker, exchange, NULL, 0, route);
	else if (handling == HANDLE_OVERSIZED)
		pass_oversized(worker, exchange);
	return handling == HANDLE_PEEK || handling == HANDLE_OVERSIZED;
}

/* Does --guard or --once match it, by its own method or by one that a header asks for? */
static bool is_guarded(struct exchange *exchange)
{
	const struct http_request *http = &exchange->request;
	enum pattern_kind kind = request_kind_pattern(exchange);

	for (size_t i = 0; kind != PATTERN_GUARD && kind != PATTERN_ONCE; i++) {
		struct pattern_subject subject;

		if (!exchange->adoption || i == http->field_count)
			return false;
		if (!headers_is_override(&http->fields[i]))
			continue;
		subject = interception_subject(exchange);
		subject.method = http->fields[i].value;
		kind = request_patterns_match(interception_of(exchange)->patterns, &subject);
	}
	return true;
}

/* Could a body that is not read hide the mutation or operation of an action? */
static bool may_hide_action(const struct policy *policy, const struct exchange *exchange)
{
	const struct routed_request routed = {.upstream = exchange->upstream,
					      .is_by_host = exchange->adoption != NULL};

	for (size_t i = 0; i < policy->settings->action_count; i++) {
		const struct action *action = &policy->settings->actions[i];

		if ((action->mutation.len || action->operation.len) && !action->forwards_invalid &&
		    reads_action_applies(policy->settings, &routed, action))
			return true;
	}
	return false;
}

/* A chunked body may wait for the response, so it is read first only if the path suggests a read.
 */
static enum handling handle_recorded(const struct policy *policy, struct exchange *exchange,
				     enum access access)
{
	const struct http_request *http = &exchange->request;
	enum handling handling;

	if (access == ACCESS_NEEDS_BODY &&
	    (policy->action || may_hide_action(policy, exchange) ||
	     policy->settings->undeclared == SETTINGS_UNDECLARED_DENY ||
	     reads_is_safe_method(http->method)))
		return HANDLE_COLLECT;
	if (access == ACCESS_NEEDS_BODY)
		return handle_by_size(policy, exchange, HANDLE_PEEK) == HANDLE_PEEK ? HANDLE_PEEK
										    : HANDLE_RECORD;
	if (is_imported_read(policy->action))
		return HANDLE_READ;
	if (access == ACCESS_WRITE || policy->action || reads_has_override(http, &exchange->mem))
		return HANDLE_RECORD;
	if (request_method_is_safe(http->method))
		return HANDLE_READ;
	handling = handle_undeclared(policy, exchange, access, request_kind_pattern(exchange));
	if (handling == HANDLE_PEEK && http->framing == HTTP_CHUNKED &&
	    request_kind_pattern(exchange) != PATTERN_READ &&
	    naming_of_path(http->method, http->parts.path) != NAMING_READ &&
	    !text_contains_nocase(http->parts.path, STR("graphql")))
		return HANDLE_RECORD;
	return handling == HANDLE_PROTECT || handling == HANDLE_OVERSIZED ||
			       handling == HANDLE_BYPASS
		       ? HANDLE_RECORD
		       : handling;
}

/* A job's request needs no key. If no setting handles it without one, it is left as under --only.
 */
static bool is_unnamed_in_job(const struct settings *settings, const struct exchange *exchange,
			      const struct action *action)
{
	const struct http_request *http = &exchange->request;
	struct policy policy;

	if (!exchange->job.task.len ||
	    http_field_find(http->fields, http->field_count, settings->tokens.header))
		return false;
	policy = policy_of_exchange(settings, exchange, action);
	return keyless_mode(&policy, exchange->keyless) == WITHOUT_TOKEN_AUTO;
}

/* Without a key, the write of a natural action passes in any case, so it is recorded too. */
bool keyless_route_recorded(struct worker *worker, struct exchange *exchange,
			    const struct action *action, enum access access,
			    void (*route)(struct worker *, struct exchange *))
{
	const struct settings *settings = exchange_generation(worker, exchange)->settings;
	const struct http_request *http = &exchange->request;
	const struct settings_upstream *upstream =
		reads_upstream(settings, action ? action->upstream : exchange->upstream);
	struct policy policy;

	if (!(settings_only_records(settings, upstream) ||
	      is_unnamed_in_job(settings, exchange, action)) ||
	    access == ACCESS_READ || tunnel_is_requested(http) || is_guarded(exchange) ||
	    (action && (!action->is_natural ||
			http_field_find(http->fields, http->field_count, settings->tokens.header))))
		return false;
	policy = policy_of_exchange(settings, exchange, action);
	/* A record can be lost, and the next attempt would then get the deleted item. */
	if (adoption_is_remote(exchange->adoption) && is_delete_of_task(exchange) &&
	    keyless_generates(keyless_mode(&policy, exchange->keyless)))
		return false;
	return start(worker, exchange, &policy, handle_recorded(&policy, exchange, access), route);
}
