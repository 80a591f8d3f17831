/*
 * Repeat detection: what a write without an idempotency key gets when it matches an earlier
 * operation. The decision is a pure function of the facts below, for every protocol.
 */
#ifndef GATE_FLOW_REPEAT_H
#define GATE_FLOW_REPEAT_H

#include <stdbool.h>

enum repeat_kind {
	REPEAT_GUARDED,
	REPEAT_AFTER_WRITE, /* repeatable on the same connection, once another write has followed */
	REPEAT_SETS_STATE,  /* repeatable only by its name, so it is held once after an error */
	REPEAT_FREE,
	REPEAT_IDEMPOTENT,

	/* HTTP. Its face knows whether a client still waits. */
	REPEAT_ROUTE_UNDECLARED,
	REPEAT_ROUTE_REPEATABLE,
	REPEAT_ROUTE_GUARDED,
};

static inline bool repeat_is_route(enum repeat_kind kind)
{
	return kind >= REPEAT_ROUTE_UNDECLARED;
}

/* "It" is the earlier operation. */
enum repeat_fact {
	/* from the store */
	REPEAT_OPEN = 1 << 0,	   /* it has not ended */
	REPEAT_UNKNOWN = 1 << 1,   /* it is open, and its outcome is unknown */
	REPEAT_NO_EFFECT = 1 << 2, /* it certainly did not execute */
	REPEAT_DELIVERED = 1 << 3, /* a client was sent its result */
	REPEAT_STALE = 1 << 4,	   /* it ended longer ago than the repeat window */
	REPEAT_FOLLOWED = 1 << 5,  /* another write came after it */
	REPEAT_SIMILAR = 1 << 6,   /* it matches only without timeouts and empty values, or
 without unknown headers */
	REPEAT_ELSEWHERE = 1 << 7, /* it belongs to another scope */
	REPEAT_UNSCOPED = 1 << 8,  /* it was stored by a release that recorded no scope */
	REPEAT_SAME_CONNECTION = 1 << 9,

	/* from the flow */
	REPEAT_JOINED = 1 << 10, /* it was open when this request arrived */

	/* from the face */
	REPEAT_RETRY = 1 << 11,	    /* this request is known to belong to it */
	REPEAT_CONNECTED = 1 << 12, /* the connection that made it is still open */
	REPEAT_AWAITED = 1 << 13,   /* another request in progress gets its result */
	REPEAT_UNREAD = 1 << 14,    /* its client may have given up before the result arrived */

	/* for routes only */
	REPEAT_PARALLEL = 1 << 15, /* it was open and awaited when this request arrived */
	REPEAT_PROMISED =
		1 << 16, /* it was queued, and its client told to come back for the result */

	/* from the face */
	REPEAT_ERRED = 1 << 17, /* its result was an error, and no repeat of it was held yet */
};

enum repeat_verdict {
	REPEAT_UNDECIDED,
	REPEAT_RUN,    /* as a new operation */
	REPEAT_JOIN,   /* like a retry with its key; decide again when it has ended */
	REPEAT_REPLAY, /* return its result */
	REPEAT_HOLD,   /* possible-repeat */
	REPEAT_BLOCK,  /* outcome-unknown */
	REPEAT_BUSY,   /* operation-running */
};

/* `facts` is a set of enum repeat_fact. Never returns REPEAT_UNDECIDED. */
enum repeat_verdict repeat_decide(enum repeat_kind kind, unsigned facts);

#endif
