/*
 * The faulty wire at work: who connects, and what becomes of each request.
 *
 *   client ─request─► proxy ─request─► server
 *                       │ ◄──answer───── │
 *          ◄──answer────┘   (or not: the plan says what is lost)
 *
 * One mutex guards all that threads share; nobody holds it while reading or writing. Whoever
 * stops the proxy shuts every socket down, so that no thread waits longer than for that.
 *
 * Always true: a thread has left the list before its connection's memory goes.
 * Can fail: a thread or memory cannot be had: that client is hung up on.
 */
#include "drill/wire/proxy.h"

#include "base/buf.h"
#include "base/env.h"
#include "base/list.h"
#include "drill/wire/proxy_wire.h"
#include "http/http.h"
#include "http/response_reader.h"

#include <arpa/inet.h>
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { SERVERS = 2, BACKLOG = 128, TEXT_SIZE = 512, BREATH_NS = 10000000 };

struct proxy {
	struct proxy_settings settings;
	SSL_CTX *context; /* NULL: the server speaks without TLS */
	int listener;
	uint16_t port;
	pthread_t acceptor;

	pthread_mutex_t mutex; /* of all below */
	pthread_cond_t changed;
	struct list connections;
	size_t connection_count;
	enum proxy_fault plan;
	int lanes;		 /* requests so far */
	bool is_sent;		 /* the request of the last plan is with the server */
	bool is_released;	 /* what was held may go */
	atomic_bool is_stopping; /* may be read without the mutex */
};

/* One client, one request, and the server (twice, where it gets it twice). */
struct connection {
	struct list link;
	struct proxy *proxy;
	struct proxy_wire client, servers[SERVERS];
	struct buf request, answer;
	enum proxy_fault plan;
	int lane;
	int status; /* of the answer */
};

static void *accept_clients(void *owner);
static bool listen_somewhere(struct proxy *proxy, char why[PROXY_WHY_MAX]);

int proxy_start(const struct proxy_settings *settings, struct proxy **out, char why[PROXY_WHY_MAX])
{
	struct proxy *proxy = calloc(1, sizeof(*proxy));

	if (!proxy) {
		snprintf(why, PROXY_WHY_MAX, "out of memory");
		return 1;
	}
	proxy->settings = *settings;
	proxy->listener = -1;
	list_init(&proxy->connections);
	pthread_mutex_init(&proxy->mutex, NULL);
	pthread_cond_init(&proxy->changed, NULL);
	if (settings->is_tls)
		proxy->context = proxy_wire_context(settings, why);
	if ((!settings->is_tls || proxy->context) && listen_somewhere(proxy, why)) {
		if (pthread_create(&proxy->acceptor, NULL, accept_clients, proxy) == 0) {
			*out = proxy;
			return 0;
		}
		snprintf(why, PROXY_WHY_MAX, "cannot create a thread");
		close(proxy->listener);
	}
	SSL_CTX_free(proxy->context);
	free(proxy);
	return 1;
}

static bool listen_somewhere(struct proxy *proxy, char why[PROXY_WHY_MAX])
{
	struct sockaddr_in here = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
	socklen_t size = sizeof(here);

	proxy->listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (proxy->listener >= 0 &&
	    bind(proxy->listener, (struct sockaddr *)&here, sizeof(here)) == 0 &&
	    listen(proxy->listener, BACKLOG) == 0 &&
	    getsockname(proxy->listener, (struct sockaddr *)&here, &size) == 0) {
		proxy->port = ntohs(here.sin_port);
		return true;
	}
	snprintf(why, PROXY_WHY_MAX, "cannot listen on 127.0.0.1: %s", strerror(errno));
	if (proxy->listener >= 0)
		close(proxy->listener);
	return false;
}

uint16_t proxy_port(const struct proxy *proxy)
{
	return proxy->port;
}

void proxy_plan(struct proxy *proxy, enum proxy_fault fault)
{
	pthread_mutex_lock(&proxy->mutex);
	proxy->plan = fault;
	proxy->is_sent = proxy->is_released = false;
	pthread_mutex_unlock(&proxy->mutex);
}

void proxy_release(struct proxy *proxy)
{
	pthread_mutex_lock(&proxy->mutex);
	proxy->is_released = true;
	pthread_cond_broadcast(&proxy->changed);
	pthread_mutex_unlock(&proxy->mutex);
}

/* Wait, with the mutex, until `flag` or stopping, `timeout_ms` at most. */
static bool wait_for(struct proxy *proxy, const bool *flag, int64_t timeout_ms)
{
	const struct timespec until = time_in_us(CLOCK_REALTIME, 1000 * timeout_ms);
	int r = 0;

	while (!*flag && !proxy->is_stopping && r == 0)
		r = pthread_cond_timedwait(&proxy->changed, &proxy->mutex, &until);
	return *flag;
}

int proxy_wait_sent(struct proxy *proxy, int64_t timeout_ms)
{
	bool is_sent;

	pthread_mutex_lock(&proxy->mutex);
	is_sent = wait_for(proxy, &proxy->is_sent, timeout_ms);
	pthread_mutex_unlock(&proxy->mutex);
	return is_sent ? 0 : 1;
}

static void shut(const struct proxy_wire *wire)
{
	if (wire->fd >= 0)
		shutdown(wire->fd, SHUT_RDWR);
}

void proxy_stop(struct proxy *proxy)
{
	if (!proxy)
		return;
	pthread_mutex_lock(&proxy->mutex);
	proxy->is_stopping = true;
	shutdown(proxy->listener, SHUT_RDWR);
	pthread_cond_broadcast(&proxy->changed);
	list_for_each_entry (struct connection, connection, &proxy->connections, link) {
		shut(&connection->client);
		for (int i = 0; i < SERVERS; i++)
			shut(&connection->servers[i]);
	}
	while (proxy->connection_count)
		pthread_cond_wait(&proxy->changed, &proxy->mutex);
	pthread_mutex_unlock(&proxy->mutex);
	pthread_join(proxy->acceptor, NULL);
	close(proxy->listener);
	SSL_CTX_free(proxy->context);
	pthread_cond_destroy(&proxy->changed);
	pthread_mutex_destroy(&proxy->mutex);
	free(proxy);
}

/* -- connections --------------------------------------------------------------------- */

static void *serve(void *owner);

/* Writing to who has gone must not end the process. New threads inherit this. */
static void be_quiet(void)
{
	sigset_t pipe_only;

	sigemptyset(&pipe_only);
	sigaddset(&pipe_only, SIGPIPE);
	pthread_sigmask(SIG_BLOCK, &pipe_only, NULL);
}

/* On the list, or not: too many are there, or it is all over. */
static bool enter(struct connection *connection)
{
	struct proxy *proxy = connection->proxy;
	bool may;

	pthread_mutex_lock(&proxy->mutex);
	may = !proxy->is_stopping && proxy->connection_count < PROXY_CONNECTIONS_MAX;
	if (may) {
		list_append(&proxy->connections, &connection->link);
		proxy->connection_count++;
	}
	pthread_mutex_unlock(&proxy->mutex);
	return may;
}

static void leave(struct connection *connection)
{
	struct proxy *proxy = connection->proxy;

	pthread_mutex_lock(&proxy->mutex);
	list_remove(&connection->link);
	for (int i = 0; i < SERVERS; i++)
		proxy_wire_close(&connection->servers[i]);
	proxy_wire_close(&connection->client);
	buf_fini(&connection->request);
	buf_fini(&connection->answer);
	free(connection);
	proxy->connection_count--;
	pthread_cond_broadcast(&proxy->changed);
	pthread_mutex_unlock(&proxy->mutex);
}

static void begin(struct proxy *proxy, int fd)
{
	struct connection *connection = calloc(1, sizeof(*connection));
	pthread_t thread;

	if (!connection) {
		close(fd);
		return;
	}
	connection->proxy = proxy;
	connection->client = (struct proxy_wire){.fd = fd};
	for (int i = 0; i < SERVERS; i++)
		connection->servers[i] = (struct proxy_wire){.fd = -1};
	buf_init(&connection->request, PROXY_MESSAGE_MAX);
	buf_init(&connection->answer, PROXY_MESSAGE_MAX);
	if (!enter(connection)) {
		close(fd);
		free(connection);
	} else if (pthread_create(&thread, NULL, serve, connection) == 0) {
		pthread_detach(thread);
	} else {
		leave(connection);
	}
}

static void *accept_clients(void *owner)
{
	struct proxy *proxy = owner;
	const struct timespec breath = {.tv_nsec = BREATH_NS};

	be_quiet();
	while (!proxy->is_stopping) {
		int fd = accept4(proxy->listener, NULL, NULL, SOCK_CLOEXEC);

		if (fd >= 0)
			begin(proxy, fd);
		else
			nanosleep(&breath, NULL); /* no descriptor is free now, or it is all over */
	}
	return NULL;
}

/* -- one request --------------------------------------------------------------------- */

__attribute__((format(printf, 3, 4))) static void
tell(const struct connection *connection, enum drill_move move, const char *format, ...)
{
	const struct proxy_settings *settings = &connection->proxy->settings;
	char text[TEXT_SIZE];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	if (settings->on_event)
		settings->on_event(settings->owner, move, connection->lane, text);
}

static void take_plan(struct connection *connection)
{
	struct proxy *proxy = connection->proxy;

	pthread_mutex_lock(&proxy->mutex);
	connection->plan = proxy->plan;
	connection->lane = proxy->lanes++;
	proxy->plan = PROXY_NONE;
	pthread_mutex_unlock(&proxy->mutex);
}

static void say_sent(const struct connection *connection)
{
	struct proxy *proxy = connection->proxy;

	pthread_mutex_lock(&proxy->mutex);
	proxy->is_sent = true;
	pthread_cond_broadcast(&proxy->changed);
	pthread_mutex_unlock(&proxy->mutex);
}

/* Connect to the server; where that fails, the client is hung up on. */
static bool reach(struct connection *connection, int which)
{
	struct proxy *proxy = connection->proxy;
	struct proxy_wire wire;
	char why[PROXY_WHY_MAX] = "";
	bool is_open = proxy_wire_open(&wire, &proxy->settings, proxy->context, why);

	pthread_mutex_lock(&proxy->mutex);
	connection->servers[which] = wire;
	if (proxy->is_stopping)
		shut(&wire);
	pthread_mutex_unlock(&proxy->mutex);
	if (!is_open)
		tell(connection, DRILL_LOST_TO_SERVER, "the server cannot be reached: %s", why);
	return is_open;
}

static void reset_all(struct connection *connection)
{
	struct proxy *proxy = connection->proxy;

	pthread_mutex_lock(&proxy->mutex);
	for (int i = 0; i < SERVERS; i++)
		proxy_wire_reset(&connection->servers[i]);
	proxy_wire_reset(&connection->client);
	pthread_mutex_unlock(&proxy->mutex);
}

static bool forward(struct connection *connection, int which, size_t len)
{
	struct proxy_wire *server = &connection->servers[which];

	if (!reach(connection, which))
		return false;
	if (proxy_wire_write(server, connection->request.at, len))
		return true;
	tell(connection, DRILL_LOST_TO_SERVER, "the server stopped reading the request");
	return false;
}

/*
 * Whole HTTP/1.1 messages of the proxy's, as bytes.
 *
 * The proxy reads what the drill's own client writes, and what a server answers to a request that
 * ends its connection; so a length, chunks or the end of the connection say where a body ends (RFC
 * 9112 § 6.3), and nothing more has to be understood.
 *
 * Always true: no more than PROXY_MESSAGE_MAX bytes are kept. Can fail: the other side goes, is
 * silent for too long, or writes more.
 */

enum proxy_answer {
	PROXY_ANSWER_WHOLE,
	PROXY_ANSWER_HALF, /* the server broke off */
	PROXY_ANSWER_NONE  /* not a byte came */
};

enum { PIECE = 64 * 1024 };

static const struct str head_end = {"\r\n\r\n", 4};

/* One more piece. 1; 0: it has ended; -1: broken off. */
static int read_piece(struct proxy_wire *wire, struct buf *out)
{
	char *at = buf_reserve(out, PIECE);
	ssize_t n = at ? proxy_wire_read(wire, at, PIECE) : -1;

	if (n > 0)
		buf_commit(out, (size_t)n);
	return n > 0 ? 1 : (int)n;
}

/* How the body after `head` is framed. False: the head does not say. */
static bool read_framing(struct str head, struct http_body *out_body)
{
	uint64_t length;

	if (str_equal_nocase(http_line_value(head, STR("Transfer-Encoding")), STR("chunked")))
		http_body_init(out_body, HTTP_CHUNKED, 0);
	else if (str_to_u64(http_line_value(head, STR("Content-Length")), PROXY_MESSAGE_MAX,
			    &length))
		http_body_init(out_body, HTTP_LENGTH, length);
	else
		return false;
	return true;
}

/* Read the body that starts at `from`. HTTP_BODY_END, HTTP_REFUSED; HTTP_MORE: it was cut off. */
static int read_body(struct proxy_wire *wire, struct buf *out, size_t from, struct http_body *body)
{
	do {
		struct http_refusal refusal;
		struct str piece;
		size_t used;
		int r = http_body_read(body, str_from_index(buf_str(out), from), &used, &piece,
				       &refusal);

		if (r != 0)
			return r;
		from += used;
	} while (from < out->len || read_piece(wire, out) > 0);
	return HTTP_MORE;
}

/* "Connection: close" behind the first line, and no Connection of the client's own. */
static void close_after(struct buf *out, struct str message)
{
	size_t first = str_index(message, STR("\r\n")) + 2, end = str_index(message, head_end) + 2;
	struct str lines = str_of(message.at + first, end - first), line;

	buf_append(out, message.at, first);
	buf_append_str(out, STR("Connection: close\r\n"));
	while (lines.len && str_split(&lines, '\n', &line))
		if (!str_starts_with_nocase(line, STR("Connection:"))) {
			buf_append_str(out, line);
			buf_append_byte(out, '\n');
		}
	buf_append_str(out, str_from_index(message, end));
}

/*
 * Read one request into an initialised `out`, with "Connection: close" added. False: the client
 * has gone, or this is none.
 */
static bool proxy_read_request(struct proxy_wire *client, struct buf *out)
{
	[[gnu::cleanup(buf_fini)]] struct buf bytes = {.max = PROXY_MESSAGE_MAX};
	size_t body;
	struct http_body framing;

	while (!str_contains(buf_str(&bytes), head_end)) {
		if (read_piece(client, &bytes) <= 0)
			return false;
	}
	body = str_index(buf_str(&bytes), head_end) + head_end.len;
	if (read_framing(str_of(bytes.at, body), &framing) &&
	    read_body(client, &bytes, body, &framing) != HTTP_BODY_END)
		return false;
	close_after(out, buf_str(&bytes));
	return !out->is_spoiled;
}

/* Read the final answer; *out_status is its status, 0 where there is none. */
static enum proxy_answer proxy_read_answer(struct proxy_wire *server, struct buf *out,
					   int *out_status)
{
	struct response_reader reader = {0};
	enum response_step step = RESPONSE_STEP_NONE;
	struct http_answer head;
	size_t used = 0;
	int got = 1;

	http_answer_init(&head);
	while (reader.stage != RESPONSE_COMPLETE && step != RESPONSE_STEP_INVALID && got > 0) {
		struct str rest = str_from_index(buf_str(out), used), data;

		step = response_reader_step(&reader, &head, &rest, SIZE_MAX, &data);
		used = out->len - rest.len;
		if (step == RESPONSE_STEP_NONE)
			got = read_piece(server, out);
	}
	*out_status = head.status;
	http_answer_fini(&head);
	while (step == RESPONSE_STEP_INVALID && got > 0) /* it ends with its connection */
		got = read_piece(server, out);
	if (reader.stage == RESPONSE_COMPLETE ||
	    (got == 0 && (step == RESPONSE_STEP_INVALID || reader.stage == RESPONSE_UNTIL_CLOSE)))
		return PROXY_ANSWER_WHOLE;
	return out->len ? PROXY_ANSWER_HALF : PROXY_ANSWER_NONE;
}

/* The whole request to one or two servers, and the first one's answer. */
static bool exchange(struct connection *connection)
{
	[[gnu::cleanup(buf_fini)]] struct buf second = {.max = PROXY_MESSAGE_MAX};
	int count = connection->plan == PROXY_DUPLICATE ? 2 : 1, status;
	enum proxy_answer came;

	for (int i = 0; i < count; i++) {
		if (!forward(connection, i, connection->request.len))
			return false;
		tell(connection, DRILL_WIRE_TO_SERVER, "request forwarded%s (%zu bytes)",
		     i ? " again" : "", connection->request.len);
	}
	say_sent(connection);
	came = proxy_read_answer(&connection->servers[0], &connection->answer, &connection->status);
	if (came == PROXY_ANSWER_WHOLE)
		tell(connection, DRILL_SERVER_TO_WIRE, "the server returned %d",
		     connection->status);
	else
		tell(connection, DRILL_LOST_TO_WIRE, "the server closed the connection %s",
		     came == PROXY_ANSWER_NONE ? "without a response"
					       : "in the middle of its response");
	if (count == 2 &&
	    proxy_read_answer(&connection->servers[1], &second, &status) == PROXY_ANSWER_WHOLE)
		tell(connection, DRILL_SERVER_TO_WIRE, "the server returned %d for the duplicate",
		     status);
	return came != PROXY_ANSWER_NONE;
}

static void pause_answer(struct connection *connection)
{
	struct proxy *proxy = connection->proxy;

	tell(connection, DRILL_AT_WIRE, "response delayed");
	pthread_mutex_lock(&proxy->mutex);
	wait_for(proxy, &proxy->is_released, proxy->settings.timeout_ms);
	pthread_mutex_unlock(&proxy->mutex);
}

static void pass_on(struct connection *connection, size_t len)
{
	if (proxy_wire_write(&connection->client, connection->answer.at, len))
		tell(connection, DRILL_WIRE_TO_CLIENT, "response forwarded (%zu bytes)", len);
	else
		tell(connection, DRILL_LOST_TO_CLIENT, "response dropped: the client disconnected");
}

/* What the plan makes of a whole request. */
static void carry_out(struct connection *connection)
{
	enum proxy_fault plan = connection->plan;
	size_t half = connection->request.len / 2;

	if (plan == PROXY_RESET_BEFORE && reach(connection, 0))
		tell(connection, DRILL_LOST_TO_SERVER, "both connections reset; nothing was sent");
	if (plan == PROXY_CUT_REQUEST && forward(connection, 0, half))
		tell(connection, DRILL_LOST_TO_SERVER,
		     "reset after %zu of %zu bytes of the request", half, connection->request.len);
	if (plan == PROXY_RESET_BEFORE || plan == PROXY_CUT_REQUEST) {
		reset_all(connection);
		return;
	}
	if (!exchange(connection))
		return;
	if (plan == PROXY_HOLD_ANSWER)
		pause_answer(connection);
	if (plan == PROXY_DROP_ANSWER) {
		tell(connection, DRILL_LOST_TO_CLIENT,
		     "response dropped: closed the client's connection");
	} else if (plan == PROXY_HALF_ANSWER) {
		pass_on(connection, connection->answer.len / 2);
		tell(connection, DRILL_LOST_TO_CLIENT,
		     "closed the connection in the middle of the response");
	} else {
		pass_on(connection, connection->answer.len);
	}
}

static void *serve(void *owner)
{
	struct connection *connection = owner;

	proxy_wire_patience(connection->client.fd, connection->proxy->settings.timeout_ms);
	if (proxy_read_request(&connection->client, &connection->request)) {
		take_plan(connection);
		carry_out(connection);
	}
	leave(connection);
	return NULL;
}
