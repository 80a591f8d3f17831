/*
 * Bytes of text: which stand for themselves inside a JSON string, and where a UTF-8
 * character ends (RFC 3629 § 4).
 */
#include "json/internal.h"

const char *json_skip_plain(const char *at, const char *end)
{
	for (;; at++) {
		at += str_plain_prefix(str_of(at, (size_t)(end - at)));
		if (at == end || *at != 0x7f) /* JSON does not escape DEL */
			return at;
	}
}

static bool is_continuation(char byte)
{
	return ((unsigned char)byte & 0xc0) == 0x80;
}

size_t json_utf8_length(const char *at, const char *end)
{
	size_t have = (size_t)(end - at);
	unsigned char lead, second;

	if (have == 0)
		return 0;
	lead = (unsigned char)at[0];
	if (lead < 0x80)
		return 1;
	if (lead < 0xc2 || lead > 0xf4 || have < 2 || !is_continuation(at[1]))
		return 0;
	if (lead < 0xe0)
		return 2;
	second = (unsigned char)at[1];
	if (have < 3 || !is_continuation(at[2]))
		return 0;
	if (lead < 0xf0) {
		if ((lead == 0xe0 && second < 0xa0) || (lead == 0xed && second > 0x9f))
			return 0; /* overlong; a surrogate */
		return 3;
	}
	if (have < 4 || !is_continuation(at[3]))
		return 0;
	if ((lead == 0xf0 && second < 0x90) || (lead == 0xf4 && second > 0x8f))
		return 0; /* overlong; over U+10FFFF */
	return 4;
}

bool json_is_utf8(struct str text)
{
	const char *at = text.at, *end = text.len ? at + text.len : at;
	size_t length = 1;

	for (; at < end && length; at += length)
		length = json_utf8_length(at, end);
	return length != 0;
}
