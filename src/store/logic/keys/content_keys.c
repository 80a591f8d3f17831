/* The times of "Writes without an ID" in docs/reference/contract.md (see content_keys.h). */
#include "store/logic/keys/content_keys.h"

#include "store/logic/rules.h"

#include <sys/param.h>

enum { REFUSAL_MS = 10 * 60 * 1000, HOUR_MS = 60 * 60 * 1000 };

#define FORBIDDEN_MS (INT64_C(30) * 24 * HOUR_MS)

/* 0 without `for`. */
static int64_t for_ms(const struct store_operation *record, const struct ledger_rule *rule)
{
	return rule->until_ms - record->created_ms;
}

/* Its client was told to go on, so it is not expected to fetch the result. */
static bool was_finished(const struct store_operation *record, const struct ledger_rule *rule)
{
	return (rule->flags & (RULE_FINISHES | RULE_STOPPED)) == RULE_FINISHES &&
	       record->was_uncertain;
}

int64_t content_keys_end_ms(const struct store_operation *record, const struct ledger_rule *rule)
{
	int64_t ms = for_ms(record, rule);

	if (record->blocks_retries || record_is_forbidden(record))
		ms = ms ? MAX(ms, HOUR_MS) : FORBIDDEN_MS;
	else if (record->state != STATE_COMPLETED)
		ms = HOUR_MS;
	else if (!(rule->flags & RULE_REPORTED) && !was_finished(record, rule))
		ms = MAX(ms, HOUR_MS);
	return time_add(record->updated_ms, ms);
}

void content_keys_judge(const struct store_operation *record, const struct ledger_rule *rule,
			int64_t now_ms, struct declared_hit *hit)
{
	int64_t accepted_ms = record->job.accepted_ms;
	bool has_result = write_is_done(hit->write) || (hit->write == WRITE_UNKNOWN && accepted_ms);

	if (hit->is_freed || hit->write == WRITE_FAILED || rule->flags & RULE_FOLLOWED)
		return;
	if (has_result && record->is_reported && !for_ms(record, rule))
		hit->is_recent =
			write_is_done(hit->write) &&
			now_ms - (accepted_ms ? accepted_ms : record->updated_ms) < REFUSAL_MS;
	else if (operation_is_open(record->state))
		hit->holds_key = !record->lapse_ms || now_ms < record->lapse_ms;
	else
		hit->holds_key = now_ms < content_keys_end_ms(record, rule);
}

/* Whether the caller was told depends on when its request arrived, which the worker knows. */
static void judge_telling(const struct store_declared *declared, int64_t now_ms,
			  struct declared_hit *hit)
{
	const struct store_operation *record = hit->record;
	int64_t age_ms;

	if (!hit->is_past_hold || hit->is_freed || record->is_followed)
		return;
	age_ms = MAX(now_ms - record->updated_ms, 0);
	hit->is_untold = age_ms < declared->hold_ms + HOUR_MS;
	hit->commit_ms = MAX(record->updated_ms - record->sent_ms - age_ms, 0);
	if (record->reason_code == REASON_STOPPED)
		hit->commit_ms = 0; /* it has had that time since its stop */
}

/* Without a duration the clock does not matter, even if it was set back. */
void content_keys_judge_hold(const struct store_declared *declared, int64_t now_ms,
			     struct declared_hit *hit)
{
	const struct store_operation *record = hit->record;

	hit->is_past_hold =
		declared->has_hold && record->has_hold && record->state == STATE_UNKNOWN &&
		(!declared->hold_ms || time_add(record->updated_ms, declared->hold_ms) <= now_ms);
	hit->holds_key &= !hit->is_past_hold;
	judge_telling(declared, now_ms, hit);
}

int content_keys_read_open_end(struct ledger *ledger, const struct store_operation *record,
			       const struct ledger_rule *rule, int64_t *out_ms)
{
	struct unknown_hold hold;
	int r;

	*out_ms = record->is_reported && !for_ms(record, rule) ? record->job.accepted_ms : 0;
	if (record->state != STATE_UNKNOWN || !for_ms(record, rule))
		return 0;
	r = alias_read(ledger, alias_unknown_hold(id_op(&record->id), &hold));
	if (r < 0)
		return r;
	if (!(rule->flags & RULE_RESENT) || record->job.accepted_ms)
		hold.since_ms = record->updated_ms;
	*out_ms = time_add(hold.since_ms, MAX(for_ms(record, rule), hold.settle_ms));
	return 0;
}

int content_keys_read_lapse(struct ledger *ledger, struct store_operation *record,
			    const struct ledger_rule *rule)
{
	int r;

	if (!record->is_per_content || record->state != STATE_UNKNOWN)
		return 0;
	record->has_lapsed_key = rule->flags & RULE_FOLLOWED;
	if (record->has_lapsed_key || !for_ms(record, rule))
		return 0;
	r = content_keys_read_open_end(ledger, record, rule, &record->lapse_ms);
	record->has_lapsed_key = record->lapse_ms <= ledger->now_ms;
	return r;
}

/* The mark outlasts a clock that is set back, and conflicts with another gateway's resend. */
static int mark_followed(struct ledger *ledger, struct store_operation *unknown)
{
	struct ledger_rule rule;
	int r = ledger_read_rule(ledger, id_op(&unknown->id), &rule);

	rule.flags |= RULE_FOLLOWED;
	return r == 0 ? ledger_put_rule(ledger, unknown, &rule) : MIN(r, 0);
}

int content_keys_begin(struct ledger *ledger, struct store_command *claim)
{
	const struct store_declared *declared = claim->claim.declared;
	struct unknown_hold hold = {id_op(&claim->record->id), .settle_ms = declared->settle_ms};
	int64_t own_ms = claim->claim.rules.unique_ms;
	int r = 0;

	if (declared->is_per_content && own_ms && hold.settle_ms > own_ms)
		r = alias_write(ledger, alias_unknown_hold(hold.op, &hold));
	for (size_t i = 0; r == 0 && i < declared->count; i++) {
		const struct declared_lookup *lookup = &declared->lookups[i];
		struct store_operation *earlier = lookup->hit.record;

		if (earlier && (operation_id_equal(&earlier->id, &declared->follows) ||
				(lookup->kind == LOOKUP_BUSINESS_KEY &&
				 (lookup->hit.is_past_hold || earlier->has_lapsed_key))))
			r = mark_followed(ledger, earlier);
	}
	return r;
}

int content_keys_note_resend(struct ledger *ledger, struct store_operation *record,
			     struct ledger_rule *rule, int64_t since_ms)
{
	int64_t op = id_op(&record->id);
	struct unknown_hold hold;
	int r;

	if (!record->is_per_content || !for_ms(record, rule) || rule->flags & RULE_RESENT)
		return 0;
	r = alias_read(ledger, alias_unknown_hold(op, &hold));
	hold.op = op;
	hold.since_ms = since_ms;
	if (r == 0)
		r = alias_write(ledger, alias_unknown_hold(op, &hold));
	rule->flags |= RULE_RESENT;
	return r == 0 ? ledger_put_rule(ledger, record, rule) : r;
}
