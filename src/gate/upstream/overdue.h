/* Watches a write that the upstream has not begun to answer. On the write's loop. */
#ifndef GATE_OVERDUE_H
#define GATE_OVERDUE_H

#include "net/loop.h"

struct forward;

struct overdue {
	struct loop *loop;
	struct loop_sweeper sweeper;
	int64_t began_ms;  /* monotonic */
	int64_t sent_ms;   /* monotonic: about when it got a connection */
	int64_t silent_ms; /* monotonic: the upstream was last seen silent; 0: never */
	bool is_listed;	   /* in upstream_pause.overdue_count */
	bool is_counted;   /* as a failure, by the breaker */
	bool is_given_up;
};

/* Before the transport starts. */
void overdue_start(struct forward *forward, struct loop *loop);

/* The response has begun, or the call has ended. It may be called twice. */
void overdue_stop(struct forward *forward);

#endif
