/* Breaks a line of prose between words (see line_wrap.h). */
#include "base/line_wrap.h"

#include "base/terminal.h"

#include <ctype.h>
#include <sys/ioctl.h>
#include <uniwidth.h>

enum { HANGING_INDENT = 2, PRINTED_MAX = 16 << 20 };

/* The length of the word at the start of `text`, with any quoted spaces. */
static size_t word_length(struct str text)
{
	size_t len = 0;

	for (; len < text.len && text.at[len] != ' '; len++) {
		char mark = text.at[len];
		bool may_open = !len || text.at[len - 1] == '(' || text.at[len - 1] == '=';
		struct str rest = str_from_index(text, len + 1);

		if ((mark == '`' || (may_open && (mark == '\'' || mark == '"'))) &&
		    str_find(rest, mark) < rest.len)
			len += str_find(rest, mark) + 1;
	}
	return len;
}

/* The length of what must stay on one row. In prose, punctuation after a word ends a command. */
static size_t unbroken_length(struct str text)
{
	size_t len = word_length(text);

	while (str_starts_with(text, STR("counterfoil ")) && len < text.len &&
	       !(strchr(",;.", text.at[len - 1]) && isalnum((unsigned char)text.at[len - 2])))
		len += 1 + word_length(str_from_index(text, len + 1));
	return len;
}

size_t line_width(struct str text)
{
	return text.len ? (size_t)u8_width((const uint8_t *)text.at, text.len, "UTF-8") : 0;
}

void line_cut(struct buf *out, struct str text, size_t columns)
{
	size_t start = out->len, characters = columns;

	do {
		out->len = start;
		terminal_append_cut(out, text, characters);
	} while (line_width(str_from_index(buf_str(out), start)) > columns && --characters);
}

void line_wrap(struct buf *out, struct str line, size_t columns, size_t indent)
{
	for (size_t used = 0; line.len;) {
		size_t spaces = str_span(line, " ");
		struct str word = str_from_index(line, spaces);
		size_t width;

		word.len = unbroken_length(word);
		width = line_width(word);
		if (columns && used > indent && word.len && used + spaces + width > columns) {
			buf_printf(out, "\n%*s", (int)indent, "");
			used = indent;
		} else {
			buf_append(out, line.at, spaces);
			used += spaces;
		}
		buf_append_str(out, word);
		used += width;
		/* The terminal itself continues a longer word on the next row. */
		used = columns && used > columns ? (used - 1) % columns + 1 : used;
		line = str_from_index(line, spaces + word.len);
	}
	buf_append_byte(out, '\n');
}

size_t line_columns(FILE *stream)
{
	struct winsize size;

	return ioctl(fileno(stream), TIOCGWINSZ, &size) == 0 ? size.ws_col : 0;
}

void line_print(FILE *stream, const char *prefix, struct str text)
{
	[[gnu::cleanup(buf_fini)]] struct buf line = {.max = PRINTED_MAX};
	[[gnu::cleanup(buf_fini)]] struct buf rows = {.max = PRINTED_MAX};

	buf_append_str(&line, str_from(prefix));
	terminal_append(&line, text);
	line_wrap(&rows, buf_str(&line), line_columns(stream),
		  str_span(buf_str(&line), " ") + HANGING_INDENT);
	if (line.is_spoiled || rows.is_spoiled) { /* this may be the message about that */
		fputs(prefix, stream);
		terminal_print(stream, text);
		fputc('\n', stream);
	} else {
		fwrite(rows.at, 1, rows.len, stream);
	}
}
