/* Finds a business key under the accounts of earlier credentials (see former_keys.h). */
#include "store/logic/version_1/former_keys.h"

#include "core/rules/tool_call.h"
#include "core/token.h"

static int find_owner(struct ledger *ledger, const struct store_command *command,
		      const struct hash *key, struct store_operation **out_record)
{
	int64_t op;
	int r = ledger->rows->peek_identity ? ledger->rows->peek_identity(ledger, key) : 0;

	if (r == 0)
		r = ledger->rows->find_hash(ledger, KIND_IDENTITY, key, &op);
	return r == 0 ? ledger_read_owner(ledger, command, op, key, out_record) : r;
}

/* Several users may each have had the key, so a refusal does not end the search. */
int former_keys_find_owner(struct ledger *ledger, struct store_command *command,
			   struct store_operation **out_record)
{
	const struct store_former *former =
		command->claim.named ? command->claim.named->former : NULL;
	int result = STORE_ABSENT;

	for (size_t i = 0; former && i < former->count; i++) {
		struct store_operation *record = NULL;
		int r = find_owner(ledger, command, &former->keys[i], &record);

		if (r == STORE_ABSENT)
			continue;
		if (r == 0)
			r = former_keys_relation(ledger, command, record);
		if (r < 0)
			return r;
		if (r == NAMED_UNRELATED)
			continue;
		command->claim.relation = (enum named_relation)r;
		*out_record = record;
		result = 0;
		if (r == NAMED_NEW_CREDENTIAL)
			break;
	}
	return result;
}

static enum named_relation relation_of(const struct store_command *claim,
				       const struct store_operation *record,
				       const struct store_attempt *first)
{
	const struct store_named *named = claim->claim.named;
	const struct store_origin *origin = &record->origin;
	bool is_same_task = origin->flags & ORIGIN_TASK && named->former->is_in_task &&
			    first->task.len && str_equal(first->task, claim->attempt.task);

	if (!first->run.len)
		return NAMED_UNRELATED;
	/* With a user, the tenant's digest may cover a secret that has been renewed. */
	if (!claim_has_tenant(claim, record))
		return named->caller.user ? NAMED_OTHER_USER : NAMED_UNRELATED;
	if (named->caller.user &&
	    origin->principal != origin_principal(origin, &named->former->subject))
		return NAMED_OTHER_USER;
	return named->is_one_caller || is_same_task || str_equal(first->run, claim->attempt.run)
		       ? NAMED_NEW_CREDENTIAL
		       : NAMED_OTHER_CREDENTIAL;
}

/* 1: it did not come through the MCP listener, whose clients have runs too. 0, or a failure. */
static int may_be_of_run(struct ledger *ledger, const struct store_operation *record)
{
	struct store_place place;
	int r;

	if (upstream_plain_name(record->upstream).len < record->upstream.len)
		return 1;
	if (str_equal(record->method, STR(TOOL_CALL_METHOD)))
		return 0;
	r = alias_read(ledger, alias_place(id_op(&record->id), &place));
	return r < 0 ? r : place.server || str_starts_with(record->token, STR(KEYLESS_KEY_PREFIX));
}

int former_keys_relation(struct ledger *ledger, const struct store_command *command,
			 const struct store_operation *record)
{
	struct arena mem;
	struct store_command history = {.mem = &mem};
	struct ledger_rule rule;
	struct hash unused;
	int r;

	if (!command->claim.named->former || !former_account_read(record->account, &unused))
		return NAMED_UNRELATED;
	r = ledger_read_rule(ledger, id_op(&record->id), &rule);
	if (r != 0 || rule.flags & RULE_NAMED)
		return r < 0 ? r : NAMED_UNRELATED;
	r = may_be_of_run(ledger, record);
	if (r <= 0)
		return r < 0 ? r : NAMED_UNRELATED;
	arena_init(&mem, INT32_MAX);
	r = ledger->rows->list_related(ledger, &history,
				       &(struct store_operation){.id = record->id});
	if (r == 0)
		r = history.find.attempt_count
			    ? (int)relation_of(command, record, history.find.attempts)
			    : NAMED_OTHER_CREDENTIAL;
	arena_fini(&mem);
	return r;
}

bool former_keys_include(const struct store_claim *claim, const struct hash *identity)
{
	const struct store_former *former = claim->named->former;

	for (size_t i = 0; former && i < former->count; i++) {
		if (hash_equal(&former->keys[i], identity))
			return true;
	}
	return former && hash_equal(&claim->rules.unique, identity);
}
