/* Finds the write that has a named business key, and decides who gets its result. */
#include "store/logic/keys/named_keys.h"

#include "store/logic/keys/former_keys.h"
#include "store/logic/rules.h"

static enum named_relation relation_of(const struct store_command *claim,
				       const struct named_caller *first,
				       const struct store_operation *record)
{
	const struct store_named *named = claim->claim.named;
	const struct named_caller *caller = &named->caller;

	if (!named->is_attached)
		return claim_may_reuse(claim, record) ? NAMED_SAME_CALLER : NAMED_UNRELATED;
	if (caller->user && caller->user != first->user)
		return NAMED_OTHER_USER;
	if (caller->credential == first->credential && claim_has_same_headers(claim, record))
		return NAMED_SAME_CALLER;
	if (named->is_one_caller || (caller->work && caller->work == first->work))
		return NAMED_NEW_CREDENTIAL;
	return NAMED_OTHER_CREDENTIAL;
}

int named_find_owner(struct ledger *ledger, struct store_command *command,
		     struct store_operation **out_record)
{
	const struct store_named *named = command->claim.named;
	struct named_holder holder;
	int r = STORE_ABSENT;

	for (size_t i = 0; r == STORE_ABSENT && named && i < named->count; i++) {
		r = alias_read(ledger, alias_named_key(&named->keys[i], &holder));
		if (r == 0)
			r = holder.op ? ledger_read_owner(ledger, command, holder.op, NULL,
							  out_record)
				      : STORE_ABSENT;
		if (r == 0)
			command->claim.relation = relation_of(command, &holder.caller, *out_record);
		if (r == 0 && i && i == named->guard)
			command->claim.relation = NAMED_OTHER_SCOPE;
		if (r == 0 && i && i == named->local)
			command->claim.relation = NAMED_LOCAL_RUN;
	}
	command->claim.has_named_owner = r == 0;
	return r;
}

/* The keys of a run and of a listener differ in scope, so only the action's rule links the two. */
int named_check_declared_owner(struct ledger *ledger, struct store_command *command,
			       const struct store_operation *record)
{
	const struct store_named *named = command->claim.named;
	struct ledger_rule rule;
	int r;

	command->claim.relation =
		claim_may_reuse(command, record) ? NAMED_SAME_CALLER : NAMED_UNRELATED;
	if (named && command->claim.relation == NAMED_UNRELATED) {
		r = former_keys_relation(ledger, command, record);
		if (r < 0)
			return r;
		command->claim.relation = (enum named_relation)r;
	}
	if (!named || named->only_adds || !str_equal(record->account, command->operation.account))
		return 0;
	r = ledger_read_rule(ledger, id_op(&record->id), &rule);
	if (r == 0 && rule.flags & RULE_NAMED &&
	    named->is_attached == ((rule.flags & RULE_ATTACHED) != 0))
		return STORE_ABSENT;
	return r;
}

int named_take_keys(struct ledger *ledger, const struct store_command *command)
{
	const struct store_named *named = command->claim.named;
	struct named_holder holder = {id_op(&command->record->id), named->caller};
	int r = 0;

	for (size_t i = 0; r == 0 && i < named->stored_count; i++)
		r = alias_write(ledger, alias_named_key(&named->keys[i], &holder));
	return r;
}

int named_take_over(struct ledger *ledger, const struct store_command *command, int64_t op)
{
	const struct store_named *named = command->claim.named;
	struct named_holder holder = {0};
	int r = 0;

	for (size_t i = 0; r == 0 && named && i < named->count; i++) {
		r = alias_read(ledger, alias_named_key(&named->keys[i], &holder));
		holder.caller = named->caller;
		if (r == 0 && holder.op == op)
			r = alias_write(ledger, alias_named_key(&named->keys[i], &holder));
	}
	return r;
}

int named_keys_decide(struct ledger *ledger, const struct store_command *command, int64_t op)
{
	struct ledger_rule rule = {0};
	int r = command && command->claim.named ? ledger_read_rule(ledger, op, &rule) : 0;

	if (r < 0 || !(rule.flags & RULE_IDENTITY))
		return r < 0 ? r : 0;
	return rule.flags & RULE_NAMED || former_keys_include(&command->claim, &rule.identity);
}

/* Tool calls of all credentials share an account, and so their idempotency keys. */
static int is_of_other_caller(struct ledger *ledger, struct store_command *command,
			      const struct store_operation *record)
{
	struct store_operation *owner;
	int r = command->claim.repeat.server ? named_find_owner(ledger, command, &owner)
					     : STORE_ABSENT;

	if (r != 0)
		return r < 0 ? r : 0;
	/* The business key has passed to a later write, which says nothing about this one. */
	if (record->state == STATE_COMPLETED && !operation_id_equal(&owner->id, &record->id)) {
		command->claim.has_named_owner = false;
		command->claim.relation = NAMED_UNRELATED;
	}
	return command->claim.relation > NAMED_SAME_CALLER;
}

int named_is_same_write(struct ledger *ledger, struct store_command *command,
			const struct store_operation *record)
{
	const struct store_operation *claimed = &command->operation;
	struct store_operation *owner;
	int r;

	if (!command->claim.named || command->claim.earlier.found_by || record_awaits_retry(record))
		return 0;
	if (claim_repeats(command, record))
		return is_of_other_caller(ledger, command, record);
	if (!hash_equal(&claimed->fingerprint, &record->fingerprint) &&
	    str_equal(claimed->action, record->action) &&
	    str_equal(upstream_plain_name(claimed->upstream),
		      upstream_plain_name(record->upstream)))
		return 0;
	r = named_find_owner(ledger, command, &owner);
	return r < 0 ? r : r == 0 && operation_id_equal(&owner->id, &record->id);
}
