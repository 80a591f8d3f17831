/*
 * Reads the first request of each connection, and passes its socket on (see listener.h).
 *
 * A head is only peeked at. So a stranger's bytes take none of the gateway's memory, and whoever
 * gets the socket reads the whole request. An incomplete head is looked at again after a backoff.
 */
#include "proxy/central/central.h"

#include "gate/caller/caller_jwt.h"
#include "net/activation.h"
#include "net/files.h"
#include "proxy/central/sessions.h"
#include "proxy/process/greeting.h"
#include "proxy/process/tls_records.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

enum {
	STRANGERS_MAX = 1024,
	ACCEPTS_PER_TURN = 64, /* so each is read before a burst of others displaces it */
	BACKOFF_MAX_MS = 2048, /* each look scans the whole head */
	LINGER_MS = 2000,
	TUNNELS_DIVISOR = 16, /* of the open file limit; with libcurl's, a tunnel has four files */
};
static_assert((size_t)PROXY_HEAD_MAX <= LOOP_READ_BUFFER, "a head fits the loop's buffer");

struct new_connection {
	struct list link;
	struct connection_queue *queue;
	struct central *central;
	struct loop *loop;
	int fd;
	int greeting_check; /* or -1 */
	int64_t established_ms;
	uv_poll_t poll;
	struct loop_timer backoff;
	int64_t backoff_ms, deadline_ms;
	size_t seen; /* bytes of the head at the last look */
	bool awaits_jwks, has_awaited_jwks;
	char peer[INET6_ADDRSTRLEN];
	struct central_handover handover;
};

static void on_closed(uv_handle_t *poll)
{
	struct new_connection *it = list_entry(poll, struct new_connection, poll);

	it->central->gate->proxy_arrivals--;
	sodium_memzero(&it->handover, sizeof(it->handover));
	free(it);
}

/* Returns its socket. The rest stays valid until the loop's next turn. */
static int release(struct new_connection *it)
{
	list_remove(&it->link);
	it->queue->count--;
	loop_timer_cancel(&it->backoff);
	if (it->greeting_check >= 0)
		close(it->greeting_check);
	uv_close((uv_handle_t *)&it->poll, on_closed);
	return it->fd;
}

static void end(struct new_connection *it)
{
	central_slot_free(it->handover.slot);
	close(release(it));
}

static void enqueue(struct new_connection *it, struct connection_queue *queue, size_t max)
{
	if (it->queue) {
		list_remove(&it->link);
		it->queue->count--;
	}
	if (queue->count >= max)
		end(list_entry(queue->list.next, struct new_connection, link));
	it->queue = queue;
	list_append(&queue->list, &it->link);
	queue->count++;
}

static void await(struct new_connection *it, uv_poll_cb then, int64_t limit_ms)
{
	it->deadline_ms = it->loop->now_ms + limit_ms;
	uv_poll_start(&it->poll, UV_READABLE | UV_DISCONNECT, then);
}

/* Empty if there is nothing yet, or the connection has ended. */
static struct str receive(struct new_connection *it, size_t max, int flags)
{
	ssize_t len = recv(it->fd, it->loop->read_buffer, max, flags);

	if (len == 0 || (len < 0 && errno != EAGAIN && errno != EINTR))
		end(it);
	return str_of(it->loop->read_buffer, len > 0 ? (size_t)len : 0);
}

/* Closing with unread input would reset the connection and could discard the response. */
static void discard(uv_poll_t *poll, int status, int events)
{
	receive(list_entry(poll, struct new_connection, poll), LOOP_READ_BUFFER, 0);
}

/* Few clients show the body of a refused CONNECT, so the log has it too. */
static void refuse(struct new_connection *it, const struct central_refusal *refusal)
{
	const char *key_id = it->handover.agent.key_id;
	struct log_line line;

	log_begin(&line, it->loop->log, refusal->status == 429 ? LOG_DEBUG : LOG_INFO,
		  "proxy-refused");
	log_text(&line, "client", it->peer);
	if (key_id[0])
		log_text(&line, "credential", key_id);
	log_int(&line, "status", refusal->status);
	log_text(&line, "detail", refusal->body);
	log_end(&line);
	central_send_refusal(it->fd, refusal);
	await(it, discard, LINGER_MS);
}

/* Some clients also send plain HTTP through a tunnel. */
static void on_first_byte(uv_poll_t *poll, int status, int events)
{
	struct new_connection *it = list_entry(poll, struct new_connection, poll);
	struct str first = receive(it, 1, MSG_PEEK);

	if (!first.len)
		return;
	it->handover.destination.is_https = first.at[0] == TLS_HANDSHAKE;
	central_sessions_serve(it->central, &it->handover, release(it));
}

/* The limit is not divided among the workers, because one of them has all MCP connections. */
static bool intercept(struct new_connection *it, const struct proxy_request *request,
		      struct central_refusal *refusal)
{
	struct central *central = it->central;

	it->handover.slot = central_slot_take(&central->slots,
					      gate_settings(central->gate)->limits.max_connections,
					      &it->handover.agent, request->fields);
	if (!it->handover.slot)
		return central_refuse(refusal, 503,
				      "The gateway has too many connections. Retry later, or raise "
				      "limits.max_connections.");
	it->handover.destination = (struct destination){request->host, request->is_https, STR("")};
	it->handover.is_tunnel = request->is_connect;
	if (!request->is_connect) {
		central_sessions_serve(central, &it->handover, release(it));
	} else if (!authority_refresh(&central->authority)) {
		return central_refuse(refusal, 503, AUTHORITY_MISSING);
	} else if (recv(it->fd, it->loop->read_buffer, request->head_len, 0) ==
			   (ssize_t)request->head_len &&
		   central_send_established(it->fd)) {
		enqueue(it, &central->listener.admitted, SIZE_MAX); /* their slots limit them */
		it->established_ms = it->loop->now_ms;
		await(it, on_first_byte, gate_settings(central->gate)->limits.idle_timeout_ms);
	} else {
		end(it);
	}
	return true;
}

static bool dispatch(struct new_connection *it, const struct proxy_request *request,
		     struct central_refusal *refusal)
{
	struct central *central = it->central;

	if (!central_authenticate(central, request->fields, it->peer, &it->handover.agent, refusal))
		return false;
	if (settings_intercepts(gate_settings(central->gate), &request->host))
		return intercept(it, request, refusal);
	if (!central_may_tunnel(central, &request->host, refusal))
		return false;
	it->handover.slot = central_slot_take(&central->tunnels.slots,
					      files_share(TUNNELS_DIVISOR, CENTRAL_TUNNELS_MAX),
					      &it->handover.agent, request->fields);
	if (!it->handover.slot)
		return central_refuse(refusal, 503,
				      "The gateway has too many tunnels. Retry later.");
	central_tunnels_serve(&central->tunnels, it->handover.slot, request->head_len, release(it));
	return true;
}

static void on_jwks(struct issuer_waiter *waiter)
{
	struct central_listener *listener =
		list_entry(waiter, struct central_listener, jwks_waiter);

	waiter->loop = NULL;
	list_for_each_entry (struct new_connection, it, &listener->strangers.list, link) {
		if (it->awaits_jwks)
			loop_timer_start(it->loop, &it->backoff, 0);
		it->awaits_jwks = false;
	}
}

/* A JWT with an unknown signing key waits once for a refresh, as on the data listener. */
static bool waits_for_jwks(struct new_connection *it, struct str head)
{
	struct issuer_waiter *waiter = &it->central->listener.jwks_waiter;
	struct gate *gate = it->central->gate;
	char pair[PROXY_PAIR_MAX];
	struct str token;

	if (it->has_awaited_jwks || gate_settings(gate)->accounts.from != SETTINGS_ACCOUNTS_JWT)
		return false;
	token = proxy_password(str_after(head, STR("\r\n")), pair);
	if (!jwt_is_like(token) || caller_knows_signing_key(gate, token))
		return false;
	if (!waiter->loop) {
		*waiter = (struct issuer_waiter){.loop = it->loop, .woken = on_jwks};
		if (!issuer_wait(gate->issuer, waiter))
			waiter->loop = NULL;
	}
	it->awaits_jwks = it->has_awaited_jwks = waiter->loop != NULL;
	return it->awaits_jwks;
}

static void on_head(uv_poll_t *poll, int status, int events)
{
	struct new_connection *it = list_entry(poll, struct new_connection, poll);
	struct str bytes = receive(it, PROXY_HEAD_MAX, MSG_PEEK);
	struct http_refusal wrong = {400, "The request is incomplete."};
	struct central_refusal refusal;
	struct proxy_request request;
	int r = HTTP_REFUSED;

	if (!bytes.len)
		return;
	if (bytes.at[0] == TLS_HANDSHAKE)
		wrong.detail = "The proxy listener is plain HTTP. Use http:// in its URL.";
	else
		r = bytes.len == it->seen ? HTTP_MORE : proxy_request_read(bytes, &request, &wrong);
	it->seen = bytes.len;
	if (r == HTTP_MORE && status == 0 && !(events & UV_DISCONNECT)) {
		uv_poll_stop(poll);
		it->backoff_ms = MIN(2 * it->backoff_ms + 1, BACKOFF_MAX_MS);
		loop_timer_start(it->loop, &it->backoff, it->backoff_ms);
	} else if (waits_for_jwks(it, bytes)) {
		uv_poll_stop(poll);
		it->seen = 0;
	} else if (r == HTTP_REFUSED && str_starts_with(str_from_index(bytes, str_find(bytes, ' ')),
							STR(" /.counterfoil/"))) {
		central_endpoint_serve(it->central, release(it));
	} else if (r != 0) {
		central_refuse(&refusal, wrong.status, "%s", wrong.detail);
		refuse(it, &refusal);
	} else if (!dispatch(it, &request, &refusal)) {
		refuse(it, &refusal);
	}
}

static void look_again(struct loop_timer *timer)
{
	struct new_connection *it = list_entry(timer, struct new_connection, backoff);

	await(it, on_head, it->deadline_ms - it->loop->now_ms);
}

static void begin(struct central *central, int fd, const struct sockaddr *peer)
{
	struct new_connection *it = malloc(sizeof(*it));

	if (it)
		*it = (struct new_connection){.central = central,
					      .loop = &central->gate->control.loop,
					      .fd = fd,
					      .greeting_check = -1};
	if (!it || uv_poll_init(&it->loop->uv, &it->poll, fd) != 0) {
		free(it);
		close(fd);
		return;
	}
	central->gate->proxy_arrivals++;
	uv_ip_name(peer, it->peer, sizeof(it->peer));
	loop_timer_init(&it->backoff, look_again);
	enqueue(it, &central->listener.strangers, files_share(4, STRANGERS_MAX));
	await(it, on_head, gate_settings(central->gate)->limits.head_timeout_ms);
}

/* As files_admit_moved(). */
static int displace_stranger(struct central_listener *listener, int fd)
{
	if (listener->strangers.count)
		end(list_entry(listener->strangers.list.next, struct new_connection, link));
	return files_admit_moved(fd);
}

static void accept_up_to(uv_poll_t *poll, size_t max)
{
	struct central *central = list_entry(poll, struct central, listener.poll);

	for (size_t i = 0; i < max; i++) {
		struct sockaddr_storage peer;
		int fd = accept4(central->listener.fd, (struct sockaddr *)&peer,
				 &(socklen_t){sizeof(peer)}, SOCK_CLOEXEC | SOCK_NONBLOCK);

		if (fd < 0 && errno != EAGAIN && errno != ECONNABORTED)
			uv_poll_stop(poll); /* out of files; the next sweep tries again */
		if (fd < 0)
			return;
		if (!files_admit(fd))
			fd = displace_stranger(&central->listener, fd);
		if (fd >= 0)
			begin(central, fd, (struct sockaddr *)&peer);
	}
}

static void on_connection(uv_poll_t *poll, int status, int events)
{
	accept_up_to(poll, files_share(16, ACCEPTS_PER_TURN));
}

const char *central_listener_open(struct central_listener *listener, struct str address,
				  char out_bound[64])
{
	struct gate *gate = list_entry(listener, struct central, listener)->gate;
	struct sockaddr_storage storage;
	struct sockaddr *bound = (struct sockaddr *)&storage;
	int yes = 1, fd;

	listener->fd = -1;
	list_init(&listener->strangers.list);
	list_init(&listener->admitted.list);
	if (!address_parse(address, &storage))
		return "invalid address";
	fd = activation_socket(bound);
	listener->is_inherited = fd >= 0;
	fd = listener->is_inherited
		     ? fcntl(fd, F_DUPFD_CLOEXEC, 0)
		     : socket(storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return strerror(errno);
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes)); /* connections inherit it */
	if ((!listener->is_inherited && bind(fd, bound, sizeof(storage)) != 0) ||
	    listen(fd, SOMAXCONN) != 0 ||
	    getsockname(fd, bound, &(socklen_t){sizeof(storage)}) != 0 ||
	    uv_poll_init(&gate->control.loop.uv, &listener->poll, fd) != 0) {
		const char *reason = strerror(errno);

		close(fd);
		return reason;
	}
	listener->fd = fd;
	address_format(bound, out_bound);
	uv_poll_start(&listener->poll, UV_READABLE, on_connection);
	return NULL;
}

/* True: the client waits for its server to speak first, and has been refused. */
static bool refuse_other_protocol(struct new_connection *it, int64_t now_ms)
{
	struct central_tunnels *tunnels = &it->central->tunnels;
	const struct host *host = &it->handover.destination.host;

	if (it->greeting_check < 0 && now_ms - it->established_ms >= GREETING_AFTER_MS)
		it->greeting_check =
			greeting_check(host, &tunnels->egress, &tunnels->greeting_checks);
	return greeting_refuse(it->greeting_check, it->fd, host);
}

void central_listener_sweep(struct central_listener *listener, int64_t now_ms)
{
	struct gate *gate = list_entry(listener, struct central, listener)->gate;
	int64_t wall_ms = env_wall_ms(gate->env);

	if (listener->fd >= 0 && !uv_is_active((uv_handle_t *)&listener->poll))
		uv_poll_start(&listener->poll, UV_READABLE, on_connection);
	list_for_each_entry (struct new_connection, it, &listener->strangers.list, link) {
		if (now_ms >= it->deadline_ms)
			end(it);
	}
	list_for_each_entry (struct new_connection, it, &listener->admitted.list, link) {
		if (now_ms >= it->deadline_ms ||
		    !central_slot_is_valid(it->handover.slot, gate, wall_ms) ||
		    refuse_other_protocol(it, now_ms))
			end(it);
	}
}

static void stop_accepting(struct central_listener *listener)
{
	if (listener->fd < 0)
		return;
	uv_close((uv_handle_t *)&listener->poll, NULL);
	close(listener->fd);
	listener->fd = -1;
}

static void limit_deadlines(struct connection_queue *queue)
{
	list_for_each_entry (struct new_connection, it, &queue->list, link)
		it->deadline_ms = MIN(it->deadline_ms, it->loop->now_ms + DRAIN_FIRST_REQUEST_MS);
}

void central_listener_drain(struct central_listener *listener)
{
	/* Closing the socket would reset the connections in its backlog. */
	if (listener->fd >= 0 && !listener->is_inherited)
		accept_up_to(&listener->poll, STRANGERS_MAX - listener->strangers.count);
	stop_accepting(listener);
	limit_deadlines(&listener->strangers);
	limit_deadlines(&listener->admitted);
}

void central_listener_close(struct central_listener *listener)
{
	stop_accepting(listener);
	central_listener_sweep(listener, INT64_MAX);
}
