/*
 * Attributes a wrapped server's HTTP writes to its tool calls (see call_trace.h).
 *
 * A request does not say which call caused it. So it is attributed only while the server works on
 * one write call. A write between calls may belong to any earlier one, and puts them all in doubt.
 */
#include "gate/version_1/call_trace.h"

#include "gate/flow/version_1/task.h"
#include "gate/interception.h"
#include "gate/tunnel.h"
#include "net/receipt.h"
#include "store/logic/version_1/task.h"

#include <stdlib.h>

enum { KEPT_MAX = 256, MADE_MAX = 1024 };

enum effect {
	EFFECT_NONE,
	EFFECT_REPLAYABLE, /* the task remembers it */
	EFFECT_OTHER,
};

static enum effect effect_of(const struct traced_write *write);

/* A server that still waits for a write will carry on with the call that it has answered. */
bool call_trace_allows_retry(const struct call_trace *trace, int64_t now_ms)
{
	list_for_each_entry (const struct traced_write, write, &trace->open, link) {
		enum operation_state state = write->request->result.state;

		if (!receipt_has_left(write->request->owner) ||
		    (state != STATE_RUNNING && state != STATE_UNKNOWN) ||
		    effect_of(write) == EFFECT_OTHER)
			return false;
	}
	return !trace->is_unproven && now_ms < trace->until_ms && trace->is_last_lost;
}

bool call_trace_is_undecided(const struct call_trace *trace)
{
	list_for_each_entry (const struct traced_write, write, &trace->open, link) {
		const struct request *request = write->request;
		const struct store_task *task = request->input.repeat.task;

		if (request->result.state != STATE_UNKNOWN && !(task && task->is_declared))
			return true;
	}
	return false;
}

/* Traces */

struct call_trace *call_trace_new(const struct operation_id *id, struct str account,
				  const struct call_trace *retried)
{
	struct call_trace *trace = malloc(sizeof(*trace));

	if (!trace)
		return NULL;
	*trace = (struct call_trace){.holders = 1, .id = *id, .until_ms = INT64_MAX};
	list_init(&trace->link);
	list_init(&trace->open);
	buf_init(&trace->made, MADE_MAX * sizeof(*id));
	operation_id_write(id, trace->id_text);
	trace->task = task_run_of(TASK_OF_CALL, account, str_from(trace->id_text),
				  str_from(trace->id_text));
	if (!call_routes_init(&trace->routes, retried ? &retried->routes : NULL)) {
		call_trace_drop(trace);
		return NULL;
	}
	if (!retried)
		return trace;
	trace->is_retry = true;
	trace->task.task = retried->task.task;
	trace->confirmed_ms = retried->confirmed_ms;
	trace->has_effect = retried->has_effect;
	trace->until_ms = retried->until_ms;
	if (retried->made.len)
		buf_append_str(&trace->made, buf_str(&retried->made));
	return trace;
}

void call_trace_drop(struct call_trace *trace)
{
	if (!trace || --trace->holders)
		return;
	list_remove(&trace->link);
	buf_fini(&trace->made);
	call_routes_fini(&trace->routes);
	free(trace);
}

static void doubt_calls(struct traced_server *server)
{
	list_for_each_entry (struct call_trace, trace, &server->calls, link)
		trace->is_unproven = true;
}

void call_trace_enter(struct call_trace *trace, struct traced_server *server, int64_t now_ms)
{
	bool is_alone = list_is_empty(&server->calls) && now_ms >= server->busy_until_ms;

	trace->is_unproven |=
		server->has_websocket || (trace->server && trace->server != server->id);
	trace->server = server->id;
	trace->scope = server->scope;
	list_append(&server->calls, &trace->link);
	if (!is_alone)
		doubt_calls(server);
}

static void show(struct call_trace *trace, const struct request *request)
{
	const struct operation_id *id = &request->result.id;

	for (size_t i = 0; i < trace->shown_count; i++) {
		if (operation_id_equal(&trace->shown[i], id))
			return;
	}
	if (request->result.has_operation && trace->shown_count < CALL_WRITES_MAX)
		trace->shown[trace->shown_count++] = *id;
}

struct str call_trace_writes(struct call_trace *trace, struct arena *mem)
{
	list_for_each_entry (struct traced_write, write, &trace->open, link)
		show(trace, write->request);
	return call_writes_encode(trace->shown, trace->shown_count, mem);
}

void call_traces_keep(struct call_traces *traces, struct call_trace *trace)
{
	struct call_trace *oldest;

	trace->holders++;
	list_append(&traces->kept, &trace->link);
	if (++traces->kept_count <= KEPT_MAX)
		return;
	oldest = list_entry(traces->kept.next, struct call_trace, link);
	traces->kept_count--;
	list_remove(&oldest->link);
	call_trace_drop(oldest);
}

struct call_trace *call_traces_find(struct call_traces *traces, const struct operation_id *id)
{
	list_for_each_entry (struct call_trace, trace, &traces->kept, link) {
		if (operation_id_equal(&trace->id, id))
			return trace;
	}
	return NULL;
}

static struct traced_server *find_server(struct call_traces *traces, uint64_t id)
{
	list_for_each_entry (struct traced_server, server, &traces->servers, link) {
		if (server->id == id)
			return server;
	}
	return NULL;
}

void call_traces_doubt(struct call_traces *traces, uint64_t id)
{
	struct traced_server *server = find_server(traces, id);

	if (server && !list_is_empty(&server->calls)) {
		doubt_calls(server);
		return;
	}
	list_for_each_entry (struct call_trace, trace, &traces->kept, link) {
		trace->is_unproven |= trace->server == id;
	}
}

/* A DELETE from outside the call is not in its task, so the store would replay what it removed. */
static void doubt_creations(const struct traced_server *sender, const struct exchange *exchange)
{
	if (!str_equal(exchange->request.method, STR("DELETE")))
		return;
	list_for_each_entry (struct call_trace, trace, &interception_of(exchange)->traces->kept,
			     link) {
		if (sender && trace->scope == sender->scope)
			trace->is_unproven |= trace->has_effect || !list_is_empty(&trace->open);
		else if (!trace->is_unproven)
			trace->is_unproven = call_routes_has_effect_at(&trace->routes, exchange);
	}
}

/* Requests */

/* NULL unless an attached server opened the connection. */
static struct traced_server *sender_of(const struct interception *run)
{
	return run && run->server ? find_server(run->traces, run->server) : NULL;
}

void traced_pass(const struct exchange *exchange)
{
	const struct interception *interception = interception_of(exchange);
	struct traced_server *server = sender_of(interception);

	if (!interception)
		return;
	if (interception->server)
		call_traces_doubt(interception->traces, interception->server);
	if (server && tunnel_is_requested(&exchange->request))
		server->has_websocket = true;
	doubt_creations(server, exchange);
}

bool traced_pass_as_read(const struct exchange *exchange)
{
	struct traced_server *server = sender_of(interception_of(exchange));

	if (!server || !str_equal(exchange->request.method, STR("POST")) ||
	    exchange->loop->now_ms < server->busy_until_ms || !server->only_reads(server))
		return false;
	traced_pass(exchange);
	return true;
}

static void join_task(struct call_trace *trace, struct request *request)
{
	const struct repeat_facts it = call_routes_facts(&trace->routes, request->owner);

	request->input.tasks[TASK_OF_CALL] = trace->task;
	if (!request_task_hold_path(request, &it))
		trace->is_unproven |= !call_routes_add(&trace->routes, request->owner);
}

/* Any of the writes may be the retry's, which must not run without its task. */
static void join_retry(struct traced_server *server, struct request *request)
{
	list_for_each_entry (struct call_trace, trace, &server->calls, link) {
		trace->routes.is_unordered = true;
		if (trace->is_retry)
			join_task(trace, request);
	}
}

static void attribute(struct traced_write *write, struct call_trace *trace)
{
	struct request *request = write->request;
	struct request_input *input = &request->input;
	const struct str step = arena_str(request->mem, str_from(trace->id_text));

	write->trace = trace;
	write->number = ++trace->count;
	trace->holders++;
	trace->is_last_lost = true; /* until the server gets a result */
	trace->last_status = 0;
	trace->obstacle = CALL_UNOBSTRUCTED;
	trace->routes.is_unordered |= !list_is_empty(&trace->open);
	list_append(&trace->open, &write->link);
	join_task(trace, request);
	input->confirmed_ms = trace->confirmed_ms;
	if (!input->task_step.len && step.at)
		input->task_step = step;
}

void traced_write_begin(struct traced_write *write, struct request *request)
{
	const struct interception *interception = interception_of(request->owner);
	struct traced_server *server = sender_of(interception);

	*write = (struct traced_write){.request = request};
	list_init(&write->link);
	doubt_creations(server, request->owner);
	if (server && server->calls.next != server->calls.previous)
		join_retry(server, request);
	else if (server && !list_is_empty(&server->calls))
		attribute(write, list_entry(server->calls.next, struct call_trace, link));
	else if (interception->server)
		call_traces_doubt(interception->traces, interception->server);
}

void traced_write_claim(struct traced_write *write)
{
	const struct request *request = write->request;
	struct call_trace *trace = write->trace;
	int64_t until_ms;

	if (!trace)
		return;
	until_ms = time_add(request->loop->now_ms, request->policy.retention_ms / 2);
	if (until_ms < trace->until_ms)
		trace->until_ms = until_ms;
	buf_append(&trace->made, &request->result.id, sizeof(request->result.id));
}

/* An operation that it only met, such as another task's, is not in the memory of its own task. */
static bool is_made(const struct call_trace *trace, const struct operation_id *id)
{
	for (size_t at = 0; at + sizeof(*id) <= trace->made.len; at += sizeof(*id)) {
		if (memcmp(trace->made.at + at, id, sizeof(*id)) == 0)
			return true;
	}
	return false;
}

static bool has_not_executed(const struct request *request)
{
	const struct store_operation *operation = &request->command.operation;
	const struct request_result *result = &request->result;

	if (!result->has_operation)
		return !request->is_claimed;
	if (result->state == STATE_FAILED)
		return operation->decided_by.len ||
		       !(outcome_is_inconclusive(result->status) ||
			 outcome_is_inconclusive(request->forward.status) ||
			 outcome_is_inconclusive(operation->answer.status));
	return result->state == STATE_CANCELLED ||
	       (result->state == STATE_QUEUED && !request->is_dispatched && !request->is_maker &&
		!operation->is_dispatched);
}

/* A settlement does not return the operation. */
static bool has_created(const struct request *request)
{
	const struct store_command *command = &request->command;

	if (command->kind != STORE_SETTLE)
		return task_remembers(TASK_OF_CALL, &command->operation);
	return command->move.task_memory == TASK_CREATION || request->is_found ||
	       request->forward.was_uncertain;
}

static enum effect effect_of(const struct traced_write *write)
{
	const struct request *request = write->request;
	const struct store_task *task = request->input.repeat.task;

	if (has_not_executed(request))
		return EFFECT_NONE;
	if (!task || !task->may_create || request->input.observes_repeats ||
	    !is_made(write->trace, &request->result.id))
		return EFFECT_OTHER;
	/* A task forgets a failed write, even if a status such as 499 leaves it in doubt. */
	if (request->result.state == STATE_FAILED)
		return EFFECT_OTHER;
	return request->result.state != STATE_COMPLETED || has_created(request) ? EFFECT_REPLAYABLE
										: EFFECT_OTHER;
}

/* A client may stop reading a large response or a stream wherever it likes. */
static bool is_lost(const struct request *request)
{
	const struct request_result *result = &request->result;

	return result->problem.problem || result->state == STATE_UNKNOWN || result->status >= 400 ||
	       (!request->is_piped && receipt_has_left(request->owner));
}

/* Only a confirmation gets such a write sent, so the call must be held to offer one. */
static bool is_held(const struct request *request)
{
	return request->result.problem.problem == PROBLEM_POSSIBLE_REPEAT;
}

static void note_last(struct call_trace *trace, const struct request *request, enum effect effect)
{
	const struct request_result *result = &request->result;

	trace->is_last_lost = effect == EFFECT_NONE || is_lost(request);
	trace->last_status = result->problem.problem ? problem_kind(result->problem.problem)->status
						     : result->status;
	trace->obstacle_id = result->id;
	if (is_held(request))
		trace->obstacle = CALL_WRITE_HELD;
	else if (result->has_operation && result->state == STATE_UNKNOWN)
		trace->obstacle = CALL_WRITE_UNKNOWN;
}

void traced_write_end(struct traced_write *write)
{
	const struct request *request = write->request;
	struct call_trace *trace = write->trace;
	enum effect effect;

	if (!trace)
		return;
	effect = effect_of(write);
	trace->is_unproven |= effect == EFFECT_OTHER || is_held(request);
	trace->has_effect |= effect != EFFECT_NONE;
	if (effect == EFFECT_NONE)
		call_routes_discount(&trace->routes, request->owner);
	if (write->number == trace->count)
		note_last(trace, request, effect);
	if (!is_held(request))
		show(trace, request);
	list_remove(&write->link);
	write->trace = NULL;
	call_trace_drop(trace);
}
