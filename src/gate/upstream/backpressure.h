/* Pauses an upstream response until the memory budget has room for it. */
#ifndef GATE_BACKPRESSURE_H
#define GATE_BACKPRESSURE_H

#include "net/loop.h"

struct forward;

struct backpressure {
	struct loop *loop;
	struct loop_timer retry; /* cancel it when the call ends */
	int64_t since_ms;	 /* monotonic: when the current pause began; 0: not paused */

	/* From the first pause on, these enforce the call's total timeout. */
	struct loop_timer deadline; /* runs only between pauses */
	int64_t deadline_ms;	    /* monotonic, as of the start of the current pause; 0: none */
	bool has_timed_out;
};

void backpressure_init(struct backpressure *backpressure, struct loop *loop);

/* The call has ended, or no longer has a total timeout. */
void backpressure_drop_deadline(struct backpressure *backpressure);

/* Makes room for `len` more bytes of the response. False: pause the call; it will be resumed. */
[[nodiscard]] bool backpressure_make_room(struct forward *forward, size_t len);

#endif
