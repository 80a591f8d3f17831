/* Finds the write that has a named business key, and decides who gets its result. */
#include "store/logic/version_1/named_keys.h"

#include "store/logic/rules.h"
#include "store/logic/version_1/former_keys.h"

#include <sys/param.h>

static bool can_compare_headers(const struct store_command *claim,
				const struct store_operation *record)
{
	return header_digests_flags(record->header_digests) &
	       header_digests_flags(claim->caller.headers.digests) & HEADERS_RECORDED;
}

static enum named_relation relation_of(const struct store_command *claim,
				       const struct named_caller *first,
				       const struct store_operation *record)
{
	const struct store_named *named = claim->claim.named;
	const struct named_caller *caller = &named->caller;

	/* The key and the headers cover the tenant, whose digest also includes ignored headers. */
	if (!named->is_attached)
		return str_equal(record->account, claim->operation.account) &&
				       (claim_has_tenant(claim, record) ||
					can_compare_headers(claim, record)) &&
				       claim_has_same_headers(claim, record)
			       ? NAMED_SAME_CALLER
			       : NAMED_UNRELATED;
	if (caller->user && caller->user != first->user)
		return NAMED_OTHER_USER;
	if (caller->credential == first->credential && claim_has_same_headers(claim, record))
		return NAMED_SAME_CALLER;
	if (named->is_one_caller || (caller->work && caller->work == first->work))
		return NAMED_NEW_CREDENTIAL;
	return NAMED_OTHER_CREDENTIAL;
}

struct tenant_search {
	const struct header_check *check;
	struct str name;
};

static void note_tenant(void *context, struct header_name name, enum header_change change)
{
	struct tenant_search *search = context;
	enum header_role role = search->check->role_of(search->check->context, name);

	(void)change;
	if (role == HEADER_TENANT || (role == HEADER_OPERATION && !search->name.len))
		search->name = name.text;
}

/* A tenant or operation header that differs, and is not ignored; or empty. */
static struct str other_tenant_header(const struct store_command *claim,
				      const struct store_operation *record)
{
	struct tenant_search search = {&claim->caller.headers, STR("")};

	if (can_compare_headers(claim, record))
		header_digests_visit(record->header_digests, search.check->digests, note_tenant,
				     &search);
	return search.name;
}

/* Sets claim.relation. STORE_ABSENT: the holder of this kind of key is another write. */
static int relate(struct ledger *ledger, struct store_command *command, enum named_key_kind kind,
		  const struct named_caller *first, const struct store_operation *record)
{
	/* Its key may include a header that has been ignored since. */
	bool has_same_tenant = command->claim.named->ignores_guesses &&
			       can_compare_headers(command, record) &&
			       !other_tenant_header(command, record).len;

	if (kind == NAMED_KEY_GLOBAL)
		return named_check_declared_owner(ledger, command, record);
	if (kind == NAMED_KEY_WIDE && !has_same_tenant)
		return STORE_ABSENT;
	command->claim.relation =
		kind == NAMED_KEY_LOCAL ? NAMED_LOCAL_RUN : relation_of(command, first, record);
	if (kind == NAMED_KEY_GUARD &&
	    !(has_same_tenant && hash_equal(&command->operation.fingerprint, &record->fingerprint)))
		command->claim.relation = NAMED_OTHER_SCOPE;
	return 0;
}

/* STORE_ABSENT: the key is free, although *out_holder may once have had it. */
static int read_holder(struct ledger *ledger, const struct store_command *command, size_t index,
		       struct named_holder *out_holder, struct store_operation **out_record)
{
	int r = alias_read(ledger, alias_named_key(&command->claim.named->keys[index], out_holder));

	if (r != 0 || !out_holder->op)
		return r < 0 ? r : STORE_ABSENT;
	return ledger_read_owner(ledger, command, out_holder->op, NULL, out_record);
}

int named_find_owner(struct ledger *ledger, struct store_command *command,
		     struct store_operation **out_record)
{
	const struct store_named *named = command->claim.named;
	struct named_holder holder = {0};
	int r = STORE_ABSENT;

	for (size_t i = 0; r == STORE_ABSENT && named && i < named->count; i++) {
		if (named->kinds[i] == NAMED_KEY_WIDE && !named->ignores_guesses)
			continue;
		r = read_holder(ledger, command, i, &holder, out_record);
		if (r == 0)
			r = relate(ledger, command, named->kinds[i], &holder.caller, *out_record);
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

/* Several writes can have a wide or global key. It stays with the first that may have executed. */
static int take_key(struct ledger *ledger, const struct store_command *command, size_t index,
		    int64_t op)
{
	const struct store_named *named = command->claim.named;
	struct store_operation *first = NULL;
	struct named_holder holder = {0};
	int r = 0;

	if (named->kinds[index] == NAMED_KEY_WIDE || named->kinds[index] == NAMED_KEY_GLOBAL)
		r = read_holder(ledger, command, index, &holder, &first);
	if (first && holder.op != op && !record_awaits_retry(first)) {
		if (named->kinds[index] == NAMED_KEY_WIDE && named->split)
			*named->split =
				(struct named_split){true, other_tenant_header(command, first)};
		return 0;
	}
	if (r < 0 || !named->is_stored[index])
		return MIN(r, 0);
	holder = (struct named_holder){op, named->caller};
	return alias_write(ledger, alias_named_key(&named->keys[index], &holder));
}

int named_take_keys(struct ledger *ledger, const struct store_command *command)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < command->claim.named->count; i++)
		r = take_key(ledger, command, i, id_op(&command->record->id));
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
		else if (r == 0 && named->kinds[i] == NAMED_KEY_WIDE)
			r = take_key(ledger, command, i, op);
	}
	return r;
}

int named_adopt_tenant(struct ledger *ledger, struct store_command *command,
		       const struct store_operation *record)
{
	struct store_operation *owner;
	int r;

	if (!command->claim.named || !record_awaits_retry(record) ||
	    claim_has_tenant(command, record))
		return 0;
	r = named_find_owner(ledger, command, &owner);
	if (r == 0 && command->claim.relation == NAMED_SAME_CALLER &&
	    operation_id_equal(&owner->id, &record->id))
		command->operation.tenant = record->tenant;
	return MIN(r, 0);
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
