/*
 * Finds out whether a client received its response.
 *
 * A successful write only shows that the kernel took the bytes. TCP tells more: a client that
 * closed before they arrived never acknowledges them, and one that closes without reading them
 * resets the connection. So a connection is watched until its next request, or for a short time.
 * A machine that has vanished does neither, so a response is pending until it is acknowledged.
 *
 * Most clients leave a TLS closure alert unread, which also causes a reset. So a watched connection
 * delays that alert, and the watch ends when it is sent.
 */
#ifndef NET_RECEIPT_H
#define NET_RECEIPT_H

#include "net/server.h"

enum receipt {
	RECEIPT_READ,	/* nothing suggests otherwise */
	RECEIPT_RESET,	/* it arrived, then came a reset: some peers always close that way */
	RECEIPT_CLOSED, /* the client closed its side first, but may still be reading */
	RECEIPT_MISSED,
	RECEIPT_PENDING, /* only for on_sent, and never for the local clients of a run */
};

/* Set exchange->watch before answering. The callbacks must not use the exchange. */
struct receipt_watch {
	/* The client closed its side before the end of the response. May come more than once. */
	void (*on_left)(struct receipt_watch *watch); /* or NULL */
	/* Once, just before the exchange's `finished`. */
	void (*on_sent)(struct receipt_watch *watch, enum receipt receipt);
	/* After RECEIPT_PENDING, at least once. RECEIPT_READ can still follow if `is_overdue`. */
	void (*on_ack)(struct receipt_watch *watch, enum receipt receipt);
	/* The last call, possibly much later. Anything but RECEIPT_READ corrects on_sent. */
	void (*on_end)(struct receipt_watch *watch, enum receipt receipt);
	int64_t until_ms, silent_ms; /* the connection's; a freeze does not count as silence */
	bool is_pending, is_overdue; /* likewise */
};

/* Has the client closed its side of the connection, or gone? */
bool receipt_has_left(const struct exchange *exchange);
/* The same, with a system call that also sees a close that the loop has not read yet. */
bool receipt_poll_left(const struct exchange *exchange);

/* For the connection's own use. All do nothing without a watch. */
void receipt_note_left(struct exchange *exchange);
void receipt_note_sent(struct exchange *exchange);
void receipt_note_next_request(struct connection *connection);
void receipt_note_close(struct connection *connection);
void receipt_poll_ack(struct loop_timer *timer);
bool receipt_awaits_ack(const struct connection *connection); /* then keep it open */

/* Needs a watch. How long to delay the closure alert before asking again; 0: send it. */
int64_t receipt_close_delay_ms(struct connection *connection);

#endif
