/*
 * Repeat detection: what a write without an idempotency key gets when it matches an earlier
 * operation. The decision is a pure function of the facts below, for every protocol.
 */
#ifndef GATE_FLOW_REPEAT_H
#define GATE_FLOW_REPEAT_H

#include <stdbool.h>

/* In a stored response: names a header that was not stored with it. */
#define REPEAT_OMITTED_HEADER "Counterfoil-Omitted"

enum repeat_kind {
	REPEAT_GUARDED,
	REPEAT_AFTER_WRITE, /* repeatable on the same connection, once another write has followed */
	REPEAT_SETS_STATE,  /* repeatable only by its name, so it is held once after an error */
	REPEAT_FREE,
	REPEAT_IDEMPOTENT,
};

/* "It" is the earlier operation. */
enum repeat_fact {
	/* its state */
	REPEAT_OPEN = 1 << 0,	   /* it has no result yet */
	REPEAT_PENDING = 1 << 1,   /* it is open, and awaits approval, dispatch or reconciliation */
	REPEAT_UNKNOWN = 1 << 2,   /* it is open, and its outcome is unknown */
	REPEAT_NO_EFFECT = 1 << 3, /* it certainly did not execute */
	REPEAT_STALE = 1 << 4,	   /* it last changed longer ago than the repeat window */
	REPEAT_ERRED = 1 << 5,	   /* its result was an error, and no repeat of it was held yet */
	REPEAT_PARTIAL = 1 << 6,   /* a replay would give less than a complete success */

	/* its client */
	REPEAT_DELIVERED = 1 << 7,  /* a client was sent its result */
	REPEAT_UNREAD = 1 << 8,	    /* it is unclear whether a client got its result */
	REPEAT_AWAITED = 1 << 9,    /* another request in progress gets its result */
	REPEAT_CONNECTED = 1 << 10, /* the connection that made it is still open */
	REPEAT_PROMISED = 1 << 11,  /* it was queued, and nobody has fetched its result */
	REPEAT_RECOVERED = 1 << 12, /* it was unknown, and nobody has fetched its result */

	/* how it relates to this request */
	REPEAT_FOLLOWED = 1 << 13,  /* another write came after it */
	REPEAT_SIMILAR = 1 << 14,   /* it differs in something that may make it another write */
	REPEAT_RENEWED = 1 << 15,   /* it differs in its signature, or in a key that an SDK drew */
	REPEAT_FOREIGN = 1 << 16,   /* another action, upstream, account or key made it */
	REPEAT_ELSEWHERE = 1 << 17, /* it belongs to another scope */
	REPEAT_UNSCOPED = 1 << 18,  /* it was stored by a release that recorded no scope */
	REPEAT_SAME_CONNECTION = 1 << 19,

	/* this request */
	REPEAT_RETRY = 1 << 20,	    /* it is known to belong to that operation */
	REPEAT_JOINED = 1 << 21,    /* it arrived while that operation was open */
	REPEAT_OVERDUE = 1 << 22,   /* it, or a retry before it, has waited in vain */
	REPEAT_TOOL_CALL = 1 << 23, /* it is an MCP call */

	/* Another run of this request's task made it. NO_EFFECT then covers every write that is no
	 * creation, and PARTIAL everything that stands against a replay. */
	REPEAT_IN_TASK = 1 << 24,

	/* It is a failed tool call, whose HTTP writes this call can safely replay and finish. */
	REPEAT_RESUMES = 1 << 28,
};

enum repeat_verdict {
	REPEAT_UNDECIDED,
	REPEAT_RUN,    /* as a new operation */
	REPEAT_JOIN,   /* like a retry with its key; decide again when its state changes */
	REPEAT_REPLAY, /* return its result */
	REPEAT_HOLD,   /* possible-repeat */
	REPEAT_BLOCK,  /* outcome-unknown */
	REPEAT_BUSY,   /* operation-running */
};

/* How a write that runs relates to an earlier one that may have taken effect. */
enum repeat_again {
	AGAIN_NONE,
	AGAIN_VARIANT, /* see REPEAT_SIMILAR */
	AGAIN_LATE,    /* the repeat window had passed */
	AGAIN_CONFIRMED,
	AGAIN_IDENTICAL,
};

/* `facts` is a set of enum repeat_fact. Never returns REPEAT_UNDECIDED. */
enum repeat_verdict repeat_decide(enum repeat_kind kind, unsigned facts);

/* Does an unknown outcome block this kind until it is resolved, and not only for the window? */
static inline bool repeat_is_guarded(enum repeat_kind kind)
{
	return kind == REPEAT_GUARDED || kind == REPEAT_AFTER_WRITE;
}

#endif
