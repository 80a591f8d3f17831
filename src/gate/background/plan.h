/* How long the dispatcher and the reconciler pause between attempts. Pure. */
#ifndef GATE_PLAN_H
#define GATE_PLAN_H

#include "gate/next/next_action.h"

enum {
	PLAN_PAUSE_MAX_MS = 10 * 60 * 1000,    /* between two tries to find out */
	PLAN_RESEND_MS = 5000,		       /* the first pause, where no probe says another */
	PLAN_GIVE_UP_MS = 24 * 60 * 60 * 1000, /* and after that it is a person's */
	PLAN_STRANDED_MS = 10 * 60 * 1000,     /* until the configuration is looked at again */
	PLAN_FIRST_LOOK_MAX_MS = 10 * 1000,    /* a hit counts without waiting for probe.settle */
	PLAN_POLL_MAX_MS = 30 * 1000,	       /* between polls, unless job.every is longer */
	PLAN_HAND_OVER_MS = 2000, /* long enough for every gateway to learn the due time */
	PLAN_UNSET_MS = 5000,	  /* until the service's credential is looked for again */
};

/*
 * For an operation that is being dispatched: does it retry another account's, whose key the
 * upstream may have forgotten by now?
 */
bool plan_shared_key_has_expired(const struct policy *policy,
				 const struct store_operation *operation, int64_t now_ms);

/* When a Retry-After of `seconds` ends; 0 if it is not positive. */
int64_t retry_after_end_ms(int seconds, int64_t now_ms);

/* When to try next after one that was in vain (Unix time); INT64_MAX: no more by itself. */
int64_t plan_next_ms(const struct next_facts *facts, uint32_t random);

/* When to start reconciling an operation that became unknown at `now_ms`; 0: never. */
int64_t plan_first_look_ms(const struct policy *policy, int64_t now_ms);

/* When to poll a job next (Unix time); INT64_MAX once its deadline has passed. */
int64_t plan_poll_ms(const struct rule_job *job, int64_t accepted_ms, int retry_after_s,
		     int64_t now_ms);
int64_t plan_first_poll_ms(const struct policy *policy, int retry_after_s, int64_t now_ms);

/* When the dispatcher retries after a 401. These retries are not counted, so age sets the backoff.
 */
int64_t plan_unauthorized_ms(const struct settings *settings, int64_t created_ms, int64_t now_ms);

/* Does a background probe seem to be running, after probe.settle? */
bool plan_is_probing(const struct policy *policy, const struct store_operation *operation,
		     int64_t now_ms);

/* Has the dispatcher tried often enough? `tries` with the one that has just ended. */
bool plan_gives_up(const struct settings *settings, uint32_t tries);

/* The reason of what is given up after them; the last one failed as `why` says (NULL: by status).
 */
struct str plan_given_up_text(uint32_t tries, const char *why, struct arena *mem);

/* When the dispatcher sends it next (Unix time); the service asked for `retry_after_s`, or -1. */
int64_t plan_retry_ms(const struct settings *settings, uint32_t tries, int retry_after_s,
		      int64_t now_ms, uint32_t random);

#endif
