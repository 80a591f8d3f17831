/*
 * One connection: its life, from accept to the end, and its deadlines.
 *
 * What comes in is read in connection_read.c and understood in connection_message.c; what goes
 * out is written in connection_write.c. The connection's memory goes in the last callback of its
 * socket, never before.
 */
#include "net/connection.h"

#include "base/err.h"
#include "net/files.h"

#include <stdlib.h>
#include <unistd.h>

enum { EXTRAS_MAX = 256, FULL_LOG_EVERY_MS = 1000 };

static bool has_unread_request(const struct connection *connection);

static void enter_idle(struct connection *connection)
{
	connection->phase = PHASE_IDLE;
	connection->scanned = 0;
	connection_set_deadline(connection, connection->server->limits.idle_timeout_ms);
	buf_release_if_empty(&connection->in);
	buf_release_if_empty(&connection->out);
}

/* Does a drain wait for one more request? A local run has no other gateway to move to. */
static bool has_grace(const struct connection *connection)
{
	return (connection->server->is_stopping || connection->server->is_inherited) &&
	       !adoption_is_local(connection->adoption);
}

void connection_drain(struct connection *connection)
{
	if (has_grace(connection))
		connection_set_deadline(connection, connection->has_answered
							    ? DRAIN_NEXT_REQUEST_MS
							    : DRAIN_FIRST_REQUEST_MS);
	else
		connection_close(connection);
}

static void free_connection(uv_handle_t *handle)
{
	struct connection *connection = handle->data;

	list_remove(&connection->link);
	tls_free(connection->tls);
	adoption_drop(connection->adoption);
	buf_fini(&connection->in);
	buf_fini(&connection->out);
	buf_fini(&connection->flying);
	free(connection);
}

/* One more than the server may serve: said in the log, but not each time. */
static void log_full(struct server *server, const char *peer)
{
	struct log_line line;

	server->counters.refused_full++;
	if (server->loop->now_ms - server->full_logged_ms < FULL_LOG_EVERY_MS)
		return;
	server->full_logged_ms = server->loop->now_ms;
	log_begin(&line, server->loop->log, LOG_WARNING, "connections-full");
	log_text(&line, "client", peer);
	log_int(&line, "limit", (int64_t)server->limits.connections);
	log_int(&line, "open_files_limit", (int64_t)files_limit());
	log_int(&line, "refused", (int64_t)server->counters.refused_full);
	log_end(&line);
}

static struct connection *connection_new(struct server *server)
{
	struct connection *connection = calloc(1, sizeof(*connection));

	if (!connection)
		return NULL;
	connection->server = server;
	connection->loop = server->loop;
	list_init(&connection->link);
	list_init(&connection->extra_link);
	loop_task_init(&connection->pump, connection_pump_now);
	buf_init(&connection->in, server->limits.head.head_bytes + CONNECTION_IN_MAX);
	buf_init(&connection->out, SIZE_MAX / 2);
	buf_init(&connection->flying, SIZE_MAX / 2);
	require(uv_tcp_init(&server->loop->uv, &connection->tcp) == 0);
	connection->tcp.data = connection;
	list_append(&server->connections, &connection->link);
	server->counters.accepted++;
	server->counters.open++;
	return connection;
}

/* Its account may still have room. The oldest gives way, so silent clients lock nobody out. */
static bool add_extra(struct connection *connection)
{
	struct server *server = connection->server;

	if (!server->limits.has_accounts || connection->adoption)
		return false;
	if (server->extra_count == EXTRAS_MAX) {
		struct connection *oldest =
			list_entry(server->extras.next, struct connection, extra_link);

		log_full(server, oldest->peer);
		connection_close(oldest);
	}
	list_append(&server->extras, &connection->extra_link);
	server->extra_count++;
	return true;
}

static void remove_extra(struct connection *connection)
{
	connection->server->extra_count -= !list_is_empty(&connection->extra_link);
	list_remove(&connection->extra_link);
}

bool exchange_charge_connection(struct exchange *exchange, struct str account)
{
	struct connection *connection = exchange->connection;
	struct server *server;

	if (!connection || connection->adoption || connection->ticket.share ||
	    !connection->server->limits.has_accounts)
		return true;
	server = connection->server;
	if (!fair_connect(&server->shares, &connection->ticket, fair_account(account),
			  server->limits.connections)) {
		log_full(server, connection->peer);
		exchange->request.is_persistent = false;
		return false;
	}
	remove_extra(connection);
	return true;
}

/* False: it cannot be served, or may not. */
static bool take_socket(struct connection *connection, struct tls_context *tls)
{
	struct server *server = connection->server;
	struct sockaddr_storage peer;
	int size = sizeof(peer);

	if (uv_tcp_getpeername(&connection->tcp, (struct sockaddr *)&peer, &size) == 0)
		uv_ip_name((struct sockaddr *)&peer, connection->peer, sizeof(connection->peer));
	if (!adoption_is_remote(connection->adoption) &&
	    server->counters.open - server->remote_count > server->limits.connections &&
	    !add_extra(connection)) {
		log_full(server, connection->peer);
		return false;
	}
	uv_tcp_nodelay(&connection->tcp, 1);
	if (tls)
		connection->tls = tls_new(tls);
	return !tls || connection->tls;
}

static void begin(struct connection *connection, bool has_socket, struct tls_context *tls)
{
	if (!has_socket || !take_socket(connection, tls)) {
		connection_close(connection);
		return;
	}
	enter_idle(connection);
	if (!connection->adoption)
		connection_set_deadline(connection, connection->server->limits.head_timeout_ms);
	if (adoption_is_local(connection->adoption)) /* a run's own client may be slow to start */
		connection->deadline_ms = 0;
	if (connection->server->is_draining && has_grace(connection))
		connection_drain(connection);
	connection_start_reading(connection);
}

/* Closes the oldest connection that loses no request or response by that. */
static void displace_idle(struct server *server)
{
	list_for_each_entry (struct connection, each, &server->connections, link) {
		if (each->phase != PHASE_CLOSED && !each->exchange && each->deadline_ms &&
		    !has_unread_request(each) && !connection_left_to_take(each)) {
			log_full(server, each->peer);
			connection_close(each);
			return;
		}
	}
}

void connection_accept(struct server *server, int fd)
{
	if (server->limits.has_own_files) {
		if (server->counters.open >= server->limits.connections)
			displace_idle(server);
	} else if (!files_admit(fd)) {
		displace_idle(server);
		fd = files_admit_moved(fd);
	}
	if (fd >= 0)
		server_adopt(server, fd, server->tls, NULL);
	else
		log_full(server, "");
}

void server_adopt(struct server *server, int fd, struct tls_context *tls, struct adoption *adoption)
{
	struct connection *connection = connection_new(server);
	bool has_socket = connection && uv_tcp_open(&connection->tcp, fd) == 0;

	if (!has_socket)
		close(fd);
	if (!connection) {
		fail(FAIL_MEMORY);
		return;
	}
	connection->adoption = adoption_hold(adoption);
	if (adoption)
		adoption->connection = connection;
	server->remote_count += adoption_is_remote(adoption);
	begin(connection, has_socket, tls);
}

static void end_connection(struct connection *connection, bool with_reset)
{
	struct exchange *exchange = connection->exchange;

	if (connection->phase == PHASE_CLOSED)
		return;
	if (connection->adoption && connection->tls)
		connection->adoption->tls_ending =
			tls_ending_of(connection->tls,
				      connection->was_reset || connection_left_to_take(connection));
	if (connection->adoption)
		connection->adoption->connection = NULL;
	connection->phase = PHASE_CLOSED;
	connection->exchange = NULL;
	connection->server->counters.open--;
	fair_leave(&connection->server->shares, &connection->ticket);
	remove_extra(connection);
	if (adoption_is_remote(connection->adoption))
		connection->server->remote_count--;
	loop_task_cancel(&connection->pump);
	if (!with_reset || uv_tcp_close_reset(&connection->tcp, (uv_close_cb)free_connection) != 0)
		uv_close((uv_handle_t *)&connection->tcp, free_connection);
	if (exchange)
		exchange_on_gone(exchange);
}

void connection_close(struct connection *connection)
{
	end_connection(connection, false);
}

void connection_reset(struct connection *connection)
{
	end_connection(connection, true);
}

/* Ending. */

static void on_shutdown(uv_shutdown_t *request, int status)
{
	free(request);
}

static void end_output(struct connection *connection)
{
	uv_shutdown_t *request;

	if (connection->tls) {
		tls_close(connection->tls, &connection->out);
		if (!connection_send(connection, STR(""), STR("")))
			return;
	}
	connection->phase = PHASE_LINGER;
	connection_set_deadline(connection, CONNECTION_LINGER_MS);
	request = malloc(sizeof(*request));
	if (!request || uv_shutdown(request, (uv_stream_t *)&connection->tcp, on_shutdown) != 0) {
		free(request);
		connection_close(connection);
		return;
	}
	connection_start_reading(connection);
}

void connection_answered(struct connection *connection)
{
	connection->exchange = NULL;
	connection->has_answered = true;
	if (connection->has_eof) {
		connection_close(connection);
		return;
	}
	connection->is_last |= connection->server->is_draining && !has_grace(connection);
	if (connection->is_last) {
		if (connection_backlog(connection) == 0) {
			end_output(connection);
			return;
		}
		connection->phase = PHASE_ANSWER;
		connection_set_deadline(connection, connection->server->limits.body_timeout_ms);
		return;
	}
	enter_idle(connection);
	if (connection->server->is_draining) /* the response began too early to announce the end */
		connection_drain(connection);
	if (connection->in.len || !connection->is_reading)
		connection_pump_soon(connection);
}

/* Deadlines. */

static const struct http_refusal too_slow = {
	.status = 408,
	.detail = "The request did not arrive in time.",
};

static void time_out(struct connection *connection)
{
	connection->deadline_ms = 0;
	if (connection->phase == PHASE_HEAD && connection_is_http2(buf_str(&connection->in))) {
		connection_refuse_http2(connection, buf_str(&connection->in));
		return;
	}
	connection->server->counters.timed_out++;
	switch (connection->phase) {
	case PHASE_HEAD:
		connection_refuse(connection, &too_slow);
		break;
	case PHASE_BODY:
		if (connection->is_writing)
			connection_close(connection);
		else
			exchange_break_body(connection->exchange, &too_slow);
		break;
	default:
		connection_close(connection);
		break;
	}
}

/* A busy loop may run its timers before it reads a request that came in time. */
static bool has_unread_request(const struct connection *connection)
{
	uv_os_fd_t fd;
	char byte;

	return connection->phase == PHASE_IDLE && connection->is_reading &&
	       uv_fileno((const uv_handle_t *)&connection->tcp, &fd) == 0 &&
	       recv(fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) > 0;
}

void connection_sweep(struct connection *connection, int64_t now_ms)
{
	bool is_taken = connection->phase == PHASE_ANSWER || connection->phase == PHASE_BODY;
	size_t left;

	if (!connection->deadline_ms || now_ms < connection->deadline_ms ||
	    connection->phase == PHASE_CLOSED)
		return;
	if (connection->server->is_draining && has_unread_request(connection))
		return;
	left = connection_left_to_take(connection);
	if (is_taken && connection->is_writing && left != connection->queue_seen) {
		connection->queue_seen = left;
		connection_set_deadline(connection, connection->server->limits.body_timeout_ms);
		return;
	}
	time_out(connection);
}
