/* Sends a claimed write to the session's server, and classifies the response. */
#include "gate/upstream/transport.h"
#include "core/rules/denial.h"
#include "core/text.h"
#include "mcp/session/intercepted.h"
#include "mcp/session/named.h"
#include "mcp/session/server_writes.h"

enum { ROUNDS_MAX = 100, ERROR_SCAN_MAX = 1024 };

static const char needs_input[] =
	"{\"isError\":true,\"content\":[{\"type\":\"text\",\"text\":\"Counterfoil: the tool "
	"asked for more input (input_required), and no client continued the call.\"}]}";

static void finish(struct mcp_call *call, enum sending sending, const char *failure)
{
	struct forward *forward = &call->request->forward;

	call->state = CALL_IN_FLOW;
	loop_timer_cancel(&call->timeout);
	forward->failure = forward->error = failure;
	forward->met_write = call->rpc.enclosing.met_write;
	forward->duration_us = env_monotonic_us(forward->env) - call->sent_us;
	forward->is_stopped = failure && call->rpc.is_stopped;
	forward->is_long_stopped = call->rpc.stop_us &&
				   forward->duration_us >= 2 * (call->rpc.stop_us - call->sent_us);
	if (call->rpc.retry_after_s > 0)
		forward->retry_after_s = call->rpc.retry_after_s;
	forward_done(forward, sending);
}

/* The TypeScript SDK also sends "invalid params" after the tool has run, if its result is invalid.
 */
static bool rejects_result(struct str error)
{
	struct str message = str_cut(SPAN_AT(error, "message"), ERROR_SCAN_MAX);

	return text_contains_any(message, "tools/call result|output validation|structured content");
}

static int error_status(struct editor *editor, struct str error)
{
	int64_t code = mcp_error_code(editor, error);

	if (code == RPC_SIGN_IN_REQUIRED)
		return MCP_STORED_SIGN_IN;
	if (code == RPC_PARSE_ERROR ||
	    (code >= RPC_INVALID_PARAMS && code <= RPC_INVALID_REQUEST) ||
	    (code >= RPC_UNSUPPORTED_VERSION && code <= RPC_HEADER_MISMATCH))
		return rejects_result(error) ? MCP_STORED_RPC_ERROR : MCP_STORED_REJECTION;
	return MCP_STORED_RPC_ERROR;
}

int mcp_response_status(struct editor *editor, const struct mcp_message *response,
			struct str *out_body)
{
	struct str type = SPAN_AT(response->result, "resultType");

	if (response->error.len) {
		*out_body = response->error;
		return span_opens(response->result, '{') ? MCP_STORED_UNCLEAR
							 : error_status(editor, response->error);
	}
	*out_body = response->result;
	if (span_is(type, "input_required"))
		*out_body = str_from(needs_input);
	else if (!span_is_object(*out_body) || mcp_is_extension_result(*out_body))
		return MCP_STORED_UNCLEAR;
	return str_equal(SPAN_AT(*out_body, "isError"), STR("true")) ? MCP_STORED_TOOL_ERROR
								     : MCP_STORED_RESULT;
}

bool mcp_forward_response(struct forward *forward, const struct mcp_rpc *rpc, int status,
			  struct str body)
{
	forward->status = status;
	forward->declared_length = (int64_t)body.len;
	buf_append_str(&forward->answer_headers, STR("Content-Type: application/json\r\n"));
	if (rpc->scope)
		buf_printf(&forward->answer_headers, MCP_SCOPE_HEADER "%lld\r\n",
			   (long long)rpc->scope);
	forward_head(forward);
	for (; body.len; body = str_from_index(body, CALL_PIECE_MAX)) {
		size_t len = body.len < CALL_PIECE_MAX ? body.len : CALL_PIECE_MAX;

		if (!forward_data(forward, str_of(body.at, len)))
			return false;
	}
	return true;
}

static void complete(struct mcp_call *call, int status, struct str body)
{
	call->response = editor_copy(&call->editor, body);
	if (mcp_forward_response(&call->request->forward, &call->rpc, status, body))
		finish(call, SENDING_ANSWERED, NULL);
	else
		finish(call, SENDING_UNCLEAR, "The gateway ran out of memory.");
}

void mcp_transport_expire(struct mcp_call *write)
{
	complete(write, MCP_STORED_NO_INPUT, str_from(needs_input));
}

static void on_no_input(struct loop_timer *timer)
{
	mcp_transport_expire(list_entry(timer, struct mcp_call, timeout));
}

static void await_input(struct mcp_call *write)
{
	write->state = CALL_ASKING;
	loop_timer_start(write->session->loop, &write->timeout, write->request->policy.timeout_ms);
	loop_soon(write->session->loop, &write->session->review);
}

/* Earlier rounds did arrive, so the operation keeps waiting for this one. */
static void round_not_sent(struct mcp_call *write, struct mcp_call *client)
{
	struct str error;

	await_input(write);
	if (!client)
		return;
	error = mcp_error(&client->editor, RPC_INTERNAL_ERROR,
			  "The input did not reach the server. Send it again.");
	if (mcp_call_respond(client, "error", error) && client->request)
		client->request->is_watched = false; /* its next call waits for the result */
	mcp_call_abandon(client);
}

static void on_done(struct mcp_rpc *rpc, enum sending sending, const struct mcp_message *response)
{
	struct mcp_call *write = list_entry(rpc, struct mcp_call, rpc), *client = rpc->call;
	struct str body;
	int status;

	write->request->forward.http_status = rpc->http_status;
	if (!response) {
		if (write->round && sending == SENDING_NEVER_LEFT)
			round_not_sent(write, client);
		else
			finish(write, sending, rpc->failure);
		return;
	}
	status = mcp_response_status(&write->editor, response, &body);
	if (body.at == needs_input && mcp_is_modern(&write->message) && write->round < ROUNDS_MAX) {
		await_input(write);
		mcp_continuation_ask(write, response->result);
		return;
	}
	if (status == MCP_STORED_SIGN_IN && write->round)
		status = MCP_STORED_RPC_ERROR; /* its earlier rounds did run */
	if (client && client != write && status != MCP_STORED_UNCLEAR)
		client->response = editor_copy(&client->editor, body);
	if (client && status != MCP_STORED_UNCLEAR)
		client->response_kind = response->error.len ? "error" : "result";
	complete(write, status, body);
}

void mcp_transport_send(struct mcp_call *write, struct mcp_call *client, struct str line)
{
	/* Rules need the outcome, so the server must not answer with the handle of an MCP task. */
	if (client->envelope && !client->envelope->is_signed)
		line = mcp_adapt_request(&client->editor, &(struct mcp_message){.text = line});
	write->state = CALL_SENT;
	loop_timer_cancel(&write->timeout);
	write->rpc = (struct mcp_rpc){
		.done = on_done,
		.call = client,
		.permit = write->request->forward.permit,
		.is_write = true,
		.operation = write->request->result.id,
		.is_stopped = client->is_stopped,
	};
	mcp_rpc_begin(client->session, &write->rpc, write->request->policy.timeout_ms);
	mcp_server_writes_begin(write);
	if (!client->is_stopped && !client->editor.has_failed)
		mcp_rpc_write(&write->rpc, line);
}

static void report_unsent(struct loop_task *task)
{
	const struct request *request = list_entry(task, struct forward, unstarted)->owner;

	finish(request->owner, SENDING_NEVER_LEFT, "The gateway ran out of memory.");
}

static void start(struct generation *generation, struct forward *forward)
{
	const struct request *request = forward->owner;
	struct mcp_call *call = request->owner;

	call->sent_us = env_monotonic_us(forward->env);
	loop_timer_init(&call->timeout, on_no_input);
	if (forward->marked.len)
		call->outgoing = span_put(&call->editor, call->outgoing,
					  SPAN_PATH("params", "arguments"), forward->body);
	if (forward->marked.len && call->editor.has_failed) {
		loop_task_init(&forward->unstarted, report_unsent);
		loop_soon(call->session->loop, &forward->unstarted);
		return;
	}
	mcp_transport_send(call, call, call->outgoing);
}

/* An error may come after the effect, which matters to the rules of an action. */
static bool leaves_doubt(const struct forward *forward, bool has_key)
{
	const struct action *action = forward->policy->action;

	if (forward->status == MCP_STORED_TOOL_ERROR)
		return ((action && action->errors == TOOL_ERRORS_UNKNOWN) ||
			(has_key &&
			 !(action && (action->unique.count || action->unique.is_per_content)))) &&
		       !forward->facts.names_failure;
	return forward->status == MCP_STORED_UNCLEAR ||
	       (forward->status == MCP_STORED_RPC_ERROR &&
		(action || has_key || policy_is_keyed(forward->policy)));
}

/* Applies the conditions with `rpc_error`, and returns whether they declare a failure. */
static bool classify_rpc_error(struct forward *forward)
{
	const struct action *action = forward->policy->action;
	struct str error = buf_str(&forward->answer_body);

	if (!action || forward->is_over ||
	    (forward->status != MCP_STORED_RPC_ERROR && forward->status != MCP_STORED_REJECTION))
		return false;
	forward->facts.is_unknown |=
		conditions_match_rpc_error(&action->response.unknown_when, error);
	if (!conditions_match_rpc_error(&action->response.failed_when, error))
		return false;
	forward->facts.has_failed = true;
	return true;
}

static bool is_declared_failure(const struct forward *forward)
{
	const struct action *action = forward->policy->action;

	return forward->facts.has_failed ||
	       (forward->status == MCP_STORED_TOOL_ERROR && action && action->has_errors &&
		action->errors == TOOL_ERRORS_FINAL);
}

static struct outcome_response describe_response(struct forward *forward)
{
	struct outcome_response response = {.status = 200, .was_uncertain = forward->was_uncertain};
	bool is_declared = classify_rpc_error(forward);
	bool is_denial = http_line_value(forward->headers, STR(MCP_NAMED_HEADER)).len &&
			 !forward->is_over && forward->status != MCP_STORED_UNCLEAR &&
			 denial_is_in_result(buf_str(&forward->answer_body));

	response.error = is_denial ? RESPONSE_DENIAL : RESPONSE_NO_ERROR;
	if (forward->status == MCP_STORED_SIGN_IN)
		response.rpc = RPC_NOT_SENT;
	else if (!is_declared && !is_denial &&
		 leaves_doubt(forward, mcp_named_lines_have_key(forward->headers)))
		response.rpc = RPC_UNKNOWN;
	else if (forward->status != MCP_STORED_RESULT)
		response.rpc = RPC_REJECTED;
	response.has_failed = is_declared_failure(forward);
	return response;
}

void mcp_classify(struct forward *forward)
{
	static const struct status_classes no_classes; /* the file's are for HTTP */
	const struct outcome_response response = describe_response(forward);
	const char *doubt = outcome_doubt(&no_classes, &response);

	forward->event = outcome_of_response(&no_classes, &response);
	forward->invites_retry = outcome_invites_retry(&no_classes, &response);
	forward->is_doubted = doubt && response.error;
	if (response.rpc == RPC_UNKNOWN)
		doubt = "The server's response does not say whether the tool ran.";
	if (!forward->failure)
		forward->failure = doubt;
}

/* The face does not stream, and sessions end their own calls at shutdown. */
const struct transport mcp_transport = {.start = start, .classify = mcp_classify};
