/* Escapes, header tokens, lengths before texts. */
#include "core/text.h"

#include "base/err.h"

#include <sodium.h>

/* Some servers have only the underscore; some of them put it in place of every other mark. */
static char as_cgi_has_it(char c)
{
	return ascii_is_word(c, "") ? ascii_lower(c) : '-';
}

bool text_names_header(struct str name, struct str wanted)
{
	for (size_t i = 0; i < name.len && i < wanted.len; i++) {
		if (as_cgi_has_it(name.at[i]) != as_cgi_has_it(wanted.at[i]))
			return false;
	}
	return name.len == wanted.len;
}

bool text_is_unreserved(char c)
{
	return ascii_is_word(c, "-._~");
}

int text_unescape(struct str text, size_t at)
{
	int high = at + 1 < text.len ? hex_digit(text.at[at + 1]) : -1;
	int low = at + 2 < text.len ? hex_digit(text.at[at + 2]) : -1;

	return high < 0 || low < 0 ? -1 : high * 16 + low;
}

char text_take_decoded(struct str *text)
{
	char first = text->at[0];
	int byte = first == '%' ? text_unescape(*text, 0) : -1;

	*text = str_from_index(*text, byte < 0 ? 1 : 3);
	return (char)(byte < 0 ? first : byte);
}

bool text_decode(struct str text, bool is_form, char *room, struct str *out_text)
{
	bool is_valid = true;
	size_t len = 0;

	for (size_t i = 0; i < text.len; i++) {
		char c = text.at[i];
		int byte = c == '%' ? text_unescape(text, i) : -1;

		if (byte >= 0) {
			c = (char)byte;
			i += 2;
		} else if (c == '%') {
			is_valid = false;
		} else if (c == '+' && is_form) {
			c = ' ';
		}
		room[len++] = c;
	}
	*out_text = str_of(room, len);
	return is_valid;
}

int text_unescape_all(struct str text, struct arena *mem, struct str *out_text)
{
	char *decoded;

	*out_text = text;
	if (str_find(text, '%') == text.len)
		return 0;
	decoded = arena_alloc(mem, text.len);
	if (!decoded)
		return FAIL_MEMORY;
	(void)text_decode(text, false, decoded, out_text);
	return 0;
}

void text_escape(unsigned char byte, char out[3])
{
	static const char digits[] = "0123456789ABCDEF";

	out[0] = '%';
	out[1] = digits[byte >> 4];
	out[2] = digits[byte & 15];
}

size_t text_token_length(struct str text)
{
	size_t len = 0;

	while (len < text.len && ascii_is_word(text.at[len], "!#$%&'*+-.^_`|~"))
		len++;
	return len;
}

bool text_is_token(struct str text)
{
	return text.len && text_token_length(text) == text.len;
}

bool text_is_control(char c)
{
	return ((unsigned char)c < 0x20 && c != '\t') || c == 0x7f;
}

int text_order_nocase(struct str a, struct str b)
{
	size_t common = a.len < b.len ? a.len : b.len;

	for (size_t i = 0; i < common; i++) {
		int order = ascii_lower(a.at[i]) - ascii_lower(b.at[i]);

		if (order != 0)
			return order;
	}
	return a.len < b.len ? -1 : a.len > b.len;
}

void text_append_lower(struct buf *out, struct str text)
{
	char *room = text.len ? buf_reserve(out, text.len) : NULL;

	if (!room)
		return;
	for (size_t i = 0; i < text.len; i++)
		room[i] = ascii_lower(text.at[i]);
	buf_commit(out, text.len);
}

void text_append_base64(struct buf *out, struct str bytes)
{
	size_t size = sodium_base64_encoded_len(bytes.len, sodium_base64_VARIANT_ORIGINAL);
	char *room = buf_reserve(out, size); /* its NUL too, which is not committed */

	if (!room)
		return;
	sodium_bin2base64(room, size, (const unsigned char *)bytes.at, bytes.len,
			  sodium_base64_VARIANT_ORIGINAL);
	buf_commit(out, size - 1);
}

size_t text_open(struct buf *out)
{
	(void)buf_append(out, "\0\0\0", 4);
	return out->len;
}

void text_close(struct buf *out, size_t opened)
{
	size_t len = out->len - opened;

	if (out->is_spoiled)
		return;
	require(opened >= 4 && opened <= out->len && len <= UINT32_MAX);
	for (size_t i = 0; i < 4; i++)
		out->at[opened - 4 + i] = (char)(len >> (24 - 8 * i));
}

struct str text_pointer_escape(const char *byte)
{
	return *byte == '~' ? STR("~0") : *byte == '/' ? STR("~1") : str_of(byte, 1);
}

size_t text_pointer_step(struct str name, char *out)
{
	size_t len = 0;

	out[len++] = '/';
	for (size_t i = 0; i < name.len; i++) {
		struct str escape = text_pointer_escape(&name.at[i]);

		memcpy(out + len, escape.at, escape.len);
		len += escape.len;
	}
	return len;
}

bool text_pointer_enters(struct str pointer, struct str name, struct str *out_rest)
{
	size_t at = 1;

	if (!str_starts_with(pointer, STR("/")))
		return false;
	for (size_t i = 0; i < name.len; i++) {
		struct str escape = text_pointer_escape(&name.at[i]);

		if (!str_starts_with(str_from_index(pointer, at), escape))
			return false;
		at += escape.len;
	}
	if (at < pointer.len && pointer.at[at] != '/')
		return false;
	*out_rest = str_from_index(pointer, at);
	return true;
}

bool text_is_ascii(struct str text)
{
	unsigned char all = 0;

	for (size_t i = 0; i < text.len; i++)
		all |= (unsigned char)text.at[i];
	return all < 0x80;
}

bool text_contains_nocase(struct str text, struct str part)
{
	for (size_t i = 0; i + part.len <= text.len; i++) {
		if (!part.len || (ascii_lower(text.at[i]) == ascii_lower(part.at[0]) &&
				  str_equal_nocase(str_of(text.at + i, part.len), part)))
			return true;
	}
	return false;
}

static bool fits_any(struct str text, const char *choices, bool (*fits)(struct str, struct str))
{
	struct str rest = str_from(choices), choice;

	while (str_split(&rest, '|', &choice)) {
		if (fits(text, choice))
			return true;
	}
	return false;
}

bool text_contains_any(struct str text, const char *choices)
{
	return fits_any(text, choices, text_contains_nocase);
}

bool text_equals_any(struct str text, const char *choices)
{
	return fits_any(text, choices, str_equal_nocase);
}

size_t text_span_until(struct str text, struct str bytes)
{
	size_t len = 0;

	while (len < text.len && !memchr(bytes.at, text.at[len], bytes.len))
		len++;
	return len;
}

struct str text_header_value(struct str lines, struct str name)
{
	struct str line;

	while (str_split(&lines, '\n', &line)) {
		if (str_equal_nocase(str_cut(line, str_find(line, ':')), name))
			return str_trim(
				str_from_index(str_cut(line, str_find(line, '\r')), name.len + 1));
	}
	return STR("");
}

struct str text_take(struct buf *out, struct arena *mem)
{
	struct str text = out->is_spoiled ? str_of(NULL, 0) : arena_str(mem, buf_str(out));

	buf_fini(out);
	return text;
}

int text_keep(struct buf *built, struct arena *mem, struct str *out_text)
{
	struct str text = text_take(built, mem);

	if (!text.at)
		return FAIL_MEMORY;
	*out_text = text;
	return 0;
}

struct str text_without_port(struct str host)
{
	return str_cut(host, str_starts_with(host, STR("[")) ? str_find(host, ']') + 1
							     : str_find(host, ':'));
}

void text_append_encoded(struct buf *out, struct str text)
{
	size_t len = 0;
	char *at;

	for (size_t i = 0; i < text.len; i++)
		len += text_is_unreserved(text.at[i]) ? 1 : 3;
	at = len ? buf_reserve(out, len) : NULL;
	if (!at)
		return;
	for (size_t i = 0; i < text.len; i++) {
		if (text_is_unreserved(text.at[i])) {
			*at++ = text.at[i];
		} else {
			text_escape((unsigned char)text.at[i], at);
			at += 3;
		}
	}
	buf_commit(out, len);
}

bool text_equal_without(struct str a, struct str b, const char *skipped)
{
	for (;; a = str_from_index(a, 1), b = str_from_index(b, 1)) {
		a = str_from_index(a, str_span(a, skipped));
		b = str_from_index(b, str_span(b, skipped));
		if (!a.len || !b.len || ascii_lower(a.at[0]) != ascii_lower(b.at[0]))
			return !a.len && !b.len;
	}
}
