/*
 * What a claim under `unique.confirm` learns of the earlier writes of its task or MCP session, and
 * how a refusal that lists them is stored. gate/flow/confirm/confirm.c has the rules.
 */
#ifndef STORE_CONFIRM_H
#define STORE_CONFIRM_H

#include "store/record.h"

enum { CONFIRM_LISTED_MAX = 20 };

/* How long a task's write is retained, so that a restart can still list it. */
static constexpr int64_t CONFIRM_RETENTION_MS = INT64_C(30) * 24 * 60 * 60 * 1000;

/* The last refusal of a request. */
struct refused_request {
	int64_t op; /* the newest write that it took into account; 0: there is no refusal */
	int64_t at_ms;
	int64_t attempt;
};

struct store_confirm {
	bool applies;	    /* the request has `confirm`, and a task or MCP session */
	int64_t attempt;    /* a digest */
	struct hash key;    /* the request's business key */
	bool is_in_call;    /* its tool call has a rule, which stands for it in a restart's list */
	bool spans_callers; /* another credential in its task may be a renewed token */
	bool has_passed;    /* the worker has found nothing to tell it */
	bool is_partial;    /* with that: its attempt has not been shown other upstreams' writes */

	/* out */
	bool is_new_attempt;	   /* of a task, and none of its requests has passed, */
	bool has_passed_elsewhere; /* except for another upstream */
	/* The caller's writes to its action and path whose end nobody has told it, newest first. */
	struct operation_id unreported[CONFIRM_LISTED_MAX];
	bool is_others[CONFIRM_LISTED_MAX];  /* of each: it had another credential */
	bool was_listed[CONFIRM_LISTED_MAX]; /* to a caller who may not see its content */
	size_t unreported_count;
	bool is_list_spent;		/* their stored list has writes, and all have been told */
	struct refused_request refused; /* only with one of those */
};

/* What a refusal has told its client about one write. */
struct told_write {
	struct operation_id id;
	bool is_listed;	  /* it no longer stops a different request */
	bool is_others;	  /* except one of its own caller, who has not seen this list */
	bool has_result;  /* if it has succeeded, an identical request is no longer replayed */
	bool has_warning; /* nor refused */
};

/* STORE_CONFIRM_NOTE. In: `attempt`, with the request's task and run. */
struct store_confirm_note {
	struct hash key;
	struct refused_request refused;
	const struct told_write *writes;
	size_t count;
};

#endif
