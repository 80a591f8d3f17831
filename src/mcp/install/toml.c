/*
 * Reads TOML 1.1. Debian has no C library for it, and an edit needs the place of each value.
 *
 * Structure, strings and duplicate keys are checked. Numbers and dates are only checked for their
 * characters, because they are never interpreted or changed.
 */
#include "base/err.h"
#include "mcp/install/document.h"

#include <unistr.h>

#define DIGITS	  "0123456789"
#define KEY_BYTES DIGITS "_-abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

enum { MEMBERS_MAX = 10000, DATE_LENGTH = 10, UTF8_MAX = 4 };

static void skip(struct document *document, const char *bytes)
{
	while (document_sees(document, bytes))
		document->at++;
}

static void skip_to_line_end(struct document *document)
{
	skip(document, " \t");
	if (document_sees(document, "#")) {
		while (document_rest(document).len && !document_sees(document, "\r\n"))
			document->at++;
	}
}

static bool accept_line_break(struct document *document)
{
	return document_accept(document, "\n") || document_accept(document, "\r\n");
}

static int skip_lines(struct document *document)
{
	do
		skip_to_line_end(document);
	while (accept_line_break(document));
	return 0;
}

/* Decodes what follows a backslash. Returns the number of bytes in `out`, or -1. */
static int read_escape(struct document *document, bool is_multiline, char out[UTF8_MAX])
{
	static const char letters[] = "btnfre\"\\", meanings[] = "\b\t\n\f\r\x1b\"\\";
	unsigned digits = 2;
	ucs4_t code = 0;

	if (document_sees(document, letters)) {
		out[0] = meanings[strchr(letters, document->text.at[document->at++]) - letters];
		return 1;
	}
	if (document_accept(document, "u")) {
		digits = 4;
	} else if (document_accept(document, "U")) {
		digits = 8;
	} else if (!document_accept(document, "x")) {
		skip(document, " \t");
		if (!is_multiline || !accept_line_break(document))
			return -1;
		skip(document, " \t\r\n");
		return 0;
	}
	for (; digits; digits--) {
		if (!document_sees(document, DIGITS "abcdefABCDEF"))
			return -1;
		code = code << 4 | (ucs4_t)hex_digit(document->text.at[document->at++]);
	}
	return u8_uctomb((uint8_t *)out, code, UTF8_MAX);
}

/* A multi-line string may end with up to two quotes of its own. */
static bool accept_string_end(struct document *document, const char *delimiter)
{
	struct str rest = document_rest(document);

	if (delimiter[1] && rest.len > 3 && rest.at[3] == delimiter[0])
		return false;
	return document_accept(document, delimiter);
}

/* Without `out`, only measures the decoded string. */
static int decode_string(struct document *document, char *out, size_t *out_len)
{
	const char *delimiter = document_sees(document, "'") ? "'''" : "\"\"\"";
	bool is_multiline = document_accept(document, delimiter);

	if (is_multiline) {
		accept_line_break(document);
	} else {
		delimiter += 2;
		document->at++;
	}
	for (*out_len = 0; !accept_string_end(document, delimiter);) {
		char bytes[UTF8_MAX];
		int len = 1;

		if (!document_rest(document).len ||
		    (!is_multiline && document_sees(document, "\r\n")))
			return document_invalid(document, "a string is not closed");
		bytes[0] = document->text.at[document->at++];
		if (bytes[0] == '\\' && delimiter[0] == '"')
			len = read_escape(document, is_multiline, bytes);
		if (len < 0)
			return document_invalid(document,
						"invalid escape; write a backslash as \\\\");
		if (out)
			memcpy(out + *out_len, bytes, (size_t)len);
		*out_len += (size_t)len;
	}
	return 0;
}

static int read_string(struct document *document, struct str *out_text)
{
	size_t begin = document->at, len;
	int r = decode_string(document, NULL, &len);
	char *text;

	if (r != 0)
		return r;
	text = arena_zalloc(document->mem, len + 1);
	if (!text)
		return FAIL_MEMORY;
	document->at = begin;
	*out_text = str_of(text, len);
	return decode_string(document, text, &len);
}

static int read_scalar(struct document *document, struct str *out_text)
{
	size_t begin = document->at;
	const char *text = document->text.at + begin;

	if (document_sees(document, "\"'"))
		return read_string(document, out_text);
	if (document_sees(document, DIGITS "+-")) {
		skip(document, KEY_BYTES "+.:");
		if (document->at - begin == DATE_LENGTH && text[4] == '-' &&
		    document_accept(document, " "))
			skip(document, DIGITS "+-.:zZ");
	} else if (!document_accept(document, "true") && !document_accept(document, "false") &&
		   !document_accept(document, "inf") && !document_accept(document, "nan")) {
		return document_invalid(document, "expected a value; put strings in quotes");
	}
	*out_text = str_of(text, document->at - begin);
	return 0;
}

/* Reads one part of a key, and finds or adds that member. A new one is an undefined table. */
static int read_name(struct document *document, struct document_node *table,
		     struct document_node **out_member)
{
	struct document_node *member = table->first;
	size_t begin = document->at, count = 0;
	struct str name;

	if (document_sees(document, "\"'")) {
		int r = read_string(document, &name);

		if (r != 0)
			return r;
	} else {
		skip(document, KEY_BYTES);
		name = str_of(document->text.at + begin, document->at - begin);
		if (!name.len)
			return document_invalid(document, "expected a key");
	}
	skip(document, " \t");
	for (; member && !str_equal(member->name, name); member = member->next)
		count++;
	if (count == MEMBERS_MAX)
		return document_invalid(document, "a table has more than 10,000 keys");
	if (!member) {
		member = document_add(document, table);
		if (!member)
			return FAIL_MEMORY;
		*member = (struct document_node){
			.kind = DOCUMENT_TABLE, .name = name, .name_begin = begin};
	}
	*out_member = member;
	return 0;
}

/* A dotted key defines the tables on its way; that of a header does not. */
static int read_key(struct document *document, struct document_node *table, bool is_header,
		    struct document_node **out_member)
{
	for (unsigned depth = 0; depth < DOCUMENT_DEPTH_MAX; depth++) {
		int r = read_name(document, table, out_member);

		if (r != 0)
			return r;
		table = *out_member;
		if (table->end) /* it was written as a value, so nothing may be added to it */
			return document_invalid(document, "this key already has a value");
		if (!document_accept(document, "."))
			return 0;
		table->is_defined |= !is_header;
		if (table->kind == DOCUMENT_ARRAY)
			table = table->last;
		skip(document, " \t");
	}
	return document_invalid(document, "a key has too many parts");
}

static bool is_unused(const struct document_node *node)
{
	return node->kind == DOCUMENT_TABLE && !node->is_defined && !node->first;
}

static int read_member(struct document *document, struct document_node *table,
		       struct document_node **out_member)
{
	size_t key_begin = document->at;
	struct document_node *member;
	int r = read_key(document, table, false, &member);

	if (r != 0)
		return r;
	if (!is_unused(member))
		return document_invalid(document, "this key already has a value");
	if (!document_accept(document, "="))
		return document_invalid(document, "expected = after the key");
	skip(document, " \t");
	member->key_begin = key_begin;
	*out_member = member;
	return 0;
}

static int read_pair(struct document *document, struct document_node *table)
{
	static const struct document_syntax syntax = {skip_lines, read_member, read_scalar};
	struct document_node *member;
	int r = read_member(document, table, &member);

	if (r != 0)
		return r;
	member->is_line = true;
	return document_read_value(document, &syntax, member, 1);
}

/* After the first bracket of [table] or [[array]]. */
static int read_header(struct document *document, struct document_node **out_table)
{
	bool is_array = document_accept(document, "[");
	struct document_node *node;
	int r;

	skip(document, " \t");
	r = read_key(document, document->root, true, &node);
	if (r != 0)
		return r;
	if (is_array && (is_unused(node) || node->kind == DOCUMENT_ARRAY)) {
		node->kind = DOCUMENT_ARRAY;
		node = document_add(document, node);
		if (!node)
			return FAIL_MEMORY;
		node->kind = DOCUMENT_TABLE;
	} else if (is_array || node->is_defined || node->kind != DOCUMENT_TABLE) {
		return document_invalid(document, "this table is defined twice");
	}
	if (!document_accept(document, is_array ? "]]" : "]"))
		return document_invalid(document, "expected a closing bracket");
	node->is_defined = true;
	*out_table = node;
	return 0;
}

int document_read_toml(struct document *document)
{
	struct document_node *table = document->root;

	for (skip_lines(document); document_rest(document).len; skip_lines(document)) {
		int r = document_accept(document, "[") ? read_header(document, &table)
						       : read_pair(document, table);

		if (r != 0)
			return r;
		skip_to_line_end(document);
		if (document_rest(document).len && !accept_line_break(document))
			return document_invalid(document, "expected the end of the line");
	}
	return 0;
}
