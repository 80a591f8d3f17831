/*
 * Traces the write calls of a wrapped server whose HTTP traffic is intercepted, and lets the retry
 * of a failed one go to the server if its trace allows that (see gate/version_1/call_trace.h).
 *
 * A retry is an operation of its own. It never ends as "did not run", because the next identical
 * call would then run without the task.
 */
#include "mcp/tools/tools.h"

#include "core/name_words.h"
#include "core/text.h"
#include "mcp/session/kind.h"
#include "mcp/session/named.h"
#include "proxy/server_link.h"

#include <stdio.h>
#include <unistd.h>

enum { ERROR_SCAN_MAX = 4096, NOTICE_MAX = 2048 };

/* The wrapper creates the file after it has attached. */
static void collect_flags(struct mcp_session *session)
{
	if (mcp_is_version_2(session))
		return;
	if (session->flags_fd < 0 && session->traced.id)
		session->flags_fd =
			server_link_open(session->hub->attach->data, session->traced.id);
	if (session->flags_fd >= 0 && server_link_take_elsewhere(session->flags_fd))
		call_traces_doubt(&session->hub->traces, session->traced.id);
}

/* The rules of an action count each operation, and may leave it to the dispatcher. */
static bool may_be_retry(const struct mcp_call *call)
{
	const struct request *request = call->request;

	return call->is_keyless && !call->own && !request->policy.action && !request->named &&
	       !request->repeat.is_confirmed &&
	       !operation_id_equal(&request->input.repeat.named, &request->command.operation.id);
}

bool mcp_trace_has_other_retry(const struct mcp_call *call)
{
	const struct mcp_session *session = call->session;

	list_for_each_entry (const struct mcp_call, other, &session->calls, link) {
		if (other != call && other->retried && other->request->step < STEP_ANSWER)
			return true;
	}
	return false;
}

bool mcp_trace_allows_retry(struct mcp_call *call)
{
	struct mcp_session *session = call->session;
	struct mcp_hub *hub = session->hub;
	struct call_trace *trace =
		call_traces_find(&hub->traces, &call->request->command.operation.id);

	/* The writes of two retries could not be told apart, and each needs its own task. */
	if (!trace || !may_be_retry(call) || mcp_trace_has_other_retry(call) ||
	    !list_is_empty(&session->traced.calls) || session->traced.has_websocket)
		return false;
	list_for_each_entry (struct mcp_session, other, &hub->sessions, link) {
		if (other == session || other->traced.id == trace->server)
			collect_flags(other);
	}
	if (server_link_rules(session->flags_fd) != trace->rules ||
	    !call_trace_allows_retry(trace, session->loop->now_ms))
		return false;
	trace->holders++;
	call_trace_drop(call->retried);
	call->retried = trace;
	return true;
}

/* The server */

/* A tool that probably reads can write if it takes a statement or an HTTP method. */
static bool is_read(const struct mcp_call *call)
{
	const struct mcp_kind kind = mcp_tool_kind(
		mcp_settings(call->session), &call->session->hello, call->tool, call->tool_flags);
	const char *writing =
		name_contains(call->tool, "query") ? "\"sql \"quer \"statement" : "\"method";

	if (kind.is_read || kind.repeat == REPEAT_GUARDED)
		return kind.is_read;
	return mcp_name_meaning(call->tool) == NAME_LOOKS_UP &&
	       !name_is_among(call->tool, "*query select*") &&
	       !name_contains(SPAN_AT(call->message.params, "arguments"), writing);
}

static bool only_reads(struct traced_server *server)
{
	struct mcp_session *session = list_entry(server, struct mcp_session, traced);
	bool has_read = false;

	list_for_each_entry (const struct mcp_rpc, rpc, &session->rpcs, link) {
		bool is_call = rpc->call && rpc->call->tool.len;

		if (is_call ? !is_read(rpc->call) : rpc->is_write)
			return false;
		has_read |= is_call;
	}
	return has_read;
}

void mcp_trace_open(struct mcp_session *session)
{
	struct traced_server *server = &session->traced;

	session->flags_fd = -1;
	list_init(&server->link);
	list_init(&server->calls);
	if (session->kind != MCP_SERVER_ATTACHED)
		return;
	server->id = server_link_id(session->pipes[MCP_TO_SERVER]);
	server->only_reads = only_reads;
	server->scope = session->hello.scope;
	list_append(&session->hub->traces.servers, &server->link);
}

void mcp_trace_close(struct mcp_session *session)
{
	collect_flags(session);
	list_remove(&session->traced.link);
	if (session->flags_fd >= 0)
		close(session->flags_fd);
	if (session->traced.id)
		server_link_delete(session->hub->attach->data, session->traced.id);
}

/* One request to the server */

bool mcp_trace_send(struct mcp_session *session, struct call_trace **trace,
		    const struct mcp_attempt *attempt)
{
	int64_t rules;

	collect_flags(session);
	if (mcp_is_version_2(session) || !session->traced.id ||
	    !server_link_has_run(session->flags_fd))
		return !attempt->retried;
	rules = server_link_rules(session->flags_fd);
	if (attempt->retried && rules != attempt->retried->rules)
		return false;
	if (!*trace) {
		if (attempt->retried && attempt->retried->is_unproven)
			return false; /* since the claim */
		*trace = call_trace_new(attempt->id, session->caller.account, attempt->retried);
		if (!*trace)
			return !attempt->retried;
		if (attempt->is_confirmed)
			(*trace)->confirmed_ms = env_wall_ms(session->loop->env);
	}
	(*trace)->rules = rules;
	(*trace)->is_unproven |= !rules;
	call_trace_enter(*trace, &session->traced, session->loop->now_ms);
	return true;
}

void mcp_trace_stop(struct mcp_session *session, struct call_trace *trace, enum sending sending)
{
	if (!trace || list_is_empty(&trace->link))
		return;
	collect_flags(session);
	list_remove(&trace->link);
	if (sending != SENDING_UNCLEAR)
		return;
	trace->is_unproven = true;
	session->traced.busy_until_ms =
		time_add(session->loop->now_ms, mcp_settings(session)->mcp.timeout_ms);
}

/* The call's result */

/* A tool that has created something may well ignore a refusal such as "already exists". */
static bool may_have_succeeded(const struct call_trace *trace)
{
	return trace->has_effect && !trace->obstacle && trace->last_status / 100 == 4 &&
	       trace->last_status != 429;
}

/* Some servers put their error, or the API's, in an ordinary result. */
static bool mentions_error(struct mcp_call *call)
{
	static const char *const words[] = {"error", "fail",	   "timeout",	      "timed out",
					    "limit", "econnreset", "connection reset"};
	struct span_cursor block = {.rest = SPAN_AT(call->response, "content")};
	int status = call->trace->last_status;
	const struct str reason = str_from(http_reason(status));
	char number[16];

	snprintf(number, sizeof(number), "%d", status);
	while (span_next(&block)) {
		struct str text = str_cut(SPAN_AT(block.value, "text"), ERROR_SCAN_MAX);

		if (status >= 400 && (text_contains_nocase(text, str_from(number)) ||
				      text_contains_nocase(text, reason)))
			return true;
		if (may_have_succeeded(call->trace))
			continue;
		for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
			if (text_contains_nocase(text, str_from(words[i])))
				return true;
		}
	}
	return false;
}

static bool has_failed_with_write(struct mcp_call *call, int status)
{
	return call->trace && call->trace->is_last_lost &&
	       (status != MCP_STORED_RESULT || mentions_error(call));
}

int mcp_trace_complete(struct mcp_call *call, int status)
{
	bool has_run = status == MCP_STORED_RESULT || status == MCP_STORED_TOOL_ERROR ||
		       status == MCP_STORED_RPC_ERROR;

	/* A server may report a lost response as a failure, which must not free a key. */
	if (call->trace && call->request->named && call->trace->is_last_lost &&
	    call->trace->last_status / 100 != 4 && mcp_result_denial(call->response))
		return MCP_STORED_UNCLEAR;
	/* A retry that fails before its first write leaves everything as it was. */
	if (call->trace && call->trace->is_retry && !call->trace->count)
		call->trace->is_last_lost = status != MCP_STORED_RESULT;
	if (!has_run || !has_failed_with_write(call, status) || call->trace->is_unproven ||
	    call->request->policy.action)
		return status;
	call_traces_keep(&call->session->hub->traces, call->trace);
	return status == MCP_STORED_RESULT ? MCP_STORED_TOOL_ERROR : status;
}

static void write_obstacle(struct buf *out, struct mcp_call *call)
{
	const struct call_trace *trace = call->trace;
	char id[OPERATION_ID_TEXT + 1];

	operation_id_write(&trace->obstacle_id, id);
	if (trace->obstacle == CALL_WRITE_HELD)
		buf_printf(out,
			   "Counterfoil: the server's last HTTP write was not sent, because it "
			   "may repeat an earlier one. Check whether that took effect.");
	else
		buf_printf(
			out,
			"Counterfoil: the server's last HTTP write (operation %s) may or may not "
			"have happened, and the gateway will not repeat it. Do not retry it with "
			"other arguments. Check whether it took effect, or tell the user.",
			id);
	mcp_repeat_write_advice(out, call, trace->id_text);
}

static struct str add_to_message(struct editor *editor, struct str error, struct str text)
{
	struct str message = span_text(editor, SPAN_AT(error, "message"));

	text = arena_printf(&editor->mem, "%.*s\n%.*s", STR_ARG(message), STR_ARG(text));
	return text.at ? span_put(editor, error, SPAN_PATH("message"), span_quote(editor, text))
		       : error;
}

struct str mcp_trace_explain(struct mcp_call *call, struct str response)
{
	int status = call->request->result.status;
	const struct call_trace *trace = call->trace;
	struct buf out;

	if (!has_failed_with_write(call, status) || !trace->obstacle ||
	    (trace->obstacle == CALL_WRITE_UNKNOWN && !trace->is_retry))
		return response;
	buf_init(&out, NOTICE_MAX);
	write_obstacle(&out, call);
	mcp_confirm_remember(call);
	if (status == MCP_STORED_RESULT || status == MCP_STORED_TOOL_ERROR)
		return mcp_result_add_text(&call->editor, response,
					   editor_take(&call->editor, &out));
	return add_to_message(&call->editor, response, editor_take(&call->editor, &out));
}
