/*
 * A gateway's circuit breakers, one for each upstream. They are in memory only, and outlive
 * reloads. Any thread; while nothing fails, a write takes no lock.
 */
#ifndef GATE_PAUSES_H
#define GATE_PAUSES_H

#include "gate/upstream/breaker.h"
#include "gate/upstream/forward.h"

enum { PAUSES_UPSTREAMS_MAX = 1024, PAUSE_HOST_SIZE = 272 };
enum {
	PAUSE_OVERDUE_MS = 25 * 1000, /* a health check that starts then fails after 30 s in all */
	PAUSE_CHECK_EVERY_MS = 10 * 1000, /* while writes are overdue, but none is paused */
};
enum pause_counter {
	PAUSE_ACTIVE,
	PAUSE_BEGUN,
	PAUSE_REFUSED,
	PAUSE_ATTEMPTS,
	PAUSE_UNKNOWN,
	PAUSE_COUNTERS
};

/* It lives as long as the gateway. */
struct upstream_pause {
	struct upstream_pause *next; /* this and `name` never change */
	_Atomic uint64_t counters[PAUSE_COUNTERS];
	_Atomic int64_t since_ms; /* Unix time at which the last pause began */
	atomic_bool has_failures;

	/* see overdue.c; monotonic times */
	atomic_uint overdue_count;
	_Atomic int64_t answered_ms;	/* the last response to a write */
	_Atomic int64_t check_until_ms; /* health checks are wanted, even without a pause */
	_Atomic int64_t checked_ms;	/* the last one's result came; 0: none has */
	atomic_bool is_check_silent;	/* and it showed no sign of life */

	pthread_mutex_t lock; /* for this group */
	struct breaker breaker;
	int64_t changed_ms;	    /* monotonic: a pause began or ended */
	char host[PAUSE_HOST_SIZE]; /* the Host header of the last failure; or empty */

	/* the background thread's; monotonic times */
	int64_t check_ms, result_ms; /* starts of the last health check, and of the one in force */
	int64_t announced_ms;
	bool is_flapping;
	struct store_notice notice; /* the last announcement */

	char name[]; /* as operations store it */
};

/* One write. Fill the first part, which is borrowed, and zero the rest. */
struct pause_ticket {
	struct gate *gate;
	const struct policy *policy;
	struct str account, path, header_digests;
	struct str key; /* any bytes that its retries share */

	struct upstream_pause *pause;
	struct breaker_write write;
};

/* `on_pause` is called when health checks are to begin. NULL without memory. */
struct pauses *pauses_new(void (*on_pause)(struct gate *gate));
void pauses_free(struct pauses *pauses);
struct upstream_pause *pauses_first(const struct gate *gate);

/* Does it need pause_admit() before it is sent? */
bool pause_applies(struct pause_ticket *ticket);

/* Then, as breaker_admit(). pause_record() or pause_release() must follow. */
enum breaker_verdict pause_admit(struct pause_ticket *ticket, int64_t *out_retry_ms);

/* Learns from an attempt that has ended, or whose status is below 400. */
void pause_record(const struct forward *forward, bool has_ended);

/* Sets and returns ticket->pause, which an overdue write creates if need be. NULL: it has none. */
struct upstream_pause *pause_attach(struct pause_ticket *ticket, bool is_overdue);

/* These three need pause_attach(). Could the overdue writes complete a pause's failures? */
bool pause_may_begin(const struct pause_ticket *ticket);
void pause_request_check(const struct pause_ticket *ticket, int64_t until_ms);
/* Counts a write that is still in flight as a failure. Its end then counts only as an answer. */
void pause_record_hung(const struct forward *forward);

/* Has the upstream lately answered neither a write nor a health check? */
bool pause_is_silent(const struct upstream_pause *pause, int64_t now_ms);

/* Its first probe has found the write, so writes get through. Fine for NULL. */
void pause_record_found(struct pause_ticket *ticket);

/* It is not sent now, so another write may be the trial. Fine for NULL. */
void pause_release(struct pause_ticket *ticket);

/* Publishes and logs what has changed in the breaker, and releases pause->lock. */
void pause_unlock(struct gate *gate, struct upstream_pause *pause);

static inline struct str pause_name(const struct upstream_pause *pause)
{
	return upstream_plain_name(str_from(pause->name));
}

#endif
