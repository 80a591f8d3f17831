/*
 * One scan finds field names in JSON, forms, multipart, XML, YAML and GraphQL, also when one is
 * quoted inside another: a name is followed by ':' or '=', opens a tag, or is the value of `name=`.
 */
#include "gate/caller/body_fields.h"

#include "core/name.h"
#include "gate/caller/names.h"

enum {
	NAME_SIZE = 128,
	FIELDS_MAX = 20000, /* examined; a body with more counts as having a credential */
};

enum {
	IN_NAME = 1,
	CLOSES = 2,	/* may stand between a name and its ':' or '=' */
	INTRODUCES = 4, /* may stand between `name` or a tag's prefix and the name it announces */
};

static const uint8_t roles[256] = {
	['a' ... 'z'] = IN_NAME,
	['A' ... 'Z'] = IN_NAME,
	['0' ... '9'] = IN_NAME,
	['_'] = IN_NAME,
	['-'] = IN_NAME,
	['"'] = CLOSES | INTRODUCES,
	['\''] = CLOSES | INTRODUCES,
	['\\'] = CLOSES | INTRODUCES,
	['['] = CLOSES,
	[']'] = CLOSES,
	[' '] = CLOSES,
	['\t'] = CLOSES,
	['\r'] = CLOSES,
	['\n'] = CLOSES,
	[':'] = INTRODUCES,
	['='] = INTRODUCES,
};

/* The length of the %XX or \u00XX that starts `text`; or 0. */
static size_t escape_length(struct str text)
{
	size_t len = text.at[0] == '%' ? 3 : str_starts_with(text, STR("\\u00")) ? 6 : 0;

	if (!len || text.len < len)
		return 0;
	return hex_digit(text.at[len - 2]) >= 0 && hex_digit(text.at[len - 1]) >= 0 ? len : 0;
}

/* Decodes the byte at `*at` and moves past it. 0 at the end. */
static inline uint8_t next_byte(struct str body, size_t *at)
{
	size_t len;
	char byte;

	if (*at == body.len)
		return 0;
	byte = body.at[*at];
	len = byte == '%' || byte == '\\' ? escape_length(str_from_index(body, *at)) : 0;
	if (!len) {
		++*at;
		return (uint8_t)byte;
	}
	*at += len;
	return (uint8_t)(hex_digit(body.at[*at - 2]) * 16 + hex_digit(body.at[*at - 1]));
}

static uint8_t classify(struct str name)
{
	return name_is_credential(name);
}

bool body_has_credential(struct str body, struct str except)
{
	static _Thread_local struct name_cache cache;
	bool is_announced = false; /* by '<', a tag's prefix or `name=` */
	size_t fields = 0, at = 0;
	uint8_t c = next_byte(body, &at);

	while (c || at < body.len) {
		char decoded[NAME_SIZE];
		struct str name = {decoded, 0};
		bool has_members; /* as in auth[user]=, where the parent names the credential */

		if (!(roles[c] & IN_NAME)) {
			is_announced = c == '<' || (is_announced && roles[c] & INTRODUCES);
			c = next_byte(body, &at);
			continue;
		}
		for (; roles[c] & IN_NAME; c = next_byte(body, &at)) {
			if (name.len < NAME_SIZE)
				decoded[name.len++] = (char)c;
		}
		has_members = c == '[';
		while (roles[c] & CLOSES)
			c = next_byte(body, &at);
		if ((is_announced || has_members || c == ':' || c == '=') &&
		    !str_equal(name, except) &&
		    (++fields > FIELDS_MAX || name_cache_get(&cache, name, classify)))
			return true;
		/* name="user[password]" announces both. */
		is_announced = (is_announced && (c == ':' || roles[c] & IN_NAME)) ||
			       (c == '=' && str_equal_nocase(name, STR("name")));
	}
	return false;
}
