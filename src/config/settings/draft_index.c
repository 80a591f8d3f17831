/*
 * A sorted array of keys, searched byte by byte like a trie (see draft_index.h).
 *
 * A key is a sequence of fields. A wildcard matches the rest of its field, and a key that ends
 * early matches every continuation, in stored and wanted keys alike. A route's first field has the
 * number of segments and the specificity of each. Then comes each segment, read from its start and
 * from its end, and finally the mutation:
 *
 *     /v1/{id}.json     206  v1  1v  *  nosj.*
 */
#include "config/settings/draft_index.h"

#include "base/err.h"

enum { KEY_MAX = 1024, ENTRIES_MAX = 3 * SETTINGS_ACTIONS_MAX };
enum { KEY_END, FIELD_END, WILDCARD };

struct key {
	uint8_t bytes[KEY_MAX + 2]; /* search() may step over a FIELD_END that was cut off */
	size_t len;
};

struct draft_entry {
	size_t position;
	uint8_t key[];
};

/* Entries whose keys agree in the first `depth` bytes. */
struct range {
	struct draft_entry *const *entries;
	size_t count, depth;
};

/* Cutting a long key short only adds candidates. */
static void put_byte(struct key *key, uint8_t byte)
{
	if (key->len < KEY_MAX)
		key->bytes[key->len++] = byte;
}

static void put_text(struct key *key, struct str text, bool is_reversed)
{
	for (size_t i = 0; i < text.len; i++) {
		uint8_t byte = (uint8_t)text.at[is_reversed ? text.len - 1 - i : i];

		put_byte(key, byte > WILDCARD ? byte : '?');
	}
}

/* Large numbers share a byte, which also only adds candidates. */
static void put_number(struct key *key, size_t number)
{
	put_byte(key, (uint8_t)('0' + number % 128));
}

static void end_field(struct key *key, bool has_wildcard)
{
	if (has_wildcard)
		put_byte(key, WILDCARD);
	put_byte(key, FIELD_END);
}

static void put_segment(struct key *key, struct str start, struct str end, bool has_parameter)
{
	put_text(key, start, false);
	end_field(key, has_parameter);
	put_text(key, end, true);
	end_field(key, has_parameter);
}

static struct key route_key(const struct action *action, bool has_specificity)
{
	const struct route *route = &action->route;
	struct key key = {0};

	put_number(&key, route->count);
	for (size_t i = 0; has_specificity && i < route->count; i++) {
		const struct route_segment *segment = &route->segments[i];

		put_number(&key, segment->is_parameter ? segment->literal_length + 1 : 0);
	}
	end_field(&key, !has_specificity);
	for (size_t i = 0; i < route->count; i++) {
		const struct route_segment *segment = &route->segments[i];

		put_segment(&key, segment->literals[0], segment->literals[segment->parameter_count],
			    segment->is_parameter);
	}
	if (action->mutation.len) {
		put_text(&key, action->mutation, false);
		end_field(&key, false);
	}
	return key;
}

static struct key path_key(struct str path)
{
	struct str rest = path, segment;
	struct key key = {0};
	size_t count = 0;

	while (str_split(&rest, '/', &segment))
		count += segment.len > 0;
	put_number(&key, count);
	end_field(&key, true);
	while (str_split(&path, '/', &segment)) {
		if (segment.len)
			put_segment(&key, segment, segment, false);
	}
	return key;
}

/* Its first field is empty, unlike a route's. */
static struct key tool_key(struct str name)
{
	struct key key = {0};

	end_field(&key, false);
	put_text(&key, name, false);
	end_field(&key, false);
	return key;
}

/* The number of entries whose next `len` bytes do not sort after `bytes`. */
static size_t count_up_to(struct range range, const uint8_t *bytes, size_t len)
{
	size_t low = 0, high = range.count;

	while (low < high) {
		size_t middle = (low + high) / 2;
		const uint8_t *next = range.entries[middle]->key + range.depth;

		if (strncmp((const char *)next, (const char *)bytes, len) <= 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static int add(struct draft_index *index, struct key key, size_t position)
{
	struct draft_entry *entry = arena_alloc(index->mem, sizeof(*entry) + key.len + 1);
	size_t at;

	require(position < SETTINGS_ACTIONS_MAX);
	require(index->count < ENTRIES_MAX);
	if (!index->entries)
		index->entries =
			arena_alloc(index->mem, ENTRIES_MAX * sizeof(struct draft_entry *));
	if (!entry || !index->entries)
		return fail(FAIL_MEMORY);
	entry->position = position;
	memcpy(entry->key, key.bytes, key.len + 1);
	at = count_up_to((struct range){index->entries, index->count, 0}, key.bytes, KEY_MAX);
	memmove(&index->entries[at + 1], &index->entries[at],
		(index->count - at) * sizeof(struct draft_entry *));
	index->entries[at] = entry;
	index->count++;
	return 0;
}

int draft_index_add_route(struct draft_index *index, const struct action *action, size_t position)
{
	return action->route.pattern.len ? add(index, route_key(action, true), position) : 0;
}

int draft_index_add_tool(struct draft_index *index, struct str name, size_t position)
{
	return add(index, tool_key(name), position);
}

static const uint8_t *field_end(const uint8_t *key)
{
	while (*key != FIELD_END && *key != KEY_END)
		key++;
	return key;
}

static void include(struct range range, struct draft_set *set)
{
	for (size_t i = 0; i < range.count; i++) {
		size_t position = range.entries[i]->position;

		set->bits[position / 64] |= UINT64_C(1) << (position % 64);
	}
}

/* Recursion is bounded by KEY_MAX. */
static void search(struct range range, const uint8_t *wanted, struct draft_set *set)
{
	if (range.count == 1 || *wanted == KEY_END) {
		include(range, set);
		return;
	}
	while (range.count) {
		uint8_t byte = range.entries[0]->key[range.depth];
		struct range group = {range.entries, count_up_to(range, &byte, 1), range.depth + 1};

		if (byte == KEY_END)
			include(group, set);
		else if (byte == WILDCARD)
			search(group, field_end(wanted), set);
		else if (byte == *wanted)
			search(group, wanted + 1, set);
		else if (*wanted == WILDCARD)
			search(group, byte == FIELD_END ? wanted + 2 : wanted, set);
		range.entries += group.count;
		range.count -= group.count;
	}
}

static struct draft_set find(const struct draft_index *index, struct key key)
{
	struct draft_set set = {0};

	search((struct range){index->entries, index->count, 0}, key.bytes, &set);
	return set;
}

struct draft_set drafts_overlapping(const struct draft_index *index, const struct action *action)
{
	return find(index, route_key(action, true));
}

struct draft_set drafts_intersecting(const struct draft_index *index, const struct action *action)
{
	return find(index, route_key(action, false));
}

struct draft_set drafts_matching(const struct draft_index *index, struct str path)
{
	return find(index, path_key(path));
}

struct draft_set drafts_with_tool(const struct draft_index *index, struct str name)
{
	return find(index, tool_key(name));
}

bool draft_set_take(struct draft_set *set, size_t *out_position)
{
	for (; set->word < sizeof(set->bits) / sizeof(set->bits[0]); set->word++) {
		uint64_t *bits = &set->bits[set->word];

		if (*bits) {
			*out_position = 64 * set->word + (size_t)__builtin_ctzll(*bits);
			*bits &= *bits - 1;
			return true;
		}
	}
	return false;
}
