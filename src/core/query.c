/* Split and decode query strings. Fingerprints depend on these rules, so they must not change. */
#include "core/query.h"

#include "core/text.h"

static bool take_pair(struct str *query, size_t end, struct query_pair *out_pair)
{
	if (!query->len)
		return false;
	out_pair->text = str_of(query->at, end);
	out_pair->name = str_of(query->at, str_find(out_pair->text, '='));
	out_pair->value = str_from_index(out_pair->text, out_pair->name.len + 1);
	*query = str_from_index(*query, end + 1);
	return true;
}

bool query_pair_next(struct str *query, struct query_pair *out_pair)
{
	return take_pair(query, str_find(*query, '&'), out_pair);
}

bool query_pair_next_loose(struct str *query, struct query_pair *out_pair)
{
	size_t end = 0;

	while (end < query->len && query->at[end] != '&' && query->at[end] != ';')
		end++;
	return take_pair(query, end, out_pair);
}

bool query_find(struct str query, struct str name, struct str *out_value)
{
	struct query_pair pair;

	while (query_pair_next(&query, &pair)) {
		if (str_equal(pair.name, name)) {
			*out_value = pair.value;
			return true;
		}
	}
	return false;
}

bool query_decode(struct str *text, bool is_query, struct arena *mem)
{
	char *decoded = arena_alloc(mem, text->len + 1);

	return decoded && text_decode(*text, is_query, decoded, text);
}
