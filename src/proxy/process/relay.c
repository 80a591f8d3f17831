/*
 * The byte relay (see relay.h).
 *
 * A direction reads only when it has sent all it holds, so the slower side sets the pace. The end
 * of a direction is passed on as a half-close, and a broken server connection as a reset. A reset
 * can destroy a response, so it is left out if the response's own framing would show a truncation.
 *
 * A client may send its next plain request, for any host and with the run's secret, on the same
 * connection. So a forwarded response closes the connection, and bytes after the body are dropped.
 */
#include "proxy/process/relay.h"

#include "base/env.h"
#include "proxy/process/tls_records.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>

enum { PIECE = 256 * 1024, HELD_MAX = 2 * PIECE, HALF_CLOSED_MS = 10 * 60 * 1000 };

struct direction {
	struct buf bytes; /* to be sent */
	bool has_ended;	  /* its source has no more */
	bool is_over;	  /* and its destination knows, or takes no more */
};

struct relay {
	int client;
	CURL *server;
	curl_socket_t socket; /* the server's */
	struct direction up, down;
	const struct host *host;
	struct relay_notice notice;
	struct tls_records records; /* until the client has sent a request */
	bool is_broken;
	bool may_get_hook_byte;
	const struct direction *last_read; /* NULL before the first bytes */

	/* of a forwarded request */
	bool is_limited; /* only its body goes up */
	bool is_body_over;
	struct http_body body;
	bool awaits_head;
	bool is_delimited; /* the response does not end by closing */
	struct buf head;   /* response bytes, until the final head is complete */
};

/* How many of the client's bytes belong to the request. */
static size_t count_body(struct relay *relay, struct str bytes)
{
	size_t count = 0;

	while (!relay->is_body_over && count < bytes.len) {
		struct http_refusal refusal;
		struct str data;
		size_t used = 0;

		relay->is_body_over = http_body_read(&relay->body, str_from_index(bytes, count),
						     &used, &data, &refusal) != 0;
		count += used;
	}
	return count;
}

static void report_direct(struct relay *relay)
{
	run_report_add_direct(relay->notice.report, relay->notice.direct, relay->host, NULL);
	relay->notice.direct = REPORT_NONE;
}

/* A client that rejects the server's certificate has bypassed nothing. */
static void watch_for_request(struct relay *relay, struct str bytes)
{
	tls_records_add(&relay->records, bytes);
	if (bytes.len ? relay->records.has_data : tls_records_had_data(&relay->records))
		report_direct(relay);
}

static void drop_hook_byte(struct buf *first)
{
	if (first->len && first->at[0] > 0 && first->at[0] <= PROXY_OWN_ALL &&
	    (first->len == 1 || first->at[1] == TLS_HANDSHAKE))
		buf_consume(first, 1);
}

/* These four return whether anything happened. */

static bool read_client(struct relay *relay)
{
	char *room = buf_reserve(&relay->up.bytes, relay->notice.piece);
	ssize_t n = room ? recv(relay->client, room, relay->notice.piece, MSG_DONTWAIT) : 0;

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return false;
	relay->is_broken |= n < 0 || !room;
	relay->up.has_ended = n <= 0;
	if (relay->notice.direct != REPORT_NONE)
		watch_for_request(relay, n > 0 ? str_of(room, (size_t)n) : STR(""));
	else if (relay->notice.activity && n > 0)
		tls_records_add(&relay->records, str_of(room, (size_t)n));
	if (n > 0)
		buf_commit(&relay->up.bytes, relay->is_limited
						     ? count_body(relay, str_of(room, (size_t)n))
						     : (size_t)n);
	if (relay->may_get_hook_byte)
		drop_hook_byte(&relay->up.bytes);
	relay->may_get_hook_byte = false;
	return true;
}

/*
 * A server that stops reading may still have sent a response. The rest of a request is then read
 * and dropped, because closing with unread input would reset the client's connection.
 */
static bool write_server(struct relay *relay)
{
	struct buf *bytes = &relay->up.bytes;
	size_t n = 0;
	CURLcode code;

	if (relay->notice.used_count)
		++*relay->notice.used_count;
	relay->notice.used_count = NULL;
	code = curl_easy_send(relay->server, bytes->at, bytes->len, &n);
	if (code == CURLE_AGAIN)
		return false;
	buf_consume(bytes, code == CURLE_OK ? n : bytes->len);
	if (code != CURLE_OK && relay->is_limited)
		relay->is_body_over = true;
	else if (code != CURLE_OK)
		relay->up.has_ended = true;
	return true;
}

static bool is_delimited(int status, struct str head)
{
	return status == 204 || status == 304 ||
	       (status >= 200 && (http_line_value(head, STR("Content-Length")).len ||
				  http_line_value(head, STR("Transfer-Encoding")).len));
}

static void release_heads(struct relay *relay)
{
	size_t len;
	int status;

	while (relay->awaits_head &&
	       (len = proxy_response_forward(buf_str(&relay->head), &status, &relay->down.bytes))) {
		relay->is_delimited = is_delimited(status, str_of(relay->head.at, len));
		buf_consume(&relay->head, len);
		relay->awaits_head = status / 100 == 1 && status != 101;
		relay->is_limited = status != 101;
	}
	if (relay->awaits_head && !relay->down.has_ended && relay->head.len < PROXY_HEAD_MAX)
		return;
	relay->awaits_head = false;
	relay->is_broken |= buf_append_str(&relay->down.bytes, buf_str(&relay->head)) != 0;
}

static bool read_server(struct relay *relay)
{
	struct buf *bytes = relay->awaits_head ? &relay->head : &relay->down.bytes;
	size_t size = relay->awaits_head ? PROXY_HEAD_MAX : relay->notice.piece, n = 0;
	char *room = buf_reserve(bytes, size);
	CURLcode code = room ? curl_easy_recv(relay->server, room, size, &n) : CURLE_OUT_OF_MEMORY;

	if (code == CURLE_AGAIN)
		return false;
	/* Newer libcurl also reports a missing TLS closure alert as an error. */
	relay->is_broken |= code != CURLE_OK && !relay->is_delimited;
	relay->down.has_ended = n == 0;
	if (n)
		buf_commit(bytes, n);
	if (relay->awaits_head)
		release_heads(relay);
	return true;
}

static bool write_client(struct relay *relay)
{
	struct buf *bytes = &relay->down.bytes;
	ssize_t n = send(relay->client, bytes->at, bytes->len, MSG_DONTWAIT | MSG_NOSIGNAL);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return false;
	relay->is_broken |= n < 0;
	buf_consume(bytes, n < 0 ? 0 : (size_t)n);
	return true;
}

static bool advance(struct relay *relay, struct direction *direction, int destination,
		    bool (*read)(struct relay *), bool (*write)(struct relay *))
{
	bool has_moved = false;

	if (!direction->bytes.len && !direction->has_ended)
		has_moved = read(relay);
	if (has_moved)
		relay->last_read = direction;
	if (direction->bytes.len)
		has_moved |= write(relay);
	if (direction->has_ended && !direction->bytes.len && !direction->is_over &&
	    !relay->is_broken) {
		shutdown(destination, SHUT_WR);
		direction->is_over = true;
	}
	return has_moved;
}

static struct pollfd watch(int fd, const struct direction *from, const struct direction *to)
{
	short events = (short)((from->bytes.len || from->has_ended ? 0 : POLLIN) |
			       (to->bytes.len ? POLLOUT : 0));

	return (struct pollfd){.fd = events ? fd : -1, .events = events};
}

static enum relay_state state_of(const struct relay *relay)
{
	if (relay->down.is_over)
		return RELAY_SERVER_CLOSED;
	if (relay->is_limited || relay->up.bytes.len || relay->down.bytes.len)
		return RELAY_BUSY;
	if (!relay->last_read ||
	    (relay->records.handshakes && !tls_records_had_data(&relay->records)))
		return RELAY_UNUSED;
	return relay->last_read == &relay->down ? RELAY_ANSWERED : RELAY_BUSY;
}

static void publish(const struct relay *relay, enum relay_state state)
{
	if (!relay->notice.activity)
		return;
	relay->notice.activity->since_ms = env_monotonic_ms(&env_machine);
	relay->notice.activity->state = state;
}

static void await(struct relay *relay)
{
	struct pollfd watched[] = {watch(relay->client, &relay->up, &relay->down),
				   watch(relay->socket, &relay->down, &relay->up)};
	int limit_ms = relay->notice.idle_ms ? relay->notice.idle_ms : -1;

	if ((relay->up.is_over || relay->down.is_over) &&
	    (limit_ms < 0 || limit_ms > HALF_CLOSED_MS))
		limit_ms = HALF_CLOSED_MS;
	publish(relay, state_of(relay));
	relay->is_broken |= poll(watched, 2, limit_ms) == 0;
	publish(relay, RELAY_BUSY);
}

static void begin_request(struct relay *relay, const struct proxy_request *request,
			  const char *proxy_lines)
{
	relay->is_limited = relay->awaits_head = true;
	relay->is_body_over = request->framing != HTTP_CHUNKED && !request->length;
	if (!relay->is_body_over)
		http_body_init(&relay->body, request->framing, request->length);
	proxy_request_forward(request, proxy_lines, &relay->up.bytes);
	relay->is_broken |= relay->up.bytes.is_spoiled;
}

void relay_run(int client, CURL *server, const struct proxy_request *request,
	       const char *proxy_lines, const struct relay_notice *notice)
{
	const struct linger reset = {.l_onoff = 1};
	struct relay relay = {
		.client = client, .server = server, .host = &request->host, .notice = *notice};

	relay.notice.piece = notice->piece ? notice->piece : PIECE;
	buf_init(&relay.up.bytes, HELD_MAX);
	buf_init(&relay.down.bytes, HELD_MAX);
	buf_init(&relay.head, HELD_MAX);
	relay.is_broken =
		curl_easy_getinfo(server, CURLINFO_ACTIVESOCKET, &relay.socket) != CURLE_OK;
	relay.may_get_hook_byte = notice->is_to_gateway && request->is_connect;
	if (!request->is_connect)
		begin_request(&relay, request, proxy_lines);
	while (!relay.is_broken && !(relay.up.is_over && relay.down.is_over)) {
		bool has_moved =
			advance(&relay, &relay.up, relay.socket, read_client, write_server);

		has_moved |= advance(&relay, &relay.down, client, read_server, write_client);
		if (!has_moved)
			await(&relay);
	}
	if (relay.notice.direct != REPORT_NONE && tls_records_had_data(&relay.records))
		report_direct(&relay);
	if (relay.is_broken && !relay.down.is_over)
		setsockopt(client, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
	if (relay.is_broken && notice->is_to_gateway)
		setsockopt(relay.socket, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
	buf_fini(&relay.up.bytes);
	buf_fini(&relay.down.bytes);
	buf_fini(&relay.head);
}
