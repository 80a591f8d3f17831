/* How a claim without an idempotency key of its own is matched to an earlier operation. */
#ifndef STORE_REPEAT_H
#define STORE_REPEAT_H

#include "store/record.h"
#include "store/task.h"

/* The key of a confirmed repeat starts with this and the id of the operation that it repeats. */
#define STORE_AGAIN_PREFIX "again-"

/* How a claim finds an earlier operation. If it finds none, it uses its idempotency key. */
enum store_match {
	MATCH_UNTRACKED, /* by key */
	MATCH_KEY,	 /* by key; from here on, a later MATCH_CONTENT can find the operation */
	MATCH_CONTENT, /* by call id; else by content, unless the operation's first STORE_DELIVERED
		       is window_ms old */
	MATCH_NAMED,   /* by id; STORE_ABSENT unless it is the account's */
	MATCH_AGAIN,   /* the same, but by key if that operation can be repeated by this claim */
};

enum { STORE_DIGESTS_MAX = 9, STORE_DISPLACED_MAX = 8 };

/* The operations that a claim is compared with by content. See alias_displaced(). */
enum store_candidate {
	CANDIDATE_IN_SCOPE,
	CANDIDATE_ANYWHERE,
	CANDIDATE_DISPLACED, /* plus its slot */
	CANDIDATE_COUNT = CANDIDATE_DISPLACED + STORE_DISPLACED_MAX,
};

struct store_digest {
	struct hash hash;
	bool is_variant; /* it leaves out what may make the request another write */
	bool is_stored;	 /* otherwise it only finds operations that other claims stored under it */
};

/*
 * What a face computes if it tracks the client that waits for a result, as HTTP does. Without a
 * digest of the request, a claim only counts as another write.
 */
struct store_digests {
	struct hash upstream;	     /* of any write that comes between a request and its retry */
	struct hash former_upstream; /* the same, as release 0.3.0 stored it */
	bool is_one_user; /* a variant counts even if this very request was seen before */
	int64_t gateway;  /* a digest of the id of this process */
	size_t count;
	struct store_digest of_request[STORE_DIGESTS_MAX];
};

/*
 * A waiter is a request that will present an operation's result, unless its client leaves. Its id
 * holds the time by which it is over, in case its gateway stops before it can say so.
 */
enum { WAITER_TIME_SHIFT = 28 };
static inline int64_t store_waiter_id(int64_t until_ms, uint32_t random)
{
	return (until_ms / 1000 + 1) << WAITER_TIME_SHIFT |
	       (random & ((1u << WAITER_TIME_SHIFT) - 2));
}

/*
 * A write that is only recorded. It repeats one with the same content in its task, or without a
 * task in its run or within window_ms. The claim then sets earlier.again and earlier.passed.
 */
struct store_recorded {
	struct hash content; /* of the server and the request, without credential or random key */
	struct task_run task;
	int64_t run;	  /* digest; 0: none */
	uint32_t sender;  /* digest of the credential and a random key */
	uint32_t headers; /* digest of what else an identical request must share */
};

/* Identifies an MCP task, whose failure only a later poll shows. */
static inline int64_t store_handle_of(struct str account, int64_t server, struct str task_id)
{
	return (hash_to_int(task_id) ^ server ^ hash_to_int(account) / 2) | 1;
}

struct store_repeat {
	int64_t within; /* a tool call matches by content only those with the same value */
	enum store_match match;
	int64_t window_ms;
	bool is_sliding;	   /* the window restarts at each STORE_RECEIPT_HELD */
	int64_t other_writes;	   /* for an idempotent tool call: those in progress in its scope */
	struct str call_id;	   /* or empty */
	bool binds_call_id;	   /* also to an operation that this claim did not make */
	struct operation_id named; /* with MATCH_CONTENT or MATCH_KEY: confirmed; or zero */

	/* Digests; 0: none. */
	int64_t server;	     /* of a run's or wrapper's claim; a server may have many scopes */
	int64_t scope;	     /* where the write runs, such as a directory and an environment */
	int64_t group;	     /* writes to other upstreams with this group count as following it */
	int64_t connection;  /* of the client */
	int64_t job;	     /* that its headers name; the calls of other jobs do not follow it */
	struct hash similar; /* of the request without what a retry may adjust; zero: as it is */
	struct hash also_similar; /* another claim's `similar`, which is only looked up; or zero */
	struct hash unkeyed;	  /* `similar` without the arguments' idempotency keys; or zero */

	struct store_pass {
		struct operation_id id;
		bool was_unsent, was_awaited; /* if it is sent or lost meanwhile, it counts again */
	} passed[CANDIDATE_COUNT];	      /* not to be matched again */

	/* In place of scope, group, connection and similar; or NULL. */
	const struct store_digests *digests;
	bool resumes; /* with MATCH_KEY: it sends an unsent operation, unless a variant stops it */
	bool matches_new_key; /* with MATCH_UNTRACKED: a key that is not stored is matched too */
	bool matches_refused_key; /* and so is one whose write would be sent again */
	int64_t waiter; /* becomes the operation's if that has none; 0: the client has left */

	int64_t once_route; /* of a --once write whose key header may be kept; or 0 */
	bool is_key_hex;    /* with once_route */
	const struct store_recorded *recorded; /* or NULL */

	const struct store_task *task; /* or NULL */
	enum task_use {
		TASK_MATCHES,	/* its tasks are searched first */
		TASK_JOINS,	/* it is a retry of the operation that a task has matched */
		TASK_ONLY_ADDS, /* an operation that it makes is added to them */
	} task_use;
	bool has_paused;      /* for the replays of its batch, so TASK_DIFFERS now holds it */
	int64_t confirmed_ms; /* Unix time: it is a confirmed repeat of older operations; or 0 */
};

/* STORE_DELIVERED. With only at_ms: operation.id was delivered, and it has no `digests`. */
struct store_receipt {
	enum store_receipt_kind {
		STORE_RECEIPT_READ,   /* the waiter's client has the result of operation.id */
		STORE_RECEIPT_UNSURE, /* it may have */
		STORE_RECEIPT_MISSED, /* it has not, and no longer waits */
		STORE_RECEIPT_BYPASS, /* a write went to the upstream without a claim */
		STORE_RECEIPT_HELD,   /* a guarded retry of `held` was refused */
		STORE_RECEIPT_FAILED, /* the work that `handle` stands for has failed */
	} kind;
	const struct store_digests *digests; /* lives as long as the command */
	int64_t waiter;
	int64_t at_ms; /* Unix time of the event, which the store learns later; never 0 */
	struct operation_id sent; /* what it sent or joined, if that may have run; or 0 */
	struct operation_id held;
	int64_t handle;
	int64_t window_ms;	       /* that `held` starts again */
	const struct store_task *task; /* lives as long as the command; or NULL */
	bool is_task_only;	       /* it says nothing about the operation's own client */
	bool is_correction;	       /* it withdraws the waiter's STORE_RECEIPT_READ */
};

enum store_found_by {
	FOUND_BY_KEY,	       /* or by call id or operation id: it is a retry */
	FOUND_IN_SCOPE,	       /* the newest identical or similar one of the claim's scope */
	FOUND_ANYWHERE,	       /* an identical one; with `digests`, the newest variant */
	FOUND_BY_CONFIRMATION, /* made by an earlier copy of this MATCH_AGAIN claim */
	FOUND_IN_TASK,	       /* another run of its task made it */
};

/* How a write that runs relates to an earlier one that may have taken effect. */
enum repeat_again {
	AGAIN_NONE,
	AGAIN_VARIANT, /* see repeat_facts.is_similar */
	AGAIN_LATE,    /* the repeat window had passed */
	AGAIN_CONFIRMED,
	AGAIN_IDENTICAL,

	/* Why a task did not replay another run's identical write. */
	AGAIN_DELETED,
	AGAIN_OTHER_CREDENTIAL,
	AGAIN_OTHER_KEY,
	AGAIN_SIGN_IN,
	AGAIN_FAILURE,
};

/* About the operation that a tracked claim met (STORE_EXISTS). */
struct store_earlier {
	enum store_found_by found_by;
	enum store_candidate candidate;
	int64_t scope, connection; /* of its claim; 0 if stored before SQLite 10 or PostgreSQL 5 */
	int64_t server;		   /* of its claim; or 0 */
	int64_t age_ms;		   /* since its last change, or the restart of its window */
	int64_t delivered_ms;	   /* Unix time of the first delivery; or 0 */
	int64_t replayed_ms;	   /* when a task last replayed this write to its run; or 0 */
	int64_t unread_in_job;	   /* its attempt's identical write, whose result it lacks; or 0 */
	bool is_delivered;	   /* or a newer identical operation exists */
	bool is_followed;	   /* by another write; not set with FOUND_BY_KEY */
	bool is_overlapped;	   /* a write that was claimed before it ended after that claim */
	bool is_awaited;	   /* by another waiter */
	bool may_be_orphaned;	   /* that waiter is in another process, which may have stopped */
	bool has_other_key;	   /* only store_repeat.unkeyed led to it */
	bool has_waiter;	   /* the alias that led to it names one */
	bool is_unsure;		   /* see STORE_RECEIPT_UNSURE */
	bool has_new_kept_key;	   /* the claim has, so it repeats no other write */
	bool is_late; /* a successful claim: it passed a completed one after the window */
	enum repeat_again again;    /* a successful claim: how it repeats a write of another run */
	struct operation_id passed; /* a successful claim: it was late for this one, or permitted */
	struct operation_id other_account; /* like `passed`, but it had another credential */
	struct operation_id lost;     /* STORE_REUSED: identical, and no client has its result */
	struct store_task_match task; /* with FOUND_IN_TASK or TASK_JOINS, in place of the above */
};

#endif
