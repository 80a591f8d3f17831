/*
 * Matching and comparing one segment of a route, such as orders, {id} or {id}.json.
 */
#include "core/command/route.h"

/* Works from the right, so that earlier parameters are greedy without any backtracking. */
bool route_segment_matches(const struct route_segment *segment, struct str text, struct str *values)
{
	const struct str *literals = segment->literals;
	size_t last = segment->parameter_count;

	if (last == 0)
		return str_equal(segment->text, text);
	if (text.len < segment->literal_length + last || !str_starts_with(text, literals[0]) ||
	    !str_ends_with(text, literals[last]))
		return false;
	text = str_of(text.at + literals[0].len, text.len - literals[0].len - literals[last].len);
	for (size_t i = last - 1; i > 0; i--) {
		struct str before = str_of(text.at, text.len - 1);

		while (before.len > literals[i].len && !str_ends_with(before, literals[i]))
			before.len--;
		if (before.len <= literals[i].len)
			return false;
		if (values)
			values[i] = str_from_index(text, before.len);
		text.len = before.len - literals[i].len;
	}
	if (values)
		values[0] = text;
	return true;
}

int route_segment_compare(const struct route_segment *a, const struct route_segment *b)
{
	size_t left = a->is_parameter ? a->literal_length : SIZE_MAX;
	size_t right = b->is_parameter ? b->literal_length : SIZE_MAX;

	return (left < right) - (left > right);
}

/* With parameters on both sides only the ends matter: a parameter absorbs the other's middle. */
bool route_segment_intersects(const struct route_segment *a, const struct route_segment *b)
{
	struct str a_end, b_end;

	if (!a->is_parameter)
		return route_segment_matches(b, a->text, NULL);
	if (!b->is_parameter)
		return route_segment_matches(a, b->text, NULL);
	a_end = a->literals[a->parameter_count];
	b_end = b->literals[b->parameter_count];
	return (str_starts_with(a->literals[0], b->literals[0]) ||
		str_starts_with(b->literals[0], a->literals[0])) &&
	       (str_ends_with(a_end, b_end) || str_ends_with(b_end, a_end));
}
