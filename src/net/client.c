/*
 * Calling upstreams: libcurl's multi interface on the loop. This file has the life of clients
 * and of calls; client_internal.h says where the rest is.
 *
 * How certainty is won. CURLOPT_PREREQFUNCTION runs each time a request is about to be
 * written to a connection. Before the first time no byte has left: connection refused, no
 * address, a failed TLS handshake are SENDING_NEVER_LEFT. A second time would be libcurl's
 * own retry after a dead connection: it is forbidden, and the call is SENDING_UNCLEAR,
 * because the first may have arrived. Only a whole answer is SENDING_ANSWERED.
 *
 * A stale pooled connection (client_pool.c) is caught before the first byte. The call then starts
 * again on a new connection, and is still sent only once.
 */
#include "net/client_internal.h"

#include "base/err.h"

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
	if (call->target.len && !str_starts_with(call->target, STR("/")))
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

bool call_may_send(struct call *call)
{
	return permit_is_valid(call->permit) && ++call->sends == 1;
}

static void drop_handle(struct call *call)
{
	if (!call_handle(call))
		return;
	client_put_handle(call->client, call_handle(call));
	call->transfer->easy = NULL;
	pool_detach(call->transfer);
}

static bool is_certificate_rejected(const struct call *call)
{
	return call->transfer && call->transfer->is_certificate_rejected;
}

static void end_call(struct call *call, enum sending sending, const char *reason)
{
	struct client *client = call->client;

	list_remove(&call->link);
	call->reason = reason;
	call->duration_us = env_monotonic_us(client->loop->env) - call->began_us;
	loop_timer_cancel(&call->patience);
	drop_handle(call);
	direct_release(call);
	fair_leave(&client->slots, &call->slot);
	call->events->done(call, sending);
	launch_waiting(client);
	if (client->is_released)
		client_release(client);
}

static const char why_silent[] = "the upstream closed the connection without a response";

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

static bool is_tunnel_refused(const struct call *call)
{
	long status = 0;

	curl_easy_getinfo(call_handle(call), CURLINFO_HTTP_CONNECTCODE, &status);
	return status >= 300;
}

/*
 * One text for one kind of fault, whichever version of libcurl says it and however: people and
 * programs compare them. NULL: it ended as it should.
 */
static const char *why_ended(const struct call *call, CURLcode code)
{
	if (call->sends > 1)
		return why_silent;
	if (call->sends == 0 && !permit_is_valid(call->permit))
		return "the gateway's database lease expired before the request was sent";
	if (is_certificate_rejected(call))
		return "the upstream requires a valid client certificate (see client_certificate)";
	if (call->sends == 0 && call_handle(call) && is_tunnel_refused(call))
		return "the proxy refused to connect to the upstream";
	switch (code) {
	case CURLE_OK:
		return NULL;
	case CURLE_COULDNT_RESOLVE_HOST:
		return "could not resolve the upstream's host name";
	case CURLE_COULDNT_RESOLVE_PROXY:
		return "could not resolve the proxy's host name";
	case CURLE_SSL_CERTPROBLEM:
		return "could not load client_certificate or client_key";
	case CURLE_COULDNT_CONNECT:
		return *call->client->proxy ? "could not connect to the proxy"
					    : "could not connect to the upstream";
	case CURLE_OPERATION_TIMEDOUT:
		return why_too_late(call);
	case CURLE_GOT_NOTHING:
		return why_silent;
	case CURLE_SEND_ERROR:
	case CURLE_RECV_ERROR:
	case CURLE_PARTIAL_FILE:
	case CURLE_UNRECOVERABLE_POLL:
		return why_broken(call);
	case CURLE_SSL_CONNECT_ERROR:
		return "the TLS handshake with the upstream failed";
	case CURLE_PEER_FAILED_VERIFICATION:
		return "the upstream's certificate failed verification";
	case CURLE_WRITE_ERROR:
	case CURLE_WEIRD_SERVER_REPLY:
	case CURLE_UNSUPPORTED_PROTOCOL:
		return "the upstream's response is not valid HTTP";
	case CURLE_ABORTED_BY_CALLBACK:
		return "the request body was incomplete";
	case CURLE_OUT_OF_MEMORY:
		return "out of memory";
	default:
		return "the upstream request failed";
	}
}

static enum sending sending_of(const struct call *call, CURLcode code)
{
	if (code == CURLE_OK && call->answer.is_whole)
		return SENDING_ANSWERED;
	if (call->sends == 0 || is_certificate_rejected(call))
		return SENDING_NEVER_LEFT;
	return SENDING_UNCLEAR;
}

void call_finish(struct call *call, CURLcode code)
{
	call->is_timed_out = code == CURLE_OPERATION_TIMEDOUT;
	end_call(call, sending_of(call, code), why_ended(call, code));
}

/* Restart a call that was given a stale connection. False: the call has ended. */
static bool reconnect(struct call *call)
{
	struct call_transfer *transfer = call->transfer;

	if (!transfer->is_connection_stale || transfer->has_reconnected || call->sends > 0)
		return false;
	transfer->has_reconnected = true;
	call_set_times(call);
	return curl_easy_setopt(transfer->easy, CURLOPT_FRESH_CONNECT, 1L) == CURLE_OK &&
	       curl_multi_add_handle(call->client->multi, transfer->easy) == CURLM_OK;
}

static void reap_calls(struct loop_task *task)
{
	struct client *client = list_entry(task, struct client, reap);
	CURLMsg *message;
	int left;

	while (client->multi && (message = curl_multi_info_read(client->multi, &left))) {
		CURLcode code = message->data.result;
		CURL *easy = message->easy_handle;
		struct call *call;

		if (message->msg != CURLMSG_DONE)
			continue;
		curl_easy_getinfo(easy, CURLINFO_PRIVATE, (char **)&call);
		curl_multi_remove_handle(client->multi, easy);
		if (call->direct) { /* libcurl only had to connect */
			drop_handle(call);
			call->transfer->error[0] = '\0';
			direct_run(call);
		} else if (!reconnect(call)) {
			call_finish(call, code);
		}
	}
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

static void start_transfer(struct call *call)
{
	if (!call_set_request(call) ||
	    curl_multi_add_handle(call->client->multi, call_handle(call)) != CURLM_OK)
		fail_soon(call);
}

/*
 * Also starts a call. No event may run inside call_start(), and libcurl accepts no new transfer
 * while it runs the event of another.
 */
static void run_resume(struct loop_task *task)
{
	struct call *call = list_entry(task, struct call, resume);

	if (call->is_ending || list_is_empty(&call->link))
		return;
	if (call_handle(call)) {
		curl_easy_pause(call_handle(call), CURLPAUSE_CONT);
		loop_soon(call->client->loop, &call->client->reap);
	} else if (call->direct || direct_reuse(call)) {
		direct_run(call);
	} else {
		start_transfer(call);
	}
}

/*
 * No more calls are under way than connections are allowed: libcurl would let the rest wait
 * too, but each with its buffers.
 */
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

/* A queued call gets its full timeout: with only the remainder, its outcome could be unknown. */
static void launch_waiting(struct client *client)
{
	struct fair_ticket *slot;

	while ((slot = fair_next(&client->slots))) {
		struct call *call = list_entry(slot, struct call, slot);

		if (call->account != FAIR_GATEWAY) /* resends are planned around one timeout */
			call->queued_us = env_monotonic_us(client->loop->env) - call->began_us;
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
	if (call_handle(call))
		call_set_times(call);
	else if (call->direct)
		direct_set_timer(call);
	return left_ms;
}

void call_cancel(struct call *call)
{
	if (call->is_ending || list_is_empty(&call->link))
		return;
	call->is_ending = true;
	loop_timer_cancel(&call->patience);
	if (call_handle(call))
		curl_multi_remove_handle(call->client->multi, call_handle(call));
	direct_release(call);
	fail_soon(call);
}

const char *call_error(const struct call *call)
{
	return call->reason && call->transfer && call->transfer->error[0] ? call->transfer->error
									  : NULL;
}

void call_fini(struct call *call)
{
	if (call->client)
		loop_task_cancel(&call->resume);
	free(call->transfer);
	call->transfer = NULL;
	http_answer_fini(&call->answer);
}

/* Life of a client. */

static void free_client(struct client *client)
{
	if (client->multi)
		curl_multi_cleanup(client->multi);
	free(client->url);
	free(client->ca_file);
	free(client->certificate);
	free(client->key);
	free(client->proxy);
	free(client->watches);
	free(client);
}

/* One more connection than calls may be under way is never wanted. */
static void set_limits(struct client *client)
{
	long max = (long)client->settings.max_connections;

	curl_multi_setopt(client->multi, CURLMOPT_PIPELINING, (long)CURLPIPE_NOTHING);
	curl_multi_setopt(client->multi, CURLMOPT_MAX_HOST_CONNECTIONS, max);
	curl_multi_setopt(client->multi, CURLMOPT_MAX_TOTAL_CONNECTIONS, max);
	curl_multi_setopt(client->multi, CURLMOPT_MAXCONNECTS, max);
}

static char *copy_optional(const char *text)
{
	return strdup(text ? text : "");
}

int client_new(struct loop *loop, const struct client_settings *settings, struct client **out)
{
	struct client *client = calloc(1, sizeof(*client));

	if (!client)
		return fail(FAIL_MEMORY);
	client->loop = loop;
	client->settings = *settings;
	client->url = strdup(settings->url);
	client->ca_file = copy_optional(settings->ca_file);
	client->certificate = copy_optional(settings->certificate);
	client->key = copy_optional(settings->key);
	client->proxy = copy_optional(settings->proxy);
	if (!settings->idle_timeout_ms)
		client->settings.idle_timeout_ms = CALL_IDLE_TIMEOUT_MS;
	client->multi = curl_multi_init();
	if (!client->url || !client->multi || !client->ca_file || !client->certificate ||
	    !client->key || !client->proxy) {
		free_client(client);
		return fail(FAIL_MEMORY);
	}
	fair_init(&client->slots, settings->max_connections,
		  (settings->max_connections + FAIR_RESERVE_DIVISOR / 2) / FAIR_RESERVE_DIVISOR);
	client->direct_host = direct_authority(client);
	list_init(&client->idle);
	list_init(&client->connections);
	list_init(&client->calls);
	list_init(&client->failed);
	list_init(&client->waiting);
	list_init(&client->held);
	loop_task_init(&client->reap, reap_calls);
	loop_task_init(&client->fail, tell_failed);
	client_watch_init(client);
	set_limits(client);
	*out = client;
	return 0;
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

static void timer_closed(uv_handle_t *timer)
{
	free_client(timer->data);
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
	loop_task_cancel(&client->reap);
	loop_task_cancel(&client->fail);
	direct_close_idle(client);
	client_drop_handles(client);
	curl_multi_cleanup(client->multi);
	client->multi = NULL;
	uv_close((uv_handle_t *)&client->timer, timer_closed);
}
