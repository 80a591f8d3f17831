/*
 * A query is pairs of name and value, "a=b&c=d". Names are compared as they stand; values are
 * decoded as a form's are: %41 is A, + is a blank, and what is no escape stands for itself.
 *
 * A name that means nothing of its own is a member's, and a record is wanted where all of them
 * agree. Records keep their members as a text, so looking into one is reading it: slow, and
 * soon enough for the few thousands there are.
 */
#include "sandbox/query.h"

#include "core/query.h"
#include "json/json.h"

struct str query_member(struct str query, struct str name, struct arena *mem)
{
	struct str value = STR("");

	if (query_find(query, name, &value))
		query_decode(&value, true, mem);
	return value;
}

static bool read_limit(struct str text, size_t *out_limit)
{
	uint64_t limit = QUERY_LIMIT_MAX;

	if (text.len && (!str_to_u64(text, QUERY_LIMIT_MAX, &limit) || limit == 0))
		return false;
	*out_limit = (size_t)limit;
	return true;
}

bool query_read(struct str text, struct arena *mem, struct query *out_query, const char **out_why)
{
	struct query_pair pair;

	*out_query = (struct query){.reference = query_member(text, STR("reference"), mem)};
	*out_why = "limit= takes a number from 1 to 100.";
	if (!read_limit(query_member(text, STR("limit"), mem), &out_query->limit))
		return false;
	*out_why = "A query can filter on at most 8 fields.";
	while (query_pair_next(&text, &pair)) {
		struct str name = pair.name, value = pair.value;

		if ((!name.len && !value.len) || str_equal(name, STR("reference")) ||
		    str_equal(name, STR("limit")))
			continue;
		if (out_query->filter_count == QUERY_MEMBERS_MAX)
			return false;
		query_decode(&value, true, mem);
		out_query->filters[out_query->filter_count++] =
			(struct query_filter){.name = name, .value = value};
	}
	return true;
}

static bool has_value(const struct json_value *value, struct str wanted, struct arena *mem)
{
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = RECORD_READ_MEMORY};

	if (!value)
		return false;
	if (value->type == JSON_STRING)
		return str_equal(value->string, wanted);
	return json_canonical(value, mem, &text) == 0 && str_equal(buf_str(&text), wanted);
}

static bool passes_filters(const struct query *query, const struct record *record)
{
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = RECORD_READ_MEMORY};
	const struct json_value *members;
	bool passes;

	members = record_read(record, &mem);
	passes = members != NULL;
	for (size_t i = 0; passes && i < query->filter_count; i++)
		passes = has_value(json_member(members, query->filters[i].name),
				   query->filters[i].value, &mem);
	return passes;
}

bool query_wants(const struct query *query, const struct record *record)
{
	if (query->reference.len && !str_equal(record->reference, query->reference) &&
	    !str_equal(record->key, query->reference))
		return false;
	return query->filter_count == 0 || passes_filters(query, record);
}
