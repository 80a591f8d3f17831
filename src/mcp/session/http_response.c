/*
 * Carries a request to the hub's loop and its response back. The response is JSON unless another
 * message precedes it; then it is an event stream. Posts between two loops keep their order.
 *
 * An intercepted request shares that loop. Its response is written at once, because a client that
 * left before the next turn would count as having the result.
 */
#include "gate/caller/access.h"
#include "gate/caller/caller_jwt.h"
#include "gate/http/request_line.h"
#include "mcp/protocol/headers.h"
#include "mcp/session/intercepted.h"

#include <stdlib.h>

enum {
	HEADERS_MAX = 128 * 1024,
	BODY_MAX = 2 * MCP_MESSAGE_MAX,
	KEEP_ALIVE_MS = 15000,
};

struct event {
	struct loop_post post;
	struct mcp_http *http;
	size_t len;
	char line[];
};

static struct loop *hub_loop(const struct mcp_http *http)
{
	return &http->worker->gate->mcp->worker->station.loop;
}

static void release(struct mcp_http *http)
{
	struct generation *generation = http->generation;

	if (--http->references)
		return;
	if (http->written)
		loop_post(hub_loop(http), http->written);
	loop_timer_cancel(&http->keep_alive);
	buf_fini(&http->headers);
	buf_fini(&http->relayed.headers);
	buf_fini(&http->relayed.body);
	buf_fini(&http->body);
	(void)mcp_charge_set(&http->charge, 0, false);
	exchange_release(http->exchange);
	generation_drop(generation);
}

static void on_gone_noted(struct loop_post *post)
{
	release(list_entry(post, struct mcp_http, gone));
}

static void note_gone(struct loop_post *post)
{
	struct mcp_http *http = list_entry(post, struct mcp_http, gone);

	if (http->call)
		mcp_call_abandon(http->call);
	else if (http->listens_to)
		mcp_http_end(http);
	post->run = on_gone_noted;
	loop_post(http->exchange->loop, post);
}

static void on_gone(struct exchange *exchange)
{
	struct mcp_http *http = exchange->owner;

	if (!http->is_handed_over || atomic_exchange(&http->is_gone, true))
		return;
	http->references++;
	http->gone.run = note_gone;
	loop_post(hub_loop(http), &http->gone);
}

static void disconnect(struct mcp_http *http)
{
	exchange_abort(http->exchange);
	on_gone(http->exchange);
}

static struct str response_headers(struct mcp_http *http, struct str content)
{
	buf_append_str(&http->headers, STR("Cache-Control: no-store\r\n"));
	buf_append_str(&http->headers, content);
	return buf_str(&http->headers);
}

static void add_session_id(struct mcp_http *http)
{
	if (http->new_session_id[0])
		http_write_field(&http->headers, STR(MCP_HEADER_SESSION),
				 str_from(http->new_session_id));
}

/* Charges `bytes` more than the backlog. Only a client that is behind can be refused. */
static bool charge_output(struct mcp_http *http, size_t bytes)
{
	http->charge.budget = &http->worker->gate->memory;
	http->charge.account = fair_account(http->caller.account);
	return mcp_charge_set(&http->charge, http->backlog + bytes,
			      http->backlog > MCP_SMALL_MESSAGE);
}

/* A client that does not read is dropped, because the server may have other clients. */
static void write_event(struct mcp_http *http, struct str line)
{
	struct exchange *exchange = http->exchange;
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = BODY_MAX};

	if (exchange->is_ended)
		return;
	if (!exchange->is_started) {
		add_session_id(http);
		exchange_start(exchange, 200,
			       response_headers(
				       http, STR("Content-Type: "
						 "text/event-stream\r\nX-Accel-Buffering: no\r\n")),
			       EXCHANGE_UNKNOWN_LENGTH);
	}
	buf_append_str(&text, line.len ? STR("event: message\ndata: ") : STR(":"));
	buf_append_str(&text, line);
	buf_append_str(&text, STR("\n\n"));
	loop_timer_start(exchange->loop, &http->keep_alive, KEEP_ALIVE_MS);
	if (text.is_spoiled || http->backlog > MCP_MESSAGE_MAX || !charge_output(http, text.len) ||
	    !caller_holds(http->worker->gate, &http->caller) ||
	    (http->generation->is_retired &&
	     caller_is_excluded(http->worker, exchange, &http->caller)) ||
	    !access_allows_server(http->generation, http->server, http->caller.account))
		disconnect(http);
	else
		http->backlog =
			exchange_write(exchange, buf_str(&text)) ? 0 : http->backlog + text.len;
	charge_output(http, 0);
}

static void on_keep_alive(struct loop_timer *timer)
{
	write_event(list_entry(timer, struct mcp_http, keep_alive), STR(""));
}

static void on_event(struct loop_post *post)
{
	struct event *event = list_entry(post, struct event, post);

	write_event(event->http, mcp_flatten(event->line, event->len));
	free(event);
}

bool mcp_http_event(struct mcp_http *http, struct str line)
{
	struct event *event =
		http && http->accepts_events ? malloc(sizeof(*event) + line.len) : NULL;

	if (!event)
		return false;
	*event = (struct event){.post.run = on_event, .http = http, .len = line.len};
	memcpy(event->line, line.at, line.len);
	if (http->exchange->adoption)
		on_event(&event->post);
	else
		loop_post(http->exchange->loop, &event->post);
	return true;
}

static void write_response(struct mcp_http *http)
{
	struct exchange *exchange = http->exchange;
	struct str body = buf_str(&http->body);

	if (!http->status || http->body.is_spoiled) {
		exchange_abort(exchange);
	} else if (http->relayed.is_broken) {
		exchange_reset(exchange);
	} else if (http->relayed.status && !exchange->is_started) {
		exchange_answer(exchange, http->relayed.status, buf_str(&http->relayed.headers),
				buf_str(&http->relayed.body));
	} else if (exchange->is_started || (http->status == 200 && !body.len)) {
		write_event(http, mcp_flatten(http->body.at, body.len));
		if (!exchange->is_ended)
			exchange_end(exchange);
	} else {
		if (http->new_session_id[0] && SPAN_AT(body, "result").len)
			add_session_id(http);
		charge_output(http, body.len);
		exchange_answer(
			exchange, http->status,
			response_headers(http, body.len ? STR("Content-Type: application/json\r\n")
							: STR("")),
			body);
	}
}

static void on_completion(struct loop_post *post)
{
	struct mcp_http *http = list_entry(post, struct mcp_http, completion);

	if (!http->exchange->is_ended)
		write_response(http);
	buf_fini(&http->body); /* the connection has copied what is unsent */
	release(http);
}

void mcp_http_finish(struct mcp_http *http, int status, struct str line)
{
	/* Once the completion is posted, another worker may free it. */
	bool writes_now =
		!http->is_handed_over || (http->exchange->adoption && !http->exchange->is_ended);

	if (http->call)
		http->call->http = NULL;
	if (http->listens_to)
		http->listens_to->stream = NULL;
	http->call = NULL;
	http->listens_to = NULL;
	http->status = status;
	buf_append_str(&http->body, line);
	if (http->is_handed_over)
		loop_post(http->exchange->loop, &http->completion);
	if (writes_now)
		write_response(http);
}

void mcp_http_end(struct mcp_http *http)
{
	mcp_http_finish(http, 200, STR(""));
}

void mcp_http_fail(struct mcp_http *http, int status, struct str error)
{
	struct str id = http->message.id, line;
	[[gnu::cleanup(editor_fini)]] struct editor editor = EDITOR_EMPTY;

	if (!http->message.method.len || !mcp_id_key(&editor, id).len)
		id = STR("");
	line = mcp_response(&editor, id, "error", error);
	mcp_http_finish(http, editor.has_failed ? 0 : status, line);
}

void mcp_http_reject(struct mcp_http *http, int status, int code, const char *why)
{
	[[gnu::cleanup(editor_fini)]] struct editor editor = EDITOR_EMPTY;

	mcp_http_fail(http, status, mcp_error(&editor, code, why));
}

void mcp_http_acknowledge(struct mcp_http *http, bool is_forwarded)
{
	if (is_forwarded)
		mcp_http_finish(http, 202, STR(""));
	else
		mcp_http_reject(http, 502, RPC_INTERNAL_ERROR,
				"The server did not accept the message.");
}

static void on_received(struct loop_post *post)
{
	mcp_http_dispatch(list_entry(post, struct mcp_http, received));
}

void mcp_http_hand_over(struct mcp_http *http)
{
	http->is_handed_over = true;
	http->references++;
	if (!http->exchange->adoption)
		loop_post(hub_loop(http), &http->received);
	exchange_end_on_eof(http->exchange);
	if (http->exchange->is_gone)
		on_gone(http->exchange);
}

static void on_drained(struct exchange *exchange)
{
	struct mcp_http *http = exchange->owner;

	http->backlog = 0;
	charge_output(http, 0);
}

/* Writes are logged by the flow. */
static void on_finished(struct exchange *exchange, enum delivery delivery)
{
	struct mcp_http *http = exchange->owner;
	struct log_line line;

	if (exchange->status >= 400 && http->generation->settings->log.requests) {
		request_line_begin(&line, http->worker->gate,
				   &(struct policy){.settings = http->generation->settings},
				   exchange);
		log_text(&line, "client", exchange->peer);
		log_end(&line);
	}
	release(http);
}

struct mcp_http *mcp_http_new(struct worker *worker, struct exchange *exchange)
{
	static const struct exchange_events events = {
		.collected = mcp_http_collected,
		.drained = on_drained,
		.gone = on_gone,
		.finished = on_finished,
	};
	struct mcp_http *http = arena_alloc(&exchange->mem, sizeof(*http));

	if (!http) {
		exchange_abort(exchange);
		return NULL;
	}
	*http = (struct mcp_http){
		.exchange = exchange,
		.worker = worker,
		.generation = exchange_generation(worker, exchange),
		.references = 1,
		.received.run = on_received,
		.completion.run = on_completion,
	};
	generation_hold(http->generation);
	buf_init(&http->headers, HEADERS_MAX);
	buf_init(&http->relayed.headers, HEADERS_MAX);
	buf_init(&http->relayed.body, BODY_MAX);
	buf_init(&http->body, BODY_MAX);
	loop_timer_init(&http->keep_alive, on_keep_alive);
	exchange->owner = http;
	exchange->events = &events;
	return http;
}
