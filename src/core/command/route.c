/*
 * Routes: reading patterns, matching paths, telling which of two comes first.
 *
 * A pattern goes through the same spelling as the paths it will meet, so that matching is a
 * comparison of bytes, segment by segment. Which of several routes wins does not depend on the
 * order in which they were written: from the left, a literal is more specific than a parameter.
 */
#include "core/command/route.h"

#include "base/err.h"
#include "core/path.h"

enum { PARAMETER_LENGTH_MAX = 64 };

static const char detail_slash[] =
	"The path must start with a slash; use a path such as /v1/orders/{order_id}.";
static const char detail_empty[] = "The path has an empty segment; remove the repeated slash.";
static const char detail_many[] = "The path has more than 32 segments.";
static const char detail_many_parameters[] = "The path has more than 32 parameters.";
static const char detail_brace[] =
	"The path has an unmatched brace; write a parameter as in /v1/orders/{order_id}.";
static const char detail_adjacent[] = "Two parameters have nothing between them; use one, or "
				      "separate them as in {name}.{format}.";
static const char detail_name[] =
	"A parameter name must be 1 to 64 letters, digits or underscores and must not start "
	"with a digit.";
static const char detail_twice[] = "Two parameters have the same name; give each its own, as in "
				   "/orders/{order_id}/items/{item_id}.";
static const char detail_parameter[] =
	"Parameters such as :id, <id>, [id] and $id are not supported; write each "
	"in braces, as in /v1/orders/{id}.";
static const char detail_wildcard[] =
	"Wildcards and regular expressions are not supported; use {name} for one segment, as in "
	"/admin/{name}, and one route for each depth.";
static const char detail_ascii[] =
	"Clients percent-encode non-ASCII characters; do the same, as in /caf%C3%A9/{id}.";

static int read_segments(struct arena *mem, struct route *route, const char **out_detail);

static int wrong(const char *detail, const char **out_detail)
{
	*out_detail = detail;
	return ROUTE_WRONG;
}

int route_read(struct str pattern, struct arena *mem, struct route *out_route,
	       const char **out_detail)
{
	struct route route = {0};
	struct fingerprint_error error = {""};
	int r;

	if (!str_starts_with(pattern, STR("/")))
		return wrong(detail_slash, out_detail);
	r = path_normalise(pattern, mem, &route.pattern, &error);
	if (r == FINGERPRINT_REFUSED) {
		struct str copy = arena_str(mem, str_from(error.detail));

		return copy.at ? wrong(copy.at, out_detail) : FAIL_MEMORY;
	}
	if (r != 0)
		return r;
	r = read_segments(mem, &route, out_detail);
	if (r != 0)
		return r;
	*out_route = route;
	return 0;
}

/* The path without the slash at its start and the one at its end. */
static struct str inner(struct str path, bool *out_has_slash)
{
	*out_has_slash = path.len > 0 && path.at[path.len - 1] == '/';
	path = str_from_index(path, 1);
	if (path.len && *out_has_slash)
		path.len--;
	return path;
}

static bool is_parameter_name(struct str name)
{
	return name.len >= 1 && name.len <= PARAMETER_LENGTH_MAX && str_is_word(name, "_") &&
	       !ascii_is_digit(name.at[0]);
}

struct str route_leading_name(struct str text)
{
	size_t length = 0;

	while (length < text.len && ascii_is_word(text.at[length], "_"))
		length++;
	return str_of(text.at, is_parameter_name(str_of(text.at, length)) ? length : 0);
}

bool route_is_dollar_keyword(struct str name)
{
	struct str keyword,
		rest = STR(
			"all batch count crossjoin each entity filter it links metadata query ref "
			"root this "
			"value apply convert document evaluate everything expand export graphql "
			"import "
			"lastn lookup match merge meta reindex submit translate validate logs web");

	while (str_split(&rest, ' ', &keyword)) {
		if (str_equal(name, keyword))
			return true;
	}
	return false;
}

/* $id and $TENANT are placeholders, but OData's $batch and FHIR's $export are real segments. */
static bool is_dollar_parameter(struct str text)
{
	bool has_lower_case = false;

	if (str_contains(text, STR("$(")))
		return true;
	if (text.len < 2 || text.at[0] != '$' || text.at[1] == '{')
		return false;
	for (size_t i = 1; i < text.len; i++)
		has_lower_case = has_lower_case || (text.at[i] >= 'a' && text.at[i] <= 'z');
	return !has_lower_case || str_equal(text, STR("$name")) || str_equal(text, STR("$slug")) ||
	       str_equal_nocase(str_from_index(text, text.len - 2), STR("id"));
}

/* $order after orders, or $company after companies. */
static bool names_member(struct str collection, struct str text)
{
	struct str name = str_from_index(text, 1);

	if (name.len < 2 || text.at[0] != '$' || route_is_dollar_keyword(name))
		return false;
	return collection.len <= name.len + strlen("es") &&
	       str_starts_with_nocase(collection,
				      str_of(name.at, name.len - (name.at[name.len - 1] == 'y')));
}

/* :id, file.:ext and v:version, but not a custom method such as jobs:cancel or -:batchGet. */
static bool has_colon_parameter(struct str text)
{
	size_t colon = str_find(text, ':');

	if (colon + 1 >= text.len || !ascii_is_word(text.at[colon + 1], "_") ||
	    str_starts_with(text, STR("-:")))
		return false;
	return colon == 0 || strchr(".-_(@=~", text.at[colon - 1]) ||
	       str_starts_with(text, STR("v:"));
}

/* Another router's syntax, read as a literal, would never match. NULL: it is a real literal. */
static const char *why_not_literal(struct str text)
{
	static const char *const wildcards[] = {"*", "|", "^", ".+", "]+"};

	for (size_t i = 0; i < sizeof(wildcards) / sizeof(wildcards[0]); i++) {
		if (str_contains(text, str_from(wildcards[i])))
			return detail_wildcard;
	}
	if (str_equal(text, STR("+")) || str_equal(text, STR("...")) ||
	    (text.len > 1 && text.at[text.len - 1] == '$'))
		return detail_wildcard;
	if (str_contains(text, STR("<")) || str_contains(text, STR("[")) ||
	    has_colon_parameter(text) || is_dollar_parameter(text))
		return detail_parameter;
	for (size_t i = 0; i < text.len; i++) {
		if ((unsigned char)text.at[i] >= 0x80)
			return detail_ascii;
	}
	return NULL;
}

static int add_parameter(struct str name, struct route *route, const char **out_detail)
{
	size_t unused;

	if (!is_parameter_name(name))
		return wrong(detail_name, out_detail);
	if (route_parameter(route, name, &unused))
		return wrong(detail_twice, out_detail);
	if (route->parameter_count == ROUTE_SEGMENTS_MAX)
		return wrong(detail_many_parameters, out_detail);
	route->parameters[route->parameter_count++] = name;
	return 0;
}

static int read_parameters(struct route_segment *segment, struct route *route,
			   const char **out_detail)
{
	struct str rest = segment->text;

	for (size_t i = 0; i < segment->parameter_count; i++) {
		size_t open = str_find(rest, '{'), close = str_find(rest, '}');
		int r;

		if (close < open || close == rest.len)
			return wrong(detail_brace, out_detail);
		if (i > 0 && open == 0)
			return wrong(detail_adjacent, out_detail);
		r = add_parameter(str_of(rest.at + open + 1, close - open - 1), route, out_detail);
		if (r != 0)
			return r;
		segment->literals[i] = str_of(rest.at, open);
		segment->literal_length += open;
		rest = str_of(rest.at + close + 1, rest.len - close - 1);
	}
	if (str_contains(rest, STR("}")))
		return wrong(detail_brace, out_detail);
	if (segment->is_parameter && (str_equal(rest, STR("+")) || str_equal(rest, STR("..."))))
		return wrong(detail_wildcard, out_detail);
	segment->literals[segment->parameter_count] = rest;
	segment->literal_length += rest.len;
	if (segment->literal_length == 0)
		segment->text = route->parameters[route->parameter_count - 1];
	return 0;
}

static int read_segment(struct str text, struct arena *mem, struct route *route,
			const char **out_detail)
{
	struct route_segment *segment = &route->segments[route->count];
	const char *why = why_not_literal(text);
	int r;

	if (text.len == 0)
		return wrong(detail_empty, out_detail);
	if (route->count > 0 && names_member(route->segments[route->count - 1].text, text))
		why = detail_parameter;
	*segment = (struct route_segment){.text = text};
	for (size_t i = 0; i < text.len; i++)
		segment->parameter_count += text.at[i] == '{';
	segment->is_parameter = segment->parameter_count > 0;
	segment->literals = arena_alloc(mem, (segment->parameter_count + 1) * sizeof(struct str));
	if (!segment->literals)
		return FAIL_MEMORY;
	r = read_parameters(segment, route, out_detail);
	return r == 0 && why ? wrong(why, out_detail) : r;
}

static int read_segments(struct arena *mem, struct route *route, const char **out_detail)
{
	struct str rest = inner(route->pattern, &route->has_slash), text;

	route->segments = arena_alloc(mem, ROUTE_SEGMENTS_MAX * sizeof(route->segments[0]));
	route->parameters = arena_alloc(mem, ROUTE_SEGMENTS_MAX * sizeof(route->parameters[0]));
	if (!route->segments || !route->parameters)
		return FAIL_MEMORY;
	if (route->pattern.len == 1)
		return 0;
	while (str_split(&rest, '/', &text)) {
		int r;

		if (route->count == ROUTE_SEGMENTS_MAX)
			return wrong(detail_many, out_detail);
		r = read_segment(text, mem, route, out_detail);
		if (r != 0)
			return r;
		route->count++;
	}
	return 0;
}

bool route_matches(const struct route *route, struct str path, struct str *values)
{
	bool has_slash;

	inner(path, &has_slash);
	return (route->ignores_slash || has_slash == route->has_slash) &&
	       route_values(route, path, values);
}

static bool match_segments(const struct route *route, struct str path, struct str *values)
{
	size_t matched = 0, parameters = 0;
	struct str rest, text;
	bool has_slash;

	if (!str_starts_with(path, STR("/")))
		return false;
	rest = inner(path, &has_slash);
	if (path.len == 1)
		return route->count == 0;
	while (str_split(&rest, '/', &text)) {
		const struct route_segment *segment;

		if (matched == route->count || text.len == 0)
			return false;
		segment = &route->segments[matched++];
		if (!route_segment_matches(segment, text, values ? values + parameters : NULL))
			return false;
		parameters += segment->parameter_count;
	}
	return matched == route->count;
}

struct str route_base(const struct route *route, struct str path)
{
	if (!route->base_count || match_segments(route, path, NULL))
		return STR("");
	for (size_t i = 0; i < route->base_count; i++) {
		size_t len = 0;

		for (size_t n = 0; n < route->bases[i].count && len < path.len; n++)
			len += 1 + str_find(str_from_index(path, len + 1), '/');
		if (len < path.len && match_segments(&route->bases[i], str_cut(path, len), NULL) &&
		    match_segments(route, str_from_index(path, len), NULL))
			return str_cut(path, len);
	}
	return STR("");
}

bool route_values(const struct route *route, struct str path, struct str *values)
{
	return match_segments(route, str_from_index(path, route_base(route, path).len), values);
}

bool route_parameter(const struct route *route, struct str name, size_t *out_parameter)
{
	for (size_t i = 0; i < route->parameter_count; i++) {
		if (str_equal(route->parameters[i], name)) {
			*out_parameter = i;
			return true;
		}
	}
	return false;
}

static bool have_one_shape(const struct route *a, const struct route *b)
{
	return a->count == b->count && (a->ignores_slash || a->has_slash == b->has_slash);
}

int route_compare(const struct route *a, const struct route *b)
{
	if (!have_one_shape(a, b))
		return 0;
	for (size_t i = 0; i < a->count; i++) {
		int order = route_segment_compare(&a->segments[i], &b->segments[i]);

		if (order != 0)
			return order;
	}
	return 0;
}

bool route_intersects(const struct route *a, const struct route *b)
{
	if (!have_one_shape(a, b))
		return false;
	for (size_t i = 0; i < a->count; i++) {
		if (!route_segment_intersects(&a->segments[i], &b->segments[i]))
			return false;
	}
	return true;
}

bool route_overlaps(const struct route *a, const struct route *b)
{
	return route_intersects(a, b) && route_compare(a, b) == 0;
}
