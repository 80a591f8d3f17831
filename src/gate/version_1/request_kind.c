/*
 * Decides the kind of a request without an idempotency key (see request_kind.h).
 *
 * An idempotent write is sent again after an unknown outcome, so any doubt about its method makes
 * it an ordinary write.
 */
#include "gate/version_1/request_kind.h"

#include "core/fingerprint/coding.h"
#include "core/inference.h"
#include "core/query.h"
#include "core/text.h"
#include "core/version_1/named_read.h"
#include "core/version_1/sign_in.h"
#include "gate/flow/request.h"
#include "gate/headers.h"
#include "gate/interception.h"
#include "gate/upstream/version_1/edits.h"
#include "gate/version_1/aws_request.h"
#include "gate/version_1/call_trace.h"
#include "gate/well_known.h"

static bool is_idempotent(const struct request *request);

enum repeat_kind request_kind_of(const struct request *request)
{
	const struct action *action = request->policy.action;
	enum pattern_kind pattern = request_kind_pattern(request->owner);

	if (pattern == PATTERN_ONCE || pattern == PATTERN_GUARD)
		return REPEAT_GUARDED;
	if (pattern == PATTERN_REPEATABLE && request->policy.is_named)
		return REPEAT_FREE;
	if (action && action->is_natural)
		return REPEAT_IDEMPOTENT;
	if (action)
		return action->is_repeatable ? REPEAT_FREE : REPEAT_GUARDED;
	return pattern != PATTERN_REPEATABLE && is_idempotent(request) ? REPEAT_IDEMPOTENT
								       : REPEAT_FREE;
}

bool request_kind_matches_guard(const struct request *request)
{
	return request_kind_pattern(request->owner) == PATTERN_GUARD ||
	       request_kind_matches_once(request);
}

bool request_kind_matches_once(const struct request *request)
{
	return request_kind_pattern(request->owner) == PATTERN_ONCE;
}

bool request_kind_is_exact(const struct request *request)
{
	if (!request->policy.is_named || policy_has_named_key(&request->policy))
		return request->policy.is_named;
	return !request->policy.is_guarded;
}

static enum pattern_kind matching_pattern(struct exchange *exchange)
{
	const struct interception *interception = interception_of(exchange);

	if (!interception)
		return PATTERN_NONE;
	if (!exchange->has_pattern) {
		struct pattern_subject subject = interception_subject(exchange);

		exchange->pattern = request_patterns_match(interception->patterns, &subject);
	}
	exchange->has_pattern = true;
	return exchange->named && !pattern_protects(exchange->pattern) ? PATTERN_GUARD
								       : exchange->pattern;
}

enum pattern_kind request_kind_pattern(struct exchange *exchange)
{
	return request_kind_matches_idempotent(exchange) ? PATTERN_NONE
							 : matching_pattern(exchange);
}

bool request_kind_matches_idempotent(struct exchange *exchange)
{
	return matching_pattern(exchange) == PATTERN_IDEMPOTENT;
}

bool request_kind_is_keyed_edit(const struct request *request)
{
	return request->policy.may_be_edit && request_kind_matches_idempotent(request->owner);
}

/* These describe the wanted state. A JSON Patch (RFC 6902) lists steps, such as "append". */
static bool is_state_patch(const struct media_type *type)
{
	struct str name = str_of(type->subtype.at, str_find(type->subtype, '+'));

	return str_equal_nocase(type->type, STR("application")) &&
	       (str_equal_nocase(name, STR("merge-patch")) ||
		str_equal_nocase(name, STR("strategic-merge-patch")) ||
		str_equal_nocase(name, STR("apply-patch")));
}

/* OCI Distribution: it opens an upload session, or stores a blob under its digest. */
static bool starts_blob_upload(const struct exchange *exchange)
{
	struct str path = sent_path(exchange), digest;

	return str_starts_with(path, STR("/v2/")) &&
	       str_ends_with(str_from_index(path, strlen("/v2/")), STR("/blobs/uploads/")) &&
	       (!exchange->body_text.len ||
		query_find(exchange->request.parts.query, STR("digest"), &digest));
}

static bool is_content_addressed(struct exchange *exchange)
{
	const size_t digits = 2 * (size_t)HASH_SIZE;
	struct str path = sent_path(exchange), body = exchange->body_text;
	struct hash named;

	if (!body.len || path.len <= digits ||
	    !hex_read(str_from_index(path, path.len - digits), named.bytes, HASH_SIZE))
		return false;
	if (!exchange->has_body_hash)
		hash_bytes(body.at, body.len, &exchange->body_hash);
	exchange->has_body_hash = true;
	return hash_equal(&named, &exchange->body_hash);
}

/* `type` is NULL if it cannot be read. */
static bool is_idempotent_by_default(struct exchange *exchange, const struct media_type *type)
{
	struct str method = exchange->request.method;

	if (str_equal(method, STR("POST")))
		return starts_blob_upload(exchange) || is_content_addressed(exchange);
	if (str_equal(method, STR("PATCH")))
		return type && is_state_patch(type);
	return str_equal(method, STR("PUT")) || str_equal(method, STR("DELETE"));
}

static bool is_idempotent(const struct request *request)
{
	struct exchange *exchange = request->owner;
	const struct http_request *http = &exchange->request;
	enum edit_kind kind = edits_classify_exchange(&request->policy, exchange,
						      request_kind_matches_idempotent(exchange));
	struct media_type type = {0};
	bool has_type = reads_media_type(http, &type), has_override;
	struct arena mem;

	if (kind != EDIT_UNLISTED)
		return kind == EDIT_PLAIN;
	if (!is_idempotent_by_default(exchange, has_type ? &type : NULL))
		return false;
	arena_init(&mem, request->policy.settings->limits.request_memory);
	has_override = reads_has_override(http, &mem) ||
		       (has_type && media_type_kind(&type) == BODY_FORM &&
			reads_form_has_override(exchange->body_text, &mem));
	arena_fini(&mem);
	return !has_override;
}

/* Reads */

static enum naming naming_of_head(const struct exchange *exchange)
{
	const struct http_request *http = &exchange->request;
	enum naming naming = naming_of_path(http->method, sent_path(exchange));

	/* In S3, the path is the name of an object. */
	if (naming == NAMING_READ && str_equal(sigv4_service(http), STR("s3")))
		return NAMING_WRITE;
	if (!str_equal(http->method, STR("POST")))
		return naming == NAMING_READ ? NAMING_READ : NAMING_WRITE;
	for (size_t i = 0; i < http->field_count; i++) {
		if (str_equal_nocase(http->fields[i].name, STR("X-Amz-Target")))
			naming = naming_join(naming, naming_of_target(http->fields[i].value));
	}
	return naming_join(naming, naming_of_query(http->parts.query));
}

static enum naming inspect_body(const struct settings *settings, const struct http_request *http,
				enum body_kind kind, struct str encoded, enum naming head)
{
	struct str coding = headers_value(http, STR("Content-Encoding")), body;
	struct fingerprint_error unused;
	enum naming naming = NAMING_WRITE;
	struct buf decoded;
	struct arena mem;

	arena_init(&mem, settings->limits.request_memory);
	buf_init(&decoded, 0);
	if (coding_decode(coding, encoded, settings->limits.max_body, &decoded, &body, &unused) ==
	    0)
		naming = naming_of_body(kind, body, head, &mem);
	buf_fini(&decoded);
	arena_fini(&mem);
	return naming;
}

/* A compressed body is decoded only to check a head that says "read". */
static enum access access_by_name(const struct settings *settings, struct exchange *exchange)
{
	const struct http_request *http = &exchange->request;
	enum naming naming = naming_of_head(exchange);
	bool is_post = str_equal(http->method, STR("POST"));
	struct media_type type;
	enum body_kind kind;
	struct str body;

	if (is_post && sigv4_is_read(http, STR("")))
		return ACCESS_READ;
	if (naming == NAMING_WRITE || !reads_media_type(http, &type))
		return ACCESS_WRITE;
	kind = type.type.len ? media_type_kind(&type) : BODY_FORM;
	if (exchange_has_body(exchange) && (kind == BODY_JSON || kind == BODY_FORM) &&
	    (naming == NAMING_READ || !headers_value(http, STR("Content-Encoding")).len)) {
		if (!exchange_view_body(exchange, &body))
			return ACCESS_NEEDS_BODY;
		if (is_post &&
		    (sigv4_is_read(http, body) || (str_contains(body, STR("\"grant_type\"")) &&
						   sign_in_is_path(sent_path(exchange)))))
			return ACCESS_READ;
		naming = naming_join(naming, inspect_body(settings, http, kind, body, naming));
	}
	return naming == NAMING_READ ? ACCESS_READ : ACCESS_WRITE;
}

enum access request_kind_access(const struct settings *settings, struct exchange *exchange,
				enum pattern_kind pattern)
{
	const struct routed_request routed = {
		.head = &exchange->request,
		.body = exchange->body_text,
		.has_body = exchange_has_body(exchange),
		.is_collected = exchange_is_collected(exchange),
	};
	enum access access = pattern == PATTERN_READ ? ACCESS_READ : ACCESS_WRITE;

	if (pattern == PATTERN_NONE)
		access = access_by_name(settings, exchange);
	if (access == ACCESS_WRITE && pattern != PATTERN_GUARD && pattern != PATTERN_ONCE &&
	    traced_pass_as_read(exchange))
		access = ACCESS_READ;
	return access == ACCESS_READ ? reads_confirm(settings, &routed) : access;
}

bool request_kind_is_read(const struct request *request)
{
	const struct settings *settings = request->policy.settings;
	struct exchange *exchange = request->owner;
	enum pattern_kind pattern = request_kind_pattern(exchange);

	if (pattern != PATTERN_READ && text_contains_nocase(sent_path(exchange), STR("graphql")))
		return reads_is_graphql_query(settings, exchange);
	if (pattern == PATTERN_NONE && access_by_name(settings, exchange) == ACCESS_READ)
		pattern = PATTERN_READ;
	return pattern == PATTERN_READ &&
	       request_kind_access(settings, exchange, pattern) == ACCESS_READ;
}

/* Bedrock's SDKs and `curl -d` do not label the body as JSON, so any type will do. */
bool request_kind_may_be_inference(const struct exchange *exchange)
{
	return inference_is_path(sent_path(exchange)) && naming_of_head(exchange) != NAMING_WRITE;
}

/* A form whose head names no read is a token request, or an AWS query, which never gets 201. */
bool request_kind_may_create(const struct exchange *exchange)
{
	struct media_type type;

	if (naming_of_head(exchange) == NAMING_READ)
		return !naming_is_access_check(sent_path(exchange));
	return reads_media_type(&exchange->request, &type) && type.type.len &&
	       media_type_kind(&type) == BODY_JSON && !sign_in_is_path(sent_path(exchange));
}
