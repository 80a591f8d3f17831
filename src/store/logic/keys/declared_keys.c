/*
 * Finds and keeps the writes that have version 2 business keys (see declared_keys.h).
 *
 * A key is the identity in its operation's rule row, so a first write appends rows and adds no
 * alias. Only a signed one does, or a later request with another idempotency key or attempt.
 */
#include "store/logic/keys/declared_keys.h"

#include "base/err.h"
#include "store/logic/keys/content_keys.h"
#include "store/logic/keys/freed_keys.h"
#include "store/logic/keys/gap.h"
#include "store/logic/pending/reported.h"
#include "store/logic/stored_v1/earlier_keys.h"
#include "store/logic/task_access.h"

#include <sys/param.h>

static int find_operation(struct ledger *ledger, const struct store_command *claim,
			  struct declared_lookup *lookup, int64_t *out_op);
static int read_hit(struct ledger *ledger, struct store_command *claim, int64_t op,
		    struct declared_lookup *lookup);

/* An approval, or the success of a job, makes no planned step wrong. */
static enum write_state state_for_step(enum write_state write)
{
	if (write == WRITE_UNAPPROVED)
		return WRITE_QUEUED;
	return write == WRITE_ACCEPTED ? WRITE_SUCCEEDED : write;
}

static int64_t digest_hit(int64_t before, size_t index, const struct declared_hit *hit)
{
	const int64_t facts[] = {before,
				 (int64_t)index,
				 id_op(&hit->record->id),
				 state_for_step(hit->write),
				 hit->record->epoch,
				 hit->holds_key,
				 hit->first_content};

	return hash_to_int(str_of((const char *)facts, sizeof(facts)));
}

static struct declared_arrival arrival_at(const struct declared_hit *hit)
{
	if (!hit->record)
		return (struct declared_arrival){.is_set = true};
	return (struct declared_arrival){true, hit->record->id, hit->holds_key,
					 hit->record->was_repeat_refused};
}

int declared_keys_find(struct ledger *ledger, struct store_command *claim)
{
	struct store_declared *declared = claim->claim.declared;

	declared->found = 0;
	for (size_t i = 0; i < declared->count; i++) {
		struct declared_lookup *lookup = &declared->lookups[i];
		int64_t op = 0;
		int r = find_operation(ledger, claim, lookup, &op);

		if (r == STORE_ABSENT && lookup->kind == LOOKUP_IDEMPOTENCY_KEY)
			r = ledger_find_legacy(ledger, claim, declared->token, &op);
		lookup->hit = (struct declared_hit){0};
		if (r == 0 && op)
			r = read_hit(ledger, claim, op, lookup);
		if (r < 0)
			return r;
		if (!lookup->arrival.is_set)
			lookup->arrival = arrival_at(&lookup->hit);
		if (lookup->hit.record)
			declared->found = digest_hit(declared->found, i, &lookup->hit);
	}
	return declared->found == declared->seen ? 0 : STORE_EXISTS;
}

static int find_operation(struct ledger *ledger, const struct store_command *claim,
			  struct declared_lookup *lookup, int64_t *out_op)
{
	switch (lookup->kind) {
	case LOOKUP_BUSINESS_KEY:
		return ledger->rows->find_hash(ledger, KIND_IDENTITY, &lookup->hash, out_op);
	case LOOKUP_IDEMPOTENCY_KEY:
		return ledger->rows->find_token(ledger, claim->operation.account,
						claim->claim.declared->token, out_op);
	case LOOKUP_REPLAYED_KEY:
	case LOOKUP_SIGNER_KEY:
		return alias_read(ledger, alias_replayed_key(&lookup->hash, out_op));
	case LOOKUP_PLAIN_KEY:
	case LOOKUP_FORMER_KEY:
	case LOOKUP_NAMED_KEY:
		return earlier_keys_find(ledger, claim, lookup, out_op);
	case LOOKUP_OWN:
		*out_op = id_op(&claim->claim.declared->target);
		return 0;
	}
	unreachable("a lookup is of one of its kinds");
}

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
static int read_standing(struct ledger *ledger, const struct store_operation *record,
			 struct declared_hit *hit)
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
		content_keys_judge(ledger, record, &rule, hit);
		return MIN(r, 0);
	}
	hit->holds_key = operation_is_open(record->state);
	end_ms = held_until_ms(record, &rule);
	if (hit->holds_key || hit->write == WRITE_FAILED ||
	    (!hit->is_declared && !write_is_done(hit->write)) ||
	    end_ms <= gap_lapse_now(ledger, record))
		return 0;
	r = freed_keys_find(ledger, op, NULL);
	hit->holds_key = r == 0;
	return MIN(r, 0);
}

int declared_keys_holds(struct ledger *ledger, const struct store_operation *record)
{
	struct declared_hit hit = {0};
	int r = read_standing(ledger, record, &hit);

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
		r = read_standing(ledger, record, &hit);
	*out_ms = hit.write == WRITE_FAILED ? record->updated_ms : key_end_ms(record, rule);
	return r;
}

static int read_details(struct ledger *ledger, struct store_command *claim,
			struct declared_hit *hit)
{
	const struct store_declared *declared = claim->claim.declared;
	struct first_request first = {0};
	int r = task_access_is_denied(ledger, claim, hit->record);

	hit->is_other_task = r > 0;
	if (r >= 0 && declared->attempt)
		r = alias_read(ledger, alias_first_request(id_op(&hit->record->id),
							   declared->attempt, &first));
	hit->first_content = first.content;
	if (r >= 0)
		r = ledger_count_attempts(ledger, hit->record);
	if (r < 0)
		return r;
	if (!declared->known || !operation_id_equal(&declared->known->id, &hit->record->id))
		return ledger_read_answer(ledger, claim->mem, hit->record);
	hit->record->answer = declared->known->answer;
	return 0;
}

static int read_hit(struct ledger *ledger, struct store_command *claim, int64_t op,
		    struct declared_lookup *lookup)
{
	struct declared_hit *hit = &lookup->hit;
	int r;

	for (const struct declared_lookup *at = claim->claim.declared->lookups; at < lookup; at++) {
		if (at->hit.record && id_op(&at->hit.record->id) == op) {
			*hit = at->hit;
			return 0;
		}
	}
	r = ledger_read(ledger, op, claim->mem, &hit->record);
	if (r == 0)
		r = read_standing(ledger, hit->record, hit);
	if (r == 0)
		content_keys_judge_hold(ledger, claim->claim.declared, hit);
	if (r != 0 || (lookup->kind != LOOKUP_OWN && !hit->holds_key && !hit->is_unreported &&
		       !hit->record->is_per_content))
		return r;
	return read_details(ledger, claim, hit);
}

struct store_operation *declared_keys_target(const struct store_command *claim)
{
	const struct store_declared *declared = claim->claim.declared;

	for (size_t i = 0; i < declared->count; i++) {
		struct store_operation *record = declared->lookups[i].hit.record;

		if (record && operation_id_equal(&record->id, &declared->target))
			return record;
	}
	return NULL;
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
			      .reason = is_claim ? STR(REASON_REPLACED
						       "another request with the same business key "
						       "before it was sent")
						 : STR(REASON_LAPSED),
			      .decided_by = STR("gate")},
	};
	int r;

	require(is_claim ? record_is_unsent(unsent) : unsent->has_lapsed_key);
	arena_init(&mem, INT32_MAX);
	r = ledger_move(ledger, &cancel);
	by->makes_due |= cancel.makes_due;
	arena_fini(&mem);
	return r > 0 ? fail(FAIL_UNPLANNED) : r;
}
