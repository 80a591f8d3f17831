/*
 * What the gate does by itself with an operation, and when: decisions without I/O.
 *
 * Two questions, asked over and over: may it be sent again without a second effect, and when is
 * the next time to look? Doubt always means to leave things as they are.
 */
#ifndef GATE_PLAN_H
#define GATE_PLAN_H

#include "gate/next/retry_after.h"
#include "store/record.h"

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

/* One operation and what is in force for it. All borrowed. */
struct plan_facts {
	const struct policy *policy;
	const struct store_operation *operation;
	const struct store_request *request; /* what is kept of it */
	int64_t now_ms;			     /* Unix time */
	int64_t gained_ms;  /* of that, what the clock was set forward by since the operation became
			       unknown: time that has not passed */
	int64_t lost_ms;    /* what it was set back by since the operation was first sent: time that
			       has   passed although the clock does not show it */
	int64_t trusted_ms; /* see struct steps */
	bool is_wished;	    /* its caller asks for it now */
	bool assumes_key;   /* `request` was not loaded, so it has only a method and some headers */
};

enum plan_send {
	SEND_NEVER,
	SEND_IF_INCONCLUSIVE, /* its probe may first prove it absent, and leave it to its client */
	SEND_PLANNED,	      /* it is queued or being sent, or is sent if it is missing */
};

/*
 * Whether the gateway sends a write by itself, without its client's retry. Responses, views and the
 * gateway's lifetime all ask here. `request` is the stored one, as far as it was loaded, or NULL.
 */
enum plan_send plan_will_send(const struct settings *settings, const struct store_operation *write,
			      const struct store_request *request, int64_t now_ms);

enum plan_step {
	PLAN_ASK,     /* its probe */
	PLAN_RESEND,  /* the same effect, whether it happened or not */
	PLAN_NOTHING, /* only a person can say */
};

/* Sets write->will_send for the views, which are in a lower layer. */
static inline void plan_mark(const struct settings *settings, struct store_operation *write,
			     const struct store_request *request, int64_t now_ms)
{
	write->will_send = plan_will_send(settings, write, request, now_ms) == SEND_PLANNED;
}

/* How to find out about one that is unknown. */
enum plan_step plan_first(const struct plan_facts *facts);

/*
 * May it be sent once more while it is unknown? Only where the service makes one effect of both:
 * it is naturally idempotent, or the service will still know the downstream key when this
 * sending has ended; never anywhere else than where it was sent before. What is naturally
 * idempotent is sent again only where its caller wishes it: a later write to the same resource, of
 * whoever's, would be undone by the gate's own doing. Whether it still has its lock is for the
 * store to say, in the same move.
 */
bool plan_may_resend(const struct plan_facts *facts);

/* Did the upstream reject the last attempt, so that another would most likely fare the same? */
bool plan_was_rejected(const struct policy *policy, const struct store_operation *operation);

/*
 * After a probe has proved it absent, does the rejection of its next attempt fail the write? Not if
 * the upstream deduplicates, where a rejection can mean that the first attempt has arrived.
 */
bool plan_trusts_absence(const struct policy *policy, const struct store_operation *operation);

/* Will its downstream key let a resend find out, without waiting for probe.settle? */
bool plan_relies_on_key(const struct policy *policy, const struct store_operation *operation,
			int64_t now_ms);

/* For an unknown write: how long until a retry can get further. -1: it needs an operator.
 */
int64_t plan_time_left_ms(const struct policy *policy, const struct store_operation *operation,
			  int64_t now_ms);

/* The same after an inconclusive probe, for an action with rejects_repeat. */
bool plan_may_resend_after_probe(const struct plan_facts *facts);

/*
 * For an operation that is being dispatched: does it retry another account's, whose key the
 * upstream may have forgotten by now?
 */
bool plan_shared_key_has_expired(const struct policy *policy,
				 const struct store_operation *operation, int64_t now_ms);

/*
 * Does an absence count that was seen by a question begun at `asked_ms`? Only so long after the
 * operation has become unknown as its probe's `settle` says; *out_from_ms is when that is.
 */
bool plan_absence_counts(const struct plan_facts *facts, int64_t asked_ms, int64_t *out_from_ms);

/* When to try next after one that was in vain (Unix time); INT64_MAX: no more by itself. */
int64_t plan_next_ms(const struct plan_facts *facts, uint32_t random);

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

/* Whether the profile that the operation was claimed under says something else by now. */
bool plan_has_other_profile(const struct policy *policy, const struct store_operation *operation);

/* The operation's probe, still to be template_finish()ed. NULL, or why it does not run. */
const char *plan_question(const struct policy *policy, const struct store_operation *operation,
			  struct str *out_question);

#endif
