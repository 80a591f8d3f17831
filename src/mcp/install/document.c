/* What the JSON and TOML readers share (see document.h). */
#include "mcp/install/document.h"

#include "base/err.h"
#include "base/text_file.h"

int document_read(struct document *document)
{
	document->at = document->text.len - text_file_without_bom(document->text).len;
	document->root = arena_zalloc(document->mem, sizeof(*document->root));
	if (!document->root)
		return FAIL_MEMORY;
	document->root->kind = DOCUMENT_TABLE;
	if (text_file_is_utf16(document->text))
		return document_invalid(document,
					"the file " TEXT_FILE_UTF16 "; " TEXT_FILE_UTF16_FIX);
	return document->format == DOCUMENT_TOML ? document_read_toml(document)
						 : document_read_json(document);
}

static int read_children(struct document *document, const struct document_syntax *syntax,
			 struct document_node *parent, unsigned depth)
{
	bool is_table = parent->kind == DOCUMENT_TABLE, needs_comma = false;
	int r = syntax->skip_space(document);

	while (r == 0 && !document_accept(document, is_table ? "}" : "]")) {
		struct document_node *child = NULL;

		if (!document_rest(document).len)
			return document_invalid(document, "the file ends too early");
		if (needs_comma)
			return document_invalid(document, "expected a comma or a closing bracket");
		if (is_table)
			r = syntax->read_member(document, parent, &child);
		else if (!(child = document_add(document, parent)))
			r = FAIL_MEMORY;
		if (r == 0)
			r = document_read_value(document, syntax, child, depth + 1);
		if (r == 0)
			r = syntax->skip_space(document);
		needs_comma = !document_sees(document, ",");
		if (r == 0 && !needs_comma) {
			child->comma = document->at++;
			r = syntax->skip_space(document);
		}
	}
	return r;
}

int document_read_value(struct document *document, const struct document_syntax *syntax,
			struct document_node *node, unsigned depth)
{
	int r;

	if (depth > DOCUMENT_DEPTH_MAX)
		return document_invalid(document, "values are nested too deeply");
	node->begin = document->at;
	if (document_sees(document, "{[")) {
		node->kind = document_sees(document, "{") ? DOCUMENT_TABLE : DOCUMENT_ARRAY;
		document->at++;
		r = read_children(document, syntax, node, depth);
	} else {
		node->kind = document_sees(document, "\"'") ? DOCUMENT_STRING : DOCUMENT_SCALAR;
		r = syntax->read_scalar(document, &node->text);
	}
	node->end = document->at;
	return r;
}

void document_position(const struct document *document, size_t *out_line, size_t *out_column)
{
	*out_line = *out_column = 1;
	for (size_t i = 0; i < document->at && i < document->text.len; i++) {
		bool is_break = document->text.at[i] == '\n';

		*out_line += is_break;
		*out_column = is_break ? 1 : *out_column + 1;
	}
}

struct document_node *document_member(const struct document_node *table, struct str name)
{
	struct document_node *member = document_first(table);

	while (member && !str_equal(member->name, name))
		member = member->next;
	return member;
}

int document_invalid(struct document *document, const char *error)
{
	document->error = error;
	return DOCUMENT_INVALID;
}

bool document_accept(struct document *document, const char *text)
{
	bool is_next = str_starts_with(document_rest(document), str_from(text));

	document->at += is_next ? strlen(text) : 0;
	return is_next;
}

struct document_node *document_add(struct document *document, struct document_node *parent)
{
	struct document_node *node = arena_zalloc(document->mem, sizeof(*node));

	if (!node)
		return NULL;
	node->begin = document->at;
	*(parent->last ? &parent->last->next : &parent->first) = node;
	parent->last = node;
	return node;
}
