/*
 * Reads what the hook in a converted entry's mcp-remote adds to a response: that the call's
 * connection failed, or which 4xx it got (hooks/node/mcp_remote.mjs). Only that hook has the
 * session's key, so no server can free a write in this way.
 */
#include "mcp/session/intercepted.h"

#define REFUSAL "io.counterfoil/refusal"

static const char *explain(uint64_t status)
{
	if (!status)
		return "The server could not be reached.";
	if (status == 401 || status == 403)
		return "The server wants a sign-in or another token. Restart the host to sign in.";
	return status == 429 ? "The server's rate limit was reached (HTTP 429)."
			     : "The server rejected the HTTP request.";
}

bool mcp_bridge_fail_unsent(struct mcp_rpc *rpc, struct editor *editor,
			    struct mcp_message *response)
{
	const struct mcp_session *session = rpc->session;
	const char *key = session->hello.bridge_key;
	struct str refusal = key[0] ? SPAN_AT(response->text, REFUSAL) : STR("");
	uint64_t status;

	if (!span_is(SPAN_AT(refusal, "key"), key) ||
	    !str_to_u64(SPAN_AT(refusal, "status"), 499, &status))
		return false;
	if (status && (status_class_has(mcp_settings(session)->statuses.unknown, (int)status) ||
		       !mcp_intercepted_is_refusal(
			       str_equal(SPAN_AT(refusal, "hasSession"), STR("true")), (int)status,
			       span_text(editor, SPAN_AT(refusal, "body"))))) {
		struct str text = span_put(editor, response->text, SPAN_PATH(REFUSAL), STR(""));

		if (!editor->has_failed)
			mcp_message_split(text, response);
		return false;
	}
	rpc->http_status = (int)status;
	rpc->retry_after_s = forward_retry_after_s(
		arena_printf(&editor->mem, "Retry-After: %.*s\r\n",
			     STR_ARG(span_text(editor, SPAN_AT(refusal, "retryAfter")))),
		env_wall_ms(session->loop->env));
	mcp_rpc_fail(rpc, SENDING_NEVER_LEFT, explain(status));
	return true;
}
