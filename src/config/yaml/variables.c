/*
 * Expansion of environment variables (see variables.h).
 */
#include "config/yaml/variables.h"

#include "base/err.h"
#include "base/hash.h"
#include "core/text.h"

#include <ctype.h>
#include <stdlib.h>
#include <unistd.h>

enum { NAME_LENGTH_MAX = 128, REFERENCE_MAX = SETTINGS_TEXT_MAX };

struct reference {
	struct str name;
	struct str fallback; /* .at is NULL without one */
	size_t length;	     /* from $ through } */
};

bool variable_has_lower_case(struct str name)
{
	for (size_t i = 0; i < name.len; i++) {
		if (islower((unsigned char)name.at[i]))
			return true;
	}
	return false;
}

static bool contains_reference(struct str text)
{
	return str_contains(text, STR("${"));
}

/* `text` starts with ${. */
static bool parse(struct str text, struct reference *out)
{
	size_t end = 2, close;
	struct str rest;

	text = str_cut(text, REFERENCE_MAX);
	close = str_find(text, '}');
	while (end < close && (isalnum((unsigned char)text.at[end]) || text.at[end] == '_'))
		end++;
	*out = (struct reference){.name = str_of(text.at + 2, end - 2), .length = close + 1};
	if (close == text.len || out->name.len == 0 || out->name.len > NAME_LENGTH_MAX ||
	    isdigit((unsigned char)out->name.at[0]))
		return false;
	rest = str_of(text.at + end, close - end);
	if (!str_starts_with(rest, STR(":-")))
		return rest.len == 0;
	out->fallback = str_of(rest.at + 2, rest.len - 2);
	return !contains_reference(out->fallback);
}

struct str variables_find(struct str entries, struct str name)
{
	struct str entry;

	while (entries.len && str_split(&entries, '\0', &entry)) {
		if (entry.len > name.len && entry.at[name.len] == '=' &&
		    str_starts_with(entry, name))
			return str_from_index(entry, name.len + 1);
	}
	return str_of(NULL, 0);
}

struct str variables_copy(const struct surroundings *surroundings, struct arena *mem)
{
	struct buf all;

	buf_init(&all, mem->ceiling);
	buf_append_str(&all, surroundings->given);
	for (char **entry = environ; !surroundings->given.at && *entry; entry++)
		buf_append(&all, *entry, strlen(*entry) + 1);
	return text_take(&all, mem);
}

static struct str read_variable(struct surroundings *variables, const char *name)
{
	struct str value = variables && variables->given.at
				   ? variables_find(variables->given, str_from(name))
				   : str_from(getenv(name));

	if (variables)
		buf_append(&variables->names, name, strlen(name) + 1);
	if (variables && value.at &&
	    !variables_find(buf_str(&variables->used), str_from(name)).at) {
		buf_printf(&variables->used, "%s=%.*s", name, STR_ARG(value));
		buf_append_byte(&variables->used, '\0');
	}
	return value;
}

static void substitute(const struct expansion *expansion, struct node *node,
		       const struct reference *reference, struct buf *out)
{
	char name[NAME_LENGTH_MAX + 1];
	struct str value;

	snprintf(name, sizeof(name), "%.*s", STR_ARG(reference->name));
	value = read_variable(expansion->surroundings, name);
	/* A CRLF environment file or a mounted secret leaves a line ending in the value. */
	while (value.len > 0 && strchr("\r\n", value.at[value.len - 1]))
		value.len--;
	if (value.len == 0 && reference->fallback.at)
		value = reference->fallback;
	buf_append_str(out, value);
	if (expansion->digest && value.len)
		*expansion->digest += (uint64_t)(hash_to_int(reference->name) ^ hash_to_int(value));
	if (value.at)
		return;
	report_add(expansion->report, node->place,
		   "set it, give a default as in ${NAME:-default}, or write $${ for a literal ${",
		   "the environment variable %s is not set", name);
	node->is_refused = true;
}

/* Append what the start of `text` expands to, and return how many bytes that consumed. */
static size_t expand_next(const struct expansion *expansion, struct node *node, struct str text,
			  struct buf *out)
{
	bool is_escaped = str_starts_with(text, STR("$${")), is_valid, is_text;
	struct reference reference;

	if (!is_escaped && !str_starts_with(text, STR("${"))) {
		buf_append_byte(out, text.at[0]);
		return 1;
	}
	is_valid = parse(str_from_index(text, is_escaped), &reference);
	is_text = is_valid ? !reference.fallback.at && expansion->is_placeholder &&
				     expansion->is_placeholder(reference.name, expansion->context)
			   : expansion->keeps_malformed;
	if (is_text || is_escaped) {
		buf_append_byte(out, '$');
		return is_text ? 1 : 2;
	}
	if (is_valid) {
		substitute(expansion, node, &reference, out);
		return reference.length;
	}
	report_add(expansion->report, node->place,
		   "use ${NAME} or ${NAME:-default}, or write $${ for a literal ${",
		   "invalid environment variable reference");
	node->is_refused = true;
	return text.len;
}

static int expand_scalar(const struct expansion *expansion, struct node *node)
{
	struct str rest = node->text, expanded;
	struct buf out;

	if (node->place.line == 0 || node->unexpanded.at || !contains_reference(rest))
		return 0;
	buf_init(&out, SETTINGS_FILE_MAX);
	while (rest.len > 0 && !out.is_spoiled)
		rest = str_from_index(rest, expand_next(expansion, node, rest, &out));
	expanded = text_take(&out, expansion->mem);
	if (!expanded.at)
		return fail(FAIL_MEMORY);
	node->unexpanded = node->text;
	node->text = expanded;
	node->is_plain = node->is_plain && expanded.len > 0; /* an empty variable is not null */
	return 0;
}

/* Recursion is bounded by SETTINGS_DEPTH_MAX. */
int variables_expand(const struct expansion *expansion, struct node *node)
{
	int r = 0;

	if (node->kind == NODE_SCALAR)
		return expand_scalar(expansion, node);
	for (struct node *child = node->first; r == 0 && child; child = child->next) {
		struct node *value = node->kind == NODE_MAP ? child->value : child;

		if (value->is_refused)
			continue;
		r = variables_expand(expansion, value);
		node->is_refused = node->is_refused || value->is_refused;
	}
	return r;
}

struct str surroundings_path(const struct surroundings *surroundings, struct str path,
			     struct arena *mem)
{
	if (!surroundings || !path.len || path.at[0] == '/' || str_contains(path, STR("://")) ||
	    str_find(path, '\0') < path.len)
		return arena_str(mem, path);
	return arena_printf(mem, "%.*s%.*s", STR_ARG(surroundings->directory), STR_ARG(path));
}
