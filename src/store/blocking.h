/*
 * How long an unknown operation blocks something, and so needs an operator.
 *
 * The claim fixes this, so every gateway and every later start agree. An unknown operation that no
 * longer blocks keeps its state, and is purged once its retention has passed since then.
 */
#ifndef STORE_BLOCKING_H
#define STORE_BLOCKING_H

#include "core/command/action.h"
#include "store/record.h"

/* The numbers are stored; they never change. */
enum blocking_kind {
	BLOCKING_ALWAYS = 0,  /* it has a client's key or a rule, or an earlier release stored it */
	BLOCKING_GUARDED = 1, /* until an operator lets it be repeated */
	BLOCKING_WINDOW = 2,
	BLOCKING_IDEMPOTENT = 3,
	BLOCKING_REPEATED = 4, /* version 1: the repeat that an operator allowed was claimed */
};

struct store_blocking {
	enum blocking_kind kind;
	int64_t for_ms; /* since it became unknown; from BLOCKING_WINDOW on */
};

/*
 * Stored in origin.flags: the kind in three bits, and above it for_ms in units, rounded up.
 * A completed write blocks nothing, and version 1 may have stored a kind above 4 in it.
 */
enum { BLOCKING_KIND_SHIFT = 32, BLOCKING_TIME_SHIFT = 35, BLOCKING_UNIT_MS = 100 };

/* The kinds before BLOCKING_WINDOW have no time, and keep this mark in its lowest bit. */
#define BLOCKING_STALLED (UINT64_C(1) << BLOCKING_TIME_SHIFT)

/* Likewise, under unique.hold; see logic/keys/superseded.h. */
#define BLOCKING_SUPERSEDED (UINT64_C(1) << 36) /* an equal write succeeded after it */
#define BLOCKING_FOLLOWS    (UINT64_C(1) << 37) /* it has an alias_followed_write() */

/* See record_is_in_call(). */
#define BLOCKING_IN_CALL (UINT64_C(1) << 38)

/* See record_is_counted_beneath(). */
#define BLOCKING_BENEATH (UINT64_C(1) << 39)

/* See record_is_left_to_model(). */
#define BLOCKING_LEFT_TO_MODEL (UINT64_C(1) << 40)

struct store_blocking blocking_of(const struct store_operation *record);

/*
 * A wrapped server sent it during a tool call, under a profile's own protection. It never needs an
 * operator: a probe decides it, or else it has a `hold` of 0. Reads origin.flags.
 */
bool record_is_in_call(const struct store_operation *record);

/*
 * It is unknown, and was sent under `confirm` and `hold` without an approval. So it needs no
 * operator, and is purged after LEFT_TO_MODEL_MS. Reads state and origin.flags.
 */
bool record_is_left_to_model(const struct store_operation *record);

static constexpr int64_t LEFT_TO_MODEL_MS = INT64_C(30) * 24 * 60 * 60 * 1000;

/*
 * It is a tool call whose repeat met its HTTP write. That write's operation says whether anything
 * may have been made twice. Reads origin.flags.
 */
bool record_is_counted_beneath(const struct store_operation *record);

/* It is unknown and needs no operator, but is not purged. Reads state and origin.flags. */
bool record_is_superseded(const struct store_operation *record);

/* It holds a retry, whose action has `hold` or not. Is it wrongly left off the operator's list? */
static inline bool blocking_must_list(const struct store_operation *record, bool has_hold)
{
	return record_is_superseded(record) || (!has_hold && record_is_left_to_model(record));
}

/*
 * It is an unknown tool call that was sent with unique.hold and without an approval, and `answer`
 * is its server's error. Reads state, method, has_hold and is_asked.
 */
bool blocking_is_tool_error(const struct store_operation *record,
			    const struct store_answer *answer);

/* The same for any tool call. */
bool record_has_tool_error(const struct store_operation *record, const struct store_answer *answer);

/* Likewise, but its user stopped it, and it got no response. Also reads reason_code. */
bool record_is_stopped_call(const struct store_operation *record);

enum { SHORT_HOLD_MS_MAX = 60 * 1000 };

/* `action` may be NULL. */
static inline bool action_has_short_hold(const struct action *action)
{
	return action && action->tool.len && action->unique.has_hold &&
	       action->unique.hold_ms <= SHORT_HOLD_MS_MAX;
}

/*
 * It needs no operator: its client can read the error, and may soon repeat the call. This depends
 * on its loaded action, so the store's own lists and counts still include it.
 */
static inline bool record_is_left_to_client(const struct store_operation *record,
					    const struct action *action)
{
	return record->state == STATE_UNKNOWN && record->has_tool_error &&
	       action_has_short_hold(action);
}

/*
 * It is a queued write or a running job that may never end without an operator.
 * Reads state, origin.flags and job.accepted_ms.
 */
bool record_is_stalled(const struct store_operation *record);

/* A running job of version 2 counts its consecutive failed polls in `tries`. */
enum job_poll { POLL_SKIPPED, POLL_ANSWERED, POLL_FAILED };
enum { STALLED_AFTER_POLLS = 3, OVERDUE_AFTER_MS = 2000 };

/*
 * It is a queued write, or a running job of version 2, that no gateway took when it was due. Lists
 * with filter_blocking include these, since only a gateway can tell a backlog from a dead end.
 */
bool record_is_overdue(const struct store_operation *record, int64_t now_ms);

/*
 * When it stops blocking; INT64_MAX if it is not unknown, or if only an operator or reconciliation
 * can end that. Reads state, origin.flags, updated_ms, due_ms and job.accepted_ms.
 */
int64_t blocking_end_ms(const struct store_operation *record);

#endif
