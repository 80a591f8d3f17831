/*
 * Classifies undeclared writes by `edits` and `creates` (see edits.h).
 *
 * A plain edit may run twice, so it must match its entry exactly. Anything that could be one of its
 * exceptions counts as one: a path that resembles the route, or a body that cannot be read.
 */
#include "gate/upstream/version_1/edits.h"

#include "core/fingerprint/coding.h"
#include "core/graphql_mutation.h"
#include "core/query.h"
#include "core/rules/request_marker.h"
#include "core/text.h"
#include "gate/headers.h"

struct inspection {
	const struct settings_upstream *upstream;
	struct str method, path, query;
	struct str form;	       /* the body, if it is one */
	const struct json_value *json; /* likewise */
	bool is_opaque;		       /* it has a body of another kind */
	struct arena mem;
};

static bool read_request(const struct policy *policy, const struct edit_request *request,
			 struct buf *decoded, struct inspection *inspection);
static enum edit_kind classify_route(struct inspection *inspection, bool is_listed);
static bool has_only_plain_mutations(struct inspection *inspection,
				     const struct json_value *request);

enum edit_kind edits_classify(const struct policy *policy, const struct edit_request *request)
{
	struct inspection inspection = {.upstream = policy_upstream(policy)};
	enum edit_kind kind = EDIT_CREATES;
	struct buf decoded;

	if (!request->is_listed && !inspection.upstream->edits.count &&
	    !inspection.upstream->creates.count)
		return EDIT_UNLISTED;
	arena_init(&inspection.mem, policy->settings->limits.request_memory);
	buf_init(&decoded, 0);
	if (read_request(policy, request, &decoded, &inspection))
		kind = classify_route(&inspection, request->is_listed);
	if (kind == EDIT_UNLISTED && str_equal(request->method, STR("POST")) && inspection.json &&
	    !inspection.query.len && reads_is_graphql(inspection.upstream, inspection.path) &&
	    has_only_plain_mutations(&inspection, inspection.json))
		kind = EDIT_PLAIN;
	buf_fini(&decoded);
	arena_fini(&inspection.mem);
	return kind;
}

enum edit_kind edits_classify_exchange(const struct policy *policy, const struct exchange *exchange,
				       bool is_listed)
{
	const struct http_request *http = &exchange->request;
	const struct edit_request request = {
		.method = http->method,
		.target = http->target,
		.content_type = headers_value(http, STR("Content-Type")),
		.content_encoding = headers_value(http, STR("Content-Encoding")),
		.body = exchange->body_text,
		.is_listed = is_listed,
	};
	enum edit_kind kind = edits_classify(policy, &request);
	struct media_type unused;
	struct arena mem;

	if (kind != EDIT_PLAIN)
		return kind;
	arena_init(&mem, policy->settings->limits.request_memory);
	if (!reads_media_type(http, &unused) || reads_has_override(http, &mem))
		kind = EDIT_CREATES;
	arena_fini(&mem);
	return kind;
}

/* False if its path is malformed. */
static bool read_request(const struct policy *policy, const struct edit_request *request,
			 struct buf *decoded, struct inspection *inspection)
{
	struct str path = str_cut(request->target, str_find(request->target, '?')), body;
	struct fingerprint_error unused;
	struct json_value *json = NULL;
	struct json_error error;
	struct media_type type;

	inspection->method = request->method;
	inspection->query = str_from_index(request->target, path.len + 1);
	if (request->body.len &&
	    media_type_read(request->content_type, "Content-Type", &type, &unused) == 0 &&
	    coding_decode(request->content_encoding, request->body, policy->max_body, decoded,
			  &body, &unused) == 0) {
		/* curl sends JSON as a form unless it is told otherwise, and APIs accept that. */
		if (json_read(body, &json_limits_default, &inspection->mem, &json, &error) == 0)
			inspection->json = json;
		else if (media_type_kind(&type) == BODY_FORM && str_find(body, '{') == body.len)
			inspection->form = body;
	}
	inspection->is_opaque = request->body.len && !inspection->json && !inspection->form.len;
	return path_normalise(path, &inspection->mem, &inspection->path, &unused) == 0;
}

/* Exceptions */

/* An exception "commands:NAME" is about a text in that field that has a command. */
static bool is_about_commands(struct str exception)
{
	return str_starts_with(exception, STR(SETTINGS_UNLESS_COMMANDS));
}

static struct str field_of(struct str exception)
{
	return str_from_index(exception,
			      is_about_commands(exception) ? strlen(SETTINGS_UNLESS_COMMANDS) : 0);
}

static bool is_excepted(const struct json_value *value, struct str exception)
{
	if (is_about_commands(exception) && value->type == JSON_STRING)
		return request_marker_text_has_command(value->string);
	return value->type != JSON_NULL;
}

/* Recursion is bounded by the depth of the JSON. */
static bool json_has_field(const struct json_value *value, struct str name)
{
	for (size_t i = 0; value->type == JSON_ARRAY && i < value->array.count; i++) {
		if (json_has_field(value->array.items[i], name))
			return true;
	}
	for (size_t i = 0; value->type == JSON_OBJECT && i < value->object.count; i++) {
		const struct json_member *member = &value->object.members[i];

		if ((str_equal_nocase(member->name, field_of(name)) &&
		     is_excepted(member->value, name)) ||
		    json_has_field(member->value, name))
			return true;
	}
	return false;
}

/* Forms nest as ticket[comment][body] or ticket.comment.body. */
static bool form_has_field(struct str form, struct str name, struct arena *mem)
{
	struct query_pair pair;

	while (query_pair_next_loose(&form, &pair)) {
		if (!query_decode(&pair.name, true, mem))
			return true;
		if (text_contains_nocase(pair.name, field_of(name)) &&
		    (!is_about_commands(name) || !query_decode(&pair.value, true, mem) ||
		     request_marker_text_has_command(pair.value)))
			return true;
	}
	return false;
}

static bool has_exception(struct inspection *inspection, const struct settings_route *edit)
{
	for (size_t i = 0; i < edit->unless.count; i++) {
		struct str name = edit->unless.texts[i];

		if (inspection->is_opaque ||
		    (inspection->json && json_has_field(inspection->json, name)) ||
		    form_has_field(inspection->form, name, &inspection->mem) ||
		    form_has_field(inspection->query, name, &inspection->mem))
			return true;
	}
	return false;
}

/* Routes */

static bool has_override(struct inspection *inspection)
{
	return reads_form_has_override(inspection->form, &inspection->mem) ||
	       (inspection->json && json_member(inspection->json, STR("_method")));
}

static enum edit_kind classify_route(struct inspection *inspection, bool is_listed)
{
	const struct settings_upstream *upstream = inspection->upstream;
	enum edit_kind kind = is_listed && !has_override(inspection) ? EDIT_PLAIN : EDIT_UNLISTED;

	for (size_t i = 0; i < upstream->creates.count; i++) {
		if (!reads_is_safe_method(inspection->method) &&
		    reads_may_match(&upstream->creates.routes[i], inspection->method,
				    inspection->path))
			return EDIT_CREATES;
	}
	for (size_t i = 0; i < upstream->edits.count; i++) {
		const struct settings_route *edit = &upstream->edits.routes[i];

		if (!reads_may_match(edit, inspection->method, inspection->path))
			continue;
		if (has_exception(inspection, edit) || has_override(inspection))
			return EDIT_CREATES;
		if (route_matches(&edit->route, inspection->path, NULL))
			kind = EDIT_PLAIN;
	}
	return kind;
}

/* GraphQL */

/* The document has the arguments that are written inline. */
static bool is_plain_mutation(struct inspection *inspection, struct str name, struct str document)
{
	bool is_listed = false;

	for (size_t i = 0; i < inspection->upstream->edits.count; i++) {
		const struct settings_route *edit = &inspection->upstream->edits.routes[i];

		if (!str_equal(edit->mutation, name))
			continue;
		if (has_exception(inspection, edit))
			return false;
		for (size_t j = 0; j < edit->unless.count; j++) {
			if (text_contains_nocase(document, field_of(edit->unless.texts[j])))
				return false;
		}
		is_listed = true;
	}
	return is_listed;
}

static bool has_only_plain_mutations(struct inspection *inspection,
				     const struct json_value *request)
{
	const struct json_value *variables = json_member(request, STR("variables"));
	struct graphql_mutation *mutation;

	if ((variables && variables->type == JSON_STRING) ||
	    graphql_list_mutations(request, &inspection->mem, &mutation) != 0 || !mutation)
		return false;
	for (; mutation; mutation = mutation->next) {
		if (!is_plain_mutation(inspection, mutation->name,
				       json_member(request, STR("query"))->string))
			return false;
	}
	return true;
}

void policy_detect_edit(struct policy *policy, const struct exchange *exchange, bool is_listed)
{
	policy->may_be_edit =
		!policy->action && !policy->is_named &&
		headers_value(&exchange->request, policy->settings->tokens.header).len &&
		edits_classify_exchange(policy, exchange, is_listed) == EDIT_PLAIN;
	if (policy->may_be_edit && !policy_has_downstream_key(policy))
		policy->downstream_key.is_retry_only = true;
}
