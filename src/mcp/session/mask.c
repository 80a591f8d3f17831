/* Hides the gateway's secrets in what an upstream or a child sends back. */
#include "core/secret.h"
#include "core/text.h"
#include "mcp/session/session.h"
#include "json/scan.h"

enum {
	SECRET_MIN = 6,	     /* shorter ones would match ordinary text */
	BACKSLASHES_MAX = 3, /* of an escape in JSON that is itself inside a JSON string */
};

struct masking {
	struct editor *editor;
	struct str text;
	enum mcp_mask_scope scope;
};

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
	for (; backslashes < BACKSLASHES_MAX && span_opens(text, '\\'); backslashes++)
		text = str_from_index(text, 1);
	if (backslashes && is_hex_escape(text, STR("u00"), (unsigned char)byte))
		return backslashes + strlen("u00XX");
	if (backslashes && byte != '/' && byte != '"')
		return 0;
	return span_opens(text, byte) ? backslashes + 1 : 0;
}

/* The same for a UTF-16 code unit in a \u escape. */
static size_t match_unit(struct str text, uint32_t unit)
{
	size_t backslashes = 0;

	for (; backslashes < BACKSLASHES_MAX && span_opens(text, '\\'); backslashes++)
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

static size_t match(struct str text, struct str secret)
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

/* The next index after `at` where the secret could start, in any of its spellings; or text.len. */
static size_t next_candidate(struct str text, size_t at, struct str secret)
{
	for (at++; at < text.len; at++) {
		if (text.at[at] == secret.at[0] || text.at[at] == '\\' || text.at[at] == '%')
			break;
	}
	return at;
}

static void mask(struct masking *masking, struct str secret)
{
	struct json_scanner scanner = {0};
	struct str text = masking->text;
	size_t from = 0, at = 0;
	struct buf out;

	if (secret.len < SECRET_MIN)
		return;
	buf_init(&out, MCP_MESSAGE_MAX);
	while (at < text.len) {
		bool is_in_scope = masking->scope == MASK_ANYWHERE ||
				   (scanner.is_in_string && !scanner.is_escaped);
		size_t len = is_in_scope ? match(str_from_index(text, at), secret) : 0;

		if (len) {
			buf_append(&out, text.at + from, at - from);
			buf_append_str(&out, STR("[redacted]"));
			from = at += len;
			continue;
		}
		for (size_t end = next_candidate(text, at, secret); at < end;)
			at += json_scan(&scanner, str_of(text.at + at, end - at));
	}
	if (!from)
		return;
	buf_append_str(&out, str_from_index(text, from));
	masking->text = editor_take(masking->editor, &out);
}

static void mask_credential(struct masking *masking, const struct credential *credential)
{
	const struct settings_credential *settings = &credential->upstream->credential;
	struct buf secret, encoded;
	uint64_t version;

	buf_init(&secret, SECRET_VALUE_MAX);
	buf_init(&encoded, (size_t)2 * SECRET_VALUE_MAX);
	secrets_read(credential->secrets, settings->secret, &secret, &version);
	mask(masking, buf_str(&secret));
	if (settings->as == SETTINGS_AS_BASIC && secret.len) {
		size_t colon = str_find(buf_str(&secret), ':');
		struct str password = str_from_index(buf_str(&secret), colon + 1);

		text_append_base64(&encoded, buf_str(&secret));
		mask(masking, buf_str(&encoded));
		mask(masking, password.len < SECRET_MIN ? str_of(secret.at, colon) : password);
	}
	if (credential->grant) {
		struct token *tokens[GRANT_RECENT];

		grant_recent(credential->grant, tokens);
		for (size_t i = 0; i < GRANT_RECENT; i++) {
			if (tokens[i])
				mask(masking, str_of(tokens[i]->text, tokens[i]->len));
			token_drop(tokens[i]);
		}
	}
	masking->editor->has_failed |= secret.is_spoiled || encoded.is_spoiled;
	buf_fini_wiped(&secret);
	buf_fini_wiped(&encoded);
}

struct str mcp_mask_child(struct editor *editor, const struct mcp_session *session, struct str text,
			  enum mcp_mask_scope scope)
{
	struct masking masking = {.editor = editor, .text = text, .scope = scope};
	struct str rest = buf_str(&session->secrets), secret;

	while (rest.len && str_split(&rest, '\n', &secret))
		mask(&masking, secret);
	return masking.text;
}

struct str mcp_mask(struct editor *editor, const struct generation *generation, size_t upstream,
		    struct str text, enum mcp_mask_scope scope)
{
	struct masking masking = {.editor = editor, .text = text, .scope = scope};
	const struct settings *settings = generation->settings;

	if (text.len && upstream < settings->upstream_count &&
	    settings->upstreams[upstream].credential.secret.len)
		mask_credential(&masking, &generation->hold->credentials[upstream]);
	return masking.text;
}
