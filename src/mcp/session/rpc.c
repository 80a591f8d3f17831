/* Tracks the requests that a session has sent to its server (see server.h). */
#include "mcp/session/session.h"

static void on_timeout(struct loop_timer *timer)
{
	struct mcp_rpc *rpc = list_entry(timer, struct mcp_rpc, timeout);

	if (rpc->fetch && mcp_remote_excuse_timeout(rpc->fetch))
		return;
	rpc->session->is_silent = true;
	if (rpc->session->is_shared)
		rpc->session->catalog.expires_ms = 0; /* the next list shows whether it hangs */
	mcp_rpc_fail(rpc, rpc->ticket.has_left ? SENDING_UNCLEAR : SENDING_NEVER_LEFT,
		     "The server did not respond within mcp.timeout.");
}

void mcp_rpc_begin(struct mcp_session *session, struct mcp_rpc *rpc, int64_t timeout_ms)
{
	rpc->session = session;
	rpc->ticket = (struct mcp_ticket){.permit = rpc->permit};
	mcp_session_new_id(session, rpc->id);
	rpc->id_key = str_from(rpc->id);
	list_append(&session->rpcs, &rpc->link);
	loop_timer_init(&rpc->timeout, on_timeout);
	if (timeout_ms)
		loop_timer_start(session->loop, &rpc->timeout, timeout_ms);
	loop_soon(session->loop, &session->review);
}

bool mcp_rpc_is_expendable(const struct mcp_rpc *rpc)
{
	return rpc->call && rpc == &rpc->call->rpc && rpc->call->state == CALL_RELAYED;
}

void mcp_rpc_write(struct mcp_rpc *rpc, struct str line)
{
	struct mcp_session *session = rpc->session;
	struct editor editor;

	editor_init(&editor);
	if (rpc->id_key.at == rpc->id)
		line = span_put(&editor, line, SPAN_PATH("id"), rpc->id_key);
	if (session->is_shared && SPAN_AT(line, "params", "_meta", "progressToken").len)
		line = span_put(&editor, line, SPAN_PATH("params", "_meta", "progressToken"),
				rpc->id_key);
	if (!editor.has_failed && permit_is_valid(rpc->permit)) {
		if (session->kind == MCP_SERVER_REMOTE)
			rpc->ticket.has_left = mcp_remote_post(session, line, rpc, NULL);
		else
			mcp_server_send(session, line, &rpc->ticket);
	}
	editor_fini(&editor);
}

void mcp_rpc_drop(struct mcp_rpc *rpc)
{
	if (!rpc->session)
		return;
	if (rpc->fetch)
		mcp_remote_drop(rpc->fetch);
	mcp_channel_withdraw(&rpc->session->server, &rpc->ticket);
	list_remove(&rpc->link);
	loop_timer_cancel(&rpc->timeout);
	buf_fini(&rpc->held);
	loop_soon(rpc->session->loop, &rpc->session->review);
	rpc->session = NULL;
}

void mcp_rpc_finish(struct mcp_rpc *rpc, enum sending sending, const struct mcp_message *response)
{
	mcp_rpc_drop(rpc);
	rpc->done(rpc, sending, response);
}

void mcp_rpc_fail(struct mcp_rpc *rpc, enum sending sending, const char *failure)
{
	rpc->failure = failure;
	mcp_rpc_finish(rpc, sending, NULL);
}

struct mcp_rpc *mcp_rpc_find(struct mcp_session *session, struct editor *editor, struct str id)
{
	struct str key = mcp_id_key(editor, id);
	struct list *link, *after;

	list_for_each (link, after, &session->rpcs) {
		struct mcp_rpc *rpc = list_entry(link, struct mcp_rpc, link);

		if (str_equal(key, rpc->id_key))
			return rpc;
	}
	return NULL;
}

void mcp_rpc_review(struct mcp_session *session, struct mcp_rpc *rpc)
{
	if (rpc->fetch || rpc->ticket.queued)
		return;
	if (rpc->held.len && mcp_server_is_up(session) && !session->is_ended)
		mcp_hub_call_review(rpc);
	else if (!rpc->ticket.has_left)
		mcp_rpc_fail(rpc, SENDING_NEVER_LEFT,
			     permit_is_valid(rpc->permit)
				     ? "The server has stopped or is not reading its input."
				     : "The gateway's lease expired before the call was sent.");
	else if (!session->server.in.is_open)
		mcp_rpc_fail(rpc, SENDING_UNCLEAR, "The server stopped before it responded.");
}
