/* Finds the earlier operation of a tool call: by its ID, a confirmation, or its content. */
#include "store/logic/version_1/evidence.h"

static int read_similar(struct ledger *ledger, const struct store_command *command,
			struct request_alias *out)
{
	struct request_alias other = {0};
	int r = match_read(ledger, command, ALIAS_SIMILAR, out);

	if (r == 0)
		r = match_read(ledger, command, ALIAS_ALSO_SIMILAR, &other);
	if (other.op > out->op)
		*out = other;
	return r;
}

/* The newest identical operation, unless the claim's own server has one that matters more. */
static int read_identical(struct ledger *ledger, const struct store_command *command,
			  struct request_alias *out)
{
	struct request_alias own = {0};
	int r = match_read(ledger, command, ALIAS_IDENTICAL, out);

	if (r == 0)
		r = match_read(ledger, command, ALIAS_SERVER, &own);
	if (own.op && (!own.delivered_ms || out->delivered_ms))
		*out = own;
	return r;
}

/* The alias by content that leads to `op`; out->op is 0 if newer operations have them all. */
static int find_alias(struct ledger *ledger, const struct store_command *command, int64_t op,
		      struct request_alias *out)
{
	int r = read_similar(ledger, command, out);

	if (r == 0 && out->op != op)
		r = match_read(ledger, command, ALIAS_IDENTICAL, out);
	for (enum alias_kind kind = ALIAS_SERVER;
	     r == 0 && out->op != op && kind < ALIAS_STORED_KINDS; kind++)
		r = match_read(ledger, command, kind, out);
	for (unsigned slot = 0; r == 0 && out->op != op && slot < STORE_DISPLACED_MAX; slot++)
		r = alias_read(ledger, alias_displaced(command, slot, out));
	if (out->op != op)
		*out = (struct request_alias){0};
	return r;
}

static bool is_elsewhere(const struct store_command *command, const struct request_alias *alias)
{
	return alias->scope && alias->scope != command->claim.repeat.scope;
}

static int match_confirmation(struct ledger *ledger, struct store_command *command, struct str key,
			      struct store_operation **out_record)
{
	int64_t op;
	int r = ledger->rows->find_token(ledger, command->operation.account, key, &op);

	if (r == 0)
		r = match_read_kept(ledger, op, command->mem, out_record);
	if (*out_record && claim_repeats(command, *out_record))
		command->claim.earlier.found_by = FOUND_BY_CONFIRMATION;
	return failure_of(r);
}

static bool confirmation_runs(const struct store_command *command,
			      const struct store_operation *named,
			      const struct request_alias *alias)
{
	return repeat_runs(&(struct repeat_facts){
		.is_open = operation_is_open(named->state),
		.is_unknown = named->state == STATE_UNKNOWN,
		.is_similar = !claim_repeats(command, named),
		.is_elsewhere = is_elsewhere(command, alias),
		.confirmation.names_it = true,
		.confirmation.is_of_newest = alias->op != 0,
		.confirmation.has_business_key = command->claim.rules.has_unique,
	});
}

static int match_again(struct ledger *ledger, struct store_command *command,
		       struct store_operation **out_record)
{
	char released_key[sizeof(STORE_AGAIN_PREFIX) + OPERATION_ID_TEXT] = STORE_AGAIN_PREFIX;
	struct request_alias alias;
	int r = match_confirmation(ledger, command, command->operation.token, out_record);

	/* Release 0.2.0 added nothing to the id. */
	operation_id_write(&command->claim.repeat.named, released_key + strlen(STORE_AGAIN_PREFIX));
	if (r == 0 && !*out_record)
		r = match_confirmation(ledger, command, str_from(released_key), out_record);
	if (r != 0 || *out_record)
		return r;
	r = ledger_read_own(ledger, command, &command->claim.repeat.named, out_record);
	if (r == 0)
		r = find_alias(ledger, command, id_op(&(*out_record)->id), &alias);
	if (r == 0 && confirmation_runs(command, *out_record, &alias))
		*out_record = NULL;
	return r;
}

static int read_displaced(struct ledger *ledger, const struct store_command *command,
			  struct request_alias out[STORE_DISPLACED_MAX])
{
	int r = 0;

	for (unsigned slot = 0; r == 0 && slot < STORE_DISPLACED_MAX; slot++)
		r = alias_read(ledger, alias_displaced(command, slot, &out[slot]));
	return r;
}

/*
 * A retry with a new credential may belong to any scope's call. They are compared newest first, so
 * a confirmation or permit covers the older ones. So does `own_op`, the last call of this scope.
 */
static int match_displaced(struct ledger *ledger, struct store_command *command, int64_t own_op,
			   struct store_operation **out_record)
{
	const struct store_claim *claim = &command->claim;
	struct request_alias kept[STORE_DISPLACED_MAX] = {0};
	int r = read_displaced(ledger, command, kept);

	while (r == 0 && claim->earlier.found_by != FOUND_ANYWHERE) {
		unsigned newest = 0;

		for (unsigned slot = 1; slot < STORE_DISPLACED_MAX; slot++) {
			if (kept[slot].op > kept[newest].op)
				newest = slot;
		}
		if (kept[newest].op <= own_op || kept[newest].op <= claim->permitted)
			break;
		r = match_alias(ledger, command, &kept[newest], CANDIDATE_DISPLACED + newest,
				out_record);
		kept[newest].op = 0;
	}
	return r;
}

/* A key that is new may be a retry's. Once a call has run under it, the key names that call. */
static int match_other_key(struct ledger *ledger, struct store_command *command,
			   struct store_operation **out_record)
{
	struct request_alias own, newest = {0};
	int r = match_read(ledger, command, ALIAS_UNKEYED, &own);

	if (r == 0)
		r = match_alias(ledger, command, &own, CANDIDATE_IN_SCOPE, out_record);
	if (r == 0 && !*out_record)
		r = match_read(ledger, command, ALIAS_UNKEYED_ANYWHERE, &newest);
	if (r == 0 && newest.op > own.op)
		r = match_alias(ledger, command, &newest, CANDIDATE_ANYWHERE, out_record);
	command->claim.earlier.has_other_key = *out_record != NULL;
	command->claim.earlier.is_late = false;
	return r;
}

int match_mcp(struct ledger *ledger, struct store_command *command,
	      struct store_operation **out_record)
{
	const struct store_repeat *repeat = &command->claim.repeat;
	struct request_alias call, similar = {0}, identical;
	int r;

	if (repeat->match == MATCH_NAMED)
		return ledger_read_own(ledger, command, &repeat->named, out_record);
	if (repeat->match != MATCH_CONTENT && !repeat->resumes)
		return repeat->match == MATCH_AGAIN ? match_again(ledger, command, out_record) : 0;
	r = match_read(ledger, command, ALIAS_CALL, &call);
	if (r == 0 && call.op && !repeat->resumes && !is_elsewhere(command, &call))
		return ledger_read(ledger, call.op, command->mem, out_record);
	if (r == 0)
		r = match_once(ledger, command, out_record);
	if (r != 0 || *out_record)
		return r;
	r = read_similar(ledger, command, &similar);
	if (r == 0 && !repeat->resumes)
		r = match_alias(ledger, command, &similar, CANDIDATE_IN_SCOPE, out_record);
	if (r != 0 || (*out_record && !record_is_dormant(*out_record)))
		return r;
	/* An unsent call must not hide its retry, which may have run with another credential. */
	r = read_identical(ledger, command, &identical);
	if (r == 0 && !identical.op && !similar.op && !repeat->resumes)
		return match_other_key(ledger, command, out_record);
	if (r != 0 || identical.op == similar.op ||
	    ((*out_record || repeat->resumes) && identical.op < similar.op))
		return r;
	r = match_alias(ledger, command, &identical, CANDIDATE_ANYWHERE, out_record);
	return r == 0 && identical.op ? match_displaced(ledger, command, similar.op, out_record)
				      : r;
}

/* Empty slots are used first, then those of delivered calls, and the oldest of each kind. */
static bool is_dropped_before(const struct request_alias *one, const struct request_alias *other)
{
	bool is_lost = one->op && !one->delivered_ms;
	bool is_other_lost = other->op && !other->delivered_ms;

	return is_lost == is_other_lost ? one->op < other->op : is_other_lost;
}

int match_mcp_displace(struct ledger *ledger, const struct store_command *command)
{
	struct request_alias newest, kept[STORE_DISPLACED_MAX];
	unsigned chosen = 0;
	int r = match_read(ledger, command, ALIAS_SERVER, &newest);

	if (r != 0 || !is_elsewhere(command, &newest))
		return r;
	r = read_displaced(ledger, command, kept);
	if (r != 0)
		return r;
	for (unsigned slot = 1; slot < STORE_DISPLACED_MAX && kept[chosen].scope != newest.scope;
	     slot++) {
		if (kept[slot].scope == newest.scope ||
		    is_dropped_before(&kept[slot], &kept[chosen]))
			chosen = slot;
	}
	require(chosen < STORE_DISPLACED_MAX);
	return alias_write(ledger, alias_displaced(command, chosen, &newest));
}

static int check_followed(struct ledger *ledger, struct store_command *command,
			  enum alias_kind kind)
{
	struct request_alias newest;
	int r = match_read(ledger, command, kind, &newest);

	command->claim.earlier.is_overlapped |= newest.open_writes > 1;
	return r == 0 ? match_followed(ledger, command, kind, newest.op) : r;
}

int match_mcp_describe(struct ledger *ledger, struct store_command *command)
{
	struct store_earlier *earlier = &command->claim.earlier;
	struct store_place place = {0};
	struct request_alias alias;
	int r = find_alias(ledger, command, id_op(&command->record->id), &alias);

	if (r == 0)
		r = ledger_read_server(ledger, command, id_op(&command->record->id), &place);
	earlier->server = place.server;
	earlier->scope = alias.op || earlier->found_by != FOUND_IN_SCOPE
				 ? alias.scope
				 : command->claim.repeat.scope;
	earlier->connection = alias.connection;
	earlier->delivered_ms = alias.delivered_ms;
	earlier->is_delivered = !alias.op || alias.delivered_ms;
	if (r < 0 || !earlier->found_by)
		return r;
	r = check_followed(ledger, command, ALIAS_SCOPE);
	if (r == 0 && !earlier->is_followed && command->claim.repeat.group)
		r = check_followed(ledger, command, ALIAS_GROUP);
	if (r == 0 && (!earlier->is_delivered || earlier->has_other_key) &&
	    !claim_repeats(command, command->record))
		r = ledger_read_answer(ledger, command->mem, command->record);
	return r;
}
