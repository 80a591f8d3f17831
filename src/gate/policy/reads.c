/*
 * Classify requests on `reads` and `graphql` routes (see reads.h).
 *
 * A read needs no idempotency key and leaves no record, so a request counts as one only if every
 * part that an upstream may act on agrees: the headers, the query and the body.
 */
#include "gate/policy/reads.h"

#include "core/fingerprint/coding.h"
#include "core/fingerprint/form.h"
#include "core/fingerprint/multipart.h"
#include "core/graphql.h"
#include "core/query.h"
#include "core/text.h"
#include "gate/message/headers.h"

enum { GRAPHQL_PARAMETERS_MAX = 4 };

struct inspection {
	const struct settings *settings;
	const struct routed_request *routed;
	size_t max_body; /* 0: limits.max_body */
	struct media_type type;
	struct str body; /* without its content encoding */
	struct buf decoded;
	struct arena mem;
};

/* The parameters of a URL or form, as a GraphQL request object. */
struct graphql_parameters {
	struct json_value request;
	struct json_member members[GRAPHQL_PARAMETERS_MAX];
	struct json_value values[GRAPHQL_PARAMETERS_MAX];
};

bool reads_media_type(const struct http_request *http, struct media_type *out_type)
{
	struct fingerprint_error unused;

	return http_field_count(http->fields, http->field_count, STR("Content-Type")) <= 1 &&
	       media_type_read(http_request_value(http, STR("Content-Type")), "Content-Type",
			       out_type, &unused) == 0;
}

static bool read_type(struct inspection *inspection)
{
	return reads_media_type(inspection->routed->head, &inspection->type);
}

static bool decode_body(struct inspection *inspection)
{
	const struct routed_request *routed = inspection->routed;
	struct fingerprint_error unused;

	return coding_decode(http_request_value(routed->head, STR("Content-Encoding")),
			     routed->body,
			     inspection->max_body ? inspection->max_body
						  : inspection->settings->limits.max_body,
			     &inspection->decoded, &inspection->body, &unused) == 0;
}

/* Method overrides */

bool reads_is_safe_method(struct str method)
{
	return str_equal(method, STR("GET")) || str_equal(method, STR("HEAD")) ||
	       str_equal(method, STR("OPTIONS"));
}

/* Some servers end a field's name at a NUL, which may be percent-encoded. */
static struct str before_nul(struct str name)
{
	size_t len = 0;

	while (len < name.len && name.at[len] &&
	       !str_starts_with(str_from_index(name, len), STR("%00")))
		len++;
	return str_of(name.at, len);
}

bool reads_form_has_override(struct str form, struct arena *mem)
{
	struct query_pair pair;
	struct str name, unused;

	while (query_pair_next_loose(&form, &pair)) {
		int r;

		if (!pair.value.len || reads_is_safe_method(pair.value))
			continue;
		r = form_decode_pair(before_nul(pair.name), mem, &name, &unused);
		if (r < 0 || (r == 0 && form_name_aliases(name, STR("_method"))))
			return true;
	}
	return false;
}

bool reads_has_override(const struct http_request *request, struct arena *mem)
{
	for (size_t i = 0; i < request->field_count; i++) {
		if (headers_is_override(&request->fields[i]) &&
		    !reads_is_safe_method(request->fields[i].value))
			return true;
	}
	return reads_form_has_override(request->parts.query, mem);
}

/* For bodies that are not parsed: is there a word that starts with _method? */
static bool mentions_override(struct str body)
{
	for (size_t i = 1; i < body.len; i++) {
		if ((body.at[i] == '_' || body.at[i] == '.') &&
		    !text_is_unreserved(body.at[i - 1]) &&
		    str_starts_with_nocase(str_from_index(body, i + 1), STR("method")))
			return true;
	}
	return false;
}

/* Whether JSON text has an escape that could stand for a character of _method. */
static bool may_escape_name(struct str text)
{
	text = str_from_index(text, str_find(text, '\\'));
	return text_contains_any(text, "\\u005f|\\u006|\\u0074");
}

/* Frameworks honour _method in forms, multipart and JSON, and read an untyped body as a form. */
static enum access classify_read(struct inspection *inspection)
{
	const struct json_value *json;
	enum body_kind kind;

	if (!inspection->routed->has_body)
		return ACCESS_READ;
	if (!read_type(inspection))
		return ACCESS_BY_METHOD;
	kind = inspection->type.type.len ? media_type_kind(&inspection->type) : BODY_FORM;
	/* Some frameworks look for the word anywhere in the header. */
	if (kind == BODY_OPAQUE &&
	    text_contains_nocase(
		    str_after(http_request_value(inspection->routed->head, STR("Content-Type")),
			      STR(";")),
		    STR("json")))
		kind = BODY_JSON;
	if (kind == BODY_OPAQUE)
		return ACCESS_READ;
	if (!inspection->routed->is_collected)
		return ACCESS_NEEDS_BODY;
	if (!decode_body(inspection))
		return ACCESS_BY_METHOD;
	if (kind == BODY_FORM)
		return reads_form_has_override(inspection->body, &inspection->mem) ? ACCESS_OVERRIDE
										   : ACCESS_READ;
	if (!mentions_override(inspection->body) &&
	    !(kind == BODY_JSON && may_escape_name(inspection->body)))
		return ACCESS_READ;
	json = kind == BODY_JSON ? json_parse(inspection->body, &inspection->mem) : NULL;
	if (json)
		return json_member(json, STR("_method")) ? ACCESS_OVERRIDE : ACCESS_READ;
	return ACCESS_BY_METHOD; /* such as one JSON value per line */
}

/* A method override decides before the body does. */
static enum access inspect(struct inspection *inspection,
			   enum access (*classify)(struct inspection *))
{
	enum access access;

	arena_init(&inspection->mem, inspection->settings->limits.request_memory);
	access = reads_has_override(inspection->routed->head, &inspection->mem)
			 ? ACCESS_OVERRIDE
			 : classify(inspection);
	buf_fini(&inspection->decoded);
	arena_fini(&inspection->mem);
	return access;
}

static enum access confirm_within(const struct settings *settings,
				  const struct routed_request *routed, size_t max_body)
{
	struct inspection inspection = {
		.settings = settings, .routed = routed, .max_body = max_body};

	return inspect(&inspection, classify_read);
}

enum access reads_confirm(const struct settings *settings, const struct routed_request *routed)
{
	return confirm_within(settings, routed, 0);
}

static bool note_override(void *found, struct str name, struct str value)
{
	name = str_from_index(name, str_span(name, "'")); /* some servers take these as quotes */
	name.len = str_find(name, '\'');
	*(bool *)found |= value.len && form_name_aliases(name, STR("_method"));
	return true;
}

bool reads_may_override(const struct settings *settings, const struct routed_request *routed,
			size_t max_body)
{
	enum access access = confirm_within(settings, routed, max_body);
	bool found = access == ACCESS_OVERRIDE;
	const struct multipart_filter filter = {note_override, &found};
	struct fingerprint_error unused;
	struct media_type type;
	[[gnu::cleanup(buf_fini)]] struct buf rest = {};

	buf_init(&rest, max_body ? max_body : settings->limits.max_body);
	if (access == ACCESS_BY_METHOD && /* an uploaded file may mention _method */
	    (!reads_media_type(routed->head, &type) || media_type_kind(&type) != BODY_MULTIPART ||
	     multipart_canonical_without(routed->body, &type, &filter, &rest, &unused) != 0))
		found = true;
	return found;
}

/* GraphQL */

/* Other URL parameters, such as an API key, do not affect which document runs. */
static bool may_select_document(struct str name)
{
	return text_contains_any(name,
				 "query|mutation|operation|extension|doc|hash|persist|_json") ||
	       form_name_aliases(name, STR("id"));
}

/* False if the parameters are ambiguous. */
static bool read_parameters(struct str text, bool is_url, struct arena *mem,
			    struct graphql_parameters *out)
{
	struct query_pair pair;
	struct str name, value;

	out->request = (struct json_value){.type = JSON_OBJECT, .object.members = out->members};
	if (str_find(text, ';') < text.len)
		return false;
	while (query_pair_next(&text, &pair)) {
		size_t at = out->request.object.count;

		if (!pair.text.len)
			continue;
		if (form_decode_pair(pair.text, mem, &name, &value) != 0)
			return false;
		if (is_url && !may_select_document(name))
			continue;
		if (at == GRAPHQL_PARAMETERS_MAX || json_member(&out->request, name))
			return false;
		out->values[at] = (struct json_value){.type = JSON_STRING, .string = value};
		out->members[at].name = name;
		out->members[at].value = str_equal(name, STR("extensions")) ? json_parse(value, mem)
									    : &out->values[at];
		if (!out->members[at].value)
			return false;
		out->request.object.count++;
	}
	return true;
}

static bool body_is_query(struct inspection *inspection)
{
	const struct media_type *type = &inspection->type;
	struct str charset = parameters_value(&type->parameters, STR("charset"));
	struct graphql_parameters form;
	const struct json_value *json;

	if (media_type_kind(type) == BODY_JSON) {
		json = json_parse(inspection->body, &inspection->mem);
		return json && graphql_request_is_query(json);
	}
	if (charset.len && !str_equal_nocase(charset, STR("utf-8")))
		return false;
	if (media_type_kind(type) == BODY_FORM)
		return read_parameters(inspection->body, false, &inspection->mem, &form) &&
		       graphql_request_is_query(&form.request);
	return str_equal_nocase(type->subtype, STR("graphql")) &&
	       graphql_document_is_query(inspection->body);
}

static enum access classify_graphql(struct inspection *inspection)
{
	const struct routed_request *routed = inspection->routed;
	bool is_safe = reads_is_safe_method(routed->head->method);
	struct graphql_parameters url;
	size_t labels;

	if (!is_safe && !str_equal(routed->head->method, STR("POST")))
		return ACCESS_WRITE;
	if (!read_parameters(routed->head->parts.query, true, &inspection->mem, &url))
		return ACCESS_WRITE;
	if (!routed->has_body) {
		if (is_safe && url.request.object.count == 0) /* an IDE page, a health check */
			return ACCESS_READ;
		return graphql_request_is_query(&url.request) ? ACCESS_READ : ACCESS_WRITE;
	}
	labels = json_member(&url.request, STR("operationName")) != NULL;
	if (url.request.object.count > labels || !read_type(inspection))
		return ACCESS_WRITE;
	if (!routed->is_collected)
		return ACCESS_NEEDS_BODY;
	return decode_body(inspection) && body_is_query(inspection) ? ACCESS_READ : ACCESS_WRITE;
}

bool reads_is_graphql_query(const struct settings *settings, struct exchange *exchange)
{
	const struct routed_request routed = {
		.head = &exchange->request,
		.body = exchange->body_text,
		.has_body = true,
		.is_collected = true,
	};
	struct inspection inspection = {.settings = settings, .routed = &routed};

	return inspect(&inspection, classify_graphql) == ACCESS_READ;
}

static bool has_url_variables(struct str query, struct arena *mem)
{
	struct query_pair pair;
	struct str name, unused;

	while (query_pair_next(&query, &pair)) {
		if (pair.name.len && (form_decode_pair(pair.name, mem, &name, &unused) != 0 ||
				      text_contains_nocase(name, STR("variable"))))
			return true;
	}
	return false;
}

const struct json_value *reads_graphql_body(const struct settings *settings,
					    const struct routed_request *routed, struct arena *mem)
{
	struct inspection inspection = {.settings = settings, .routed = routed};
	struct str query = routed->head->parts.query, text = str_of(NULL, 0), charset;
	struct graphql_parameters url;

	if (!read_parameters(query, true, mem, &url) || has_url_variables(query, mem) ||
	    url.request.object.count > (json_member(&url.request, STR("operationName")) != NULL) ||
	    !read_type(&inspection) || media_type_kind(&inspection.type) != BODY_JSON)
		return NULL;
	charset = parameters_value(&inspection.type.parameters, STR("charset"));
	if (charset.len && !str_equal_nocase(charset, STR("utf-8")))
		return NULL;
	buf_init(&inspection.decoded, 0);
	if (decode_body(&inspection))
		text = inspection.decoded.len ? arena_str(mem, inspection.body) : inspection.body;
	buf_fini(&inspection.decoded);
	return text.at ? json_parse(text, mem) : NULL;
}

/* Routes */

const struct settings_upstream *reads_upstream(const struct settings *settings, size_t index)
{
	static const struct settings_upstream none;

	return index < settings->upstream_count ? &settings->upstreams[index] : &none;
}

static const struct route *graphql_route(const struct settings_upstream *upstream, struct str path)
{
	for (size_t i = 0; path.len && i < upstream->graphql.count; i++) {
		if (route_matches(&upstream->graphql.routes[i].route, path, NULL))
			return &upstream->graphql.routes[i].route;
	}
	return NULL;
}

/* Could a lenient router send this path to a GraphQL endpoint? */
static bool resembles_graphql(const struct settings_upstream *upstream, struct str path)
{
	for (size_t i = 0; i < upstream->graphql.count; i++) {
		if (!path.len ||
		    route_is_mistakable(&upstream->graphql.routes[i].route, NULL, path))
			return true;
	}
	return false;
}

bool reads_may_match(const struct settings_route *entry, struct str method, struct str path)
{
	return str_equal(entry->method, method) && (route_matches(&entry->route, path, NULL) ||
						    route_is_mistakable(&entry->route, NULL, path));
}

bool reads_is_graphql(const struct settings_upstream *upstream, struct str path)
{
	return graphql_route(upstream, path) || resembles_graphql(upstream, path);
}

bool reads_lists(const struct settings_upstream *upstream, struct str method, struct str path)
{
	for (size_t i = 0; path.len && i < upstream->reads.count; i++) {
		const struct settings_route *read = &upstream->reads.routes[i];

		if (str_equal(read->method, method) && route_matches(&read->route, path, NULL))
			return !graphql_route(upstream, path);
	}
	return false;
}

/* An action on the endpoint itself describes its mutations. Queries skip none of its checks. */
static bool admits_queries(const struct action *action, const struct route *endpoint)
{
	return endpoint && route_overlaps(&action->route, endpoint) && !action->has_fields &&
	       !action->approval.is_declared && !action->inbox.is_declared &&
	       !rule_has_unique(&action->unique) && !action->lock.count;
}

enum access reads_classify(const struct settings *settings, const struct routed_request *routed,
			   struct str path, const struct action *action)
{
	const struct http_request *request = routed->head;
	const struct settings_upstream *upstream =
		reads_upstream(settings, action ? action->upstream : routed->upstream);
	const struct route *endpoint = graphql_route(upstream, path);
	bool is_graphql = reads_is_graphql(upstream, path);
	struct inspection inspection = {.settings = settings, .routed = routed};
	enum access access;

	if (!is_graphql && !reads_lists(upstream, request->method, path))
		return ACCESS_BY_METHOD;
	if ((action && !admits_queries(action, endpoint)) ||
	    (str_equal(request->method, STR("OPTIONS")) && !routed->has_body))
		return ACCESS_BY_METHOD;
	access = inspect(&inspection, is_graphql ? classify_graphql : classify_read);
	/* A path that only resembles an endpoint can gain protection, but never lose it. */
	return access == ACCESS_READ && is_graphql && !endpoint ? ACCESS_BY_METHOD : access;
}
