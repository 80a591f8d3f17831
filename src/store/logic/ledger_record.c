/* Operation ids, and whole records assembled from their rows. */
#include "store/logic/ledger.h"

#include "base/err.h"
#include "store/logic/keys/content_keys.h"

#include <endian.h>

int64_t id_op(const struct operation_id *id)
{
	return (int64_t)bytes_to_u64(id->bytes);
}

int64_t id_first_op_at(int64_t ms)
{
	return ms > INT64_MAX >> 16 ? INT64_MAX : (int64_t)((uint64_t)ms << 16);
}

int64_t id_random(const struct operation_id *id)
{
	return (int64_t)bytes_to_u64(id->bytes + 8);
}

void id_make(int64_t op, int64_t random, struct operation_id *out_id)
{
	const uint64_t halves[] = {htobe64((uint64_t)op), htobe64((uint64_t)random)};

	memcpy(out_id->bytes, halves, sizeof(halves));
}

static void copy_flags(const struct ledger_rule *rule, struct store_operation *record)
{
	record->is_dispatched = rule->flags & RULE_DISPATCHED;
	record->is_asked = rule->flags & RULE_APPROVAL;
	record->is_suspended = rule->flags & RULE_SUSPENDED;
	record->is_unacknowledged = rule->flags & RULE_UNACKNOWLEDGED;
	record->was_sent_in_background = rule->flags & RULE_SENT_IN_BACKGROUND;
	record->is_reported = rule->flags & RULE_REPORTED;
	record->is_reported_twice = rule->flags & RULE_REPORTED_TWICE;
	record->is_withdrawn = rule->flags & RULE_WITHDRAWN;
	record->blocks_retries = rule->flags & RULE_BLOCKS_RETRIES;
	record->has_declared_key = rule->flags & RULE_DECLARED;
	record->is_per_content = rule->flags & RULE_PER_CONTENT;
	record->has_hold = rule->flags & RULE_HAS_HOLD;
	record->is_followed = rule->flags & RULE_FOLLOWED;
	record->was_repeat_refused = rule->flags & RULE_REPEAT_REFUSED;
	record->has_finish = rule->flags & RULE_FINISHES;
	record->is_stopped = rule->flags & RULE_STOPPED;
	record->is_unfinished = rule->flags & RULE_UNFINISHED;
	record->is_proven_absent = rule->flags & RULE_PROVEN_ABSENT;
	record->was_released = rule->flags & RULE_RELEASED;
}

int ledger_put_rule(struct ledger *ledger, struct store_operation *record,
		    const struct ledger_rule *rule)
{
	copy_flags(rule, record);
	return ledger->rows->rule_change(ledger, id_op(&record->id), rule->flags, rule->budget);
}

int ledger_read(struct ledger *ledger, int64_t op, struct arena *mem,
		struct store_operation **out_record)
{
	struct store_operation row = {.probe = STR("")}, *record;
	struct ledger_rule rule;
	int r = ledger->rows->operation_get(ledger, op, mem, &row);

	if (r == 0)
		r = ledger_decrypt_paths(ledger, mem, &row);
	if (r != 0)
		return r;
	row.was_uncertain = row.was_uncertain || row.state == STATE_UNKNOWN;
	row.blocks_nothing = ledger_blocks_nothing(ledger, &row);
	row.sent_ms = row.created_ms; /* one without a rule begins with its sending */
	r = ledger_read_rule(ledger, op, &rule);
	if (r == 0) {
		copy_flags(&rule, &row);
		row.is_version_2 = rule.flags & RULE_EXPIRES;
		row.sent_ms = rule.sent_ms;
		row.was_restored = engine_is_held(&ledger->engine) ||
				   (rule.sent_ms && rule.sent_ms <= ledger->engine.restored_ms);
		r = ledger_unseal_text(ledger, probe_place(op), rule.probe, mem, &row.probe);
	}
	if (r == 0)
		r = content_keys_read_lapse(ledger, &row, &rule);
	if (r == 0)
		r = ledger_read_tool_error(ledger, &row);
	if (r < 0)
		return r;
	record = arena_alloc(mem, sizeof(*record));
	if (!record)
		return FAIL_MEMORY;
	*record = row;
	*out_record = record;
	return 0;
}

int ledger_read_status(struct ledger *ledger, struct store_operation *record)
{
	struct store_answer answer = {0};
	bool is_sealed;
	int r;

	if (record->state != STATE_FAILED && record->state != STATE_QUEUED)
		return 0;
	r = ledger->rows->answer_get(ledger, id_op(&record->id), &answer, &is_sealed);
	record->answer.status = answer.status;
	return r < 0 ? r : 0;
}

int ledger_id_of(struct ledger *ledger, int64_t op, struct str account, struct operation_id *out_id)
{
	struct store_operation row;
	int r = ledger->rows->operation_get(ledger, op, NULL, &row);

	if (r != 0)
		return r;
	if (account.len && !str_equal(account, row.account))
		return STORE_ABSENT;
	*out_id = row.id;
	return 0;
}

int ledger_read_due(struct ledger *ledger, int64_t op, int64_t *out_due_ms)
{
	struct store_operation row = {0};
	int r = ledger->rows->operation_get(ledger, op, NULL, &row);

	*out_due_ms = row.due_ms;
	return r < 0 ? r : 0;
}

int ledger_read_id(struct ledger *ledger, const struct operation_id *id, struct str account,
		   struct arena *mem, struct store_operation **out_record)
{
	struct store_operation *record;
	int r = ledger_read(ledger, id_op(id), mem, &record);

	if (r != 0)
		return r;
	if (!operation_id_equal(&record->id, id))
		return STORE_ABSENT;
	if (account.len && !str_equal(account, record->account))
		return STORE_ABSENT;
	*out_record = record;
	return 0;
}

/*
 * The body, or none where `mem` has no room for one as large: the settings under which it was
 * kept allowed for more. It is told as one that is not kept, until they do so again.
 */
static void read_body(struct str body, struct arena *mem, struct store_answer *answer)
{
	answer->body = arena_str(mem, body);
	if (answer->body.at)
		return;
	answer->body = str_of("", 0);
	answer->is_kept = false;
}

static int unseal_answer(struct ledger *ledger, int64_t op, struct str sealed, struct arena *mem,
			 struct store_answer *answer)
{
	const struct vault_place place = {"answer", op, STR("")};
	struct str texts[2];
	[[gnu::cleanup(arena_fini)]] struct arena large = {};
	int r = ledger_unseal(ledger, place, sealed, mem, texts, 2);

	if (r == 0) {
		answer->headers = texts[0];
		answer->body = texts[1];
	}
	if (r != FAIL_MEMORY)
		return r;
	arena_init(&large, INT32_MAX); /* no room for all of it: the headers alone, then */
	answer->is_kept = false;
	r = ledger_unseal(ledger, place, sealed, &large, texts, 2);
	if (r == 0) {
		answer->headers = arena_str(mem, texts[0]);
		r = answer->headers.at ? 0 : FAIL_MEMORY;
	}
	return r;
}

/* Replaces the stored form of its response with a decrypted copy in `mem`. */
static int open_answer(struct ledger *ledger, bool is_sealed, struct arena *mem,
		       struct store_operation *record)
{
	struct store_answer *answer = &record->answer;
	struct str body = answer->body;

	answer->body = STR("");
	if (is_sealed)
		return unseal_answer(ledger, id_op(&record->id), body, mem, answer);
	answer->headers = arena_str(mem, answer->headers);
	read_body(body, mem, answer);
	return answer->headers.at ? 0 : FAIL_MEMORY;
}

int ledger_read_answer(struct ledger *ledger, struct arena *mem, struct store_operation *record)
{
	bool is_sealed;
	int r = ledger->rows->answer_get(ledger, id_op(&record->id), &record->answer, &is_sealed);

	if (r != 0)
		return r < 0 ? r : 0;
	return open_answer(ledger, is_sealed, mem, record);
}

int ledger_list_response(struct ledger *ledger, struct store_command *command,
			 struct store_operation *row, bool is_sealed)
{
	int r = row->answer.status ? open_answer(ledger, is_sealed, command->mem, row) : 0;

	if (r != 0) /* a damaged response is logged, and hides no other */
		row->answer = (struct store_answer){0};
	if (ledger_decrypt_paths(ledger, command->mem, row) != 0)
		return FAIL_MEMORY;
	command->list.found[command->list.found_count++] = *row;
	return r == FAIL_MEMORY ? r : 0;
}

int ledger_first(struct ledger *ledger, const struct row_scan *scan, struct row_hit *out_hit)
{
	int r = ledger->rows->scan(ledger, scan, out_hit, 1);

	if (r <= 0)
		*out_hit = (struct row_hit){0};
	return r < 0 ? r : 0;
}
