/*
 * Presents the outcome of a write as a tool result. Programs read its _meta. Models see only its
 * content, so the text always says whether anything ran and what to do next.
 */
#include "base/shell_word.h"
#include "base/terminal.h"
#include "gate/flow/declared/own_error.h"
#include "gate/flow/declared/planned_send.h"
#include "gate/policy/tap.h"
#include "gate/report/declared_report.h"
#include "mcp/protocol/schema.h"
#include "mcp/session/intercepted.h"
#include "mcp/tools/tools.h"
#include "mcp/write/notice.h"
#include "mcp/write/quote.h"
#include "mcp/write/refusal_text.h"

enum { TEXT_MAX = 2 * MCP_MESSAGE_MAX };

static const char *outcome_text(const struct request_result *result)
{
	return outcome_name(result->outcome ? result->outcome : OUTCOME_REFUSED);
}

static struct str metadata(struct mcp_call *call, const struct request_result *result,
			   const char *id)
{
	const struct problem_kind *kind = problem_kind(result->problem.problem);
	struct json_writer json;
	struct buf out;

	json_begin_object(&json, &out, TEXT_MAX);
	json_pair(&json, "outcome", str_from(outcome_text(result)));
	if (result->has_operation) {
		json_pair(&json, "id", str_from(id));
		if (!call->request->is_reuse)
			json_pair(&json, "token", call->request->token);
		json_pair(&json, "state", str_from(operation_state_name(result->state)));
	}
	if (result->has_operation && planned_send_exists(call->request))
		json_put_boolean(&json, "will_send", true);
	if (result->problem.problem) {
		json_pair(&json, "problem", str_from(kind->slug));
		json_put_object(&json, "retry");
		json_pair(&json, "advice", str_from(advice_name(problem_advice(&result->problem))));
		json_put_integer(&json, "after", problem_retry_after(&result->problem));
		json_close_object(&json);
	}
	json_close_object(&json);
	return editor_take(&call->editor, &out);
}

void mcp_write_detail(struct buf *out, const char *label, struct str text)
{
	if (text.len)
		buf_printf(out, "\n%s: ", label);
	terminal_append(out, text); /* it may be an upstream's, and must begin no line */
}

struct str mcp_shown_answer(struct mcp_call *call, const struct store_answer *answer)
{
	struct unmarking_request origin = {0};

	if (!call->own || !answer->status)
		return answer->body;
	origin.settings = call->request->policy.settings;
	origin.upstream = call->request->policy.upstream;
	return mcp_http_result(&call->editor, call->request->generation, &origin, answer);
}

static struct str response_of(struct mcp_call *call, const struct request_result *result)
{
	const struct store_answer answer = {
		.status = result->status,
		.headers = result->headers,
		.body = result->body,
		.is_kept = result->problem.problem != PROBLEM_RESPONSE_NOT_RETAINED,
	};

	return mcp_shown_answer(call, &answer);
}

/* The error that left the operation open: of this attempt, or else the stored one. */
static struct store_answer last_error(const struct mcp_call *call)
{
	const struct forward *forward = &call->request->forward;
	struct store_answer answer = call->request->command.operation.answer;

	if (forward->status && forward->sending == SENDING_ANSWERED)
		answer = (struct store_answer){
			.status = forward->status,
			.headers = buf_str(&forward->answer_headers),
			.body = call->own ? buf_str(&forward->answer_body) : call->response,
			.is_kept = !forward->is_over,
		};
	return answer;
}

struct str mcp_result_error_advice(const struct mcp_call *call)
{
	const struct store_answer answer = last_error(call);

	return call->own ? STR("") : declared_error_advice(&answer, true, call->request->mem);
}

struct str mcp_quote_last_error(struct mcp_call *call)
{
	const struct store_answer answer = last_error(call);

	return mcp_quote_line(&call->editor, mcp_shown_answer(call, &answer));
}

void mcp_write_data_option(struct buf *out, const struct mcp_call *call)
{
	if (mcp_shown_data(call->session))
		buf_printf(out, " --data %s", SHELL_WORD(mcp_shown_data(call->session)));
}

/* What a probe, a lookup or a person found is no tool result, unless the person gave one. */
static bool is_finding(const struct mcp_call *call, const struct request_result *result)
{
	const struct request *request = call->request;

	return !call->own && result->status != MCP_STORED_RESULT &&
	       (result->status == TOOL_CALL_FOUND ||
		(request->role != AS_SENDER && request->command.operation.decider));
}

static bool needs_structured_content(const struct mcp_call *call,
				     const struct request_result *result)
{
	return !result->problem.problem && result->state == STATE_COMPLETED &&
	       call->tool_flags & TOOL_HAS_OUTPUT_SCHEMA && is_finding(call, result);
}

/* What the operation ended with, unless the tool result itself shows that. */
static void write_ending(struct buf *out, struct mcp_call *call,
			 const struct request_result *result)
{
	const struct store_operation *operation = &call->request->command.operation;
	struct editor *editor = &call->editor;

	if (is_finding(call, result))
		mcp_write_detail(out, "Found", mcp_quote(editor, result->body));
	mcp_write_detail(out, "Reason", operation->reason);
	mcp_write_detail(out, "Reference", operation->reference);
}

static void describe_replay(struct buf *out, struct mcp_call *call,
			    const struct request_result *result)
{
	const struct store_operation *operation = &call->request->command.operation;
	const char *consequence = ", so this one was not run.";
	const char *when = FORMAT_TIME(operation->created_ms);

	if (result->outcome == OUTCOME_REUSED) {
		buf_printf(out, "A write with the same business key exists");
		consequence =
			", so this call was not run, and any other arguments were not applied.";
	} else if (operation->is_asked && result->status) {
		buf_printf(out, "The call was approved and run, once");
		consequence = ".";
	} else if (call->request->decided.tolerated.len &&
		   (call->own || mcp_notice_is_for_model(call))) {
		buf_printf(out, "A call for the same write was already made at %s", when);
	} else {
		buf_printf(out, "An identical call was already made at %s", when);
	}
	buf_printf(out, " (state: %s)", operation_state_name(result->state));
	buf_printf(out, "%s", consequence);
	if (!is_finding(call, result))
		buf_printf(out, " This is that call's result.");
}

static void describe_end(struct buf *out, struct mcp_call *call,
			 const struct request_result *result)
{
	if (result->is_replay)
		describe_replay(out, call, result);
	else
		buf_printf(out, "Its state is %s.", operation_state_name(result->state));
	write_ending(out, call, result);
	if (needs_structured_content(call, result))
		buf_printf(out, "\nThe write succeeded, so do not repeat it. This is marked as an "
				"error only because the result is not known to fit the tool's "
				"outputSchema. The probe's found.body can give it that shape.");
	if (operation_is_open(result->state))
		buf_printf(out,
			   "\nThe upstream is still working. Follow it with " MCP_TOOL_STATUS ".");
}

void mcp_write_lock_holder(struct buf *out, const struct problem_facts *problem)
{
	if (problem->problem == PROBLEM_LOCK_HELD && problem->view) {
		mcp_write_detail(out, "Locked by", str_from(FORMAT_ID(&problem->view->holder)));
	}
}

static struct str describe(struct mcp_call *call, const struct request_result *result,
			   const char *id)
{
	struct buf out;

	if (result->problem.problem)
		return mcp_describe_refusal(call, *result, id);
	buf_init(&out, TEXT_MAX);
	buf_printf(&out, "Counterfoil: %s", outcome_text(result));
	if (result->has_operation)
		buf_printf(&out, " (operation %s)", id);
	buf_printf(&out, ". ");
	describe_end(&out, call, result);
	return editor_take(&call->editor, &out);
}

struct str mcp_result_add_text(struct editor *editor, struct str result, struct str text)
{
	struct str block = span_put(editor, STR("{\"type\":\"text\"}"), SPAN_PATH("text"),
				    span_quote(editor, text));

	return span_put(editor, result, SPAN_PATH("content"),
			span_push(editor, SPAN_AT(result, "content"), block));
}

struct str mcp_result_of(struct editor *editor, struct str value, bool is_error)
{
	struct str result = mcp_result_add_text(
		editor, is_error ? STR("{\"isError\":true}") : STR("{\"isError\":false}"), value);

	return span_put(editor, result, SPAN_PATH("structuredContent"), value);
}

bool mcp_result_respond(struct mcp_call *call, struct str result)
{
	if (mcp_is_modern(&call->message))
		result = span_put(&call->editor, result, SPAN_PATH("resultType"),
				  STR("\"complete\""));
	return mcp_call_respond(call, "result", result);
}

/* Clients reject a success that lacks the structured content which the tool promises. */
static bool is_plain_success(const struct mcp_call *call, const struct request_result *result)
{
	if (result->problem.problem)
		return false;
	return (result->outcome == OUTCOME_CREATED || result->outcome == OUTCOME_REPLAYED ||
		result->outcome == OUTCOME_REUSED) &&
	       result->state == STATE_COMPLETED && !(call->tool_flags & TOOL_HAS_OUTPUT_SCHEMA);
}

static bool needs_sign_in(const struct mcp_call *call, const struct request_result *result)
{
	return (result->outcome == OUTCOME_NOT_SENT || result->outcome == OUTCOME_QUEUED) &&
	       call->request && !call->own && last_error(call).status == MCP_STORED_SIGN_IN &&
	       last_error(call).body.len;
}

static bool send_with_metadata(struct mcp_call *call, const struct request_result *result,
			       struct str body)
{
	struct gate_tap *tap = call->session->hub->worker->gate->tap;

	if (tap && result->status == TOOL_CALL_FOUND && !result->problem.problem)
		tap->on_found_result(tap, &result->id, body);
	if (result->is_replay && !result->problem.problem)
		body = mcp_notice_mark_replay(call, body, result->body);
	return mcp_result_respond(call, span_put(&call->editor, body,
						 SPAN_PATH("_meta", "io.counterfoil/operation"),
						 metadata(call, result, FORMAT_ID(&result->id))));
}

/* The sender gets the server's own response, once the outcome is stored. */
static bool gets_own_response(const struct mcp_call *call, const struct request_result *result)
{
	return call->response_kind && !call->request->must_settle &&
	       (result->outcome == OUTCOME_UNKNOWN || result->outcome == OUTCOME_NOT_SENT);
}

/* A note about a write beneath the call has already said what its retry does. */
static bool send_own_response(struct mcp_call *call, const struct request_result *result)
{
	const char *advice = call->rpc.enclosing.problem ? NULL : own_error_advice(call->request);
	struct editor *editor = &call->editor;
	struct str response = call->response, message;

	if (strcmp(call->response_kind, "error") != 0)
		return send_with_metadata(
			call, result,
			advice ? mcp_result_add_text(editor, response, str_from(advice))
			       : response);
	if (advice) {
		message = arena_printf(&editor->mem, "%.*s\n%s",
				       STR_ARG(span_text(editor, SPAN_AT(response, "message"))),
				       advice);
		response = span_put(editor, response, SPAN_PATH("message"),
				    span_quote(editor, message));
	}
	return mcp_call_respond(call, "error", response);
}

/* The finding as structured content; empty unless it fits. It may be a whole tool result. */
static struct str structured_finding(struct mcp_call *call, struct str found)
{
	struct str schema = mcp_catalog_output_schema(call->session, call->tool);
	[[gnu::cleanup(editor_fini)]] struct editor scratch = EDITOR_EMPTY;

	if (SPAN_AT(found, "structuredContent").len)
		found = SPAN_AT(found, "structuredContent");
	if (!mcp_schema_accepts(span_parse(&scratch, schema), span_parse(&scratch, found)))
		found = STR("");
	return found;
}

/* A tool without an outputSchema may return structured content too, which programs read. */
static struct str plain_success(struct mcp_call *call, struct str found)
{
	struct str content = SPAN_AT(found, "structuredContent");

	content = content.len ? content : found;
	if (!str_starts_with(content, STR("{")))
		return STR("{}");
	return mcp_result_of(&call->editor, content, false);
}

/* The response of a call that was just sent and has ended says all that its description does. */
static struct str add_description(struct mcp_call *call, const struct request_result *result,
				  struct str body, const char *id)
{
	struct str text = describe(call, result, id);

	if (result->outcome == OUTCOME_CREATED && operation_is_terminal(result->state))
		return mcp_result_add_text(&call->editor, body, text);
	return mcp_notice_append(call, body, text);
}

bool mcp_result_send(struct mcp_call *call, const struct request_result *result)
{
	bool is_text = result->problem.problem || is_finding(call, result);
	struct editor *editor = &call->editor;
	struct str body = result->body, structured;

	if (call->is_closed)
		return false;
	if (call->http && call->rpc.unreachable)
		call->http->relayed.is_broken = result->outcome == OUTCOME_NOT_SENT;
	if (call->http && call->request && call->request->recover_phase && !result->problem.problem)
		call->http->relayed.status = 0; /* the result replaces the server's HTTP error */
	structured =
		needs_structured_content(call, result) ? structured_finding(call, body) : STR("");
	if (structured.len)
		return send_with_metadata(call, result, mcp_result_of(editor, structured, false));
	if (needs_sign_in(call, result))
		return mcp_call_respond(call, "error", last_error(call).body);
	if (gets_own_response(call, result))
		return send_own_response(call, result);
	if (call->own && call->request && call->request->relays_own_attempt)
		body = mcp_result_of(editor, response_of(call, result), true);
	else if (is_text)
		body = is_plain_success(call, result) ? plain_success(call, body)
						      : STR("{\"isError\":true}");
	else if (call->own)
		body = mcp_result_of(editor, response_of(call, result),
				     result->state != STATE_COMPLETED &&
					     result->state != STATE_RUNNING);
	else if (result->status == MCP_STORED_REJECTION || result->status == MCP_STORED_RPC_ERROR)
		return mcp_call_respond(call, "error", body);
	else if (call->envelope && mcp_is_extension_result(body))
		return mcp_call_respond(call, "result", body);
	else
		return send_with_metadata(call, result, body);
	return send_with_metadata(call, result,
				  add_description(call, result, body, FORMAT_ID(&result->id)));
}
