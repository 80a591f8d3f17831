/*
 * Each call travels from its owner's loop to the hub's, where the servers are, and back. The hub
 * ends every call by its timeout or at shutdown, so none has to be cancelled.
 */
#include "mcp/write/dispatch.h"

#include "config/mcp.h"
#include "core/text.h"
#include "gate/background/background.h"
#include "gate/message/problem.h"
#include "mcp/tools/tools.h"

#include <stdlib.h>

#define JSON_TYPE "Content-Type: application/json\r\n"
#define NEEDS_CLIENT                                                                               \
	"The tool needs input from its client, but an approved call is sent without a client, so " \
	"another approval will not help. "
#define NEEDS_CLIENT_REMEDY                                                                        \
	"If the tool asks for confirmation itself, remove `approval` from its action."

struct job {
	struct loop_post post;
	struct loop *home;
	struct mcp_hub *hub;
	struct editor editor;
	struct mcp_target target;
	struct str params;
	int64_t timeout_ms, began_us;
	void (*finish)(struct job *job); /* on the home loop */
	void *owner;

	struct mcp_rpc rpc;
	enum sending sending;
	int status;
	struct str body;
	const char *failure;
	bool lacks_server, needs_client;
};

static void arrive_home(struct loop_post *post)
{
	struct job *job = list_entry(post, struct job, post);

	job->finish(job);
	editor_fini(&job->editor);
	free(job);
}

static void go_home(struct job *job, enum sending sending, const char *failure)
{
	job->sending = sending;
	job->failure = failure ? editor_copy(&job->editor, str_from(failure)).at : NULL;
	job->post.run = arrive_home;
	loop_post(job->home, &job->post);
}

static void on_response(struct mcp_rpc *rpc, enum sending sending,
			const struct mcp_message *response)
{
	struct job *job = list_entry(rpc, struct job, rpc);

	if (response) {
		job->status = mcp_response_status(&job->editor, response, &job->body);
		job->body = editor_copy(&job->editor, job->body);
		job->needs_client = response->error.len
					    ? mcp_error_code(&job->editor, response->error) ==
						      RPC_MISSING_CAPABILITY
					    : span_is(SPAN_AT(response->result, "resultType"),
						      "input_required");
	}
	go_home(job, job->editor.has_failed ? SENDING_UNCLEAR : sending, rpc->failure);
}

static void arrive_at_hub(struct loop_post *post)
{
	struct job *job = list_entry(post, struct job, post);

	job->rpc.done = on_response;
	if (job->editor.has_failed) {
		go_home(job, SENDING_NEVER_LEFT, "The gateway could not prepare the call.");
	} else if (!mcp_hub_call(job->hub, &job->target, &job->rpc, job->params, job->timeout_ms)) {
		job->lacks_server = true;
		go_home(job, SENDING_NEVER_LEFT,
			"The MCP server is not attached for this account in the directory and "
			"environment of the call.");
	}
}

static struct mcp_dispatch *dispatch_of(struct gate *gate)
{
	return list_entry(atomic_load(&gate->tool_transport), struct mcp_dispatch, transport);
}

static struct job *job_new(struct generation *generation, const struct policy *policy, void *owner)
{
	struct job *job = calloc(1, sizeof(*job));

	if (!job)
		return NULL;
	job->home = generation->home->loop;
	job->hub = dispatch_of(generation_gate(generation))->hub;
	job->target.server =
		str_from_index(policy_upstream(policy)->name, strlen(SETTINGS_MCP_PREFIX));
	job->target.account = policy->account;
	job->owner = owner;
	job->began_us = env_monotonic_us(job->home->env);
	editor_init(&job->editor);
	return job;
}

static void job_start(struct job *job, struct str tool, struct str arguments)
{
	struct editor *editor = &job->editor;

	job->params = span_put(editor, STR(""), SPAN_PATH("name"), span_quote(editor, tool));
	job->params = span_put(editor, job->params, SPAN_PATH("arguments"), arguments);
	editor->has_failed |= !tool.len || !arguments.len;
	station_post(&job->hub->worker->station, &job->post, arrive_at_hub);
}

/* The model reads the response, and an operator the reason. The outcome stays as it is. */
static void explain_missing_client(struct job *job, struct forward *forward)
{
	const char *advice = NEEDS_CLIENT "Tell the user. " FOR_OPERATOR NEEDS_CLIENT_REMEDY;
	struct editor *editor = &job->editor;
	struct str body, message;

	if (job->status == MCP_STORED_TOOL_ERROR) {
		body = mcp_result_add_text(editor, job->body, str_from(advice));
	} else {
		message = span_text(editor, SPAN_AT(job->body, "message"));
		message = arena_printf(&editor->mem, "%.*s\nCounterfoil: %s", STR_ARG(message),
				       advice);
		body = message.at ? span_put(editor, job->body, SPAN_PATH("message"),
					     span_quote(editor, message))
				  : job->body;
	}
	if (!editor->has_failed)
		job->body = body;
	forward->failure = forward->why_failed = NEEDS_CLIENT NEEDS_CLIENT_REMEDY;
}

static void finish_write(struct job *job)
{
	struct forward *forward = job->owner;
	const struct policy *policy = forward->policy;

	forward->why_failed = NULL;
	if (job->needs_client && policy->action && policy->action->approval.is_declared)
		explain_missing_client(job, forward);
	forward->http_status = job->rpc.http_status;
	if (job->sending == SENDING_ANSWERED &&
	    !mcp_forward_response(forward, &job->rpc, job->status, job->body))
		job->sending = SENDING_UNCLEAR;
	if (job->failure)
		forward->failure = forward->error =
			arena_str(forward->mem, str_from(job->failure)).at;
	forward->lacks_server = job->lacks_server;
	forward->duration_us = env_monotonic_us(forward->env) - job->began_us;
	if (job->rpc.retry_after_s > 0)
		forward->retry_after_s = job->rpc.retry_after_s;
	forward_done(forward, job->sending);
}

static void fail_write(struct loop_task *task)
{
	struct forward *forward = list_entry(task, struct forward, unstarted);

	forward->failure = "The gateway is out of memory.";
	forward_done(forward, SENDING_NEVER_LEFT);
}

/* The tool is the stored one, which is what was approved, whatever the action names by now. */
static void start_write(struct generation *generation, struct forward *forward)
{
	struct job *job = job_new(generation, forward->policy, forward);
	struct str tool = STR("");

	if (!job) {
		loop_task_init(&forward->unstarted, fail_write);
		loop_soon(generation->home->loop, &forward->unstarted);
		return;
	}
	text_unescape_all(str_from_index(forward->target, job->target.server.len + 2),
			  &job->editor.mem, &tool);
	job->target.scope = mcp_scope_read(forward->headers);
	job->finish = finish_write;
	job->rpc.permit = forward->permit;
	job->rpc.is_write = true;
	job->rpc.operation = forward->id;
	job->timeout_ms = policy_timeout_ms(forward->policy);
	job_start(job, tool, forward->body);
}

static void finish_ask(struct job *job)
{
	struct ask *ask = job->owner;

	ask->had_no_turn = job->lacks_server;
	ask->retry_after_s = job->rpc.retry_after_s;
	buf_append_str(&ask->body, job->body);
	if (job->sending != SENDING_ANSWERED)
		ask_failed(ask, job->failure);
	else if (job->status != MCP_STORED_RESULT)
		ask_failed(ask, "the tool returned an error");
	else
		ask_answered(ask, job->status, STR(JSON_TYPE));
}

static void fail_ask(struct loop_task *task)
{
	ask_failed(list_entry(task, struct ask, unstarted), "the gateway is out of memory");
}

static void start_ask(struct ask *ask)
{
	struct job *job = job_new(ask->generation, ask->policy, ask);

	if (!job) {
		loop_task_init(&ask->unstarted, fail_ask);
		loop_soon(ask->generation->home->loop, &ask->unstarted);
		return;
	}
	job->target.scope = mcp_scope_read(ask->request.headers);
	job->finish = finish_ask;
	job->timeout_ms = ask->inquiry->timeout_ms;
	job_start(job, ask->inquiry->call, ask->arguments);
}

static bool is_attached(struct gate *gate, struct str server)
{
	struct mcp_dispatch *dispatch = dispatch_of(gate);
	bool is_found = false;

	pthread_mutex_lock(&dispatch->lock);
	for (size_t i = 0; i < dispatch->attached.count; i++)
		is_found |= str_equal(str_from(dispatch->attached.names[i]), server);
	pthread_mutex_unlock(&dispatch->lock);
	return is_found;
}

/* Publishes which servers are attached, for the background thread. */
static void sweep(struct loop_sweeper *sweeper, int64_t now_ms)
{
	struct mcp_dispatch *dispatch = list_entry(sweeper, struct mcp_dispatch, sweeper);
	struct mcp_attached *attached = &dispatch->attached;
	bool has_changed = false;
	size_t count = 0;

	pthread_mutex_lock(&dispatch->lock);
	list_for_each_entry (const struct mcp_session, session, &dispatch->hub->sessions, link) {
		if (session->kind != MCP_SERVER_ATTACHED || !session->is_ready ||
		    session->is_ended || count == MCP_ATTACHED_MAX)
			continue;
		has_changed |= count >= attached->count ||
			       strcmp(attached->names[count], session->hello.name) != 0;
		memcpy(attached->names[count++], session->hello.name, sizeof(session->hello.name));
	}
	attached->count = count;
	pthread_mutex_unlock(&dispatch->lock);
	if (has_changed && !dispatch->hub->worker->is_draining)
		background_poke(dispatch->hub->worker->gate);
}

static void start(struct loop_post *post)
{
	struct mcp_dispatch *dispatch = list_entry(post, struct mcp_dispatch, start);

	loop_add_sweeper(&dispatch->hub->worker->station.loop, &dispatch->sweeper);
}

void mcp_dispatch_init(struct mcp_dispatch *dispatch, struct mcp_hub *hub, struct gate *gate)
{
	dispatch->transport = (struct transport){.start = start_write,
						 .classify = mcp_classify,
						 .ask = start_ask,
						 .is_attached = is_attached};
	dispatch->hub = hub;
	dispatch->start.run = start;
	dispatch->sweeper.sweep = sweep;
	pthread_mutex_init(&dispatch->lock, NULL);
	atomic_store(&gate->tool_transport, &dispatch->transport);
}

void mcp_dispatch_start(struct mcp_dispatch *dispatch)
{
	loop_post(&dispatch->hub->worker->station.loop, &dispatch->start);
}
