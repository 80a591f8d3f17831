/*
 * The circuit breaker of one upstream: decides which writes are paused. Pure; it starts zeroed.
 *
 * A failure counts in four scopes: its route for its caller, its route, its caller, and the whole
 * upstream. A definite answer ends the four scopes of its write. Times are monotonic.
 */
#ifndef GATE_BREAKER_H
#define GATE_BREAKER_H

#include <stddef.h>
#include <stdint.h>

enum {
	BREAKER_FAILURES = 3, /* of different jobs pause a scope */
	BREAKER_FAILURES_KEPT = 8,
	BREAKER_SCOPES_MAX = 128,
	BREAKER_WAIT_FIRST_MS = 5000,	  /* leaves at most six trials in five minutes */
	BREAKER_WAIT_RESENDABLE_MS = 250, /* instead, after a trial that needs no operator */
	BREAKER_WAIT_MAX_MS = 5 * 60 * 1000,
	BREAKER_FORGET_MS = 2 * BREAKER_WAIT_MAX_MS,
	BREAKER_PENDING_MS = 2000, /* how long others wait for a trial or the first health check */
};

enum breaker_health { HEALTH_UNKNOWN, HEALTH_FAILING, HEALTH_PASSING };
enum breaker_verdict { BREAKER_SEND, BREAKER_PENDING, BREAKER_REFUSE };
enum breaker_result { BREAKER_NO_EVIDENCE, BREAKER_ANSWERED, BREAKER_FAILED };

struct breaker_write {
	int64_t route, caller, job; /* digests, never 0 */
	int64_t path;		    /* a digest too */
	bool is_resendable;	    /* the upstream deduplicates it */
	uint64_t trial;		    /* its number while it is a trial; or 0 */
};

struct breaker_scope {
	int64_t route, caller; /* 0: all */
	struct breaker_write failures[BREAKER_FAILURES_KEPT];
	size_t failure_count;
	int64_t active_ms; /* the last failure or trial */
	bool is_paused;
	uint64_t trial; /* in flight; or 0 */
	int64_t trial_ms;
	/* The second is for jobs that failed before, so that they cannot delay the others. */
	struct breaker_backoff {
		int64_t wait_ms, due_ms;
		int64_t forced_ms; /* a trial is due then whatever the health is */
	} backoffs[2];
};

struct breaker {
	enum breaker_health health; /* the owner's to set */
	size_t count, paused_count;
	uint64_t trials;
	struct breaker_scope scopes[BREAKER_SCOPES_MAX];
};

bool breaker_is_paused(const struct breaker *breaker, const struct breaker_write *write);

/* BREAKER_SEND may make it a trial, which breaker_record() must end. */
enum breaker_verdict breaker_admit(struct breaker *breaker, struct breaker_write *write,
				   int64_t now_ms, int64_t *out_retry_ms);

void breaker_record(struct breaker *breaker, struct breaker_write *write,
		    enum breaker_result result, int64_t now_ms);

/* Forgets the scopes that have been idle for BREAKER_FORGET_MS. */
void breaker_expire(struct breaker *breaker, int64_t now_ms);

#endif
