/* Hides the gateway's secrets in what an upstream or a child sends back. */
#include "core/redact/secret_match.h"
#include "core/secret.h"
#include "core/text.h"
#include "mcp/session/session.h"
#include "json/scan.h"

struct masking {
	struct editor *editor;
	struct str text;
	enum mcp_mask_scope scope;
};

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
		size_t len = is_in_scope ? secret_match(str_from_index(text, at), secret) : 0;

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
