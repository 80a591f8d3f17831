/*
 * Says how long a write has its business key, and notes its retries (see declared_keys.h).
 *
 * A key is the identity in its operation's rule row, so a first write appends rows and adds no
 * alias. Only a signed one does, or a later request with another idempotency key or attempt.
 */
#include "store/logic/keys/declared_keys.h"

#include "base/err.h"
#include "store/logic/keys/content_keys.h"
#include "store/logic/keys/freed_keys.h"
#include "store/logic/pending/reported.h"

#include <sys/param.h>

/* `for` after its outcome, so that a late outcome still reaches a retry. */
static int64_t key_end_ms(const struct store_operation *record, const struct ledger_rule *rule)
{
	if (!(rule->flags & RULE_DECLARED) || operation_is_open(record->state))
		return rule->until_ms;
	if (rule->flags & RULE_PER_CONTENT)
		return content_keys_end_ms(record, rule);
	return time_add(rule->until_ms, MAX(record->updated_ms - record->created_ms, 0));
}

static int64_t unreported_end_ms(const struct store_operation *record)
{
	return time_add(record->updated_ms, UNREPORTED_FAILURE_MS);
}

void declared_keys_retain(struct store_operation *record, const struct ledger_rule *rule,
			  enum approval_stand stand)
{
	if (rule->flags & RULE_DECLARED && operation_is_terminal(record->state) &&
	    record_write_state(record, stand) != WRITE_FAILED)
		record->expires_ms = MAX(record->expires_ms, key_end_ms(record, rule));
	else if (rule->flags & RULE_SENT_IN_BACKGROUND && record->state == STATE_FAILED)
		record->expires_ms = MAX(record->expires_ms, unreported_end_ms(record));
}

/*
 * Version 2 holds the retries of an open version 1 write beyond its key's end. They must then get
 * its result, so that key lasts while the write is retained.
 */
static int64_t held_until_ms(const struct store_operation *record, const struct ledger_rule *rule)
{
	if (!rule->until_ms)
		return record->expires_ms;
	if (rule->flags & RULE_DECLARED || record->updated_ms < rule->until_ms)
		return key_end_ms(record, rule);
	return MIN(record->expires_ms,
		   time_add(rule->until_ms, record->updated_ms - record->created_ms));
}

/* Without a business key, a write holds its idempotency key while it is retained. */
int declared_keys_read_standing(struct ledger *ledger, const struct store_operation *record,
				int64_t now_ms, struct declared_hit *hit)
{
	struct store_approval approval = {0};
	int64_t op = id_op(&record->id), end_ms;
	struct ledger_rule rule;
	struct hash unused;
	int r = 0;

	if (record->is_asked && record->state == STATE_CANCELLED)
		r = ledger->rows->approval_get(ledger, op, NULL, &approval, &unused, NULL);
	if (r >= 0)
		r = ledger_read_rule(ledger, op, &rule);
	if (r < 0)
		return r;
	hit->stand = approval.stand;
	hit->write = record_write_state(record, approval.stand);
	hit->is_declared = rule.flags & RULE_DECLARED;
	hit->key = rule.identity;
	hit->is_unreported =
		record_has_unreported_failure(record) && ledger->now_ms < unreported_end_ms(record);
	if (record->is_per_content) {
		r = operation_is_open(record->state) ? 0 : freed_keys_find(ledger, op, NULL);
		hit->is_freed = r > 0;
		content_keys_judge(record, &rule, now_ms, hit);
		return MIN(r, 0);
	}
	hit->holds_key = operation_is_open(record->state);
	end_ms = held_until_ms(record, &rule);
	if (hit->holds_key || hit->write == WRITE_FAILED ||
	    (!hit->is_declared && !write_is_done(hit->write)) || end_ms <= now_ms)
		return 0;
	r = freed_keys_find(ledger, op, NULL);
	hit->holds_key = r == 0;
	return MIN(r, 0);
}

int declared_keys_holds(struct ledger *ledger, const struct store_operation *record, int64_t now_ms)
{
	struct declared_hit hit = {0};
	int r = declared_keys_read_standing(ledger, record, now_ms, &hit);

	return r < 0 ? r : hit.holds_key;
}

int declared_keys_read_end(struct ledger *ledger, const struct store_operation *record,
			   const struct ledger_rule *rule, int64_t *out_ms)
{
	struct declared_hit hit = {0};
	int r = 0;

	if (record->is_per_content && operation_is_open(record->state))
		return content_keys_read_open_end(ledger, record, rule, out_ms);
	if (rule->flags & RULE_DECLARED &&
	    (record->state == STATE_FAILED || record->state == STATE_CANCELLED))
		r = declared_keys_read_standing(ledger, record, ledger->now_ms, &hit);
	*out_ms = hit.write == WRITE_FAILED ? record->updated_ms : key_end_ms(record, rule);
	return r;
}

int declared_keys_note(struct ledger *ledger, const struct store_command *claim,
		       const struct store_operation *record)
{
	const struct store_declared *declared = claim->claim.declared;
	struct first_request first = {id_op(&record->id), declared->first_content};
	int r = 0;

	if (declared->replayed_key)
		r = alias_write(ledger, alias_replayed_key(declared->replayed_key, &first.op));
	if (r == 0 && declared->signer_key && declared->step == DECLARED_SEND)
		r = alias_write(ledger, alias_replayed_key(declared->signer_key, &first.op));
	if (r == 0 && first.content)
		r = alias_write(ledger, alias_first_request(first.op, declared->attempt, &first));
	return r;
}

int declared_keys_cancel(struct ledger *ledger, struct store_command *by,
			 const struct store_operation *unsent)
{
	bool is_claim = by->kind == STORE_CLAIM;
	struct arena mem;
	struct store_command cancel = {
		.kind = STORE_MOVE,
		.mem = &mem,
		.move = {.event = EVENT_CANCELLED,
			 .retention_ms = is_claim ? by->claim.retention_ms : by->move.retention_ms,
			 .plain_retention_ms = is_claim ? by->claim.plain_retention_ms
							: by->move.plain_retention_ms},
		.finish.has_lapsed_key = !is_claim && by->attempt.by != ACTOR_OPERATOR,
		.operation = {.id = unsent->id,
			      .epoch = unsent->epoch,
			      .reason =
				      is_claim
					      ? STR("replaced by another request with the same "
						    "business key before it was sent")
					      : STR("it did not execute, and is not sent after its "
						    "`for` has passed"),
			      .reason_code = is_claim ? REASON_REPLACED : REASON_LAPSED,
			      .decider = DECIDER_GATEWAY},
	};
	int r;

	require(is_claim ? record_is_unsent(unsent) : unsent->has_lapsed_key);
	arena_init(&mem, INT32_MAX);
	r = ledger_move(ledger, &cancel);
	by->makes_due |= cancel.makes_due;
	arena_fini(&mem);
	return r > 0 ? fail(FAIL_UNPLANNED) : r;
}
