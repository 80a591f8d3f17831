/* Reads from the socket's state what became of a response (see receipt.h). */
#include "net/receipt.h"

#include "net/connection.h"
#include "net/local_peer.h"

#include <errno.h>
#include <poll.h>

enum {
	WATCH_MS = 3000, /* later, a reset is more likely a proxy that drops an idle connection */
	REMOTE_WAIT_MS = 250, /* a remote client that reads until the close waits this long */
};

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
	if (!watched.revents && !connection->has_eof)
		return RECEIPT_READ;
	/* Our own FIN counts as a byte. */
	if (connection_left_to_take(connection) <= (connection->phase == PHASE_LINGER))
		return RECEIPT_READ;
	return error ? RECEIPT_MISSED : RECEIPT_CLOSED;
}

bool receipt_has_left(const struct exchange *exchange)
{
	return !exchange->connection || exchange->connection->has_eof;
}

void receipt_note_left(struct exchange *exchange)
{
	if (exchange && exchange->watch && !exchange->is_ended)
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
	watch->on_sent(watch, receipt);
	if (receipt != RECEIPT_READ || !connection) {
		watch->on_end(watch, RECEIPT_READ);
		return;
	}
	watch->until_ms = connection->loop->now_ms + WATCH_MS;
	connection->watch = watch;
}

int64_t receipt_close_delay_ms(struct connection *connection)
{
	int64_t waited_ms = connection->loop->now_ms - (connection->watch->until_ms - WATCH_MS);
	enum peer_input input = PEER_INPUT_UNKNOWN;
	int fd;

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
	if (connection->watch)
		end_watch(connection, connection->loop->now_ms < connection->watch->until_ms
					      ? assess(connection)
					      : RECEIPT_READ);
}
