/* Passes a request that only reads to its upstream. Nothing is stored. */
#include "gate/caller/caller.h"
#include "gate/upstream/transport.h"
#include "mcp/tools/tools.h"

struct reader {
	struct mcp_call *call;
	struct generation *generation;
	struct policy policy;
	struct forward forward;
	struct buf lines;
	struct loop_task stop;
};

static struct str result_of(struct reader *reader)
{
	const struct forward *forward = &reader->forward;
	struct editor *editor = &reader->call->editor;
	const struct store_answer answer = {
		.status = forward->status,
		.is_kept = !forward->is_over,
		.headers = buf_str(&forward->answer_headers),
		.body = buf_str(&forward->answer_body),
	};
	const struct unmarking_request origin = {
		reader->policy.settings, reader->policy.upstream,
		str_of(forward->target.at, str_find(forward->target, '?')), forward->body};
	struct str result = STR("{\"isError\":true}");

	if (forward->sending != SENDING_ANSWERED && !forward->is_over) {
		result = mcp_result_add_text(
			editor, result, STR("Counterfoil: the read failed, and is safe to retry."));
		return forward->failure
			       ? mcp_result_add_text(editor, result, str_from(forward->failure))
			       : result;
	}
	result =
		mcp_result_of(editor, mcp_http_result(editor, reader->generation, &origin, &answer),
			      forward->status >= 400 || forward->is_over);
	if (forward->is_over)
		result = mcp_result_add_text(editor, result,
					     STR("Counterfoil: the body exceeds "
						 "limits.max_response. Request less data."));
	return result;
}

static void on_done(struct forward *forward)
{
	struct reader *reader = forward->owner;
	struct generation *generation = reader->generation;

	loop_task_cancel(&reader->stop);
	reader->call->on_gone = NULL;
	mcp_result_respond(reader->call, result_of(reader));
	forward_fini(forward);
	buf_fini(&reader->lines);
	mcp_call_free(reader->call);
	generation_drop(generation);
}

static void stop(struct loop_task *task)
{
	forward_abandon(&list_entry(task, struct reader, stop)->forward);
}

static void stop_soon(struct mcp_call *call)
{
	struct reader *reader = call->tool_state;

	loop_soon(call->session->loop, &reader->stop);
}

static bool on_overflow(struct forward *forward, struct str piece)
{
	stop_soon(((struct reader *)forward->owner)->call);
	return true;
}

void mcp_read_begin(struct mcp_call *call)
{
	struct reader *reader = arena_zalloc(&call->request_mem, sizeof(*reader));
	const struct mcp_request *request = call->own;
	const struct action *action = request->policy.action;
	uint64_t account = fair_account(call->caller.account);

	if (!reader || (action && !caller_may_call(&call->caller, action->name))) {
		mcp_tools_refuse(call, reader ? PROBLEM_ACTION_FORBIDDEN : PROBLEM_OVERLOADED,
				 NULL);
		return;
	}
	if (!memory_admit(&call->session->hub->worker->gate->memory, &call->request_mem, account)) {
		mcp_tools_refuse(call, PROBLEM_OVERLOADED, MEMORY_EXHAUSTED);
		return;
	}
	reader->call = call;
	reader->generation = mcp_generation(call->session);
	generation_hold(reader->generation);
	reader->policy = request->policy;
	reader->policy.action = NULL;
	reader->policy.downstream_key = (struct rule_downstream_key){0};
	loop_task_init(&reader->stop, stop);
	buf_init(&reader->lines, FORWARD_LINES_MAX);
	mcp_request_lines(call, &reader->lines);
	reader->forward = (struct forward){
		.policy = &reader->policy,
		.method = request->head.method,
		.target = request->head.target,
		.headers = buf_str(&reader->lines),
		.are_headers_spoiled = reader->lines.is_spoiled,
		.body = request->body,
		.has_body = request->has_body,
		.mem = &call->request_mem,
		.env = call->session->loop->env,
		.account = account,
		.owner = reader,
		.done = on_done,
		.overflow = on_overflow,
	};
	call->tool_state = reader;
	call->on_gone = stop_soon;
	forward_start(reader->generation, &reader->forward);
}
