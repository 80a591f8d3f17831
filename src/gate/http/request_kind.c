/*
 * Decides the kind of a write without an idempotency key (see request_kind.h).
 *
 * An idempotent write is sent again after an unknown outcome, so any doubt about its method makes
 * it an ordinary write.
 */
#include "gate/http/request_kind.h"

#include "core/fingerprint/media_type.h"
#include "gate/flow/request.h"
#include "gate/interception.h"

static bool is_idempotent(const struct request *request);

enum repeat_kind request_kind_of(const struct request *request)
{
	const struct action *action = request->policy.action;
	enum pattern_kind pattern = request_kind_pattern(request->owner);

	if (pattern == PATTERN_GUARD)
		return REPEAT_GUARDED;
	if (action)
		return action->is_repeatable ? REPEAT_FREE : REPEAT_GUARDED;
	return pattern != PATTERN_REPEATABLE && is_idempotent(request) ? REPEAT_IDEMPOTENT
								       : REPEAT_FREE;
}

bool request_kind_is_pinned(const struct request *request)
{
	return request_kind_pattern(request->owner) == PATTERN_GUARD;
}

enum pattern_kind request_kind_pattern(struct exchange *exchange)
{
	const struct interception *interception = interception_of(exchange);
	struct str target = exchange->full_target;

	if (!interception)
		return PATTERN_NONE;
	return request_patterns_match(interception->patterns, exchange->request.method,
				      str_of(target.at, str_find(target, '?')), &exchange->mem);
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

static bool is_idempotent(const struct request *request)
{
	const struct exchange *exchange = request->owner;
	const struct http_request *http = &exchange->request;
	bool is_patch = str_equal(http->method, STR("PATCH"));
	struct media_type type = {0};
	struct arena mem;
	bool has_type, has_override;

	if (!is_patch && !str_equal(http->method, STR("PUT")) &&
	    !str_equal(http->method, STR("DELETE")))
		return false;
	has_type = reads_media_type(http, &type);
	if (is_patch && (!has_type || !is_state_patch(&type)))
		return false;
	arena_init(&mem, request->policy.settings->limits.request_memory);
	has_override = reads_has_override(http, &mem) ||
		       (has_type && media_type_kind(&type) == BODY_FORM &&
			reads_form_has_override(exchange->body_text, &mem));
	arena_fini(&mem);
	return !has_override;
}
