/* Writes text from a document into YAML, where it must stay one scalar or comment. */
#include "config/openapi/import_parts.h"

#include "json/json.h"

#include <unistr.h>

/* May YAML print it? Else a space stands in its place. Returns the bytes of the character. */
static size_t printable(struct str text, size_t at, bool *out_is_fine)
{
	unsigned char c = (unsigned char)text.at[at];
	unsigned char next = at + 1 < text.len ? (unsigned char)text.at[at + 1] : 0;
	unsigned char last = at + 2 < text.len ? (unsigned char)text.at[at + 2] : 0;
	size_t len = c < 0x80 ? 1 : c < 0xe0 ? 2 : c < 0xf0 ? 3 : 4;

	*out_is_fine = c >= 0x20 && c != 0x7f && !(c == 0xc2 && next < 0xa0) &&
		       !(c == 0xe2 && next == 0x80 && (last == 0xa8 || last == 0xa9)) &&
		       !(c == 0xef && (next == 0xbb || next == 0xbf) && last >= 0xbe) &&
		       at + len <= text.len &&
		       (c < 0x80 || json_is_utf8(str_of(text.at + at, len)));
	return at + len <= text.len ? len : text.len - at;
}

void import_plain(struct buf *out, struct str text, size_t max)
{
	bool is_after_space = true;
	size_t at = 0;

	text = str_trim(text);
	while (at < text.len) {
		bool is_fine;
		size_t len = printable(text, at, &is_fine);
		bool is_space = !is_fine || text.at[at] == ' ';

		if (at + len > max) {
			buf_append_str(out, STR("..."));
			return;
		}
		if (!is_space)
			buf_append(out, text.at + at, len);
		else if (!is_after_space)
			buf_append_byte(out, ' ');
		is_after_space = is_space;
		at += len;
	}
}

void import_quoted(struct buf *out, struct str text, size_t max)
{
	struct json_writer json;
	[[gnu::cleanup(buf_fini)]] struct buf plain = {.max = max + 16};

	import_plain(&plain, text, max);
	json_writer_init(&json, out);
	json_string(&json, plain.len > 0 ? buf_str(&plain) : STR("-"));
}

/* A text in quotes exactly as it is: names and values, in which every byte counts. */
static void write_exact(struct buf *out, struct str text)
{
	buf_append_byte(out, '"');
	for (size_t at = 0; at < text.len;) {
		bool is_fine;
		size_t len = printable(text, at, &is_fine);
		ucs4_t character;

		if (text.at[at] == '"' || text.at[at] == '\\')
			buf_append_byte(out, '\\');
		if (is_fine) {
			buf_append(out, text.at + at, len);
		} else {
			u8_mbtouc(&character, (const uint8_t *)text.at + at, len);
			buf_printf(out, "\\u%04x", character);
		}
		at += len;
	}
	buf_append_byte(out, '"');
}

/* Escapes ${, so that a document cannot make the configuration read the environment. */
void import_literal(struct buf *out, struct str text)
{
	[[gnu::cleanup(buf_fini)]] struct buf escaped = {.max = 2 * text.len + 1};

	for (size_t i = 0; i < text.len; i++) {
		if (str_starts_with(str_from_index(text, i), STR("${")))
			buf_append_byte(&escaped, '$');
		buf_append_byte(&escaped, text.at[i]);
	}
	write_exact(out, buf_str(&escaped));
	out->is_spoiled = out->is_spoiled || escaped.is_spoiled;
}
