/* Routes the server's notifications and requests to clients, and tracks its open requests. */
#include "mcp/session/http.h"

/* Log messages name no request, so they are passed on only if just one asked for them. */
static const struct mcp_rpc *find_log_reader(struct mcp_session *session)
{
	const struct mcp_rpc *found = NULL;

	list_for_each_entry (const struct mcp_rpc, rpc, &session->rpcs, link) {
		if (!rpc->call ||
		    !SPAN_AT(rpc->call->message.params, "_meta", "io.modelcontextprotocol/logLevel")
			     .len)
			continue;
		if (found)
			return NULL;
		found = rpc;
	}
	return found;
}

/* Finds the client that a notification is for, and gives it back its own id. */
static void relay_shared(struct mcp_session *session, struct editor *editor,
			 const struct mcp_message *message, const struct mcp_rpc *origin)
{
	struct str subscription = SPAN_AT(message->params, "_meta", MCP_META_SUBSCRIPTION);
	struct str line = message->text;
	bool is_cancelled = span_is(message->method, "notifications/cancelled");
	struct mcp_call *call;

	if (is_cancelled)
		subscription = SPAN_AT(message->params, "requestId");
	if (subscription.len)
		origin = mcp_rpc_find(session, editor, subscription);
	else if (!origin && span_is(message->method, "notifications/message"))
		origin = find_log_reader(session);
	call = origin ? origin->call : NULL;
	if (!call || !call->http)
		return;
	if (subscription.len)
		line = span_put(editor, line, SPAN_PATH("params", "_meta", MCP_META_SUBSCRIPTION),
				call->message.id);
	if (is_cancelled)
		mcp_call_abandon(call);
	else if (!editor->has_failed)
		mcp_http_event(call->http, line);
}

/* Prefers a pending request's stream, where the message cannot arrive after the response. */
static bool relay_to_stream(struct mcp_session *session, const struct mcp_message *message,
			    const struct mcp_rpc *origin)
{
	bool may_be_related = message->id.len || span_is(message->method, "notifications/message");

	if (origin && origin->call && mcp_http_event(origin->call->http, message->text))
		return true;
	if (!may_be_related && mcp_http_event(session->stream, message->text))
		return true;
	list_for_each_entry (const struct mcp_call, call, &session->calls, link) {
		if ((call->rpc.session || call->request) &&
		    mcp_http_event(call->http, message->text))
			return true;
	}
	if (mcp_http_event(session->stream, message->text))
		return true;
	/* Servers ask for roots right after the handshake, before the client's GET has arrived. */
	return message->id.len && !session->is_ended &&
	       buf_printf(&session->unsent, "%.*s\n", STR_ARG(message->text)) == 0;
}

void mcp_server_reply(struct mcp_session *session, const struct mcp_rpc *origin, struct str id,
		      const char *error)
{
	[[gnu::cleanup(editor_fini)]] struct editor editor = EDITOR_EMPTY;
	struct str reply;

	reply = error ? mcp_error(&editor, RPC_INTERNAL_ERROR, error) : STR("{}");
	reply = mcp_response(&editor, id, error ? "error" : "result", reply);
	if (!editor.has_failed && origin)
		mcp_remote_notify(origin, reply);
	else if (!editor.has_failed)
		mcp_server_notify(session, reply, NULL);
}

static void remember_request(struct mcp_session *session, struct str key)
{
	if (key.len && key.len < MCP_OPEN_IDS_SIZE - session->open_ids.len)
		buf_printf(&session->open_ids, "%.*s\n", STR_ARG(key));
}

void mcp_server_forget_request(struct mcp_session *session, struct editor *editor, struct str id)
{
	struct buf before = session->open_ids;
	struct str key = mcp_id_key(editor, id), rest = buf_str(&before), other;

	buf_init(&session->open_ids, MCP_OPEN_IDS_SIZE);
	while (rest.len && str_split(&rest, '\n', &other)) {
		if (!str_equal(other, key))
			remember_request(session, other);
	}
	buf_fini(&before);
}

void mcp_server_fail_request(struct mcp_session *session, struct editor *editor, struct str id,
			     const char *why)
{
	size_t before = session->open_ids.len;

	mcp_server_forget_request(session, editor, id);
	if (session->open_ids.len < before)
		mcp_server_reply(session, NULL, id, why);
}

void mcp_server_fail_requests(struct mcp_session *session)
{
	struct str rest = buf_str(&session->open_ids), id;

	while (rest.len && str_split(&rest, '\n', &id))
		mcp_server_reply(session, NULL, id, MCP_DISCONNECTED);
	buf_fini(&session->open_ids);
}

/* Progress that belongs to no pending request can only be the client's to judge. */
static void relay_progress(struct mcp_session *session, struct editor *editor,
			   const struct mcp_message *message)
{
	struct mcp_rpc *rpc =
		mcp_rpc_find_progress(session, editor, SPAN_AT(message->params, "progressToken"));

	if (rpc)
		mcp_rpc_await_stop(rpc);
	if (rpc && rpc->is_write)
		mcp_waiters_send_progress(rpc, message->text);
	else if (rpc && rpc->call)
		mcp_call_send_progress(
			rpc->call, message->text,
			SPAN_AT(rpc->call->message.params, "_meta", "progressToken"));
	else if (!session->is_pooled)
		mcp_session_send(session, editor, message->text);
	else
		mcp_http_event(session->stream, message->text);
}

/* On pipes, nothing shows which of the pending writes has asked. */
static void note_question(struct mcp_session *session, const struct mcp_rpc *origin)
{
	list_for_each_entry (struct mcp_rpc, rpc, &session->rpcs, link) {
		if (rpc->is_write && (!origin || rpc == origin))
			mcp_waiters_hold(&rpc->question);
	}
}

void mcp_server_relay(struct mcp_session *session, const struct mcp_message *message,
		      const struct mcp_rpc *origin)
{
	bool is_relayed = false;
	[[gnu::cleanup(editor_fini)]] struct editor editor = EDITOR_EMPTY;

	if (span_is(message->method, "notifications/tools/list_changed") && !session->is_ended)
		mcp_catalog_invalidate(session, &editor);
	if (!message->id.len && span_is(message->method, "notifications/progress"))
		relay_progress(session, &editor, message);
	else if (!session->is_pooled)
		is_relayed = mcp_session_send(session, &editor, message->text);
	else if (session->id[0])
		is_relayed = relay_to_stream(session, message, origin);
	else if (!message->id.len)
		relay_shared(session, &editor, message, origin);
	if (message->id.len && is_relayed)
		remember_request(session, mcp_id_key(&editor, message->id));
	else if (message->id.len)
		mcp_server_reply(session, NULL, message->id,
				 span_is(message->method, "ping") ? NULL : MCP_DISCONNECTED);
	else if (span_is(message->method, "notifications/cancelled"))
		mcp_server_forget_request(session, &editor, SPAN_AT(message->params, "requestId"));
	if (message->id.len && is_relayed && !span_is(message->method, "ping"))
		note_question(session, origin);
}
