/* The repeat rule: what a write gets when it matches an earlier operation (see README.md). */
#ifndef STORE_REPEAT_RULE_H
#define STORE_REPEAT_RULE_H

#include "core/task.h"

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
struct repeat_facts {
	/* its state */
	bool is_open;	    /* it has no result yet */
	bool is_pending;    /* it is open, and awaits approval, dispatch or reconciliation */
	bool is_unknown;    /* it is open, and its outcome is unknown */
	bool is_unsent;	    /* it is open, and only a client's retry will send it */
	bool may_be_resent; /* it is open, was unknown, and the gateway can reconcile it */
	bool had_no_effect; /* it certainly did not execute */
	bool is_stale;	    /* it last changed longer ago than the repeat window */
	bool has_new_error; /* its result was an error, and no repeat of it was held yet */
	bool is_partial;    /* a replay would give less than a complete success */

	/* its client */
	bool is_delivered;    /* a client was sent its result */
	bool is_past_window;  /* it has ended, and that delivery is older than the repeat window */
	bool may_be_unread;   /* it is unclear whether a client got its result */
	bool is_awaited;      /* another request in progress gets its result */
	bool may_be_orphaned; /* that request's gateway may have stopped */
	bool is_connected;    /* the connection that made it is still open */
	bool is_promised;     /* it was queued, and no client has fetched its result */
	bool is_recovered;    /* it was unknown, and no client has fetched its result */

	/* how it relates to this request */
	bool has_business_key; /* the same as this request */
	bool has_permit;       /* an operator or the model has allowed one repeat of it */
	bool is_followed;      /* another write came after it */
	bool is_similar;       /* it differs in something that may make it another write */
	bool is_renewed;       /* it differs in its signature, or in a key that an SDK drew */
	bool is_foreign;       /* another action, upstream, account or key made it */
	bool is_elsewhere;     /* it belongs to another scope */
	bool is_other_server;  /* it is known to have gone to another project's server */
	bool is_unscoped;      /* it was stored by a release that recorded no scope */
	bool is_other_caller;  /* its account, address or headers hide it from this request */
	bool has_other_key;    /* it is a similar tool call, with another key in its arguments */
	bool is_separate;      /* with another key or credential: awaited, or a delivered success */
	bool is_same_connection;
	bool is_resumable; /* it is a failed tool call, whose HTTP writes can safely be finished */

	struct {
		enum repeat_kind kind;
		bool is_once; /* it matches --once, and that operation has not failed */
		bool is_tool_call;
		bool is_retry;	   /* known to belong to that operation */
		bool is_parallel;  /* arrived before a client had that result */
		bool is_abandoned; /* its client gave up on it, and may have retried since */
		bool is_overdue;   /* its wait, or that of a retry before it, has timed out */
		bool is_confirmed; /* in advance, should that operation hold it */
		bool is_observed;  /* only report what would stop it */
	} request;

	struct {
		bool matches;	    /* another run of this request's task made it */
		bool is_remembered; /* or may still succeed */
		enum task_obstacle obstacle;
		bool is_route_cleared; /* this run has used a permit on its route */

		/* for a match by content or key */
		bool names_other_user; /* its credential does */
		bool is_deleted;       /* the task has deleted what it created */
		bool is_declared;      /* as in store_task */
		struct {
			enum task_memory memory;
			bool is_replaced;	   /* after a permit or a deletion */
			bool has_other_credential; /* and the task uses several for this write */
		} other_run;			   /* zero unless another run completed it */
	} task;

	struct {
		bool names_it;	       /* this tool call confirms a repeat of it */
		bool is_of_newest;     /* no newer operation has that call's content */
		bool has_business_key; /* that call has one */
		bool came_later;       /* this write's tool call was confirmed after it began */
	} confirmation;

	struct {
		bool matches;	     /* it has the same key and request, in another account */
		bool is_shared;	     /* the upstream deduplicates the two by that key */
		bool is_same_caller; /* only the credential may have changed */
		bool is_same_user;   /* one user owns both accounts, as in a run */
		bool is_lost;	     /* no client has its result */
	} key;
};

enum repeat_verdict {
	REPEAT_UNDECIDED,
	REPEAT_RUN,	 /* as a new operation */
	REPEAT_JOIN,	 /* like a retry with its key; decide again when its state changes */
	REPEAT_REPLAY,	 /* return its result */
	REPEAT_HOLD,	 /* possible-repeat */
	REPEAT_BLOCK,	 /* outcome-unknown */
	REPEAT_BUSY,	 /* operation-running */
	REPEAT_CONFLICT, /* credential-changed or headers-changed */
};

/* The rows of docs/version-1/internals/repeat-rule.md. */
#define REPEAT_REASONS(ROW)                                                                        \
	ROW(REASON_WINDOW_PASSED, "window_passed")                                                 \
	ROW(REASON_BUSINESS_KEY, "business_key")                                                   \
	ROW(REASON_PERMITTED, "permitted")                                                         \
	ROW(REASON_TASK_DISMISSED, "task_dismissed")                                               \
	ROW(REASON_SHARED_KEY, "shared_key")                                                       \
	ROW(REASON_SAME_CALLER, "same_caller")                                                     \
	ROW(REASON_SAME_USER, "same_user")                                                         \
	ROW(REASON_OTHER_ACCOUNT, "other_account")                                                 \
	ROW(REASON_TASK_NO_CREATION, "task_no_creation")                                           \
	ROW(REASON_TASK_OBSTACLE, "task_obstacle")                                                 \
	ROW(REASON_TASK_RESERVED, "task_reserved")                                                 \
	ROW(REASON_TASK_UNKNOWN, "task_unknown")                                                   \
	ROW(REASON_TASK_CREATION, "task_creation")                                                 \
	ROW(REASON_RETRY, "retry")                                                                 \
	ROW(REASON_ONCE, "once")                                                                   \
	ROW(REASON_RESUMED, "resumed")                                                             \
	ROW(REASON_ABANDONED, "abandoned")                                                         \
	ROW(REASON_RENEWED_IN_PARALLEL, "renewed_in_parallel")                                     \
	ROW(REASON_PENDING, "pending")                                                             \
	ROW(REASON_NO_EFFECT, "no_effect")                                                         \
	ROW(REASON_LATE, "late")                                                                   \
	ROW(REASON_IDEMPOTENT, "idempotent")                                                       \
	ROW(REASON_SIMILAR, "similar")                                                             \
	ROW(REASON_ELSEWHERE, "elsewhere")                                                         \
	ROW(REASON_UNKNOWN, "unknown")                                                             \
	ROW(REASON_RUNNING, "running")                                                             \
	ROW(REASON_FOLLOWED, "followed")                                                           \
	ROW(REASON_MAYBE_LOST, "maybe_lost")                                                       \
	ROW(REASON_UNFETCHED, "unfetched")                                                         \
	ROW(REASON_LOST, "lost")                                                                   \
	ROW(REASON_RENEWED, "renewed")                                                             \
	ROW(REASON_UNSCOPED, "unscoped")                                                           \
	ROW(REASON_PARALLEL, "parallel")                                                           \
	ROW(REASON_AFTER_WRITE, "after_write")                                                     \
	ROW(REASON_UNREAD, "unread")                                                               \
	ROW(REASON_AFTER_ERROR, "after_error")                                                     \
	ROW(REASON_DELIVERED, "delivered")                                                         \
	ROW(REASON_OTHER_CALLER, "other_caller")                                                   \
	ROW(REASON_CONFIRMED, "confirmed")

#define REPEAT_REASON_CONSTANT(constant, name) constant,
enum repeat_reason { REASON_NONE, REPEAT_REASONS(REPEAT_REASON_CONSTANT) };

const char *repeat_reason_name(enum repeat_reason reason);

struct repeat_decision {
	enum repeat_reason reason;
	enum repeat_verdict verdict;
	enum repeat_verdict withheld; /* what an observed request would have got instead; or 0 */
};

/* Pure, and never REPEAT_UNDECIDED. Callers carry out the verdict and do not change it. */
struct repeat_decision repeat_decide(const struct repeat_facts *it);

/* Does the row task_dismissed apply, even if an earlier row decides? */
bool repeat_is_dismissed(const struct repeat_facts *it);

static inline bool repeat_runs(const struct repeat_facts *it)
{
	return repeat_decide(it).verdict == REPEAT_RUN;
}

#endif
