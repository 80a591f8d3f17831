/*
 * Reading a token.
 *
 * Two spellings, one token: "abc" and abc. A value that begins with a quote is a
 * structured-field string and has to be a whole one; anything else is taken bare, byte for
 * byte. What two readers could take for different tokens is refused: a list (two header
 * lines that a proxy joined look the same), parameters after the string, a quote or a blank
 * inside a bare one. Inside quotes a comma is an ordinary character.
 */
#include "core/token.h"

#include "base/err.h"
#include "base/hash.h"
#include "json/json.h"

static const char detail_empty[] =
	"The idempotency key is empty. Send 1 to 255 visible ASCII characters, such as a UUID.";
static const char detail_long[] =
	"The idempotency key is longer than 255 characters. Use a UUID or a hash instead.";
static const char detail_list[] = "The header contains a list. Send a single idempotency key, and "
				  "quote it if it contains a comma.";
static const char detail_byte[] = "An idempotency key may contain only visible ASCII characters "
				  "(0x21 to 0x7e), and no spaces.";
static const char detail_control[] = "The idempotency key contains a control character. Remove it.";
static const char detail_quote[] = "The idempotency key contains a quote. Remove it, or quote the "
				   "key and escape it: \"a\\\"b\".";
static const char detail_unclosed[] = "The opening quote of the idempotency key is never closed. "
				      "Add a closing quote, or send the key without quotes.";
static const char detail_escape[] = "The quoted idempotency key has an invalid escape. Write \\\\ "
				    "for a backslash and \\\" for a quote.";
static const char detail_parameters[] = "Parameters after the idempotency key are not supported. "
					"Send the quoted key alone.";
static const char detail_after[] =
	"Unexpected text follows the closing quote of the idempotency key. Remove it.";

static int malformed(const char *detail, const char **out_detail)
{
	*out_detail = detail;
	return TOKEN_MALFORMED;
}

static bool is_visible(char c)
{
	return c > 0x20 && c < 0x7f;
}

static bool is_allowed(char c, bool allows_text)
{
	return is_visible(c) || (allows_text && (c == ' ' || (unsigned char)c > 0x7f));
}

bool token_is_fine(struct str text)
{
	if (text.len == 0 || text.len > TOKEN_MAX)
		return false;
	return str_is_within(text, '!', '~');
}

bool token_from_json(const struct json_value *value, struct arena *mem, struct str *out_token)
{
	struct str text = value->type == JSON_STRING ? value->string : STR("");

	if ((value->type == JSON_NUMBER && json_canonical_str(value, mem, &text) != 0) ||
	    !token_is_fine(text))
		return false;
	*out_token = text;
	return true;
}

static int read_bare(struct str value, bool allows_text, struct str *out_token,
		     const char **out_detail)
{
	if (str_find(value, ',') < value.len)
		return malformed(detail_list, out_detail);
	for (size_t i = 0; i < value.len; i++) {
		if (!is_allowed(value.at[i], allows_text))
			return malformed(allows_text ? detail_control : detail_byte, out_detail);
		if (value.at[i] == '"')
			return malformed(detail_quote, out_detail);
	}
	if (value.len > TOKEN_MAX)
		return malformed(detail_long, out_detail);
	*out_token = value;
	return 0;
}

/* What is wrong with `after`, the text behind a closing quote? */
static const char *complaint_about(struct str after)
{
	struct str trimmed = str_trim(after);

	if (trimmed.at[0] == ',')
		return detail_list;
	return trimmed.at[0] == ';' ? detail_parameters : detail_after;
}

/* Find the closing quote and check all before it; `value` starts behind the opening one. */
static int scan_string(struct str value, bool allows_text, size_t *out_end, size_t *out_escapes,
		       const char **out_detail)
{
	size_t escapes = 0, i;

	for (i = 0; i < value.len && value.at[i] != '"'; i++) {
		if (!is_allowed(value.at[i], allows_text))
			return malformed(allows_text ? detail_control : detail_byte, out_detail);
		if (value.at[i] != '\\')
			continue;
		i++;
		if (i == value.len || (value.at[i] != '"' && value.at[i] != '\\'))
			return malformed(detail_escape, out_detail);
		escapes++;
	}
	if (i == value.len)
		return malformed(detail_unclosed, out_detail);
	if (i + 1 < value.len)
		return malformed(complaint_about(str_from_index(value, i + 1)), out_detail);
	*out_end = i;
	*out_escapes = escapes;
	return 0;
}

static int unescape(struct str text, struct arena *mem, struct str *out_token)
{
	char *token = arena_alloc(mem, text.len);
	size_t len = 0;

	if (!token)
		return FAIL_MEMORY;
	for (size_t i = 0; i < text.len; i++) {
		if (text.at[i] == '\\')
			i++;
		token[len++] = text.at[i];
	}
	*out_token = str_of(token, len);
	return 0;
}

/* A string as in RFC 8941 § 3.3.3. Its spaces need `allows_text`. */
static int read_string(struct str value, bool allows_text, struct arena *mem, struct str *out_token,
		       const char **out_detail)
{
	size_t end, escapes;
	int r = scan_string(value, allows_text, &end, &escapes, out_detail);

	if (r != 0)
		return r;
	if (end == 0)
		return malformed(detail_empty, out_detail);
	if (end - escapes > TOKEN_MAX)
		return malformed(detail_long, out_detail);
	value.len = end;
	if (escapes)
		return unescape(value, mem, out_token);
	*out_token = value;
	return 0;
}

static int read_value(struct str value, bool allows_text, struct arena *mem, struct str *out_token,
		      const char **out_detail)
{
	value = str_trim(value);
	if (value.len == 0)
		return malformed(detail_empty, out_detail);
	if (value.at[0] == '"')
		return read_string(str_from_index(value, 1), allows_text, mem, out_token,
				   out_detail);
	return read_bare(value, allows_text, out_token, out_detail);
}

int token_read(struct str value, struct arena *mem, struct str *out_token, const char **out_detail)
{
	return read_value(value, false, mem, out_token, out_detail);
}

int token_read_text(struct str value, struct arena *mem, struct str *out_token,
		    const char **out_detail)
{
	struct str key;
	int r = read_value(value, true, mem, &key, out_detail);

	if (r != 0)
		return r;
	*out_token = token_of_text(key, mem);
	return out_token->at ? 0 : FAIL_MEMORY;
}

struct str token_of_text(struct str key, struct arena *mem)
{
	for (size_t i = 0; i < key.len; i++) {
		if (!is_allowed(key.at[i], true))
			return key;
	}
	return !key.len || key.len > TOKEN_MAX || token_is_fine(key)
		       ? key
		       : token_scoped(STR("key"), key, mem);
}

bool token_is_digest(struct str token)
{
	return str_starts_with(token, STR("key#")) &&
	       token.len == STR("key#").len + (size_t)2 * HASH_SIZE;
}

struct str token_scoped(struct str action, struct str key, struct arena *mem)
{
	char text[2 * HASH_SIZE + 1] = "";
	struct hash digest;

	if (token_is_fine(key) && action.len + 1 + key.len <= TOKEN_MAX)
		return arena_printf(mem, "%.*s:%.*s", STR_ARG(action), STR_ARG(key));
	hash_bytes(key.at, key.len, &digest);
	hex_write(digest.bytes, HASH_SIZE, text);
	return arena_printf(mem, "%.*s#%s", STR_ARG(action), text);
}
