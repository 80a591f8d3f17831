/*
 * Writing one imported operation as an action: its name, route, rule and summary.
 */
#include "config/openapi/import_parts.h"

enum { NAME_ROOM = 8 }; /* bytes of a name that are kept for _2, _3, … */

static void add_char(char name[IMPORT_NAME_MAX + 1], size_t *len, char c)
{
	if (*len < IMPORT_NAME_MAX - NAME_ROOM)
		name[(*len)++] = c;
}

/* What can be a name of `text`: other characters become `joint`, once for several. */
static void add_text(char name[IMPORT_NAME_MAX + 1], size_t *len, struct str text, char joint)
{
	for (size_t i = 0; i < text.len; i++) {
		bool is_letter = ascii_is_letter(text.at[i]);

		if (*len == 0 && !is_letter)
			continue;
		if (ascii_is_word(text.at[i], "_-."))
			add_char(name, len, text.at[i]);
		else if (*len > 0 && name[*len - 1] != joint)
			add_char(name, len, joint);
	}
	while (*len > 0 && name[*len - 1] == joint)
		(*len)--;
}

/* Dots count as underscores, as they do in MCP tool names. Holds the last write to want it. */
static const void **name_slot(struct import *import, const char *name)
{
	char key[IMPORT_NAME_MAX];
	size_t length = strlen(name);

	for (size_t i = 0; i < length; i++)
		key[i] = name[i] == '.' ? '_' : name[i];
	return import_memo(import->files, &import->writes, str_of(key, length));
}

void import_name(struct import *import, struct import_write *write)
{
	const struct import_write *previous;
	const void **slot;
	size_t len = 0;

	add_text(write->name, &len, import_text(import, write->node, "operationId"), '_');
	if (action_is_named_like_method(str_of(write->name, len))) {
		len = 0;
		for (size_t i = 0; i < write->method.len; i++)
			add_char(write->name, &len, ascii_lower(write->method.at[i]));
		add_char(write->name, &len, '.');
		add_text(write->name, &len, write->path->text, '.');
	}
	write->name[len] = '\0';
	slot = name_slot(import, write->name);
	previous = slot ? *slot : NULL;
	write->name_number = previous ? previous->name_number : 1;
	if (previous)
		*slot = write;
	while (slot && *slot) {
		snprintf(write->name + len, NAME_ROOM, "_%u", ++write->name_number % 1000000);
		slot = name_slot(import, write->name);
	}
	if (slot)
		*slot = write;
}

static void write_summary(struct import *import, const struct import_write *write)
{
	const struct node *text = import_get(import, write->node, "summary");
	[[gnu::cleanup(buf_fini)]] struct buf plain = {.max = 2 * IMPORT_TEXT_MAX};

	if (!text || text->kind != NODE_SCALAR || str_trim(text->text).len == 0)
		return;
	import_plain(&plain, text->text, IMPORT_TEXT_MAX);
	for (size_t i = 0; i < plain.len; i++) {
		if (plain.at[i] == '{' || plain.at[i] == '}')
			plain.at[i] = plain.at[i] == '{' ? '(' : ')';
	}
	buf_append_str(import->out, STR("    summary: "));
	import_quoted(import->out, buf_str(&plain), 2 * IMPORT_TEXT_MAX);
	buf_append_byte(import->out, '\n');
}

void import_action(struct import *import, const struct import_write *write)
{
	char route[IMPORT_ROUTE_MAX + sizeof("DELETE ")];

	snprintf(route, sizeof(route), "%.*s %.*s", STR_ARG(write->method),
		 STR_ARG(write->route.pattern));
	buf_clear(import->out);
	buf_printf(import->out, "  %s:\n    route: ", write->name);
	import_literal(import->out, str_from(route));
	buf_printf(import->out, "\n%.*s", STR_ARG(write->rule->lines));
	write_summary(import, write);
}
