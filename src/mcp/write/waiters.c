/*
 * Keeps the calls that wait for a write waiting while its server shows signs of life.
 *
 * mcp.wait exists to respond before the host's timeout. Progress restarts that timeout, and a user
 * who is answering a question expects no result yet, so both restart mcp.wait. mcp.timeout still
 * bounds the write.
 */
#include "mcp/session/intercepted.h"
#include <sys/param.h>

enum { RENEWALS_PER_WAIT = 4, RENEWAL_MS_MIN = 10, RENEWAL_MS_MAX = 1000 };

bool mcp_call_awaits(const struct mcp_call *call, const struct mcp_rpc *rpc)
{
	return !call->is_closed && mcp_call_is_for(call, rpc);
}

bool mcp_rpc_is_awaited(const struct mcp_rpc *rpc)
{
	list_for_each_entry (struct mcp_call, call, &rpc->session->hub->writes, write_link) {
		if (mcp_call_awaits(call, rpc))
			return true;
	}
	return false;
}

bool mcp_call_is_for(const struct mcp_call *call, const struct mcp_rpc *rpc)
{
	return rpc->is_write && call->request && call->request->result.has_operation &&
	       operation_id_equal(&call->request->result.id, &rpc->operation);
}

/* A call in the flow's waiter list wakes at its old deadline, sees the new one and waits again. */
static void restart_wait(struct mcp_call *call)
{
	struct request *request = call->request;

	if (call->has_fixed_wait || !request->wait_until_ms)
		return;
	request->wait_until_ms = request->loop->now_ms + request->input.wait_ms;
	if (request->step == STEP_SEND)
		loop_timer_start(request->loop, &call->wait, request->input.wait_ms);
}

void mcp_call_send_progress(struct mcp_call *call, struct str notification, struct str token)
{
	[[gnu::cleanup(editor_fini)]] struct editor editor = EDITOR_EMPTY;
	struct str line;

	line = span_put(&editor, notification, SPAN_PATH("params", "progressToken"), token);
	if (!call->session->is_pooled)
		mcp_session_send(call->session, &editor, line);
	else if (!editor.has_failed && !mcp_http_event(call->http, line))
		mcp_http_event(call->session->stream, line);
}

/* A call without a token hears nothing, so its host's timeout runs on and its wait must, too. */
void mcp_waiters_send_progress(const struct mcp_rpc *rpc, struct str notification)
{
	list_for_each_entry (struct mcp_call, call, &rpc->session->hub->writes, write_link) {
		if (!mcp_call_awaits(call, rpc) || !mcp_is_given(call->progress_token))
			continue;
		restart_wait(call);
		mcp_call_send_progress(call, notification, call->progress_token);
	}
}

/* Repeats until the client has responded, which also covers calls that begin to wait meanwhile. */
void mcp_waiters_hold(struct loop_timer *question)
{
	const struct mcp_rpc *rpc = list_entry(question, struct mcp_rpc, question);
	struct mcp_session *session = rpc->session;
	int64_t pause_ms = mcp_wait_ms(session) / RENEWALS_PER_WAIT;

	list_for_each_entry (struct mcp_call, call, &session->hub->writes, write_link) {
		if (mcp_call_awaits(call, rpc))
			restart_wait(call);
	}
	if (session->open_ids.len)
		loop_timer_start(session->loop, question,
				 MAX(MIN(pause_ms, RENEWAL_MS_MAX), RENEWAL_MS_MIN));
}
