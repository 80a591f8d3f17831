/*
 * What a claim under `unique.confirm` brings and learns. logic/confirm/rule.c has the rule.
 *
 * A claim that earlier writes may stop returns STORE_UNCONFIRMED with those writes. The worker
 * reviews them, and claims again with its findings. That claim sends the request or stores its
 * refusal. All numbers that name something are digests, unless they are row keys.
 */
#ifndef STORE_CONFIRM_H
#define STORE_CONFIRM_H

#include "store/record.h"

enum { CONFIRM_LISTED_MAX = 200, CONFIRM_ACTIONS_MAX = 32 };

/* How long a task's write is retained, so that a restart can still list it. */
static constexpr int64_t CONFIRM_RETENTION_MS = INT64_C(30) * 24 * 60 * 60 * 1000;

/* Where a request stands among the writes of its task. */
struct task_place {
	int64_t scope; /* its task, or else its upstream and directory; 0: nothing is stored */
	int64_t attempt;
	int64_t action, target; /* the target is the action with the path */
	bool has_task;
	bool spans_sessions; /* it is a wrapper's call without a task */

	/* Only under `confirm`. */
	int64_t key;		  /* its business key */
	int64_t call, call_entry; /* see request_sender; or 0 */
	int64_t content;	  /* with `call`: its key, apart from the present time */
	int64_t shape;		  /* likewise, and apart from UUIDs */
};

/* The scope of a task, and with an empty `second` an attempt or action. Migrations compute it too.
 */
int64_t task_digest(struct str first, struct str second);

enum review_result : uint8_t {
	REVIEW_NONE,
	REVIEW_SHOWN,
	REVIEW_HIDDEN,	/* it is listed without its content, because it is another caller's */
	REVIEW_ABSENT,	/* a scan proved that it was not made */
	REVIEW_OMITTED, /* it does not concern this request */
};

/* The writes that a refusal would list. */
struct confirm_list {
	int64_t until; /* the newest position that it covers */
	bool has_other_attempt;
	bool replays; /* it has this request's write, from an earlier entry of its call */

	struct confirm_write {
		struct operation_id id;
		bool stops;		   /* the request; the others only complete the picture */
		bool is_beneath_call;	   /* a tool call with a rule stands for it */
		bool was_hidden;	   /* it has been listed without its content */
		enum review_result review; /* the worker's */
	} writes[CONFIRM_LISTED_MAX];	   /* newest first */
	size_t count;

	struct {
		int64_t action; /* 0: all further ones */
		size_t count;
	} unlisted[CONFIRM_ACTIONS_MAX];
	size_t unlisted_count;

	/* The worker's. */
	struct str uuids;   /* digests of those in the listed writes, 8 bytes each */
	struct str request; /* what an operator is shown of the refused request, as JSON */
};

enum confirm_verdict : uint8_t {
	CONFIRM_SEND,
	CONFIRM_REVIEW, /* the worker must look at `list` first */
	CONFIRM_WAIT,	/* for the delivery of the refusal that it repeats, or for a heartbeat */
	CONFIRM_REFUSE,
};

struct store_confirm {
	bool applies;
	bool checks_others; /* the writes of its task's other attempts */
	bool checks_own;    /* its attempt's lost ones */
	bool is_in_call;    /* its tool call has a rule, which stands for it in a restart's list */
	bool is_over_http;  /* it is neither a tool call nor beneath one */
	bool is_ageless;    /* an identical write of any age stops it */
	bool lists_later;   /* than that write */
	int64_t identical;  /* id_op() of the newest write with its business key; or 0 */
	int64_t confirmed_until; /* its tool call has confirmed the writes up to this one; or 0 */

	/* What may make it the repeat of a refused request. */
	int64_t received_ms;
	int64_t newest_refusal; /* that an earlier claim of this request found; or 0 */
	int64_t token;		/* its generated idempotency key; or 0 */
	bool is_from_sdk;
	bool has_writes_token; /* that is the identical write's */
	int64_t loose_key; /* its key without times and UUIDs; 0: not computed, or it has none */
	struct str uuids;  /* with that: their digests, 8 bytes each */
	bool ignores_path; /* its repeat may have another path */

	const struct confirm_list *reviewed; /* or NULL */
	bool has_tried_replay; /* until then, a list that `replays` has only that write */

	struct confirm_result {
		enum confirm_verdict verdict;
		struct confirm_list *list; /* CONFIRM_REVIEW */
		int64_t refusal;	   /* the one that it has stored or confirmed; or 0 */
		int64_t newest_refusal;	   /* of its target; or 1 */
		bool is_warned;	      /* CONFIRM_SEND: its model knows that it may be a repeat */
		bool repeats_unknown; /* the identical write may exist, despite any scan */
		bool is_sdk_retry;
		bool repeats_other_attempt;
		struct str previous; /* header digests of another refused request of its attempt */
	} result;		     /* out */
};

/* Of a claim that has followed this unknown write: had a scan proved that it was not made? */
static inline bool confirm_found_absent(const struct store_confirm *confirm, int64_t op)
{
	return confirm->applies && confirm->identical == op && !confirm->result.repeats_unknown;
}

/* STORE_CONFIRM_NOTE: what a client has learnt. */
struct store_confirm_note {
	struct task_place place;
	int64_t op;		/* or 0 */
	bool is_lost;		/* its own client has not had its result */
	bool is_known;		/* this one has had its result, or knows that it is under way */
	bool has_response;	/* its own client has had the response that left it unknown */
	bool is_left_to_server; /* it is a tool call, whose repeat the write beneath it decides */

	int64_t refusal; /* or 0 */
	int64_t left_ms; /* when that left; 0: it did not arrive after all */
};

#endif
