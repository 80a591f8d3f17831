/*
 * Collects replacements of byte ranges, and applies them in order (see yaml_edit.h).
 *
 * Unusual syntax, such as explicit keys, may give invalid YAML, so the caller must read the result.
 */
#include "config/upgrade/yaml_edit.h"

#include "base/err.h"

#include <stdlib.h>
#include <sys/param.h>

struct edit {
	size_t from, to, order;
	struct str text;
};

/* The length of the line break at this offset, as YAML 1.1 defines them; or 0. */
static size_t break_at(struct str text, size_t at)
{
	static const char *const breaks[] = {"\r\n", "\n", "\r", "\xc2\x85", "\u2028", "\u2029"};

	for (size_t i = 0; i < sizeof(breaks) / sizeof(breaks[0]); i++) {
		if (str_starts_with(str_from_index(text, at), str_from(breaks[i])))
			return strlen(breaks[i]);
	}
	return 0;
}

static size_t line_end(struct str text, size_t at)
{
	while (at < text.len && !break_at(text, at))
		at++;
	return at;
}

void yaml_editor_init(struct yaml_editor *editor, struct str text, struct arena *mem)
{
	*editor = (struct yaml_editor){.text = text,
				       .newline = str_contains(text, STR("\r\n")) ? "\r\n" : "\n",
				       .mem = mem};
	buf_init(&editor->lines, SETTINGS_MEMORY_MAX);
	buf_init(&editor->edits, SETTINGS_MEMORY_MAX);
	for (size_t at = 0; at < text.len; at += break_at(text, at)) {
		buf_append(&editor->lines, &at, sizeof(at));
		at = line_end(text, at);
	}
}

void yaml_editor_fini(struct yaml_editor *editor)
{
	buf_fini(&editor->lines);
	buf_fini(&editor->edits);
}

/* Columns count characters. */
static size_t offset_of(const struct yaml_editor *editor, size_t line, size_t column)
{
	size_t at = editor->text.len;

	if (line * sizeof(at) <= editor->lines.len)
		memcpy(&at, editor->lines.at + (line - 1) * sizeof(at), sizeof(at));
	for (; at < editor->text.len; at++) {
		if ((editor->text.at[at] & 0xc0) != 0x80 && --column == 0)
			break;
	}
	return at;
}

static size_t start_of(const struct yaml_editor *editor, const struct node *node)
{
	return offset_of(editor, node->place.line, node->place.column);
}

static size_t skip(struct str text, size_t at, const char *set)
{
	while (at < text.len && strchr(set, text.at[at]))
		at++;
	return at;
}

static size_t skip_back(struct str text, size_t at, const char *set)
{
	while (at && strchr(set, text.at[at - 1]))
		at--;
	return at;
}

static size_t end_of(const struct yaml_editor *editor, const struct node *node)
{
	return skip_back(editor->text, offset_of(editor, node->end.line, node->end.column),
			 " \t\r\n");
}

static void add_edit(struct yaml_editor *editor, size_t from, size_t to, struct str text)
{
	const struct edit edit = {from, to, editor->edits.len, text};

	editor->edits.is_spoiled |= !text.at;
	buf_append(&editor->edits, &edit, sizeof(edit));
}

void yaml_edit_replace(struct yaml_editor *editor, const struct node *node, const char *text)
{
	add_edit(editor, start_of(editor, node), end_of(editor, node), str_from(text));
}

/* The start of the comment lines that describe a key, unless they head the file. */
static size_t above_comments(const struct yaml_editor *editor, const struct node *key)
{
	size_t line = key->place.line;

	while (line > 1 &&
	       editor->text.at[skip(editor->text, offset_of(editor, line - 1, 1), " ")] == '#')
		line--;
	return offset_of(editor, line > 1 ? line : key->place.line, 1);
}

void yaml_edit_prepend(struct yaml_editor *editor, struct node *map, const char *entry)
{
	const struct node *first = map->first;
	size_t at = start_of(editor, first ? first : map);

	if (map->kind != NODE_MAP && !yaml_is_null(map)) /* the result keeps that error */
		return;
	map->count++;
	if (!first) {
		add_edit(editor, skip_back(editor->text, at, " "), end_of(editor, map),
			 arena_printf(editor->mem, " {%s}", entry));
	} else if (first->is_in_flow) {
		add_edit(editor, at, at, arena_printf(editor->mem, "%s, ", entry));
	} else {
		at = above_comments(editor, first);
		add_edit(editor, at, at,
			 arena_printf(editor->mem, "%*s%s%s", (int)first->place.column - 1, "",
				      entry, editor->newline));
	}
}

void yaml_edit_add_after(struct yaml_editor *editor, const struct node *key, const char *entry)
{
	size_t at = end_of(editor, key->value);

	if (key->is_in_flow) {
		add_edit(editor, at, at, arena_printf(editor->mem, ", %s", entry));
		return;
	}
	at = line_end(editor->text, at);
	add_edit(editor, at, at,
		 arena_printf(editor->mem, "%s%*s%s", editor->newline, (int)key->place.column - 1,
			      "", entry));
}

void yaml_edit_remove(struct yaml_editor *editor, struct node *map, const struct node *key)
{
	struct str text = editor->text;
	size_t from = start_of(editor, key), to = end_of(editor, key->value);
	size_t next = skip(text, to, key->is_in_flow ? " \t\r\n" : " \t");

	map->count--;
	if (key->is_in_flow && next < text.len && text.at[next] == ',')
		add_edit(editor, from, skip(text, next + 1, " "), STR(""));
	else if (key->is_in_flow)
		add_edit(editor, skip_back(text, from, " ,"), to, STR(""));
	else if (!map->count)
		add_edit(editor, from, to, STR("{}"));
	else if (next < text.len && text.at[next] == '#')
		add_edit(editor, from, next, STR(""));
	else
		add_edit(editor, skip_back(text, from, " "), next + break_at(text, next), STR(""));
}

static int compare_edits(const void *a, const void *b)
{
	const struct edit *left = a, *right = b;

	if (left->from != right->from)
		return left->from < right->from ? -1 : 1;
	return (left->order > right->order) - (left->order < right->order);
}

/* Each alias of an anchor asks for the same edit. */
static bool is_repeated(const struct edit *edits, size_t index)
{
	for (size_t i = index; i-- && edits[i].from == edits[index].from;) {
		if (str_equal(edits[i].text, edits[index].text))
			return true;
	}
	return false;
}

int yaml_editor_write(struct yaml_editor *editor, struct buf *out)
{
	struct edit *edits = (void *)editor->edits.at;
	size_t count = editor->edits.len / sizeof(*edits), at = 0;

	if (count)
		qsort(edits, count, sizeof(*edits), compare_edits);
	for (size_t i = 0; i < count; i++) {
		if (edits[i].from > at) {
			buf_append(out, editor->text.at + at, edits[i].from - at);
			at = edits[i].from;
		}
		if (!is_repeated(edits, i))
			buf_append_str(out, edits[i].text);
		if (edits[i].to > at)
			at = edits[i].to;
	}
	buf_append_str(out, str_from_index(editor->text, at));
	return out->is_spoiled || editor->edits.is_spoiled || editor->lines.is_spoiled
		       ? fail(FAIL_MEMORY)
		       : 0;
}

static size_t origin_of(const struct yaml_editor *editor, size_t offset)
{
	const struct edit *edits = (void *)editor->edits.at;
	size_t count = editor->edits.len / sizeof(*edits), at = 0;

	for (size_t i = 0; i < count && at + offset >= edits[i].from; i++) {
		size_t added = is_repeated(edits, i) ? 0 : edits[i].text.len;

		offset -= MAX(edits[i].from, at) - at;
		at = MAX(edits[i].from, at);
		if (offset < added)
			return at;
		offset -= added;
		at = MAX(edits[i].to, at);
	}
	return MIN(at + offset, editor->text.len);
}

void yaml_editor_find_origin(const struct yaml_editor *editor, struct str result, size_t *line,
			     size_t *column)
{
	struct yaml_editor edited;
	size_t origin;

	yaml_editor_init(&edited, result, editor->mem);
	origin = origin_of(editor, offset_of(&edited, *line, *column));
	yaml_editor_fini(&edited);
	*line = *column = 1;
	for (size_t at = 0; at < origin; at += MAX(break_at(editor->text, at), 1)) {
		bool is_break = break_at(editor->text, at);

		*line += is_break;
		*column = is_break ? 1 : *column + ((editor->text.at[at] & 0xc0) != 0x80);
	}
}
