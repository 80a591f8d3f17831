/*
 * The repeat rule, in the order of docs/version-1/internals/repeat-rule.md. The first row that
 * applies decides.
 *
 * Always true, outside a task: a result is replayed only in its own scope, to an identical request,
 * and except under --once with no other write in between. Within the window, a write that may have
 * executed is run again only if it is idempotent, or if a client has its result or is about to get
 * it. An idempotent write is never refused as a repeat of its own caller's.
 */
#include "store/logic/version_1/rule.h"

#include "base/err.h"

static struct repeat_decision row(enum repeat_reason reason, enum repeat_verdict verdict)
{
	return (struct repeat_decision){.reason = reason, .verdict = verdict};
}

static bool is_repeatable(const struct repeat_facts *it)
{
	return it->request.kind == REPEAT_SETS_STATE || it->request.kind == REPEAT_FREE;
}

static bool is_same_write(const struct repeat_facts *it)
{
	return !it->is_similar && !it->is_elsewhere;
}

static bool is_late(const struct repeat_facts *it)
{
	if (!it->is_stale || it->is_unscoped)
		return false;
	if (it->is_open)
		return it->is_unknown && !it->is_pending && is_repeatable(it);
	return !it->is_delivered && !it->is_promised && !it->is_recovered;
}

/* A confirmed call waits for an identical operation that is open in its scope. */
static bool is_confirmable(const struct repeat_facts *it)
{
	if (it->is_similar)
		return it->confirmation.is_of_newest && !it->is_unknown;
	return !it->is_open || (it->is_elsewhere && !it->confirmation.has_business_key);
}

static bool is_permitted(const struct repeat_facts *it)
{
	return it->has_permit || (it->confirmation.names_it && is_confirmable(it)) ||
	       (it->confirmation.came_later && (!it->is_open || it->is_unknown)) ||
	       (it->task.is_route_cleared && it->task.obstacle == TASK_DELETED);
}

bool repeat_is_dismissed(const struct repeat_facts *it)
{
	enum task_memory memory = it->task.other_run.memory;

	if (memory == TASK_FAILURE || (memory == TASK_SIGN_IN && !it->task.is_declared))
		return true;
	return it->task.names_other_user || it->task.is_deleted || it->task.other_run.is_replaced ||
	       it->task.other_run.has_other_credential;
}

static enum repeat_verdict idempotent_verdict(const struct repeat_facts *it)
{
	/* Sent this late, such a request could overwrite its client's next write. */
	bool is_overtaken = it->request.is_abandoned && it->request.is_parallel;

	if (!is_same_write(it) || ((it->is_delivered || it->is_awaited) && !is_overtaken))
		return REPEAT_RUN;
	if (it->is_open)
		return it->is_unknown || it->request.is_overdue ? REPEAT_RUN : REPEAT_JOIN;
	if (it->may_be_unread || it->is_followed || it->is_unscoped || it->is_stale)
		return REPEAT_RUN;
	return it->is_partial ? REPEAT_RUN : REPEAT_REPLAY;
}

/* The difference may select another write, or change with each attempt of this one. */
static enum repeat_verdict similar_verdict(const struct repeat_facts *it)
{
	bool has_moved_on = it->is_followed && it->request.kind != REPEAT_GUARDED;

	if (it->request.is_tool_call ? it->is_separate : it->is_awaited && !it->may_be_orphaned)
		return REPEAT_RUN;
	if (it->is_delivered && it->has_other_key && it->request.kind != REPEAT_FREE)
		return REPEAT_HOLD; /* an error may have come after the effect */
	if (it->is_delivered)
		return it->may_be_unread && !has_moved_on ? REPEAT_HOLD : REPEAT_RUN;
	return it->is_unknown && it->request.is_tool_call ? REPEAT_BLOCK : REPEAT_HOLD;
}

static struct repeat_decision same_key(const struct repeat_facts *it)
{
	if (it->key.is_same_caller)
		return row(REASON_SAME_CALLER, REPEAT_CONFLICT);
	if (it->key.is_same_user && (it->key.is_lost || !it->is_unsent))
		return row(REASON_SAME_USER, it->key.is_lost ? REPEAT_CONFLICT : REPEAT_RUN);
	return row(REASON_OTHER_ACCOUNT, REPEAT_RUN);
}

static struct repeat_decision same_task(const struct repeat_facts *it)
{
	if (!it->task.is_remembered || (it->is_unsent && it->is_foreign))
		return row(REASON_TASK_NO_CREATION, REPEAT_RUN);
	if (it->task.obstacle)
		return row(REASON_TASK_OBSTACLE, REPEAT_HOLD);
	if (it->is_awaited && !it->request.is_once)
		return row(REASON_TASK_RESERVED, REPEAT_BUSY);
	if (it->is_unknown)
		return row(REASON_TASK_UNKNOWN, REPEAT_JOIN);
	return row(REASON_TASK_CREATION, it->is_open ? REPEAT_JOIN : REPEAT_REPLAY);
}

static struct repeat_decision not_delivered(const struct repeat_facts *it)
{
	bool is_owed = it->request.kind == REPEAT_GUARDED && it->is_recovered && !it->is_promised;

	if (it->is_followed)
		return row(REASON_FOLLOWED, REPEAT_HOLD);
	if (it->may_be_unread || it->is_awaited || it->is_unscoped)
		return row(REASON_MAYBE_LOST, REPEAT_HOLD);
	if (it->is_stale) /* by now, a repeatable write may well be a new one */
		return row(REASON_UNFETCHED, is_owed ? REPEAT_REPLAY : REPEAT_HOLD);
	return row(REASON_LOST, REPEAT_REPLAY);
}

static struct repeat_decision delivered(const struct repeat_facts *it)
{
	if (it->is_renewed)
		return row(REASON_RENEWED, REPEAT_RUN);
	if (it->is_unscoped)
		return row(REASON_UNSCOPED, REPEAT_HOLD);
	if (it->request.is_parallel || it->is_awaited)
		return row(REASON_PARALLEL, REPEAT_HOLD);
	if (it->request.kind == REPEAT_AFTER_WRITE && it->is_followed && it->is_same_connection)
		return row(REASON_AFTER_WRITE, REPEAT_RUN);
	if (it->may_be_unread)
		return row(REASON_UNREAD, REPEAT_HOLD);
	if (it->request.kind == REPEAT_SETS_STATE && it->has_new_error)
		return row(REASON_AFTER_ERROR, REPEAT_HOLD);
	return row(REASON_DELIVERED, is_repeatable(it) ? REPEAT_RUN : REPEAT_HOLD);
}

static struct repeat_decision same_content(const struct repeat_facts *it)
{
	bool is_same = is_same_write(it), is_tool = it->request.is_tool_call;
	bool is_guarded_tool = is_tool && it->request.kind == REPEAT_GUARDED;
	bool may_send_it = it->is_open && is_same && !it->is_foreign;
	bool has_client = it->is_delivered || it->is_connected;

	if (it->request.is_retry && is_same)
		return row(REASON_RETRY, it->is_open ? REPEAT_JOIN : REPEAT_REPLAY);
	if (it->request.is_once && is_same && !it->had_no_effect && !it->is_unknown)
		return row(REASON_ONCE, it->is_open ? REPEAT_JOIN : REPEAT_REPLAY);
	if (it->is_resumable)
		return row(REASON_RESUMED, REPEAT_RUN);
	if (it->request.is_abandoned && (it->is_delivered || it->is_awaited) &&
	    !it->had_no_effect && it->request.kind != REPEAT_IDEMPOTENT)
		return row(REASON_ABANDONED, REPEAT_HOLD);
	if (it->is_renewed && it->is_awaited && !it->may_be_orphaned)
		return row(REASON_RENEWED_IN_PARALLEL, REPEAT_RUN);
	if (it->is_pending && is_same)
		return row(REASON_PENDING, REPEAT_JOIN);
	if (it->had_no_effect || it->is_other_server)
		return row(REASON_NO_EFFECT, may_send_it ? REPEAT_JOIN : REPEAT_RUN);
	if (is_late(it)) /* a model may resume much later, and can easily confirm */
		return row(REASON_LATE, is_guarded_tool && is_same ? REPEAT_HOLD : REPEAT_RUN);
	if (it->request.kind == REPEAT_IDEMPOTENT)
		return row(REASON_IDEMPOTENT, idempotent_verdict(it));
	if (it->is_similar)
		return row(REASON_SIMILAR, similar_verdict(it));
	if (it->is_elsewhere) /* a host that lost a result may restart with another environment */
		return row(REASON_ELSEWHERE, (is_repeatable(it) && has_client) || it->is_separate
						     ? REPEAT_RUN
						     : REPEAT_HOLD);
	if (it->is_unknown) /* joining reconciles it, or ends in outcome-unknown */
		return row(REASON_UNKNOWN, REPEAT_JOIN);
	if (it->is_open)
		return row(REASON_RUNNING, it->is_awaited && !is_tool ? REPEAT_BUSY : REPEAT_JOIN);
	return !it->is_delivered ? not_delivered(it) : delivered(it);
}

/* The first five rows need no other fact, so the store can pass such a match by itself. */
static struct repeat_decision any_match(const struct repeat_facts *it)
{
	if (it->is_past_window)
		return row(REASON_WINDOW_PASSED, REPEAT_RUN);
	if (it->has_business_key)
		return row(REASON_BUSINESS_KEY, REPEAT_RUN);
	if (is_permitted(it))
		return row(REASON_PERMITTED, REPEAT_RUN);
	if (repeat_is_dismissed(it))
		return row(REASON_TASK_DISMISSED, REPEAT_RUN);
	if (it->key.is_shared)
		return row(REASON_SHARED_KEY, REPEAT_RUN);
	if (it->key.matches)
		return same_key(it);
	return it->task.matches ? same_task(it) : same_content(it);
}

/* If the gateway may still send it, a second write would be a duplicate of the gateway's making. */
static bool is_only_observed(const struct repeat_facts *it)
{
	return it->request.is_observed && !it->key.is_same_caller && !it->had_no_effect &&
	       !(it->is_pending && !it->task.obstacle) && !it->is_promised && !it->may_be_resent;
}

struct repeat_decision repeat_decide(const struct repeat_facts *it)
{
	const struct repeat_decision found = any_match(it);

	require(found.verdict != REPEAT_REPLAY || !it->is_open);
	require(found.verdict != REPEAT_REPLAY || it->task.matches || is_same_write(it));
	if (found.verdict == REPEAT_RUN)
		return found;
	if (is_only_observed(it))
		return (struct repeat_decision){found.reason, REPEAT_RUN, found.verdict};
	if (it->is_other_caller && !it->task.matches)
		return row(REASON_OTHER_CALLER,
			   it->request.is_tool_call ? REPEAT_CONFLICT : REPEAT_HOLD);
	if (it->request.is_confirmed && found.verdict == REPEAT_HOLD)
		return row(REASON_CONFIRMED, REPEAT_RUN);
	return found;
}

const char *repeat_reason_name(enum repeat_reason reason)
{
#define NAME(constant, name) [constant] = (name),
	static const char *const names[] = {"none", REPEAT_REASONS(NAME)};

	return names[reason];
}
