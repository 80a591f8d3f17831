/* Finds out whether a client is still there to receive its response. */
#ifndef NET_RECEIPT_H
#define NET_RECEIPT_H

#include "net/server.h"

/* Has the client closed its side of the connection, or gone? */
bool receipt_has_left(const struct exchange *exchange);
/* The same, with a system call that also sees a close that the loop has not read yet. */
bool receipt_poll_left(const struct exchange *exchange);

#endif
