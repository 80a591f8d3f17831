/*
 * The loose comparison of tool arguments (see similar.h).
 *
 * Equal digests only ever hold a call, so ignoring too much costs a confirmation. Digests are
 * stored: arguments that need none of the newer rules keep the digest of release 0.3.0.
 */
#include "mcp/protocol/similar.h"

#include "core/text.h"
#include "gate/caller/names.h"
#include "gate/caller/random_key.h"
#include "json/scan.h"

enum {
	DEPTH_MAX = 4,		/* deeper values are compared as text; each level is another scan */
	SCHEMA_DEPTH_MAX = 4,	/* of references and alternatives, which may form a cycle */
	SCHEMA_VISITS_MAX = 512 /* for one call; further defaults are not found */
};

struct walk {
	struct editor *editor; /* NULL: the rules of release 0.3.0 */
	struct str root;       /* the input schema */
	unsigned visits;
};

static bool is_container(struct str value)
{
	return span_opens(value, '{') || span_opens(value, '[');
}

static bool is_timeout(struct str name)
{
	return text_contains_nocase(name, STR("timeout")) ||
	       text_contains_nocase(name, STR("time_out"));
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

/* Follows a reference such as "#/$defs/Options". */
static struct str resolve(struct walk *walk, struct str reference)
{
	struct str rest, name, schema = walk->root;

	if (!str_starts_with(reference, STR("\"#/")))
		return STR("");
	rest = span_text(walk->editor, reference);
	str_split(&rest, '/', &name);
	while (schema.len && rest.len && str_split(&rest, '/', &name))
		schema = SPAN_AT(schema, editor_copy(walk->editor, name).at);
	return schema;
}

/* The value at `path` in the schema, in the one that it refers to, or in an alternative. */
// NOLINTNEXTLINE(misc-no-recursion): bounded by SCHEMA_DEPTH_MAX
static struct str schema_at(struct walk *walk, struct str schema, const char *const *path,
			    unsigned depth)
{
	static const char *const combinators[] = {"allOf", "anyOf", "oneOf"};
	struct str found;

	if (!schema.len || depth == SCHEMA_DEPTH_MAX || walk->visits == SCHEMA_VISITS_MAX)
		return STR("");
	walk->visits++;
	found = span_at(schema, path);
	if (!found.len)
		found = schema_at(walk, resolve(walk, SPAN_AT(schema, "$ref")), path, depth + 1);
	for (size_t i = 0; !found.len && i < sizeof(combinators) / sizeof(combinators[0]); i++) {
		struct span_cursor option = {.rest = SPAN_AT(schema, combinators[i])};

		while (!found.len && span_next(&option))
			found = schema_at(walk, option.value, path, depth + 1);
	}
	return found;
}

static struct str property_schema(struct walk *walk, struct str schema, struct str name)
{
	if (!schema.len || walk->visits == SCHEMA_VISITS_MAX)
		return STR("");
	return schema_at(walk, schema, SPAN_PATH("properties", span_text(walk->editor, name).at),
			 0);
}

static uint64_t item_digest(struct str name, uint64_t index, uint64_t digest)
{
	struct hasher hasher = hasher_of(name);

	if (!name.len)
		hasher_add(&hasher, &index, sizeof(index));
	hasher_add(&hasher, &digest, sizeof(digest));
	return (uint64_t)hasher_end_number(&hasher);
}

static uint64_t value_digest(struct walk *walk, struct str name, struct str value,
			     struct str schema, unsigned depth);

/* 0: the member is ignored. */
// NOLINTNEXTLINE(misc-no-recursion): bounded by DEPTH_MAX
static uint64_t member_digest(struct walk *walk, const struct span_cursor *member,
			      struct str parent_schema, unsigned depth)
{
	struct str schema = property_schema(walk, parent_schema, member->name);
	struct str preset = schema_at(walk, schema, SPAN_PATH("default"), 0);
	uint64_t digest;

	if (is_timeout(member->name))
		return 0;
	/* The server and the client may escape a string differently. */
	if (span_opens(preset, '"') && span_is(member->value, span_text(walk->editor, preset).at))
		return 0;
	digest = value_digest(walk, member->name, member->value, schema, depth);
	return digest == value_digest(walk, member->name, preset, schema, depth) ? 0 : digest;
}

/* 0: the value is empty. */
// NOLINTNEXTLINE(misc-no-recursion): bounded by DEPTH_MAX
static uint64_t value_digest(struct walk *walk, struct str name, struct str value,
			     struct str schema, unsigned depth)
{
	struct span_cursor item = {.rest = value};
	uint64_t sum = 0, digest, step;

	if (!value.len || str_equal(value, STR("null")) || str_equal(value, STR("\"\"")))
		return 0;
	if (depth == DEPTH_MAX || !is_container(value))
		return (uint64_t)hash_to_int(walk->editor ? plain_scalar(walk->editor, value)
							  : value);
	if (span_opens(value, '['))
		schema = schema_at(walk, schema, SPAN_PATH("items"), 0);
	step = !(walk->editor && is_unordered(name, value));
	for (uint64_t index = 0; span_next(&item); index += step) {
		digest = item.name.len ? member_digest(walk, &item, schema, depth + 1)
				       : value_digest(walk, STR(""), item.value, schema, depth + 1);
		if (digest || !item.name.len)
			sum += item_digest(item.name, index, digest);
	}
	return sum;
}

uint64_t mcp_similar_digest(struct editor *editor, struct str arguments, struct str schema)
{
	struct walk walk = {.editor = editor,
			    .root = schema.len <= MCP_SIMILAR_SCHEMA_MAX ? schema : STR("")};

	return value_digest(&walk, STR(""), arguments, walk.root, 0);
}

uint64_t mcp_similar_digest_released(struct str arguments)
{
	return value_digest(&(struct walk){0}, STR(""), arguments, STR(""), 0);
}

struct str mcp_without_keys(struct editor *editor, struct str arguments)
{
	struct str rest = arguments;
	struct buf out;

	buf_init(&out, 2 * arguments.len);
	while ((rest = str_from_index(rest, str_find(rest, '"'))).len) {
		struct str name = json_first_string(rest);

		rest = json_skip_space(str_from_index(rest, name.len));
		if (!span_opens(rest, ':') || !key_is_field_name(name, false))
			continue;
		buf_append(&out, arguments.at, arguments.len - rest.len);
		buf_append_str(&out, STR(":null"));
		rest = json_skip_space(str_from_index(rest, 1));
		arguments = rest = str_from_index(rest, json_first_value(rest).len);
	}
	if (out.len)
		buf_append_str(&out, arguments);
	return editor_take(editor, &out);
}
