/* Reads from the socket's state what became of a response (see receipt.h). */
#include "net/receipt.h"

#include "net/connection.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdbool.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
	WATCH_MS = 3000, /* later, a reset is more likely a proxy that drops an idle connection */
	REMOTE_WAIT_MS = 250, /* a remote client that reads until the close waits this long */
	ACK_POLL_MS = 20,
	ACK_OVERDUE_MS = 600, /* plus two round trips; RFC 9293 § 3.8.6.3 allows a delay of 500 */
	ACK_WAIT_MAX_MS = 60 * 1000,
};
/* Words of the kernel's struct tcp_info. The C library's ends too soon, and uv.h includes it. */
enum { INFO_UNACKED = 6, INFO_RTT = 17, INFO_SND_WND = 57, INFO_WORDS };

/* Our own FIN counts as a byte. */
static bool is_acknowledged(const struct connection *connection)
{
	return connection_left_to_take(connection) <= (connection->phase == PHASE_LINGER);
}

/* Also sees what the loop has not read yet. */
static enum receipt assess(struct connection *connection)
{
	struct pollfd watched = {.events = POLLRDHUP};
	socklen_t size = sizeof(int);
	int error = 0;

	if (uv_fileno((uv_handle_t *)&connection->tcp, &watched.fd) != 0 ||
	    poll(&watched, 1, 0) < 0)
		return RECEIPT_RESET;
	if (watched.revents & POLLERR)
		getsockopt(watched.fd, SOL_SOCKET, SO_ERROR, &error, &size);
	if (connection->was_reset || error == ECONNRESET)
		return RECEIPT_RESET;
	if ((!watched.revents && !connection->has_eof) || is_acknowledged(connection))
		return RECEIPT_READ;
	return error ? RECEIPT_MISSED : RECEIPT_CLOSED;
}

bool receipt_has_left(const struct exchange *exchange)
{
	return !exchange->connection || exchange->connection->has_eof;
}

bool receipt_poll_left(const struct exchange *exchange)
{
	struct pollfd watched = {.events = POLLRDHUP};

	return receipt_has_left(exchange) ||
	       (uv_fileno((uv_handle_t *)&exchange->connection->tcp, &watched.fd) == 0 &&
		poll(&watched, 1, 0) > 0);
}

void receipt_note_left(struct exchange *exchange)
{
	if (exchange && exchange->watch && exchange->watch->on_left && !exchange->is_ended)
		exchange->watch->on_left(exchange->watch);
}

static enum receipt assess_sent(struct exchange *exchange)
{
	enum receipt receipt;

	if (exchange->delivery == DELIVERY_FAILED)
		return RECEIPT_MISSED;
	if (!exchange->connection)
		return RECEIPT_RESET;
	receipt = assess(exchange->connection);
	if (exchange->delivery == DELIVERY_DONE)
		return receipt;
	return receipt == RECEIPT_READ ? RECEIPT_CLOSED : RECEIPT_MISSED;
}

void receipt_note_sent(struct exchange *exchange)
{
	struct connection *connection = exchange->connection;
	struct receipt_watch *watch = exchange->watch;
	enum receipt receipt;

	if (!watch)
		return;
	exchange->watch = NULL;
	receipt = assess_sent(exchange);
	watch->is_pending = receipt == RECEIPT_READ && connection &&
			    !adoption_is_local(connection->adoption) &&
			    !is_acknowledged(connection);
	watch->on_sent(watch, watch->is_pending ? RECEIPT_PENDING : receipt);
	if (receipt != RECEIPT_READ || !connection) {
		watch->on_end(watch, RECEIPT_READ);
		return;
	}
	watch->until_ms = connection->loop->now_ms + WATCH_MS;
	connection->watch = watch;
	if (watch->is_pending)
		loop_timer_start(connection->loop, &connection->ack_poll, ACK_POLL_MS);
}

static void end_pending(struct connection *connection, enum receipt receipt)
{
	connection->watch->is_pending = false;
	loop_timer_cancel(&connection->ack_poll);
	connection->watch->on_ack(connection->watch, receipt);
	connection->watch->is_overdue = false;
	connection->watch->until_ms = connection->loop->now_ms + WATCH_MS;
}

void receipt_poll_ack(struct loop_timer *timer)
{
	struct connection *connection = list_entry(timer, struct connection, ack_poll);
	struct receipt_watch *watch = connection->watch;
	size_t left = connection_left_to_take(connection);
	uint32_t tcp[INFO_WORDS] = {[INFO_SND_WND] = UINT32_MAX}; /* which old kernels leave out */
	int fd;

	if (uv_fileno((uv_handle_t *)&connection->tcp, &fd) == 0)
		getsockopt(fd, IPPROTO_TCP, TCP_INFO, tcp, &(socklen_t){sizeof(tcp)});
	/* A closed window means that the client is there, but leaves a long body unread. */
	if (is_acknowledged(connection) ||
	    !tcp[tcp[INFO_SND_WND] == UINT32_MAX ? INFO_UNACKED : INFO_SND_WND]) {
		end_pending(connection, RECEIPT_READ);
		return;
	}
	watch->silent_ms = left == connection->queue_seen ? watch->silent_ms + ACK_POLL_MS : 0;
	connection->queue_seen = left;
	if (!watch->is_overdue && watch->silent_ms >= ACK_OVERDUE_MS + 2 * tcp[INFO_RTT] / 1000) {
		watch->is_overdue = true;
		watch->on_ack(watch, RECEIPT_MISSED);
	}
	loop_timer_start(connection->loop, timer, ACK_POLL_MS);
}

bool receipt_awaits_ack(const struct connection *connection)
{
	const struct receipt_watch *watch = connection->watch;

	return watch && watch->is_pending && watch->silent_ms < ACK_WAIT_MAX_MS &&
	       !(watch->is_overdue && connection->server->is_draining);
}

enum peer_input {
	PEER_INPUT_UNKNOWN, /* the peer is elsewhere or gone, or netlink sockets are not allowed */
	PEER_INPUT_UNREAD,
	PEER_INPUT_READ,
};

union address {
	struct sockaddr any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
};

struct query {
	struct nlmsghdr header;
	struct inet_diag_req_v2 socket;
};

struct reply {
	struct nlmsghdr header;
	struct inet_diag_msg socket;
};

/* Returns the port. */
static in_port_t copy_address(const union address *address, __be32 out[4])
{
	if (address->any.sa_family == AF_INET) {
		out[0] = address->v4.sin_addr.s_addr;
		return address->v4.sin_port;
	}
	memcpy(out, &address->v6.sin6_addr, sizeof(address->v6.sin6_addr));
	return address->v6.sin6_port;
}

static bool describe_peer(int fd, struct inet_diag_req_v2 *out)
{
	union address own = {.v6 = {0}}, peer = {.v6 = {0}};
	socklen_t own_size = sizeof(own), peer_size = sizeof(peer);

	if (getsockname(fd, (struct sockaddr *)&own, &own_size) != 0 ||
	    getpeername(fd, (struct sockaddr *)&peer, &peer_size) != 0)
		return false;
	*out = (struct inet_diag_req_v2){
		.sdiag_family = (__u8)peer.any.sa_family,
		.sdiag_protocol = IPPROTO_TCP,
		.id.idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE},
	};
	out->id.idiag_sport = copy_address(&peer, out->id.idiag_src);
	out->id.idiag_dport = copy_address(&own, out->id.idiag_dst);
	return true;
}

/* The kernel replies inside send(). Without a match it may describe a listener on that port. */
static bool look_up(const struct query *query, struct reply *out)
{
	int netlink = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
	bool is_found;

	if (netlink < 0)
		return false;
	is_found = send(netlink, query, sizeof(*query), MSG_DONTWAIT) == (ssize_t)sizeof(*query) &&
		   recv(netlink, out, sizeof(*out), MSG_DONTWAIT) == (ssize_t)sizeof(*out) &&
		   out->header.nlmsg_type == SOCK_DIAG_BY_FAMILY &&
		   out->socket.id.idiag_dport == query->socket.id.idiag_dport;
	close(netlink);
	return is_found;
}

/* Has a peer on this machine read its input? sock_diag(7) needs no privilege and never blocks. */
static enum peer_input local_peer_input(int fd)
{
	struct query query = {.header = {.nlmsg_len = sizeof(query),
					 .nlmsg_type = SOCK_DIAG_BY_FAMILY,
					 .nlmsg_flags = NLM_F_REQUEST}};
	struct reply reply;
	int unsent = 0;

	if (ioctl(fd, SIOCOUTQNSD, &unsent) != 0 || !describe_peer(fd, &query.socket) ||
	    !look_up(&query, &reply))
		return PEER_INPUT_UNKNOWN;
	return unsent || reply.socket.idiag_rqueue ? PEER_INPUT_UNREAD : PEER_INPUT_READ;
}

int64_t receipt_close_delay_ms(struct connection *connection)
{
	int64_t waited_ms = connection->loop->now_ms - (connection->watch->until_ms - WATCH_MS);
	enum peer_input input = PEER_INPUT_UNKNOWN;
	int fd;

	if (receipt_awaits_ack(connection))
		return ACK_POLL_MS;
	if (uv_fileno((uv_handle_t *)&connection->tcp, &fd) == 0)
		input = local_peer_input(fd);
	if (input == PEER_INPUT_READ || waited_ms >= WATCH_MS)
		return 0;
	if (input == PEER_INPUT_UNREAD)
		return 1 + waited_ms / 4;
	return waited_ms < REMOTE_WAIT_MS ? REMOTE_WAIT_MS - waited_ms : 0;
}

static void end_watch(struct connection *connection, enum receipt receipt)
{
	struct receipt_watch *watch = connection->watch;

	if (watch->is_pending)
		end_pending(connection, receipt);
	connection->watch = NULL;
	watch->on_end(watch, receipt);
}

void receipt_note_next_request(struct connection *connection)
{
	if (connection->watch)
		end_watch(connection, RECEIPT_READ);
}

void receipt_note_close(struct connection *connection)
{
	const struct receipt_watch *watch = connection->watch;

	if (watch && watch->is_overdue && !is_acknowledged(connection))
		end_watch(connection, RECEIPT_MISSED);
	else if (watch)
		end_watch(connection,
			  watch->is_pending || connection->loop->now_ms < watch->until_ms
				  ? assess(connection)
				  : RECEIPT_READ);
}
