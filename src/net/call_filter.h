/* Rewrites a response before any event of its call sees it. Not for a call that may upgrade. */
#ifndef NET_CALL_FILTER_H
#define NET_CALL_FILTER_H

#include "net/client.h"

struct call_filter {
	/* May change call->answer, including its status and length. */
	void (*head)(struct call *call);
	/*
	 * Called while `ready` is 0. Moves bytes from `in` to `out` until some are ready, or until
	 * it needs more. `is_end`: no more will come.
	 */
	void (*body)(struct call *call, bool is_end);
	/* Before `done`, whatever the result. May change the trailers. */
	void (*end)(struct call *call);

	struct buf in;	     /* the client appends the body here */
	struct buf out;	     /* and consumes it from here */
	size_t ready;	     /* bytes at the start of `out` that it may take */
	const char *failure; /* a constant text: the call ends for this reason */
};

#endif
