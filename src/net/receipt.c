/* Reads from the socket's state whether a client has left (see receipt.h). */
#include "net/receipt.h"

#include "net/connection.h"

#include <poll.h>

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
