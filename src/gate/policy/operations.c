/*
 * Routes AWS operations and JSON-RPC methods (see operations.h).
 *
 * A request belongs to an operation's action only if it runs that operation and no other. Any other
 * request goes on as if the action did not exist, unless it might run the operation.
 */
#include "gate/policy/operations.h"

#include "base/err.h"
#include "core/fingerprint/coding.h"
#include "core/fingerprint/multipart_links.h"
#include "core/path.h"
#include "core/text.h"

#include <sys/param.h>

/* Elsewhere in a path, "graphql" may be the name of a repository or a project. */
bool operations_is_graphql(const struct settings_upstream *upstream,
			   const struct http_request *head)
{
	struct str last = path_last_segment(head->parts.path);

	return reads_is_graphql(upstream, head->parts.path) ||
	       (str_equal(head->method, STR("POST")) &&
		(str_equal_nocase(last, STR("graphql")) ||
		 str_equal_nocase(last, STR("graphql.json")))) ||
	       str_starts_with_nocase(http_request_value(head, STR("Content-Type")),
				      STR("application/graphql"));
}

static struct payload read_payload(const struct settings *settings, size_t upstream,
				   const struct http_request *head, struct str body,
				   const struct json_value *json, struct arena *mem)
{
	struct payload payload = {
		.json = json,
		.query = head->parts.query,
		.aws_target = http_request_value(head, STR("X-Amz-Target")),
		.is_graphql = operations_is_graphql(reads_upstream(settings, upstream), head),
	};
	struct str coding = http_request_value(head, STR("Content-Encoding"));
	struct fingerprint_error unused;
	struct media_type type = {0};
	struct buf decoded = {0};

	payload.is_form = reads_media_type(head, &type) &&
			  (!type.type.len || media_type_kind(&type) == BODY_FORM);
	if (!coding.len)
		payload.body = body;
	else if (coding_decode(coding, body, MIN(settings->limits.max_arguments, mem->ceiling),
			       &decoded, &payload.body, &unused) == 0)
		payload.body = arena_str(mem, payload.body);
	else
		payload.body = str_of(NULL, 0);
	buf_fini(&decoded);
	payload_read(&payload, mem);
	if (!body.len || payload.body.at)
		return payload;
	payload.is_unreadable = true;
	if (!payload.operations.kind && media_type_kind(&type) == BODY_JSON)
		payload.operations.kind = OPERATIONS_HIDDEN;
	return payload;
}

struct payload operations_read(const struct settings *settings, size_t upstream,
			       const struct http_request *head, struct str body, struct arena *mem)
{
	return read_payload(settings, upstream, head, body, NULL, mem);
}

/* JSON encoders escape other characters, but rarely those from U+0040 to U+007F. */
static bool has_escaped_letter(struct str body)
{
	while ((body = str_after(body, STR("\\u00"))).len) {
		if (body.at[0] >= '4' && body.at[0] <= '7')
			return true;
	}
	return false;
}

bool operations_are_mentioned(struct str body)
{
	return body.len &&
	       (str_contains(body, STR("Action=")) || str_contains(body, STR("mutation")) ||
		str_contains(body, STR("persistedQuery")) || has_escaped_letter(body) ||
		str_contains(body, STR("\"jsonrpc\"")) ||
		(str_contains(body, STR("\"method\"")) && str_contains(body, STR("\"params\""))));
}

static int read_parts(const struct media_type *type, struct arena *mem, struct payload *payload)
{
	[[gnu::cleanup(buf_fini)]] struct buf fields = {.max = mem->ceiling}, files = fields;
	int r = multipart_as_forms(payload->body, type, &fields, &files);

	if (r != 0)
		return r < 0 ? FAIL_MEMORY : 0;
	payload->body = text_take(&fields, mem);
	payload->files = text_take(&files, mem);
	payload->is_form = true;
	payload->is_unreadable = false;
	return payload->body.at && payload->files.at ? 0 : FAIL_MEMORY;
}

int operations_read_multipart(struct str content_type, struct arena *mem, struct payload *payload)
{
	struct payload *relabelled = NULL;
	struct fingerprint_error unused;
	[[gnu::cleanup(buf_fini)]] struct buf unused_type = {.max = SIZE_MAX / 4};
	[[gnu::cleanup(buf_fini)]] struct buf body = {.max = SIZE_MAX / 4};
	struct media_type type;
	int r;

	if (media_type_read(content_type, "", &type, &unused) != 0 ||
	    media_type_kind(&type) != BODY_MULTIPART)
		return 0;
	r = multipart_relabel(content_type, payload->body, &unused_type, &body);
	if (r == 0 && (relabelled = arena_alloc(mem, sizeof(*relabelled)))) {
		*relabelled = *payload;
		relabelled->body = buf_str(&body);
	}
	if (r == 0)
		r = relabelled ? read_parts(&type, mem, relabelled) : FAIL_MEMORY;
	if (r == 0 && relabelled->files.at)
		payload->relabelled = relabelled;
	return r < 0 ? r : read_parts(&type, mem, payload);
}

int operations_read_fields(const struct policy *policy, const struct http_request *head,
			   struct arena *mem, struct payload *payload)
{
	struct str body = payload->body;
	struct media_type type = {0};
	enum body_kind kind = reads_media_type(head, &type) ? media_type_kind(&type) : BODY_OPAQUE;

	*payload = read_payload(policy->settings, policy->upstream, head, body,
				kind == BODY_JSON ? payload->json : NULL, mem);
	payload->spells_numbers = true;
	if (!payload->body.at) { /* its coding is unknown, so only its bytes can be compared */
		payload->body = body;
		payload->is_form = false;
	} else if (kind == BODY_MULTIPART) {
		return operations_read_multipart(http_request_value(head, STR("Content-Type")), mem,
						 payload);
	}
	return mem->has_hit_ceiling ? FAIL_MEMORY : 0;
}

static bool is_on_route(const struct settings *settings, const struct routed_request *routed,
			struct str path, const struct action *action)
{
	return action->operation.len && route_matches(&action->route, path, NULL) &&
	       reads_action_applies(settings, routed, action);
}

static bool may_run(const struct payload *payload, const struct action *action)
{
	struct operation_names rest = payload->operations;
	struct str name;

	/* An approval or cap must also hold against a request that hides its operation. */
	if (rest.kind == OPERATIONS_HIDDEN || (payload->is_unreadable && !rest.kind) ||
	    ((action->approval.is_declared || action->cap_count) && payload->body.len &&
	     (payload->is_unreadable || !rest.kind || rest.kind == OPERATIONS_UNPARSED)))
		return true;
	while (operation_names_next(&rest, &name)) {
		if (str_equal_nocase(name, action->operation))
			return true;
	}
	return false;
}

static enum problem route_payload(const struct settings *settings,
				  const struct routed_request *routed, struct str path,
				  const struct payload *payload, const struct action **out_action)
{
	const struct operation_names *names = &payload->operations;
	bool is_ambiguous = false;

	for (size_t i = 0; i < settings->action_count; i++) {
		const struct action *action = &settings->actions[i];

		if (!is_on_route(settings, routed, path, action) || !may_run(payload, action))
			continue;
		if (names->kind != OPERATIONS_ONE || !str_equal(names->text, action->operation) ||
		    !str_equal(routed->head->method, action->method))
			is_ambiguous |= !action->forwards_invalid;
		else if (!*out_action || route_compare(&action->route, &(*out_action)->route) < 0)
			*out_action = action;
	}
	return is_ambiguous ? PROBLEM_OPERATION_AMBIGUOUS : PROBLEM_NONE;
}

enum problem operations_route(const struct settings *settings, const struct routed_request *routed,
			      struct str path, const struct action **action, enum access *access)
{
	const struct action *found = NULL;
	bool has_operations = false;
	struct payload payload;
	enum problem problem;
	struct arena mem;

	for (size_t i = 0; path.len && i < settings->action_count && !has_operations; i++)
		has_operations = is_on_route(settings, routed, path, &settings->actions[i]);
	if (!has_operations || *access == ACCESS_OVERRIDE)
		return PROBLEM_NONE;
	if (routed->has_body && !routed->is_collected) {
		*access = ACCESS_NEEDS_BODY;
		return PROBLEM_NONE;
	}
	arena_init(&mem, settings->limits.request_memory);
	payload = operations_read(settings, routed->upstream, routed->head, routed->body, &mem);
	problem = route_payload(settings, routed, path, &payload, &found);
	arena_fini(&mem);
	if (found && !(*action && (*action)->mutation.len && !(*action)->is_inherited)) {
		*action = found;
		*access = ACCESS_WRITE;
	}
	return problem;
}
