/*
 * Routes the requests of --only patterns (see named_route.h).
 *
 * No name, method or size exempts a request that matches. Only a GraphQL query does, because its
 * protocol says that it reads.
 */
#include "gate/http/named_route.h"

#include "config/named.h"
#include "core/text.h"
#include "gate/flow/version_1/named.h"
#include "gate/headers.h"
#include "gate/http/face.h"
#include "gate/http/pass.h"
#include "gate/http/status.h"
#include "gate/operations.h"
#include "gate/policy.h"
#include "gate/query.h"
#include "gate/tap.h"
#include "gate/tunnel.h"

static bool is_operation(const struct named_pattern *named)
{
	return strcmp(named->pattern, PATTERN_OPERATION) == 0;
}

static bool names_operations(const struct settings *settings, const struct exchange *exchange)
{
	for (size_t i = 0; i < settings->named.count; i++) {
		if (is_operation(&settings->named.patterns[i]))
			return true;
	}
	for (size_t i = 0; settings->named.has_keys && i < settings->action_count; i++) {
		if (settings->actions[i].operation.len)
			return true;
	}
	return request_patterns_name_operations(interception_of(exchange)->patterns);
}

static void read_operations(const struct settings *settings, struct exchange *exchange,
			    struct str body)
{
	struct operation_names *names = &exchange->operations;
	struct arena mem;

	arena_init(&mem, settings->limits.request_memory);
	*names = operations_read(settings, exchange->upstream, &exchange->request, body, &mem)
			 .operations;
	if (names->text.len && names->text.at != body.at) {
		names->text = arena_str(&exchange->mem, names->text);
		names->kind = names->text.at ? names->kind : OPERATIONS_HIDDEN;
	}
	arena_fini(&mem);
}

/* Could the upstream take it for a request with this method, and is one of the two named? */
static void match_override(const struct settings *settings, struct exchange *exchange,
			   struct str method)
{
	struct pattern_subject subject = interception_subject(exchange);
	enum pattern_fit unused;

	if (!method.len || str_equal_nocase(method, subject.method))
		return;
	subject.method = method;
	if (!exchange->named)
		exchange->named = settings_named_pattern(settings, &subject, &unused);
	exchange->only_resembles_named = exchange->named != NULL;
}

static void match(const struct settings *settings, struct exchange *exchange)
{
	struct pattern_subject subject = interception_subject(exchange);
	const struct http_request *http = &exchange->request;
	struct str query = http->parts.query, name, value;
	enum pattern_fit fit;

	exchange->named = settings_named_pattern(settings, &subject, &fit);
	exchange->only_resembles_named = fit == FIT_RESEMBLES;
	for (size_t i = 0; i < http->field_count; i++) {
		if (headers_is_override(&http->fields[i]))
			match_override(settings, exchange, http->fields[i].value);
	}
	while (query_next(&query, &exchange->mem, &name, &value)) {
		if (str_equal(name, STR("_method")))
			match_override(settings, exchange, value);
	}
	/* The user may have said that it is another request. */
	if (exchange->only_resembles_named) {
		enum pattern_kind kind =
			request_patterns_match(interception_of(exchange)->patterns, &subject);

		if (kind == PATTERN_READ || kind == PATTERN_IDEMPOTENT)
			exchange->named = NULL;
	}
}

/* JSON or a form may name its operation at its end, so even a large one is read. */
static size_t peek_size(const struct settings *settings, const struct http_request *http)
{
	struct media_type type;

	return reads_media_type(http, &type) && (media_type_kind(&type) == BODY_JSON ||
						 media_type_kind(&type) == BODY_FORM)
		       ? settings->limits.max_arguments
		       : 0;
}

bool named_route_match(struct worker *worker, struct exchange *exchange,
		       void (*route)(struct worker *, struct exchange *))
{
	const struct settings *settings = exchange_generation(worker, exchange)->settings;
	const struct http_request *http = &exchange->request;
	bool has_operations = worker->gate->tap || names_operations(settings, exchange);
	bool is_post = str_equal(http->method, STR("POST")) && exchange_has_body(exchange);
	bool is_edited =
		worker->gate->tap && worker->gate->tap->edits_bodies && exchange_has_body(exchange);
	bool is_graphql =
		is_post && settings->named.count &&
		(text_contains_nocase(http->parts.path, STR("graphql")) ||
		 reads_is_graphql(reads_upstream(settings, exchange->upstream), http->parts.path));

	exchange->named = NULL;
	if (tunnel_is_requested(http))
		return true;
	if (((is_post && (has_operations || is_graphql)) || is_edited) &&
	    !exchange->is_collecting) {
		pass_peek(worker, exchange, NULL, peek_size(settings, http), route);
		return false;
	}
	if (has_operations)
		read_operations(settings, exchange, is_post ? exchange->body_text : STR(""));
	if (settings->named.count)
		match(settings, exchange);
	if (exchange->named && is_graphql && exchange_is_collected(exchange) &&
	    reads_is_graphql_query(settings, exchange))
		exchange->named = NULL;
	return true;
}

void named_route_begin(struct worker *worker, struct exchange *exchange,
		       const struct action *action)
{
	const struct settings *settings = exchange_generation(worker, exchange)->settings;
	size_t max_body = policy_of_exchange(settings, exchange, action).max_body;
	const struct http_request *http = &exchange->request;
	struct problem_facts refusal = {.after_s = -1};

	if ((http->framing == HTTP_LENGTH && http->length > max_body) ||
	    exchange->body_text.len > max_body) {
		refusal.problem = PROBLEM_BODY_TOO_LARGE;
		refusal.detail = NAMED_TOO_LARGE;
	} else if (!exchange->only_resembles_named) {
		http_face_begin(worker, exchange, action);
		return;
	} else if (is_operation(exchange->named)) {
		refusal.problem = PROBLEM_OPERATION_AMBIGUOUS;
	} else {
		refusal.problem = PROBLEM_REQUEST_MALFORMED;
		refusal.detail = arena_printf(&exchange->mem,
					      "This request was not sent, because its path or a "
					      "method override could get it around --only '%s'. "
					      "If it is that write, spell both alike. If it is "
					      "another, name it with --read or --idempotent.",
					      exchange->named->text.at)
					 .at;
	}
	status_refuse_with(worker, exchange, &refusal);
}
