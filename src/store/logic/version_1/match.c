/*
 * Matches a claim that has no key of its own to an earlier operation (see store/repeat.h). This
 * file has what both protocols share.
 */
#include "store/logic/version_1/evidence.h"

#include "store/logic/keys/old_keys.h"
#include "store/logic/version_1/former_keys.h"
#include "store/logic/version_1/task.h"

int match_read(struct ledger *ledger, const struct store_command *command, enum alias_kind kind,
	       struct request_alias *out)
{
	*out = (struct request_alias){0};
	return claim_has_alias(command, kind) ? alias_read(ledger, alias_claim(command, kind, out))
					      : 0;
}

int match_read_kept(struct ledger *ledger, int64_t op, struct arena *mem,
		    struct store_operation **out_record)
{
	struct store_operation *record;
	int r = ledger_read(ledger, op, mem, &record);

	if (r == 0 && (operation_is_open(record->state) ||
		       record->expires_ms > lapse_now(&ledger->lapse, ledger->env)))
		*out_record = record;
	return failure_of(r);
}

int ledger_has_business_key(struct ledger *ledger, const struct store_command *command, int64_t op)
{
	struct ledger_rule rule;
	struct hash second;
	int owner;
	int r = command->claim.rules.has_unique ? ledger_read_rule(ledger, op, &rule)
						: STORE_ABSENT;

	if (r != 0 || !(rule.flags & RULE_IDENTITY))
		return failure_of(r);
	if (command->claim.named &&
	    (rule.flags & RULE_NAMED || former_keys_include(&command->claim, &rule.identity)))
		return true; /* or another key, which decides just as well */
	second = old_keys_second_hash(&command->claim.rules.unique);
	if (hash_equal(&rule.identity, &command->claim.rules.unique) ||
	    hash_equal(&rule.identity, &second))
		return true;
	owner = old_keys_business_owner(ledger, command, op);
	return owner < 0 ? owner : owner != KEY_OF_PROJECT;
}

static int is_past_window(struct ledger *ledger, const struct store_command *command,
			  const struct store_operation *record, int64_t delivered_ms)
{
	const struct store_repeat *repeat = &command->claim.repeat;
	int64_t start_ms = delivered_ms;
	int r;

	if (command->claim.rules.has_once &&
	    (record->state == STATE_UNKNOWN || record->state == STATE_FAILED) &&
	    record_once_end_ms(record, command->claim.plain_retention_ms) <=
		    lapse_now(&ledger->lapse, ledger->env))
		return true;
	if (!delivered_ms || !operation_is_terminal(record->state) ||
	    (command->claim.rules.has_once && record->state == STATE_COMPLETED))
		return false;
	r = task_read_delivery(ledger, repeat->task, id_op(&record->id), &start_ms);
	if (r >= 0)
		r = receipts_restart_window(ledger, command, id_op(&record->id), &start_ms);
	return r < 0 ? r : lapse_now(&ledger->lapse, ledger->env) - start_ms >= repeat->window_ms;
}

/* The facts that only the store has. */
static int read_facts(struct ledger *ledger, const struct store_command *command,
		      struct store_operation *record, int64_t delivered_ms, struct repeat_facts *it)
{
	int is_past = is_past_window(ledger, command, record, delivered_ms), has_key = false, r;

	it->is_past_window = is_past > 0;
	if (is_past)
		return failure_of(is_past);
	/* A job finds a write with a business key only when that key has ended. */
	if (!claim_may_retry(record) && !record_is_dormant(record) &&
	    command->claim.earlier.unread_in_job != id_op(&record->id))
		has_key = ledger_has_business_key(ledger, command, id_op(&record->id));
	r = has_key < 0 ? has_key : receipts_find_permit(ledger, command, &record->id);
	it->has_business_key = has_key > 0;
	it->has_permit = r == 0;
	it->is_open = operation_is_open(record->state);
	it->is_unknown = record->state == STATE_UNKNOWN;
	it->confirmation.came_later = record->created_ms < command->claim.repeat.confirmed_ms;
	return r < 0 ? r : task_read_history(ledger, command, record, it);
}

/* For the duplicate marks and the run's report. */
static void note_passed(struct store_command *command, const struct store_operation *record,
			enum store_candidate candidate, enum repeat_reason reason)
{
	const struct store_digests *digests = command->claim.repeat.digests;
	bool is_in_run = digests && digests->is_one_user;

	if (candidate == CANDIDATE_IN_SCOPE ||
	    (is_in_run && (reason == REASON_PERMITTED || claim_repeats(command, record))))
		command->claim.earlier.passed = record->id;
	if (is_in_run && !str_equal(record->account, command->operation.account) &&
	    header_digests_match_but_credentials(record->header_digests, &command->caller.headers))
		command->claim.earlier.other_account = record->id;
}

int match_alias(struct ledger *ledger, struct store_command *command,
		const struct request_alias *alias, enum store_candidate candidate,
		struct store_operation **out_record)
{
	const struct store_repeat *repeat = &command->claim.repeat;
	struct store_earlier *earlier = &command->claim.earlier;
	struct store_operation *record = NULL;
	struct repeat_decision decision;
	struct repeat_facts it = {0};
	const struct store_pass *pass = &repeat->passed[candidate];
	bool was_left = pass->was_awaited && alias->waiter <= 0 && !alias->delivered_ms;
	bool is_passed = alias->op == id_op(&pass->id) && !was_left;
	bool may_count = alias->op && (!is_passed || pass->was_unsent);
	int r = may_count ? match_read_kept(ledger, alias->op, command->mem, &record) : 0;

	if (!record || (is_passed && record_awaits_retry(record)))
		return r;
	r = read_facts(ledger, command, record, alias->delivered_ms, &it);
	if (r < 0)
		return r;
	decision = repeat_decide(&it);
	if (decision.verdict == REPEAT_RUN && !repeat_is_dismissed(&it))
		note_passed(command, record, candidate, decision.reason);
	if (decision.verdict != REPEAT_RUN) { /* the flow has the other facts */
		earlier->found_by =
			candidate == CANDIDATE_IN_SCOPE ? FOUND_IN_SCOPE : FOUND_ANYWHERE;
		earlier->candidate = candidate;
		earlier->has_waiter = alias->waiter > 0;
		*out_record = record;
	} else if (decision.reason == REASON_WINDOW_PASSED) {
		/* A task replays an identical write at any age, so the difference is the cause. */
		if (repeat->task && repeat->digests && candidate == CANDIDATE_ANYWHERE &&
		    !earlier->again && !earlier->is_late && task_remembers(TASK_OF_RUN, record))
			earlier->again = AGAIN_VARIANT;
		earlier->is_late |= record->state == STATE_COMPLETED;
	} else if (decision.reason == REASON_PERMITTED) {
		command->claim.permitted = alias->op;
	} else if (!alias->delivered_ms && claim_repeats(command, record)) {
		earlier->lost = record->id;
	}
	return 0;
}

/* If that operation had no effect, only the aliases show whether another one had. */
int match_once(struct ledger *ledger, struct store_command *command,
	       struct store_operation **out_record)
{
	const struct store_claim *claim = &command->claim;
	struct store_operation record = {0};
	struct request_alias owner = {0};
	int r;

	if (!claim->rules.has_once || claim->repeat.resumes ||
	    id_op(&claim->repeat.passed[CANDIDATE_IN_SCOPE].id))
		return 0;
	r = ledger->rows->find_hash(ledger, KIND_IDENTITY, &claim->rules.unique, &owner.op);
	if (r == 0)
		r = ledger->rows->operation_get(ledger, owner.op, NULL, &record);
	if (r != 0 || claim_may_retry(&record) || record_awaits_retry(&record))
		return failure_of(r);
	return match_alias(ledger, command, &owner, CANDIDATE_IN_SCOPE, out_record);
}

int version_1_match(struct ledger *ledger, struct store_command *command,
		    struct store_operation **out_record)
{
	int r;

	command->claim.earlier = (struct store_earlier){0};
	*out_record = NULL;
	r = task_match(ledger, command, out_record);
	if (r != 0 || *out_record ||
	    (command->claim.earlier.has_new_kept_key &&
	     command->claim.repeat.match <= MATCH_CONTENT) ||
	    (command->claim.permitted && command->claim.repeat.match == MATCH_AGAIN))
		return r;
	return command->claim.repeat.digests ? match_http(ledger, command, out_record)
					     : match_mcp(ledger, command, out_record);
}

/* A queued or approved write takes effect when it is sent, not when it is claimed. */
bool match_precedes(const struct store_operation *record, int64_t write_ms)
{
	return !record->is_dispatched || (record->sent_ms && write_ms > record->sent_ms);
}

int match_followed(struct ledger *ledger, struct store_command *command, enum alias_kind kind,
		   int64_t op)
{
	const struct store_operation *record = command->record;
	struct store_earlier *earlier = &command->claim.earlier;
	struct store_operation *newest;
	int r = STORE_ABSENT; /* then it counts as a later write */

	if (op == id_op(&record->id) || earlier->is_followed)
		return 0;
	if (op && (kind == ALIAS_GROUP || record->is_dispatched))
		r = ledger_read(ledger, op, command->mem, &newest);
	/* The same upstream in another scope is another resource. */
	if (r == 0 && kind == ALIAS_GROUP &&
	    str_equal(upstream_plain_name(newest->upstream), upstream_plain_name(record->upstream)))
		return 0;
	earlier->is_followed = r != 0 || match_precedes(record, newest->created_ms);
	return failure_of(r);
}

static int put_alias(struct ledger *ledger, const struct store_command *command,
		     enum alias_kind kind)
{
	const struct store_repeat *repeat = &command->claim.repeat;
	struct request_alias alias = {
		.op = id_op(&command->record->id),
		.scope = repeat->scope,
		.connection = repeat->connection,
		.open_writes = repeat->other_writes + 1,
	};

	return claim_has_alias(command, kind)
		       ? alias_write(ledger, alias_claim(command, kind, &alias))
		       : 0;
}

int ledger_track(struct ledger *ledger, struct store_command *command, bool is_claimed)
{
	const struct store_repeat *repeat = &command->claim.repeat;
	int r = 0;

	if (!is_claimed) {
		int64_t start_ms = command->record->updated_ms;

		r = receipts_restart_window(ledger, command, id_op(&command->record->id),
					    &start_ms);
		command->claim.earlier.age_ms = ledger->now_ms - start_ms;
		if (r == 0 && command->claim.rules.has_once)
			r = task_find_error(ledger, id_op(&command->record->id),
					    &command->claim.earlier.task.obstacle);
		if (r == 0 && repeat->task_use != TASK_JOINS &&
		    command->claim.earlier.found_by != FOUND_IN_TASK)
			r = repeat->digests ? match_http_describe(ledger, command)
					    : match_mcp_describe(ledger, command);
		return r == 0 && repeat->binds_call_id ? put_alias(ledger, command, ALIAS_CALL) : r;
	}
	if (repeat->once_route && repeat->is_key_hex)
		r = match_once_note_key(ledger, command, id_op(&command->record->id));
	r = r < 0 ? r : ledger_put_server(ledger, command);
	if (r == 0 && repeat->recorded)
		r = match_recorded(ledger, command);
	if (r == 0 && repeat->digests)
		return receipts_begin(ledger, command);
	if (r == 0)
		r = match_mcp_displace(ledger, command);
	for (enum alias_kind kind = 0; r == 0 && kind < ALIAS_STORED_KINDS; kind++)
		r = put_alias(ledger, command, kind);
	return r;
}
