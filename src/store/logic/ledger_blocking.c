/*
 * Which unknown operations still block something (see store/blocking.h).
 *
 * When in doubt, an operation blocks: it then keeps asking for an operator and is never purged.
 * store/postgres/search.c has the condition of blocking_end_ms() in SQL.
 */
#include "store/logic/ledger.h"

#include "core/rules/tool_call.h"
#include "store/logic/keys/gap.h"

#include <sys/param.h>

#define FOR_MS_MAX ((INT64_MAX >> BLOCKING_TIME_SHIFT) * BLOCKING_UNIT_MS) /* 310 days */

int64_t blocking_end_ms(const struct store_operation *record)
{
	const struct store_blocking blocking = blocking_of(record);
	bool is_reconciled = record->due_ms && record->due_ms != INT64_MAX;

	/* A job's client was told that the upstream accepted it. */
	if (record->state != STATE_UNKNOWN || blocking.kind < BLOCKING_WINDOW || is_reconciled ||
	    (record->job.accepted_ms && blocking.kind != BLOCKING_REPEATED))
		return INT64_MAX;
	return time_add(record->updated_ms, blocking.for_ms);
}

/* Without a duration the clock does not matter, even if it was set back. */
bool ledger_blocks_nothing(const struct ledger *ledger, const struct store_operation *record)
{
	const struct store_blocking blocking = blocking_of(record);
	int64_t end_ms = blocking_end_ms(record);

	if (record_is_superseded(record) || record_is_left_to_model(record) ||
	    (record->state == STATE_UNKNOWN && record_is_in_call(record)))
		return true;
	return end_ms != INT64_MAX &&
	       (blocking.kind != BLOCKING_WINDOW || !blocking.for_ms || end_ms <= ledger->now_ms);
}

bool record_is_in_call(const struct store_operation *record)
{
	return blocking_of(record).kind < BLOCKING_WINDOW &&
	       record->origin.flags & BLOCKING_IN_CALL;
}

bool record_is_left_to_model(const struct store_operation *record)
{
	return record->state == STATE_UNKNOWN && blocking_of(record).kind < BLOCKING_WINDOW &&
	       record->origin.flags & BLOCKING_LEFT_TO_MODEL;
}

bool record_is_counted_beneath(const struct store_operation *record)
{
	return blocking_of(record).kind < BLOCKING_WINDOW &&
	       record->origin.flags & BLOCKING_BENEATH;
}

bool record_is_superseded(const struct store_operation *record)
{
	return record->state == STATE_UNKNOWN && blocking_of(record).kind < BLOCKING_WINDOW &&
	       record->origin.flags & BLOCKING_SUPERSEDED;
}

static bool is_call_under_hold(const struct store_operation *record)
{
	return record->state == STATE_UNKNOWN && record->has_hold && !record->is_asked &&
	       str_equal(record->method, STR(TOOL_CALL_METHOD));
}

bool blocking_is_tool_error(const struct store_operation *record, const struct store_answer *answer)
{
	return is_call_under_hold(record) && record_has_tool_error(record, answer);
}

bool record_has_tool_error(const struct store_operation *record, const struct store_answer *answer)
{
	return str_equal(record->method, STR(TOOL_CALL_METHOD)) && answer->is_kept &&
	       (answer->status == MCP_STORED_TOOL_ERROR || answer->status == MCP_STORED_RPC_ERROR ||
		answer->status == MCP_STORED_REJECTION ||
		answer->status == MCP_STORED_RESULT); /* stored only with "ok": false */
}

bool record_is_stopped_call(const struct store_operation *record)
{
	return is_call_under_hold(record) && (record->reason_code == REASON_STOPPED ||
					      record->reason_code == REASON_JUST_STOPPED);
}

int ledger_read_tool_error(struct ledger *ledger, struct store_operation *record)
{
	struct store_answer answer = {0};
	bool is_sealed;
	int r = 0;

	if (is_call_under_hold(record))
		r = ledger->rows->answer_get(ledger, id_op(&record->id), &answer, &is_sealed);
	record->has_tool_error = r == 0 && blocking_is_tool_error(record, &answer);
	return MIN(r, 0);
}

struct store_blocking blocking_of(const struct store_operation *record)
{
	uint64_t flags = record->origin.flags;

	return (struct store_blocking){(enum blocking_kind)(flags >> BLOCKING_KIND_SHIFT & 7),
				       (int64_t)(flags >> BLOCKING_TIME_SHIFT) * BLOCKING_UNIT_MS};
}

static void set_blocking(struct store_operation *record, enum blocking_kind kind, int64_t for_ms)
{
	int64_t units = (MIN(MAX(for_ms, 0), FOR_MS_MAX) + BLOCKING_UNIT_MS - 1) / BLOCKING_UNIT_MS;

	record->origin.flags = (uint32_t)record->origin.flags |
			       (uint64_t)kind << BLOCKING_KIND_SHIFT |
			       (uint64_t)units << BLOCKING_TIME_SHIFT;
}

void blocking_start(struct store_operation *record, const struct store_claim *claim)
{
	const struct rule_facts *rules = &claim->rules;
	struct store_blocking blocking = claim->blocking;

	if (rules->has_unique || rules->has_lock || rules->has_budget || rules->opens_budget)
		blocking.kind = BLOCKING_ALWAYS;
	/* The client of a queued or approved write may have been promised a result. */
	if (blocking.kind && (record->is_dispatched || blocking.for_ms > FOR_MS_MAX))
		blocking.kind = BLOCKING_GUARDED;
	set_blocking(record, blocking.kind, blocking.kind == BLOCKING_WINDOW ? blocking.for_ms : 0);
	if (claim->declared && claim->declared->is_in_call)
		record->origin.flags |= BLOCKING_IN_CALL;
	if (claim->declared && claim->declared->is_left_to_model && !record->is_dispatched)
		record->origin.flags |= BLOCKING_LEFT_TO_MODEL;
}

bool record_is_stalled(const struct store_operation *record)
{
	return (record_is_running_job(record) || record->state == STATE_QUEUED) &&
	       blocking_of(record).kind < BLOCKING_WINDOW &&
	       record->origin.flags & BLOCKING_STALLED;
}

bool record_is_overdue(const struct store_operation *record, int64_t now_ms)
{
	/* Only one that was never unknown expires by itself. */
	if (record_awaits_retry(record))
		return record->is_version_2 && record->was_uncertain &&
		       record->expires_ms <= now_ms;
	return (record->is_version_2 || record->state == STATE_QUEUED) &&
	       record->state != STATE_UNKNOWN && record->due_ms &&
	       record->due_ms <= now_ms - OVERDUE_AFTER_MS;
}

bool ledger_may_need_operator(const struct ledger *ledger, const struct store_operation *record)
{
	if (record->state == STATE_UNKNOWN)
		return !ledger_blocks_nothing(ledger, record);
	return record->is_unfinished || record_is_stalled(record) ||
	       record_is_overdue(record, ledger->now_ms);
}

int ledger_set_stalled(struct ledger *ledger, struct store_operation *record, bool is_stalled)
{
	struct store_operation row = {0}; /* a recalled record lacks its flags */
	int64_t op = id_op(&record->id);
	int r = ledger->rows->operation_get(ledger, op, NULL, &row);

	if (r != 0 || blocking_of(&row).kind >= BLOCKING_WINDOW ||
	    is_stalled == ((row.origin.flags & BLOCKING_STALLED) != 0))
		return r < 0 ? r : 0;
	record->origin.flags = row.origin.flags ^ BLOCKING_STALLED;
	return ledger->rows->origin_flags_put(ledger, op, record->origin.flags);
}

/* Until an operation ends, expires_ms is its creation time plus its retention. */
int64_t blocking_expiry_ms(const struct store_operation *record)
{
	int64_t end_ms = blocking_end_ms(record);

	if (record_is_left_to_model(record))
		return time_add(record->updated_ms,
				MAX(record->expires_ms - record->created_ms, LEFT_TO_MODEL_MS));
	return end_ms == INT64_MAX ? end_ms
				   : time_add(end_ms, record->expires_ms - record->created_ms);
}

bool ledger_survey_add(struct ledger *ledger, struct store_survey *survey,
		       const struct store_operation *record)
{
	survey->after = id_op(&record->id);
	survey->blocking += !ledger_blocks_nothing(ledger, record);
	if (survey->expired && blocking_expiry_ms(record) <= gap_purge_ms(ledger))
		survey->expired[survey->expired_count++] = survey->after;
	survey->has_more =
		++survey->seen == STORE_SURVEY_MAX || survey->expired_count == STORE_PURGE_MAX;
	return !survey->has_more;
}
