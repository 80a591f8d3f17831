/*
 * The loose comparison of tool arguments (see similar.h).
 *
 * The digest is part of a recorded call's fingerprint, which is stored. It stops no call.
 */
#include "mcp/protocol/similar.h"

#include "base/hash.h"
#include "core/text.h"

enum { DEPTH_MAX = 4 }; /* deeper values are compared as text; each level is another scan */

static bool is_container(struct str value)
{
	return span_opens(value, '{') || span_opens(value, '[');
}

static bool is_timeout(struct str name)
{
	return text_contains_any(name, "timeout|time_out");
}

/* The words of a command line are the one common list of scalars that nobody reorders. */
static bool is_unordered(struct str name, struct str value)
{
	struct span_cursor item = {.rest = value};

	if (!span_opens(value, '[') || str_starts_with_nocase(name, STR("\"arg")) ||
	    str_starts_with_nocase(name, STR("\"cmd")) ||
	    str_starts_with_nocase(name, STR("\"command")))
		return false;
	while (span_next(&item)) {
		if (is_container(item.value))
			return false;
	}
	return true;
}

/* Of the white space, plain or escaped, at the start of a string's text. */
static size_t space_length(struct str text)
{
	if (str_starts_with(text, STR("\\n")) || str_starts_with(text, STR("\\r")) ||
	    str_starts_with(text, STR("\\t")))
		return 2;
	return str_starts_with(text, STR(" "));
}

/* A string of nothing but white space is kept, as for a key press. */
static struct str trim_string(struct editor *editor, struct str value)
{
	struct str text = str_of(value.at + 1, value.len - 2);
	size_t start = 0, end = 0;
	struct buf out;

	for (size_t at = 0, space; at < text.len;) {
		space = space_length(str_from_index(text, at));
		at += space ? space : text.at[at] == '\\' && at + 1 < text.len ? 2 : 1;
		if (!space)
			end = at;
		else if (!end)
			start = at;
	}
	if (!end || end - start == text.len)
		return value;
	buf_init(&out, value.len);
	buf_append_byte(&out, '"');
	buf_append(&out, text.at + start, end - start);
	buf_append_byte(&out, '"');
	return editor_take(editor, &out);
}

/* Python writes a default of 3 as 3.0. */
static struct str plain_scalar(struct editor *editor, struct str value)
{
	if (value.len > 2 && span_opens(value, '"'))
		return trim_string(editor, value);
	if (value.len > 2 && str_ends_with(value, STR(".0")))
		value.len -= 2;
	return value;
}

static uint64_t item_digest(struct str name, uint64_t index, uint64_t digest)
{
	struct hasher hasher = hasher_of(name);

	if (!name.len)
		hasher_add(&hasher, &index, sizeof(index));
	hasher_add(&hasher, &digest, sizeof(digest));
	return (uint64_t)hasher_end_number(&hasher);
}

/* 0: the value is empty. */
// NOLINTNEXTLINE(misc-no-recursion): bounded by DEPTH_MAX
static uint64_t value_digest(struct editor *editor, struct str name, struct str value,
			     unsigned depth)
{
	struct span_cursor item = {.rest = value};
	uint64_t sum = 0, digest, step;

	if (!value.len || str_equal(value, STR("null")) || str_equal(value, STR("\"\"")))
		return 0;
	if (depth == DEPTH_MAX || !is_container(value))
		return (uint64_t)hash_to_int(plain_scalar(editor, value));
	step = !is_unordered(name, value);
	for (uint64_t index = 0; span_next(&item); index += step) {
		digest = is_timeout(item.name)
				 ? 0
				 : value_digest(editor, item.name, item.value, depth + 1);
		if (digest || !item.name.len)
			sum += item_digest(item.name, index, digest);
	}
	return sum;
}

uint64_t mcp_similar_digest(struct editor *editor, struct str arguments)
{
	return value_digest(editor, STR(""), arguments, 0);
}
