/* Takes a tool call that writes through the request flow. */
#include "mcp/tools/tools.h"

#include "core/path_mask.h"
#include "gate/flow/confirm/confirm.h"
#include "gate/view/summary.h"
#include "mcp/session/intercepted.h"
#include "mcp/session/named.h"
#include "mcp/session/server_writes.h"
#include "net/receipt.h"

#include <ctype.h>

enum { FIXED_MEMORY = 256 * 1024 };

static void report_delivery(struct loop_task *task)
{
	const struct mcp_call *call = list_entry(task, struct mcp_call, finish);

	flow_delivered(call->request, call->delivery);
}

static void on_written(struct loop_post *post)
{
	report_delivery(&list_entry(post, struct mcp_call, written)->finish);
}

/* The last round of a continuation waits like a retry, but it is the first to see the result. */
static bool send_result(struct mcp_call *call)
{
	struct request_result result = call->request->result;

	if (result.outcome == OUTCOME_RUNNING)
		mcp_continuation_meet(call);
	if (call->has_continued && call->response.len &&
	    (result.is_replay ||
	     (request_has_business_key(call->request) && result.outcome == OUTCOME_CREATED))) {
		result.outcome = OUTCOME_CREATED;
		result.problem.problem = PROBLEM_NONE;
		result.body = call->response;
	}
	return mcp_result_send(call, &result);
}

static void on_wait(struct request *request)
{
	const struct mcp_call *call = request->owner;

	loop_soon(request->loop, &call->session->review); /* the operation may await input */
}

/* Over HTTP these outcomes may come with a status document or the upstream's error instead. */
static enum problem problem_of(enum outcome outcome)
{
	switch (outcome) {
	case OUTCOME_QUEUED:
		return PROBLEM_OPERATION_QUEUED;
	case OUTCOME_AWAITING_APPROVAL:
		return PROBLEM_APPROVAL_PENDING;
	case OUTCOME_NOT_SENT:
		return PROBLEM_NOT_SENT;
	case OUTCOME_UNKNOWN:
		return PROBLEM_OUTCOME_UNKNOWN;
	default:
		return PROBLEM_NONE;
	}
}

/*
 * An account's calls to an intercepted server may carry different credentials. An idempotency key
 * or an operation id finds an operation of any of them, but must not reveal its response.
 */
static void hide_foreign_result(struct mcp_call *call)
{
	struct request *request = call->request;
	struct store_operation *operation = &request->command.operation;
	int64_t scope = mcp_scope_read(operation->answer.headers);

	if (!scope || scope == mcp_call_scope(call) || request->role == AS_SENDER ||
	    call->answers_round)
		return;
	operation->answer = (struct store_answer){0};
	operation->reference = request->result.body = STR("");
	if (!request->result.is_replay)
		return;
	request->result.is_replay = false;
	mcp_write_refuse(
		request, PROBLEM_CREDENTIAL_CHANGED,
		"It has already run with another credential, so its result is not shown. "
		"Check the server, and use a new idempotency key only if it must run again.");
}

static void complete_result(struct mcp_call *call)
{
	struct request *request = call->request;
	struct request_result *result = &request->result;

	if (!result->problem.problem)
		result->problem.problem = problem_of(result->outcome);
	if (result->outcome == OUTCOME_CREATED && request->role == AS_SENDER && !call->own) {
		result->problem.problem = PROBLEM_NONE; /* in full, even if too large to store */
		result->body = call->response;
	}
	if (result->problem.problem)
		metrics_add(&request->worker->metrics.problems[result->problem.problem], 1);
}

static void answer(struct request *request)
{
	struct mcp_call *call = request->owner;
	bool awaits_write;

	/* Only its scope tells who used an idempotency key under version 1. */
	if (!request_has_business_key(request) &&
	    !(header_digests_flags(request->command.operation.header_digests) & HEADERS_SECTIONS))
		hide_foreign_result(call);
	/* The server's HTTP error, such as a 429, is outdated once the write has left its queue. */
	if (call->http && request->role == AS_SUBMITTER && request->is_dispatched &&
	    request->result.state != STATE_QUEUED)
		call->http->relayed.status = 0;
	if (call->has_continued && request->result.outcome == OUTCOME_RUNNING)
		confirm_note_left(request, !mcp_call_is_abandoned(call));
	complete_result(call);
	mcp_report_declared(call);
	/* Another thread writes the response, and a crash before that must leave no note of it. */
	awaits_write = call->http && confirm_has_note(request);
	if (awaits_write)
		call->http->written = &call->written;
	call->delivery = send_result(call) || call->was_asked ? DELIVERY_DONE : DELIVERY_FAILED;
	if (call->http) /* a further round responds */
		call->http->written = NULL;
	if (call->http || !awaits_write)
		loop_soon(request->loop, &call->finish);
}

void mcp_write_stop_waiting(struct mcp_call *call)
{
	struct request_result result = call->request->result;

	result.outcome = call->request->step == STEP_FIND_OUT ? OUTCOME_UNKNOWN : OUTCOME_RUNNING;
	result.problem = (struct problem_facts){.problem = result.outcome == OUTCOME_UNKNOWN
								   ? PROBLEM_OUTCOME_UNKNOWN
								   : PROBLEM_OPERATION_RUNNING,
						.after_s = -1};
	if (mcp_result_send(call, &result) && result.outcome == OUTCOME_RUNNING)
		confirm_note_left(call->request, true);
	flow_gone(call->request);
}

/* The flow limits only the wait for another call's write. This ends the wait for our own. */
static void on_wait_over(struct loop_timer *timer)
{
	mcp_write_stop_waiting(list_entry(timer, struct mcp_call, wait));
}

static void before_step(struct request *request)
{
	struct mcp_call *call = request->owner;
	enum step step = request->step;

	if (step == STEP_SEND || step == STEP_LOOKUP ||
	    (step == STEP_FIND_OUT &&
	     !(policy_is_declared_write(&request->policy) && request->wait_until_ms))) {
		int64_t ms = request->input.wait_ms -
			     (env_monotonic_us(request->loop->env) - call->began_us) / 1000;

		loop_timer_start(request->loop, &call->wait, ms > 0 ? ms : 0);
	} else if (step != STEP_SETTLE) {
		loop_timer_cancel(&call->wait);
	}
	mcp_report_step(call);
	if (step == STEP_SEND)
		mcp_report_claim(call);
	if (step == STEP_CLAIM && !str_equal(request->token, request->input.token))
		mcp_write_set_key(call, request->token);
}

/* A path may contain a line break. */
static void write_directory(struct str path, struct buf *out)
{
	if (!path.len)
		return;
	buf_append_str(out, STR(SENDER_DIRECTORY_HEADER ": "));
	for (size_t i = 0; i < path.len; i++)
		buf_printf(out, iscntrl((unsigned char)path.at[i]) ? "%%%02X" : "%c", path.at[i]);
	buf_append_str(out, STR("\r\n"));
}

static void write_lines(const struct request *request, struct buf *out)
{
	const struct mcp_call *call = request->owner;

	out->is_spoiled |= call->editor.has_failed;
	if (!call->own) {
		buf_append_str(out, STR("Content-Type: application/json\r\n"));
		buf_printf(out, MCP_SCOPE_HEADER "%lld\r\n", (long long)mcp_sender_scope(call));
		write_directory(request->input.sender.own_directory, out);
		if (policy_reads_body_errors(&request->policy))
			buf_append_str(out, STR(MCP_NAMED_HEADER ": 1\r\n"));
		return;
	}
	mcp_request_lines(call, out);
	http_write_field(out, STR("X-Request-Id"), request->input.request_id);
	if (!policy_token_in_body(&request->policy))
		http_write_field(out, request->policy.settings->tokens.header, request->token);
}

static void start_check(const struct request *request, struct credential_check *check)
{
	mcp_request_check(request->owner, check);
}

static void log_call(const struct request *request, struct log_line *line)
{
	log_begin(line, request->loop->log, LOG_INFO, "request");
	log_str(line, "method", request->input.method);
	path_mask_log(line, request->input.target);
}

static void log_traffic(const struct request *request, struct log_line *line)
{
	log_str(line, "request_id", request->input.request_id);
	log_int(line, "bytes_in", (int64_t)request->input.body.len);
	log_int(line, "duration_us",
		env_monotonic_us(request->loop->env) - request->input.began_us);
}

static void release(struct request *request)
{
	struct mcp_call *call = request->owner;

	list_remove(&call->write_link);
	mcp_call_free(call);
}

bool mcp_call_is_abandoned(const struct mcp_call *call)
{
	if (call->is_closed || !call->http)
		return call->is_closed;
	return call->may_be_abandoned ||
	       (call->envelope && receipt_poll_left(call->http->exchange));
}

static bool has_left(const struct request *request)
{
	return mcp_call_is_abandoned(request->owner);
}

static bool has_open_write(const struct request *request)
{
	return mcp_server_writes_tell(request->owner);
}

static const struct face face = {
	.before_step = before_step,
	.collect = flow_wake_soon,
	.check = start_check,
	.write_lines = write_lines,
	.on_wait = on_wait,
	.has_left = has_left,
	.has_open_write = has_open_write,
	.review = mcp_report_review,
	.answer = answer,
	.log_begin = log_call,
	.log_traffic = log_traffic,
	.release = release,
};

/* An action that declares fields decides for itself which of them are shown. */
static void summarise(struct mcp_call *call)
{
	const struct action *action = call->request->policy.action;
	struct request_input *input = &call->request->input;

	if (!call->own && !(action && action->field_count) &&
	    call->request->policy.settings->preview.requests)
		input->summary = summary_of_json(input->body, &call->editor.mem);
}

void mcp_write_begin(struct mcp_call *call)
{
	struct mcp_hub *hub = call->session->hub;
	const struct settings *settings = mcp_settings(call->session);
	struct str params = call->message.params;

	if (mcp_is_given(SPAN_AT(params, "task"))) {
		mcp_call_reject(call, RPC_INVALID_PARAMS,
				"Counterfoil does not support the MCP protocol's tasks.");
		return;
	}
	arena_init(&call->request_mem, settings->limits.request_memory +
					       policy_largest_response(settings) + FIXED_MEMORY);
	call->request = flow_new(hub->worker, mcp_generation(call->session), NULL, &face, call,
				 &call->request_mem);
	if (!call->request) {
		mcp_call_reject(call, RPC_INTERNAL_ERROR, "The gateway is out of memory.");
		return;
	}
	call->state = CALL_IN_FLOW;
	call->request->is_gone = call->is_closed;
	list_append(&hub->writes, &call->write_link);
	loop_timer_init(&call->wait, on_wait_over);
	loop_task_init(&call->finish, report_delivery);
	call->written.run = on_written;
	mcp_write_read(call);
	summarise(call);
	mcp_report_begin(call);
	flow_begin(call->request);
}
