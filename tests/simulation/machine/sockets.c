/*
 * Connections in memory, with the behaviour of Linux's loopback TCP that receipts rely on.
 *
 * Closing with unread input resets the connection. The first write to a peer that has closed
 * succeeds, but is never acknowledged. Buffers are unlimited, so no write is partial.
 */
#include "machine.h"

#include <errno.h>
#include <sys/param.h>

enum { FIRST_FD = 1 << 20, SOCKETS_MAX = 8192 };

static struct socket sockets[SOCKETS_MAX];
static int socket_count;

void sockets_reset(void)
{
	socket_count = 0;
}

struct socket *socket_pair(event_fn *on_ready, void *owner)
{
	struct socket *ends = &sockets[socket_count];

	require(socket_count < SOCKETS_MAX);
	for (int i = 0; i < 2; i++)
		ends[i] = (struct socket){.peer = &ends[1 - i],
					  .fd = FIRST_FD + socket_count++,
					  .holders = 1,
					  .input = STR("")};
	ends->on_ready = on_ready;
	ends->owner = owner;
	return ends;
}

struct socket *socket_of(int fd)
{
	return fd >= FIRST_FD ? &sockets[fd - FIRST_FD] : NULL;
}

int socket_give_to_gateway(struct socket *socket)
{
	socket->holders += socket->is_gateways;
	socket->is_gateways = true;
	return socket->fd;
}

static void notify(void *argument)
{
	struct socket *socket = argument;

	if (socket->holders && socket->on_ready)
		socket->on_ready(socket);
}

int socket_write(struct socket *socket, struct str bytes)
{
	struct socket *peer = socket->peer;
	char *joined;

	if (!peer->holders) {
		if (socket->is_pipe || socket->error || socket->unacknowledged)
			return -EPIPE;
		socket->error = EPIPE;
		socket->unacknowledged = (int)bytes.len;
		return (int)bytes.len;
	}
	trace_bytes(bytes);
	joined = scratch(peer->input.len + bytes.len);
	memcpy(mempcpy(joined, peer->input.at, peer->input.len), bytes.at, bytes.len);
	peer->input = str_of(joined, peer->input.len + bytes.len);
	event_within(jitter(), notify, peer);
	return (int)bytes.len;
}

struct str socket_take(struct socket *socket, size_t len)
{
	struct str taken = str_of(socket->input.at, MIN(len, socket->input.len));

	socket->input = str_of(taken.at + taken.len, socket->input.len - taken.len);
	return taken;
}

int socket_read(struct socket *socket, void *out, size_t size)
{
	struct str taken = socket_take(socket, size);

	memcpy(out, taken.at, taken.len);
	if (taken.len)
		return (int)taken.len;
	if (socket->error != ECONNRESET)
		return socket->has_eof ? 0 : -EAGAIN;
	socket->error = 0;
	return -ECONNRESET;
}

bool socket_is_readable(const struct socket *socket)
{
	return socket->input.len || socket->has_eof;
}

void socket_shutdown(struct socket *socket)
{
	socket->peer->has_eof = true;
	event_within(jitter(), notify, socket->peer);
}

void socket_close(struct socket *socket)
{
	if (!socket || !socket->holders || --socket->holders)
		return;
	if (socket->input.len && !socket->peer->is_pipe)
		socket->peer->error = ECONNRESET;
	socket_shutdown(socket);
}

void sockets_crash(void)
{
	for (int i = 0; i < socket_count; i++) {
		while (sockets[i].is_gateways && sockets[i].holders)
			socket_close(&sockets[i]);
	}
}
