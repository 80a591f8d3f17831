/*
 * What an attempt is told, and what its caller should do next.
 *
 * Pure decisions: from what the upstream answered to the event it is for the operation.
 */
#ifndef CORE_OUTCOME_H
#define CORE_OUTCOME_H

#include "base/hash.h"
#include "core/operation.h"

#include <stdint.h>

/* The numbers are stored; they never change. */
enum outcome {
	OUTCOME_CREATED = 1,
	OUTCOME_REPLAYED = 2,
	OUTCOME_REUSED = 3,
	OUTCOME_RUNNING = 4,
	OUTCOME_QUEUED = 5,
	OUTCOME_AWAITING_APPROVAL = 6,
	OUTCOME_CONFLICT = 7,
	OUTCOME_LOCKED = 8,
	OUTCOME_REFUSED = 9,
	OUTCOME_DENIED = 10,
	OUTCOME_UNKNOWN = 11,
	OUTCOME_NOT_SENT = 12,
	OUTCOME_EXPIRED = 13,
	OUTCOME_COUNT = 14,
};
const char *outcome_name(enum outcome outcome);

enum advice {
	ADVICE_WAIT,
	ADVICE_QUERY,
	ADVICE_SAME_KEY,
	ADVICE_NEW_KEY,
	ADVICE_FIX,
	ADVICE_HUMAN,
	ADVICE_STOP
};
const char *advice_name(enum advice advice);

/*
 * What the configuration declares about upstream statuses. Bit sets: status 100 is bit 0 of
 * the first word, 599 the last that counts.
 */
enum { STATUS_WORDS = 8 };
struct status_classes {
	uint64_t not_sent[STATUS_WORDS];  /* the upstream did not act: default 429 */
	uint64_t unknown[STATUS_WORDS];	  /* uncertain: default 408, 500, 502, 503, 504 */
	uint64_t completed[STATUS_WORDS]; /* a success, such as a 302; default none */
	uint64_t failed[STATUS_WORDS];	  /* final, even after an uncertain attempt; default none */
};
void status_classes_default(struct status_classes *out_classes);
void status_class_add(uint64_t set[STATUS_WORDS], int status); /* 100–599; others are ignored */
bool status_class_has(const uint64_t set[STATUS_WORDS], int status);

/* How one sending ended, as the client of the upstream saw it. */
enum sending {
	SENDING_NEVER_LEFT, /* certain: no byte of the request left the gate */
	SENDING_UNCLEAR,    /* bytes left, and no whole answer came back */
	SENDING_ANSWERED,   /* a whole answer, with a status */
};

/*
 * The event this sending is for its operation. `status` counts only when answered; one that
 * cannot be final (1xx, or outside 200–599) and one that is in both sets are lost sight of. One of
 * 5xx that no standard has, and that is in neither set, is unknown where 500 is. A 503 that is in
 * no set is unknown.
 */
enum operation_event outcome_of_sending(const struct status_classes *classes, enum sending sending,
					int status);

/*
 * Does the status send the same request to another place (RFC 9110, 15.4.2, 15.4.8 and 15.4.9)? By
 * itself it is a refusal: it was not carried out where it was sent, and nobody here follows.
 */
bool outcome_is_elsewhere(int status);

/*
 * Whether this error leaves open that the write executed: 507, 508, or an unregistered 4xx that is
 * not a known refusal. By default it is unknown, unless outcome_response.trusts_status is set.
 */
bool outcome_is_inconclusive(int status);

/*
 * What a response reports beyond its status. The first four come from GraphQL or gRPC-Web under an
 * HTTP success status, in order of caution. The others come from the upstream's error classes.
 */
enum rpc_result {
	RPC_NO_ERROR,
	RPC_THROTTLED,	  /* not executed, and worth retrying */
	RPC_REJECTED,	  /* not executed */
	RPC_INCONCLUSIVE, /* an error that can follow execution */

	RPC_NOT_SENT, /* not_sent_when */
	RPC_FAILED,   /* failed_when, under a success status or 402 */
	RPC_UNKNOWN,  /* unknown_when, or an error beside a part that may have executed */
};

/* What the body or headers of a 2xx show, without any condition of the file. */
enum response_error {
	RESPONSE_NO_ERROR,
	RESPONSE_ERROR,	  /* a JSON-RPC or function error that can follow the write */
	RESPONSE_REFUSAL, /* an invalid JSON-RPC call, which had no effect */
	RESPONSE_DENIAL,  /* `ok` or `success` is false */
	RESPONSE_PAGE,	  /* an HTML page in answer to a JSON request */
};

/*
 * A complete upstream response, and what is known about the operation it belongs to. A tool's
 * response has status 200, and its error in `rpc`.
 */
struct outcome_response {
	int status;
	enum rpc_result rpc;
	enum response_error error;
	bool has_error_class; /* `rpc` comes from a declared condition */
	bool shows_result;    /* Location is a resource, and so no sign-in page */
	bool has_retry_after;
	bool should_retry;  /* Stripe-Should-Retry: true, or AWS's throttling error */
	bool is_replay;	    /* the upstream marks it as the stored result of an earlier attempt */
	bool has_failed;    /* failed_when matches the body */
	bool names_failure; /* it matches a listed code, such as "declined" */
	bool trusts_status; /* the write is only recorded, so no retry depends on it */
	bool has_key;	    /* every attempt carried the same downstream key */
	bool was_uncertain; /* an earlier attempt may have executed */
};

/* Whether the response proves that this attempt did not execute, and asks for a retry. */
bool outcome_invites_retry(const struct status_classes *classes,
			   const struct outcome_response *response);

/*
 * Classifies every response, for either kind of key and for tools: outcome_of_sending(), refined
 * by the headers, the body and the operation's earlier attempts.
 */
enum operation_event outcome_of_response(const struct status_classes *classes,
					 const struct outcome_response *response);

/*
 * Why the response is unknown although its status alone would be final, with the setting that
 * overrides this. A constant; NULL if there is no such doubt.
 */
const char *outcome_doubt(const struct status_classes *classes,
			  const struct outcome_response *response);

#endif
