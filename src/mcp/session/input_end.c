/*
 * Answers the pending requests of a stdio client that has closed its input, and then lets it go.
 *
 * A script closes its input right after its requests, and then reads. A host closes it to shut
 * down, and discards what follows. So a result that the client was already waiting for is sent, but
 * does not count as delivered. Writes continue after the client has gone.
 */
#include "mcp/session/session.h"

enum {
	HOST_WAIT_MS = 15000
}; /* for a client that has read responses before, and so is no script */

void mcp_input_end_begin(struct mcp_session *session)
{
	int64_t wait_ms = mcp_settings(session)->mcp.wait_ms;

	if (session->has_sent && wait_ms > HOST_WAIT_MS)
		wait_ms = HOST_WAIT_MS;
	session->answer_until_ms = session->loop->now_ms + wait_ms;
	session->is_ended = true;
	mcp_channel_watch_reader(&session->client);
	list_for_each_entry (struct mcp_call, call, &session->calls, link) {
		call->may_be_abandoned = call->request ? call->request->result.has_operation
						       : call->state != CALL_HELD;
	}
}

static void give_up(struct mcp_call *call)
{
	if (call->request && call->request->result.has_operation &&
	    operation_is_open(call->request->result.state)) {
		mcp_write_stop_waiting(call);
		return;
	}
	mcp_call_respond(call, "error",
			 mcp_error(&call->editor, RPC_INTERNAL_ERROR,
				   "The input has ended, and the server has not responded in time. "
				   "The request may still take effect."));
	mcp_call_abandon(call);
}

void mcp_input_end_review(struct mcp_session *session)
{
	bool is_pending = false;

	list_for_each_entry (struct mcp_call, call, &session->calls, link) {
		if (!call->is_closed && session->loop->now_ms >= session->answer_until_ms)
			give_up(call);
		is_pending |= !call->is_closed;
	}
	if (is_pending)
		return;
	if (!session->is_output_ended && mcp_server_is_up(session))
		mcp_channel_send(&session->client, STR(""), NULL); /* see wrapper.c */
	session->is_output_ended = true;
	if (!session->client.backlog)
		mcp_channel_abort(&session->client);
}
