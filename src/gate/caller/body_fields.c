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

struct scan {
	struct str body;
	size_t at;
	char name[NAME_SIZE];
	size_t name_len;
};

/* The byte at the position, with %XX and \u00XX decoded. 0 at the end. */
static char peek(const struct scan *scan, size_t *out_size)
{
	struct str rest = str_from_index(scan->body, scan->at);
	size_t prefix = str_starts_with(rest, STR("%"))	      ? 1
			: str_starts_with(rest, STR("\\u00")) ? 4
							      : 0;
	uint8_t byte = rest.len ? (uint8_t)rest.at[0] : 0;

	*out_size = 1;
	if (prefix && rest.len >= prefix + 2 && hex_digit(rest.at[prefix]) >= 0 &&
	    hex_digit(rest.at[prefix + 1]) >= 0) {
		byte = (uint8_t)(hex_digit(rest.at[prefix]) * 16 + hex_digit(rest.at[prefix + 1]));
		*out_size = prefix + 2;
	}
	return (char)byte;
}

static bool is_name_byte(char c)
{
	return (ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z') || (c >= '0' && c <= '9') ||
	       c == '_' || c == '-';
}

static void read_name(struct scan *scan)
{
	size_t size;

	scan->name_len = 0;
	for (char c; is_name_byte(c = peek(scan, &size)); scan->at += size) {
		if (scan->name_len < NAME_SIZE)
			scan->name[scan->name_len++] = c;
	}
}

/* Skips what may stand between a name and its ':' or '=', and returns the next byte. */
static char skip_closers(struct scan *scan)
{
	size_t size;
	char c;

	while ((c = peek(scan, &size)) && strchr("\"'\\[] \t\r\n", c))
		scan->at += size;
	return c;
}

static uint8_t classify(struct str name)
{
	return name_is_credential(name);
}

bool body_has_credential(struct str body, struct str except)
{
	static _Thread_local struct name_cache cache;
	struct scan scan = {.body = body};
	bool is_announced = false; /* by '<', a tag's prefix or `name=` */
	size_t fields = 0, size;

	while (scan.at < body.len) {
		char c = peek(&scan, &size);
		struct str name;
		bool has_members; /* as in auth[user]=, where the parent names the credential */

		if (!is_name_byte(c)) {
			is_announced = c == '<' || (is_announced && c && strchr(":=\"'\\", c));
			scan.at += size;
			continue;
		}
		read_name(&scan);
		name = str_of(scan.name, scan.name_len);
		has_members = peek(&scan, &size) == '[';
		c = skip_closers(&scan);
		if ((is_announced || has_members || c == ':' || c == '=') &&
		    !str_equal(name, except) &&
		    (++fields > FIELDS_MAX || name_cache_get(&cache, name, classify)))
			return true;
		/* name="user[password]" announces both. */
		is_announced = (is_announced && (c == ':' || is_name_byte(c))) ||
			       (c == '=' && str_equal_nocase(name, STR("name")));
	}
	return false;
}
