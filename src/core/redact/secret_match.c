/* The spellings of a secret (see secret_match.h). */
#include "core/redact/secret_match.h"

enum { BACKSLASHES_MAX = 3 }; /* of an escape in JSON that is itself inside a JSON string */

static bool is_hex_escape(struct str text, struct str prefix, unsigned char byte)
{
	return text.len >= prefix.len + 2 && str_starts_with(text, prefix) &&
	       hex_digit(text.at[prefix.len]) == byte / 16 &&
	       hex_digit(text.at[prefix.len + 1]) == byte % 16;
}

/* How many bytes at the start of `text` spell `byte`: plain, JSON-escaped or percent-encoded. */
static size_t match_byte(struct str text, char byte)
{
	size_t backslashes = 0;

	if (is_hex_escape(text, STR("%"), (unsigned char)byte))
		return strlen("%XX");
	if (byte == '\\' && str_starts_with(text, STR("\\\\")))
		return 2;
	for (; backslashes < BACKSLASHES_MAX && str_starts_with(text, STR("\\")); backslashes++)
		text = str_from_index(text, 1);
	if (backslashes && is_hex_escape(text, STR("u00"), (unsigned char)byte))
		return backslashes + strlen("u00XX");
	if (backslashes && byte != '/' && byte != '"')
		return 0;
	return text.len && text.at[0] == byte ? backslashes + 1 : 0;
}

/* The same for a UTF-16 code unit in a \u escape. */
static size_t match_unit(struct str text, uint32_t unit)
{
	size_t backslashes = 0;

	for (; backslashes < BACKSLASHES_MAX && str_starts_with(text, STR("\\")); backslashes++)
		text = str_from_index(text, 1);
	if (!backslashes || !is_hex_escape(text, STR("u"), (unsigned char)(unit >> 8)) ||
	    !is_hex_escape(str_from_index(text, strlen("uXX")), STR(""), (unsigned char)unit))
		return 0;
	return backslashes + strlen("uXXXX");
}

/* The same for a UTF-8 sequence of two to four bytes. */
static size_t match_character(struct str text, struct str character)
{
	uint32_t point = (unsigned char)character.at[0] & 0x7fU >> character.len;
	size_t high, low;

	for (size_t i = 1; i < character.len; i++)
		point = point << 6 | ((unsigned char)character.at[i] & 0x3fU);
	if (point < 0x10000)
		return match_unit(text, point);
	high = match_unit(text, 0xd800 | (point - 0x10000) >> 10);
	low = match_unit(str_from_index(text, high), 0xdc00 | (point & 0x3ff));
	return high && low ? high + low : 0;
}

size_t secret_match(struct str text, struct str secret)
{
	size_t at = 0;

	for (size_t i = 0; i < secret.len;) {
		struct str rest = str_from_index(text, at);
		size_t width = 1, len;

		while (width < 4 && i + width < secret.len && (secret.at[i + width] & 0xc0) == 0x80)
			width++;
		len = width > 1 ? match_character(rest, str_of(secret.at + i, width)) : 0;
		if (len)
			i += width;
		else
			len = match_byte(rest, secret.at[i++]);
		if (!len)
			return str_starts_with(text, secret) ? secret.len : 0;
		at += len;
	}
	return at;
}
