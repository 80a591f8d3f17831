/*
 * An action with fields is compared by its canonical command, so that server_assigned fields and
 * defaults work as they do in the fingerprint. A mutation is compared by its whole body, because
 * its hash alone belongs to no action.
 */
#include "gate/flow/keys/action_intent.h"

#include "base/err.h"
#include "core/fingerprint/intent.h"
#include "core/fingerprint/media_type.h"
#include "core/name.h"
#include "json/json.h"

/* Adds the headers that the action selects, if `hasher` is given. True: one is a CSRF token. */
static bool action_intent_add_headers(const struct request *request, struct hasher *hasher)
{
	const struct action *action = request->policy.action;
	bool has_token = false;

	for (size_t i = 0; action && i < action->header_count; i++) {
		bool is_token = name_is_csrf_token(action->headers[i]);

		has_token |= is_token;
		for (size_t j = 0; hasher && !is_token && j < request->input.field_count; j++) {
			const struct http_field *field = &request->input.fields[j];

			if (!str_equal_nocase(field->name, action->headers[i]))
				continue;
			hasher_add_part(hasher, action->headers[i]);
			hasher_add_part(hasher, str_trim(field->value));
		}
	}
	return has_token;
}

static bool action_intent_uses_fields(const struct request *request)
{
	const struct action *action = request->policy.action;

	return action && action->has_fields && !action->mutation.len && request->reading->command;
}

static struct intent_request request_as_sent(const struct request *request)
{
	return (struct intent_request){
		.method = request->input.method,
		.content_type = request_header(request, STR("Content-Type")),
		.content_encoding = request_header(request, STR("Content-Encoding")),
		.body = request->input.body,
		.max_body = request->policy.max_body,
	};
}

/* intent_of(), with the action's fields in place of the body if it is compared by those. */
static int action_intent_of(const struct request *request, struct intent_request sent,
			    struct intent *out_intent)
{
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = request->mem->ceiling};
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = UINT32_MAX};
	int r;

	if (!action_intent_uses_fields(request))
		return intent_of(&sent, out_intent);
	r = json_canonical(request->reading->command, &mem, &text);
	sent.is_form_tree = media_type_kind_of(sent.content_type) == BODY_FORM;
	sent.content_type = STR("application/json");
	sent.content_encoding = STR("");
	sent.body = buf_str(&text);
	sent.max_body = text.len;
	return r == 0 ? intent_of(&sent, out_intent) : FAIL_MEMORY;
}

int action_intent_digest(const struct request *request, struct str query, struct hash *out_digest)
{
	bool selects_token = action_intent_add_headers(request, NULL);
	struct intent_request sent = request_as_sent(request);
	struct intent intent;
	struct hasher hasher;

	if (!selects_token && !sent.content_encoding.len && !intent_may_be_adjustable(query) &&
	    !intent_may_be_adjustable(sent.body))
		return ACTION_INTENT_NONE;
	sent.target = arena_printf(request->mem, "%.*s?%.*s", STR_ARG(request->input.parts.path),
				   STR_ARG(query));
	if (!sent.target.at || action_intent_of(request, sent, &intent) != 0)
		return FAIL_MEMORY;
	if (!intent.is_adjustable && !selects_token)
		return ACTION_INTENT_NONE;
	hasher = hasher_of(policy_upstream(&request->policy)->name);
	hasher_add(&hasher, &intent.target, HASH_SIZE);
	hasher_add(&hasher, &intent.content, HASH_SIZE);
	action_intent_add_headers(request, &hasher);
	hasher_end(&hasher, out_digest);
	return 0;
}
