/* Hides the gateway's secrets in what an upstream or a child sends back. */
#include "core/redact/secret_match.h"
#include "gate/credential/echo.h"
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
	[[gnu::cleanup(redactor_fini)]] struct redactor known = {};

	if (text.len && upstream < settings->upstream_count &&
	    settings->upstreams[upstream].credential.secret.len)
		echo_add_secrets(&known, &generation->hold->credentials[upstream]);
	for (size_t i = 0; i < known.count; i++)
		mask(&masking, buf_str(&known.secrets[i]));
	editor->has_failed |= known.has_failed;
	return masking.text;
}
