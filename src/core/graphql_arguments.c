/*
 * Read the arguments of a GraphQL mutation as JSON (see graphql_mutation.h).
 *
 * Rules must see the values that the server will use, whether they are written inline, passed as
 * variables or left to a variable's default. A variable's value is shared with the request, and a
 * large one may be used only once, so the result is never much larger than the request.
 */
#include "core/graphql_mutation.h"

#include "base/err.h"

enum {
	VALUES_MAX = 16384, /* written inline */
	MEMBERS_MAX = 256,  /* of one inline object */
	REFERENCES_MAX = 256,
	REPEATED_TEXT_MAX = 1024,
};

struct reader {
	struct graphql_lexer lexer;
	struct arena *mem;
	const struct json_value *variables; /* the request's; may be NULL */
	const struct json_value *defaults;  /* NULL while they are being read */
	size_t values;
	const struct json_value *referenced[REFERENCES_MAX];
	size_t reference_count;
};

/* An array or object that is being read. Its values are linked until their number is known. */
struct item {
	struct json_member member;
	struct item *previous;
};

struct items {
	struct item *last;
	size_t count;
};

/* *out_value is NULL for a variable that has no value. */
static int read_value(struct reader *reader, size_t depth, struct json_value **out_value);

static int new_value(struct reader *reader, struct json_value value, struct json_value **out_value)
{
	*out_value = arena_alloc(reader->mem, sizeof(value));
	if (!*out_value)
		return FAIL_MEMORY;
	**out_value = value;
	return 0;
}

static int add_item(struct reader *reader, struct items *items, struct str name,
		    struct json_value *value)
{
	struct item *item = arena_alloc(reader->mem, sizeof(*item));

	if (!item)
		return FAIL_MEMORY;
	for (const struct item *other = items->last; name.len && other; other = other->previous) {
		if (items->count == MEMBERS_MAX || str_equal(other->member.name, name))
			return GRAPHQL_UNREADABLE;
	}
	*item = (struct item){{name, value}, items->last};
	items->last = item;
	items->count++;
	return 0;
}

/* Members without a value are left out. */
static int finish_object(struct reader *reader, const struct items *items,
			 struct json_value **out_value)
{
	struct json_member *members = arena_alloc(reader->mem, items->count * sizeof(*members) + 1);
	size_t first = items->count;

	if (!members)
		return FAIL_MEMORY;
	for (const struct item *item = items->last; item; item = item->previous) {
		if (item->member.value)
			members[--first] = item->member;
	}
	return new_value(reader,
			 (struct json_value){.type = JSON_OBJECT,
					     .object = {members + first, items->count - first}},
			 out_value);
}

static int read_members(struct reader *reader, const char *closer, size_t depth,
			struct json_value **out_value)
{
	struct items items = {0};

	while (!graphql_take(&reader->lexer, closer)) {
		struct str name = graphql_take_name(&reader->lexer);
		struct json_value *value;
		int r = name.len && graphql_take(&reader->lexer, ":")
				? read_value(reader, depth + 1, &value)
				: GRAPHQL_UNREADABLE;

		if (r == 0)
			r = add_item(reader, &items, name, value);
		if (r != 0)
			return r;
	}
	return finish_object(reader, &items, out_value);
}

static int read_list(struct reader *reader, size_t depth, struct json_value **out_value)
{
	struct json_value list = {.type = JSON_ARRAY};
	struct items items = {0};

	while (!graphql_take(&reader->lexer, "]")) {
		struct json_value *value;
		int r = read_value(reader, depth + 1, &value);

		if (r == 0 && !value)
			r = new_value(reader, (struct json_value){.type = JSON_NULL}, &value);
		if (r == 0)
			r = add_item(reader, &items, STR(""), value);
		if (r != 0)
			return r;
	}
	list.array.count = items.count;
	list.array.items = arena_alloc(reader->mem, items.count * sizeof(struct json_value *) + 1);
	if (!list.array.items)
		return FAIL_MEMORY;
	for (const struct item *item = items.last; item; item = item->previous)
		list.array.items[--items.count] = item->member.value;
	return new_value(reader, list, out_value);
}

static bool is_large(const struct json_value *value)
{
	return value->type == JSON_ARRAY || value->type == JSON_OBJECT ||
	       (value->type == JSON_STRING && value->string.len > REPEATED_TEXT_MAX);
}

static int read_variable(struct reader *reader, struct json_value **out_value)
{
	struct str name = graphql_take_name(&reader->lexer);
	struct json_value *value;

	if (!name.len || !reader->defaults || reader->reference_count == REFERENCES_MAX)
		return GRAPHQL_UNREADABLE;
	value = json_member(reader->variables, name);
	if (!value)
		value = json_member(reader->defaults, name);
	for (size_t i = 0; value && is_large(value) && i < reader->reference_count; i++) {
		if (reader->referenced[i] == value)
			return GRAPHQL_UNREADABLE;
	}
	reader->referenced[reader->reference_count++] = value;
	*out_value = value;
	return 0;
}

static bool next_line(struct str *rest, struct str *out_line, size_t *out_indent)
{
	size_t indent = 0;

	if (!str_split(rest, '\n', out_line))
		return false;
	if (out_line->len && out_line->at[out_line->len - 1] == '\r')
		out_line->len--;
	while (indent < out_line->len &&
	       (out_line->at[indent] == ' ' || out_line->at[indent] == '\t'))
		indent++;
	*out_indent = indent;
	return true;
}

/* Removes the common indentation and blank outer lines (specification, "BlockStringValue"). */
static int read_block(struct reader *reader, struct str raw, struct json_value **out_value)
{
	char *text = arena_alloc(reader->mem, raw.len + 1);
	size_t common = SIZE_MAX, length = 0, end = 0, indent;
	struct str rest = raw, line;

	if (!text)
		return FAIL_MEMORY;
	for (size_t i = 0; next_line(&rest, &line, &indent); i++) {
		if (str_find(line, '\r') < line.len)
			return GRAPHQL_UNREADABLE;
		if (i > 0 && indent < line.len && indent < common)
			common = indent;
	}
	rest = raw;
	for (size_t i = 0; next_line(&rest, &line, &indent); i++) {
		bool is_blank = indent == line.len;

		if (is_blank && length == 0)
			continue;
		if (i > 0)
			line = str_from_index(line, common < line.len ? common : line.len);
		if (length > 0)
			text[length++] = '\n';
		if (line.len)
			memcpy(text + length, line.at, line.len);
		length += line.len;
		end = is_blank ? end : length;
	}
	return new_value(reader, (struct json_value){.type = JSON_STRING, .string = {text, end}},
			 out_value);
}

/* Numbers, strings, true, false and null are written as in JSON. */
static int read_scalar(struct reader *reader, struct json_value **out_value)
{
	const struct graphql_lexer at = reader->lexer;
	bool is_keyword = graphql_is_at(&at, "true") || graphql_is_at(&at, "false") ||
			  graphql_is_at(&at, "null");
	struct json_error unused;
	int r;

	graphql_lexer_next(&reader->lexer);
	if (at.token == GRAPHQL_BLOCK_STRING)
		return read_block(reader, at.text, out_value);
	if (at.token == GRAPHQL_NAME && !is_keyword)
		return new_value(reader,
				 (struct json_value){.type = JSON_STRING, .string = at.text},
				 out_value);
	if (!is_keyword && at.token != GRAPHQL_NUMBER && at.token != GRAPHQL_STRING)
		return GRAPHQL_UNREADABLE;
	r = json_read(at.text, &json_limits_default, reader->mem, out_value, &unused);
	return r == JSON_REFUSED ? GRAPHQL_UNREADABLE : r;
}

static int read_value(struct reader *reader, size_t depth, struct json_value **out_value)
{
	if (depth > GRAPHQL_ARGUMENT_DEPTH_MAX || ++reader->values > VALUES_MAX)
		return GRAPHQL_UNREADABLE;
	if (graphql_take(&reader->lexer, "$"))
		return read_variable(reader, out_value);
	if (graphql_take(&reader->lexer, "{"))
		return read_members(reader, "}", depth, out_value);
	if (graphql_take(&reader->lexer, "["))
		return read_list(reader, depth, out_value);
	return read_scalar(reader, out_value);
}

/* `$name: Type = default`. Directives on a variable are not supported. */
static int read_definition(struct reader *reader, struct items *defaults)
{
	struct graphql_lexer *lexer = &reader->lexer;
	struct str name = graphql_take(lexer, "$") ? graphql_take_name(lexer) : STR("");
	struct json_value *value = NULL;
	int r = 0;

	if (!name.len || !graphql_take(lexer, ":"))
		return GRAPHQL_UNREADABLE;
	while (graphql_take_name(lexer).len || graphql_take(lexer, "!") ||
	       graphql_take(lexer, "[") || graphql_take(lexer, "]"))
		continue;
	if (graphql_take(lexer, "="))
		r = read_value(reader, 0, &value);
	return r == 0 ? add_item(reader, defaults, name, value) : r;
}

static int read_arguments(struct reader *reader, struct graphql_mutation *mutation)
{
	struct json_value *defaults, *arguments;
	struct items items = {0};
	int r = 0;

	reader->lexer = mutation->at_variables;
	if (graphql_take(&reader->lexer, "(")) {
		while (r == 0 && !graphql_take(&reader->lexer, ")"))
			r = read_definition(reader, &items);
	}
	if (r == 0)
		r = finish_object(reader, &items, &defaults);
	if (r != 0)
		return r;
	reader->defaults = defaults;
	reader->lexer = mutation->at_arguments;
	r = graphql_take(&reader->lexer, "(")
		    ? read_members(reader, ")", 0, &arguments)
		    : finish_object(reader, &(struct items){0}, &arguments);
	if (r == 0)
		mutation->arguments = arguments;
	return r;
}

static bool selects(const struct json_value *operation_name, struct str operation)
{
	if (!operation_name || operation_name->type == JSON_NULL)
		return true;
	return operation_name->type == JSON_STRING &&
	       (!operation_name->string.len || str_equal(operation_name->string, operation));
}

int graphql_find_mutation(const struct json_value *request, struct arena *mem,
			  struct graphql_mutation *out_mutation)
{
	struct reader reader = {.mem = mem, .variables = json_member(request, STR("variables"))};
	struct graphql_mutation *mutation;
	int r = graphql_list_mutations(request, mem, &mutation);

	if (r != 0)
		return r;
	/* Some servers parse `variables` if it is a string. */
	if (!mutation || mutation->next ||
	    !selects(json_member(request, STR("operationName")), mutation->operation) ||
	    (reader.variables && reader.variables->type != JSON_OBJECT &&
	     reader.variables->type != JSON_NULL))
		return GRAPHQL_UNREADABLE;
	r = read_arguments(&reader, mutation);
	if (r == 0)
		*out_mutation = *mutation;
	return r;
}

struct str graphql_argument_variable(const struct graphql_mutation *mutation, struct str argument)
{
	struct graphql_lexer lexer = mutation->at_arguments;
	size_t depth = 0;

	if (!graphql_take(&lexer, "("))
		return STR("");
	while (lexer.token != GRAPHQL_END && lexer.token != GRAPHQL_INVALID &&
	       !graphql_is_at(&lexer, ")")) {
		struct str name = graphql_take_name(&lexer);

		if (name.len) {
			if (depth == 0 && str_equal(name, argument) && graphql_take(&lexer, ":"))
				return graphql_take(&lexer, "$") ? graphql_take_name(&lexer)
								 : STR("");
			continue;
		}
		depth += graphql_is_at(&lexer, "{");
		depth -= graphql_is_at(&lexer, "}");
		graphql_lexer_next(&lexer);
	}
	return STR("");
}
