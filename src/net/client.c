/*
 * The life of clients and calls; client_internal.h says where the rest is.
 *
 * `call->sends` decides the result. While it is 0, no byte has left: a refused connection, an
 * unknown name and a failed TLS handshake are SENDING_NEVER_LEFT. Afterwards only a complete
 * response is SENDING_ANSWERED, and everything else is SENDING_UNCLEAR.
 */
#include "net/client_internal.h"

#include "base/err.h"

#include <curl/curl.h>
#include <stdlib.h>

int client_init_process(void)
{
	return curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK ? 0 : fail(FAIL_MEMORY);
}

/* Starting and ending. */

static void launch_waiting(struct client *client);
static void fail_soon(struct call *call);

struct str call_base_path(const struct call *call)
{
	if (call->target.len && !str_span(call->target, "/?"))
		return STR(""); /* "*" has no path before it */
	return call->client->settings.base_path;
}

int64_t call_time_left_ms(const struct call *call)
{
	int64_t ms = call_timeout_ms(call);

	if (call->has_total_timeout)
		ms -= (env_monotonic_us(call->client->loop->env) - call->began_us -
		       call->queued_us) /
		      1000;
	return ms < 1 ? 1 : ms;
}

bool call_lacks_certificate(const struct call *call)
{
	return call->client && dialer_lacks_certificate(call->client->dialer);
}

static void end_call(struct call *call, enum sending sending, const char *reason)
{
	struct client *client = call->client;

	list_remove(&call->link);
	call->reason = reason;
	call->lacked_certificate = call_lacks_certificate(call);
	call->duration_us = env_monotonic_us(client->loop->env) - call->began_us;
	loop_timer_cancel(&call->patience);
	loop_task_cancel(&call->resume);
	call_drop_transfer(call);
	fair_leave(&client->slots, &call->slot);
	if (call->filter)
		call->filter->end(call);
	call->events->done(call, sending);
	launch_waiting(client);
	if (client->is_released)
		client_release(client);
}

static const char *why_failed(const struct call *call)
{
	if (call->is_ending)
		return "cancelled";
	if (call->why_not && (call->is_spoiled || call->is_held))
		return call->why_not;
	if (call->is_timed_out)
		return "timed out waiting for a free upstream connection";
	return "the request could not be started";
}

/* Where the connection broke tells what may have become of the request. */
static const char *why_broken(const struct call *call)
{
	if (call->answer.is_whole)
		return "the connection broke in the middle of the response";
	return call->sends ? "the connection broke while waiting for the response"
			   : "the connection broke before anything was sent";
}

static const char *why_too_late(const struct call *call)
{
	if (call->answer.is_whole)
		return "the upstream did not finish its response in time";
	return call->sends ? "the upstream did not respond in time"
			   : "timed out connecting to the upstream";
}

static const char *why_ended(const struct call *call, enum call_result result)
{
	switch (result) {
	case CALL_OK:
		return NULL;
	case CALL_CLOSED:
		return call->answer.status
			       ? why_broken(call)
			       : "the upstream closed the connection without a response";
	case CALL_BROKEN:
	case CALL_CUT:
		return why_broken(call);
	case CALL_TIMED_OUT:
		return why_too_late(call);
	case CALL_INVALID:
		return "the upstream's response is not valid HTTP";
	case CALL_HEAD_TOO_LARGE:
		return RESPONSE_HEAD_TOO_LARGE;
	case CALL_BODY_FAILED:
		return "the request body was incomplete";
	case CALL_NOT_PERMITTED:
		return "the gateway's database lease expired before the request was sent";
	case CALL_NO_MEMORY:
		return "out of memory";
	case CALL_FILTER_FAILED:
		return call->filter->failure;
	}
	impossible("every result has a text");
}

static void keep_error(struct call *call, enum call_result result, const char *reason)
{
	const char *error = call->connection ? channel_error(call->connection->channel) : "";

	if (!*error && result == CALL_CUT)
		error = "the connection closed inside a JSON value or compressed data";
	call->error = strdup(*error ? error : reason);
}

void call_finish(struct call *call, enum call_result result)
{
	enum sending sending = call->sends ? SENDING_UNCLEAR : SENDING_NEVER_LEFT;
	const char *reason = why_ended(call, result);

	if (result == CALL_OK) {
		end_call(call, SENDING_ANSWERED, NULL);
		return;
	}
	if (call->connection && channel_is_certificate_rejected(call->connection->channel)) {
		sending = SENDING_NEVER_LEFT;
		reason =
			"the upstream requires a valid client certificate (see client_certificate)";
		call->failure = NET_TLS;
	} else if (result == CALL_TIMED_OUT) {
		call->failure = NET_TIMEOUT;
	} else if (result == CALL_HEAD_TOO_LARGE) {
		call->failure = NET_HEAD_TOO_LARGE;
	}
	call->is_timed_out = result == CALL_TIMED_OUT;
	call->is_dropped = (result == CALL_CLOSED || result == CALL_BROKEN) && !call->answer.status;
	call->is_unreachable =
		sending == SENDING_NEVER_LEFT && (call->is_dropped || call->is_timed_out);
	keep_error(call, result, reason);
	pool_give_back(call, false);
	end_call(call, sending, reason);
}

void call_fail_to_connect(struct call *call, const struct channel_failure *failure,
			  const char *error)
{
	call->failure = failure->code;
	call->is_timed_out = failure->code == NET_TIMEOUT;
	call->is_unreachable = true;
	call->error = strdup(*error ? error : failure->reason);
	end_call(call, SENDING_NEVER_LEFT, failure->reason);
}

/* Cancelled, or never begun. */
static void tell_failed(struct loop_task *task)
{
	struct client *client = list_entry(task, struct client, fail);

	while (!list_is_empty(&client->failed)) {
		struct call *call = list_entry(client->failed.next, struct call, link);

		end_call(call, call->sends ? SENDING_UNCLEAR : SENDING_NEVER_LEFT,
			 why_failed(call));
	}
}

/* Also starts a call, because no event may run inside call_start(). */
static void run_resume(struct loop_task *task)
{
	struct call *call = list_entry(task, struct call, resume);

	if (!call->is_ending && !list_is_empty(&call->link))
		call_run(call, false);
}

static void launch(struct call *call)
{
	struct client *client = call->client;

	list_append(&client->calls, &call->link);
	if (call->is_spoiled || call->method.len >= CALL_METHOD_MAX ||
	    call_base_path(call).len + call->target.len >= CALL_TARGET_MAX)
		fail_soon(call);
	else
		loop_soon(client->loop, &call->resume);
}

/* With only the remainder of its timeout, the call's outcome could be unknown. */
void call_end_wait(struct call *call)
{
	if (call->account != FAIR_GATEWAY) /* resends are planned around one timeout */
		call->queued_us = env_monotonic_us(call->client->loop->env) - call->began_us;
}

static void launch_waiting(struct client *client)
{
	struct fair_ticket *slot;

	while ((slot = fair_next(&client->slots))) {
		struct call *call = list_entry(slot, struct call, slot);

		call_end_wait(call);
		loop_timer_cancel(&call->patience);
		list_remove(&call->link);
		launch(call);
	}
}

static void fail_soon(struct call *call)
{
	if (!call->slot.held)
		fair_leave(&call->client->slots, &call->slot);
	list_remove(&call->link);
	list_append(&call->client->failed, &call->link);
	loop_soon(call->client->loop, &call->client->fail);
}

static void waited_too_long(struct loop_timer *timer)
{
	struct call *call = list_entry(timer, struct call, patience);

	call->is_timed_out = true;
	call->had_no_turn = !call->is_held;
	fail_soon(call);
}

static void launch_in_turn(struct call *call)
{
	struct client *client = call->client;

	if (!fair_join(&client->slots, &call->slot, call->account)) {
		fail_soon(call);
		return;
	}
	if (fair_may_take(&client->slots, &call->slot, 1)) {
		fair_hold(&client->slots, &call->slot, 1);
		launch(call);
		return;
	}
	fair_enqueue(&client->slots, &call->slot);
	list_append(&client->waiting, &call->link);
	loop_timer_start(client->loop, &call->patience, call_timeout_ms(call));
}

void call_start(struct client *client, struct call *call)
{
	call->client = client;
	call->began_us = env_monotonic_us(client->loop->env);
	http_answer_init(&call->answer);
	loop_task_init(&call->resume, run_resume);
	loop_timer_init(&call->patience, waited_too_long);
	list_init(&call->link);
	list_init(&call->pool_link);
	if (client->has_given_up) {
		call->is_ending = true;
		fail_soon(call);
		return;
	}
	if (call->is_held) {
		list_append(&client->held, &call->link);
		loop_timer_start(client->loop, &call->patience, call_timeout_ms(call));
		return;
	}
	launch_in_turn(call);
}

void call_release(struct call *call)
{
	if (!call->is_held || call->is_ending || call->is_timed_out)
		return;
	call->is_held = false;
	loop_timer_cancel(&call->patience);
	list_remove(&call->link);
	launch_in_turn(call);
}

void call_refuse(struct call *call, const char *why_not)
{
	if (!call->is_held || call->is_ending || call->is_timed_out)
		return;
	call->is_spoiled = true;
	call->why_not = why_not;
	loop_timer_cancel(&call->patience);
	fail_soon(call);
}

/* Pausing is undone for both directions: the one that still has nothing pauses again. */
void call_resume(struct call *call)
{
	if (!call->is_paused_in && !call->is_paused_out)
		return;
	call->is_paused_in = call->is_paused_out = false;
	loop_soon(call->client->loop, &call->resume);
}

int64_t call_be_patient(struct call *call)
{
	int64_t left_ms = call->has_total_timeout ? call_time_left_ms(call) : 0;

	call->has_total_timeout = false;
	if (call->connection)
		call_set_timer(call);
	return left_ms;
}

void call_leave_queue(struct call *call)
{
	if (!call->slot.share || call->slot.held)
		return;
	loop_timer_cancel(&call->patience);
	waited_too_long(&call->patience);
}

void call_cancel(struct call *call)
{
	if (call->is_ending || list_is_empty(&call->link))
		return;
	call->is_ending = true;
	loop_timer_cancel(&call->patience);
	pool_give_back(call, false);
	fail_soon(call);
}

const char *call_error(const struct call *call)
{
	return call->error;
}

void call_fini(struct call *call)
{
	if (call->client)
		loop_task_cancel(&call->resume);
	free(call->error);
	call->error = NULL;
	http_answer_fini(&call->answer);
}

/* Life of a client. */

int client_new(struct loop *loop, const struct client_settings *settings, struct client **out)
{
	const struct dialer_settings destination = {
		.url = settings->url,
		.proxy = settings->proxy,
		.ca_file = settings->ca_file,
		.certificate = settings->certificate,
		.key = settings->key,
		.is_insecure = !settings->verify,
		.connect_timeout_ms = settings->connect_timeout_ms,
	};
	struct client *client = calloc(1, sizeof(*client));
	int r;

	if (!client)
		return fail(FAIL_MEMORY);
	r = dialer_new(loop, &destination, &client->dialer);
	if (r != 0) {
		free(client);
		return r;
	}
	client->loop = loop;
	client->settings = *settings;
	if (!settings->idle_timeout_ms)
		client->settings.idle_timeout_ms = CALL_IDLE_TIMEOUT_MS;
	fair_init(&client->slots, settings->max_connections,
		  (settings->max_connections + FAIR_RESERVE_DIVISOR / 2) / FAIR_RESERVE_DIVISOR);
	pool_init(client);
	list_init(&client->calls);
	list_init(&client->failed);
	list_init(&client->waiting);
	list_init(&client->held);
	loop_task_init(&client->fail, tell_failed);
	require(uv_idle_init(&loop->uv, &client->lifetime) == 0);
	client->lifetime.data = client;
	*out = client;
	return 0;
}

size_t client_max_connections(const struct client *client)
{
	return client->settings.max_connections;
}

bool client_has_queue(const struct client *client)
{
	return !list_is_empty(&client->waiting);
}

void client_give_up(struct client *client)
{
	client->has_given_up = true;
	while (!list_is_empty(&client->held))
		call_cancel(list_entry(client->held.next, struct call, link));
	while (!list_is_empty(&client->waiting)) /* first: an end makes room for them */
		call_cancel(list_entry(client->waiting.next, struct call, link));
	while (!list_is_empty(&client->calls))
		call_cancel(list_entry(client->calls.next, struct call, link));
}

static void free_client(uv_handle_t *lifetime)
{
	free(lifetime->data);
}

static bool has_calls(const struct client *client)
{
	return !list_is_empty(&client->calls) || !list_is_empty(&client->failed) ||
	       !list_is_empty(&client->waiting) || !list_is_empty(&client->held);
}

void client_release(struct client *client)
{
	if (!client || client->is_closing)
		return;
	client->is_released = true;
	if (has_calls(client))
		return;
	client->is_closing = true;
	loop_task_cancel(&client->fail);
	pool_close(client);
	dialer_free(client->dialer);
	uv_close((uv_handle_t *)&client->lifetime, free_client);
}
