/* Collects replacements of byte ranges, then applies them in order (see editing.h). */
#include "mcp/install/editing.h"

#include "base/err.h"
#include "json/json.h"

#include <stdlib.h>

enum { INDENT_MAX = 256 };

struct edit {
	size_t begin, end;
	size_t text_begin, text_end; /* in editing.texts */
};

struct str editing_slice(const struct editing *editing, size_t begin, size_t end)
{
	return str_of(editing->document->text.at + begin, end - begin);
}

void editing_replace(struct editing *editing, size_t begin, size_t end)
{
	const struct edit edit = {begin, end, editing->texts_used, editing->texts.len};

	buf_append(&editing->edits, &edit, sizeof(edit));
	editing->texts_used = editing->texts.len;
}

void editing_add_string(struct editing *editing, const char *text, const char *after)
{
	struct json_writer json;

	json_writer_init(&json, &editing->texts);
	json_text(&json, text);
	buf_append_str(&editing->texts, str_from(after));
}

void editing_add_option(struct editing *editing, const char *name, const char *value)
{
	editing_add_string(editing, name, ", ");
	editing_add_string(editing, value, ", ");
}

struct str editing_gap_before(const struct editing *editing, size_t at)
{
	const char *text = editing->document->text.at;
	size_t begin = at;

	while (begin && at - begin < INDENT_MAX &&
	       (text[begin - 1] == ' ' || text[begin - 1] == '\t'))
		begin--;
	if (!begin || text[--begin] != '\n')
		return STR(" ");
	return editing_slice(editing, begin && text[begin - 1] == '\r' ? begin - 1 : begin, at);
}

void editing_add_args_key(struct editing *editing, const struct document_node *command)
{
	struct str gap = editing_gap_before(editing, command->key_begin);

	if (command->is_line && gap.at[0] == ' ')
		gap = STR("\n");
	buf_append_str(&editing->texts, command->is_line ? STR("") : STR(","));
	buf_append_str(&editing->texts, gap);
	buf_append_str(&editing->texts,
		       editing_slice(editing, command->key_begin, command->name_begin));
	buf_append_str(&editing->texts, editing->document->format == DOCUMENT_TOML
						? STR("args = [ ")
						: STR("\"args\": [ "));
}

void editing_set_string(struct editing *editing, const struct document_node *node, const char *text)
{
	if (!node || !text || document_is_string(node, text))
		return;
	editing_add_string(editing, text, "");
	editing_replace(editing, node->begin, node->end);
}

bool editing_is_separator(const struct editing *editing, size_t begin, size_t end)
{
	return str_span(editing_slice(editing, begin, end), ", \t\r\n") == end - begin;
}

void editing_remove_item(struct editing *editing, const struct document_node *item)
{
	if (item->next && editing_is_separator(editing, item->end, item->next->begin)) {
		editing_replace(editing, item->begin, item->next->begin);
		return;
	}
	editing_replace(editing, item->begin, item->end);
	if (item->comma)
		editing_replace(editing, item->comma, item->comma + 1);
}

void editing_remove_member(struct editing *editing, const struct document_node *member,
			   const struct document_node *previous)
{
	struct str gap = editing_gap_before(editing, member->key_begin);
	size_t begin = member->key_begin, comma = previous ? previous->comma : member->comma;
	size_t next = member->next ? member->next->key_begin : 0;

	if (!member->end) /* a TOML table with a header or dotted keys */
		return;
	if (member->is_line) {
		editing_replace(editing, gap.at[0] == ' ' ? begin : begin - gap.len, member->end);
	} else if (previous && comma && comma < begin &&
		   editing_is_separator(editing, comma, begin)) {
		editing_replace(editing, comma, member->end);
	} else if (!previous && next > member->end &&
		   editing_is_separator(editing, member->end, next)) {
		editing_replace(editing, begin, next);
	} else {
		editing_replace(editing, begin, member->end);
		if (comma)
			editing_replace(editing, comma, comma + 1);
	}
}

static size_t name_start(const struct editing *editing, const struct document_node *member)
{
	char first = editing->document->text.at[member->name_begin];

	return member->name_begin + (first == '"' || first == '\'');
}

bool editing_has_plain_name(const struct editing *editing, const struct document_node *member)
{
	struct str rest = str_from_index(editing->document->text, name_start(editing, member));

	return str_starts_with(rest, member->name) && !str_contains(member->name, STR("\\"));
}

void editing_rename(struct editing *editing, const struct document_node *member, struct str name)
{
	size_t start = name_start(editing, member);

	if (!editing_has_plain_name(editing, member))
		return;
	buf_append_str(&editing->texts, name);
	editing_replace(editing, start, start + member->name.len);
}

static int by_position(const void *a, const void *b)
{
	const struct edit *first = a, *second = b;

	if (first->begin != second->begin)
		return first->begin < second->begin ? -1 : 1;
	if (first->end != second->end)
		return first->end < second->end ? -1 : 1;
	/* Insertions at one place keep their order, although qsort() is not stable. */
	return (first->text_begin > second->text_begin) - (first->text_begin < second->text_begin);
}

void editing_apply(struct editing *editing, struct buf *out)
{
	struct edit *edits = (void *)editing->edits.at;
	size_t count = editing->edits.len / sizeof(*edits), at = 0;

	if (count)
		qsort(edits, count, sizeof(*edits), by_position);
	for (const struct edit *edit = edits; count--; at = edit++->end) {
		struct str texts = str_of(editing->texts.at, edit->text_end);

		require(edit->begin >= at);
		buf_append_str(out, editing_slice(editing, at, edit->begin));
		buf_append_str(out, str_from_index(texts, edit->text_begin));
	}
	buf_append_str(out, str_from_index(editing->document->text, at));
}
