/*
 * A key that is not recognised here is treated as one that callers may share: all headers of its
 * retries are compared, and another account may use it for its own write.
 */
#include "gate/caller/random_key.h"

#include "core/text.h"
#include "gate/caller/names.h"

#define HYPHENATED "xxxxxxxx-xxxx-Vxxx-Nxxx-xxxxxxxxxxxx"
#define BARE	   "xxxxxxxxxxxxVxxxNxxxxxxxxxxxxxxx"

#define HEX_DIGITS  "0123456789ABCDEFabcdef"
#define ULID_DIGITS HEX_DIGITS "GHJKMNPQRSTVWXYZghjkmnpqrstvwxyz"

enum { UUID_DIGITS = sizeof(BARE) - 1, ULID_LENGTH = 26, ULID_TIME_LENGTH = 10 };

static const char sdk_prefixes[] =
	"stripe-node-retry- stainless-node-retry- stainless-python-retry- stainless-java-retry- "
	"stainless-kotlin-retry- stainless-ruby-retry- stainless-php-retry- stainless-go-retry- "
	"stainless-csharp-retry- stainless-go-";

/* In `shape`, x is a hexadecimal digit, V the version and N the variant (RFC 9562 § 4). */
static bool begins_with_shape(struct str text, struct str shape)
{
	if (text.len < shape.len)
		return false;
	for (size_t i = 0; i < shape.len; i++) {
		int digit = hex_digit(text.at[i]);
		char wanted = shape.at[i];

		if ((wanted == '-' && text.at[i] != '-') || (wanted == 'x' && digit < 0) ||
		    (wanted == 'V' && digit != 4 && digit != 7) ||
		    (wanted == 'N' && (digit < 8 || digit > 11)))
			return false;
	}
	return true;
}

bool key_has_random_uuid(struct str key)
{
	const struct str bare = STR(BARE);

	for (size_t i = 0; i + bare.len <= key.len; i++) {
		struct str rest = str_from_index(key, i);
		/* Part of a longer run of digits is a digest, which tenants may share. */
		bool stands_alone = (i == 0 || hex_digit(key.at[i - 1]) < 0) &&
				    (rest.len == bare.len || hex_digit(rest.at[bare.len]) < 0);

		if (begins_with_shape(rest, STR(HYPHENATED)) ||
		    (stands_alone && begins_with_shape(rest, bare)))
			return true;
	}
	return false;
}

/* The UUID that ends `key`, if only a known prefix precedes it; or empty. */
static struct str uuid_of(struct str key)
{
	const struct str shapes[] = {STR(HYPHENATED), STR(BARE)};

	for (size_t i = 0; i < 2; i++) {
		size_t start = key.len > shapes[i].len ? key.len - shapes[i].len : 0;

		if (begins_with_shape(str_from_index(key, start), shapes[i]) &&
		    (start == 0 || name_is_among(str_cut(key, start), sdk_prefixes)))
			return str_from_index(key, start);
	}
	return STR("");
}

bool key_is_uuid(struct str key)
{
	return uuid_of(key).len > 0;
}

/* Its time is after 2004, and its random part is not a padded counter or a hexadecimal digest. */
static bool is_ulid(struct str word)
{
	struct str random = str_from_index(word, ULID_TIME_LENGTH);

	return word.len == ULID_LENGTH && str_span(word, ULID_DIGITS) == word.len &&
	       str_span(word, "0") == 1 && str_span(random, HEX_DIGITS) < random.len;
}

bool key_has_ulid(struct str key)
{
	for (size_t start = 0, at = 0; key.len && at <= key.len; at++) {
		if (at < key.len && ascii_is_word(key.at[at], ""))
			continue;
		if (is_ulid(str_of(key.at + start, at - start)))
			return true;
		start = at + 1;
	}
	return false;
}

bool key_is_generated(struct str key)
{
	return key_is_uuid(key) || is_ulid(key);
}

bool key_is_hex(struct str key)
{
	return key.len == UUID_DIGITS &&
	       begins_with_shape(key, STR("xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"));
}

bool key_has_uuid_form(struct str key)
{
	const struct str form = STR("xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx");

	return key.len == form.len && begins_with_shape(key, form);
}

bool key_may_be_automatic(struct str key, struct str user_agent)
{
	return key_has_uuid_form(key) && str_starts_with(user_agent, STR("Stripe/v")) &&
	       !text_contains_nocase(user_agent, STR("NodeBindings/"));
}

bool key_is_automatic(struct str key)
{
	struct str uuid = uuid_of(key);

	return uuid.len && uuid.len < key.len;
}

/* In either letter case, and with or without hyphens, which may be percent-encoded. */
static bool begins_with_digits(struct str text, const char *digits)
{
	size_t at = 0;

	for (size_t i = 0; digits[i]; i++, at++) {
		if (i > 0 && at < text.len && (text.at[at] == '-' || text.at[at] == '_'))
			at++;
		else if (i > 0 && str_starts_with_nocase(str_from_index(text, at), STR("%2D")))
			at += 3;
		if (at >= text.len || ascii_lower(text.at[at]) != digits[i])
			return false;
	}
	return true;
}

static size_t occurrences(struct str text, const char *digits)
{
	size_t count = 0;

	for (size_t i = 0; i + ULID_LENGTH <= text.len; i++)
		count += ascii_lower(text.at[i]) == digits[0] &&
			 ascii_lower(text.at[i + 1]) == digits[1] &&
			 begins_with_digits(str_from_index(text, i), digits);
	return count;
}

bool key_is_random(const struct keyed_request *request)
{
	struct str id = is_ulid(request->key) ? request->key : uuid_of(request->key);
	char digits[UUID_DIGITS + 1] = {0};
	size_t count = 0;

	if (!id.len)
		return false;
	for (size_t i = 0; i < id.len; i++) {
		if (id.at[i] != '-')
			digits[count++] = ascii_lower(id.at[i]);
	}
	for (size_t i = 0; i < request->field_count; i++) {
		const struct http_field *field = &request->fields[i];

		/* Some clients send the key under two names. */
		if (occurrences(field->value, digits) &&
		    !str_equal_nocase(field->name, request->key_header) &&
		    !name_has_word(field->name, "idempot*"))
			return false;
	}
	return !occurrences(request->target, digits) &&
	       occurrences(request->body, digits) <= (request->key_header.len ? 0u : 1u);
}
