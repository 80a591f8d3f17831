/*
 * Paths that a service may take for a route's, though they are written otherwise.
 *
 * Routers are free with paths: many make nothing of case, of a slash more or less, of parameters
 * behind a semicolon, of a dot or a blank at a segment's end, of a format at the path's end
 * (.json), and decode %2F before they look for segments. Whatever any of them might see is seen
 * here.
 */
#include "core/command/route.h"

#include "core/text.h"

/* Does `text` begin with something that ends a segment, and how long is it? */
static size_t ends_segment(struct str text)
{
	if (text.at[0] == '/')
		return 1;
	return str_starts_with(text, STR("%2F")) || str_starts_with(text, STR("%5C")) ? 3 : 0;
}

/* What a router drops from a segment: its parameters, and dots and blanks at its end. */
static struct str bare(struct str text)
{
	text.len = str_find(text, ';');
	for (size_t i = 0; i + 3 <= text.len; i++) {
		if (str_starts_with(str_from_index(text, i), STR("%3B")))
			text.len = i;
	}
	for (;;) {
		bool is_blank =
			text.len >= 3 && str_equal(str_from_index(text, text.len - 3), STR("%20"));

		if (!is_blank && !(text.len && text.at[text.len - 1] == '.'))
			return text;
		text.len -= is_blank ? 3 : 1;
	}
}

/* The next segment that has something in it; false: there is none. */
static bool next_segment(struct str *rest, struct str *out_segment)
{
	while (rest->len) {
		size_t len = 0, separator = 0;

		while (len < rest->len && !(separator = ends_segment(str_from_index(*rest, len))))
			len++;
		*out_segment = bare(str_of(rest->at, len));
		*rest = str_from_index(*rest, len + separator);
		if (out_segment->len)
			return true;
	}
	return false;
}

/* Up to its last dot. */
static struct str without_format(struct str text)
{
	const char *dot = text.len ? memrchr(text.at, '.', text.len) : NULL;

	return dot ? str_of(text.at, (size_t)(dot - text.at)) : text;
}

/* Take one character off `text`, decoded and in lower case. */
static char take_folded(struct str *text)
{
	return ascii_lower(text_take_decoded(text));
}

static bool take_literal(struct str *text, struct str literal, bool is_last)
{
	struct str rest = *text;

	while (literal.len) {
		if (!rest.len || take_folded(&rest) != take_folded(&literal))
			return false;
	}
	if (is_last && rest.len)
		return false;
	*text = rest;
	return true;
}

/* Ignores case and escapes: a router that decodes first reads j1%3Acancel as {id}:cancel. */
static bool resembles_segment(const struct route_segment *segment, struct str text)
{
	if (!segment->is_parameter)
		return take_literal(&text, bare(segment->text), true);
	if (segment->literal_length == 0)
		return true;
	for (size_t i = 0; i <= segment->parameter_count; i++) {
		struct str literal = segment->literals[i];
		bool is_last =
			i == segment->parameter_count || str_find(literal, ';') < literal.len;

		while (!take_literal(&text, is_last ? bare(literal) : literal, is_last)) {
			if (i == 0 || !text.len)
				return false;
			take_folded(&text);
		}
		if (is_last)
			break;
	}
	return true;
}

static bool resembles_plainly(const struct route *route, struct str path)
{
	struct str rest = path, text;
	size_t matched = 0;

	while (next_segment(&rest, &text)) {
		const struct route_segment *segment = &route->segments[matched];

		if (matched++ == route->count)
			return false;
		if (!resembles_segment(segment, text) &&
		    !(matched == route->count && resembles_segment(segment, without_format(text))))
			return false;
	}
	return matched == route->count;
}

static bool resembles(const struct route *route, struct str path)
{
	for (size_t i = 0; i < route->base_count; i++) {
		struct str rest = path, unused;

		for (size_t n = 0; n < route->bases[i].count; n++)
			(void)next_segment(&rest, &unused);
		if (resembles_plainly(&route->bases[i], str_cut(path, path.len - rest.len)) &&
		    resembles_plainly(route, rest))
			return true;
	}
	return resembles_plainly(route, path);
}

/* Is a more specific than b, from the left? One that spells its base path out is. */
static bool is_narrower(const struct route *a, const struct route *b)
{
	if (a->count != b->count)
		return a->count > b->count;
	for (size_t i = 0; i < a->count; i++) {
		int order = route_segment_compare(&a->segments[i], &b->segments[i]);

		if (order != 0)
			return order < 0;
	}
	return false;
}

size_t route_count_loosely(struct str path)
{
	size_t count = 0;
	struct str text;

	while (next_segment(&path, &text))
		count++;
	return count;
}

bool route_may_be_below(struct str path, struct str base)
{
	struct str wanted, text;

	while (next_segment(&base, &wanted)) {
		struct str stem;

		if (!next_segment(&path, &text))
			return false;
		stem = without_format(text);
		if (!take_literal(&text, wanted, true) &&
		    (route_count_loosely(base) || route_count_loosely(path) ||
		     !take_literal(&stem, wanted, true)))
			return false;
	}
	return true;
}

bool route_is_mistakable(const struct route *route, const struct route *found, struct str path)
{
	if (route == found || !resembles(route, path) || route_matches(route, path, NULL))
		return false;
	return !found || !resembles(found, path) || is_narrower(route, found);
}
