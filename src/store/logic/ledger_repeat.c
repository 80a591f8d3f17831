/*
 * Matches a claim that has no key of its own to an earlier operation (see store/repeat.h). The
 * store finds it and reports the facts; the request flow decides what they mean.
 */
#include "store/logic/ledger.h"

#include "store/logic/old_keys.h"
#include "store/logic/receipts.h"
#include "store/logic/rules.h"
#include "store/logic/task.h"

#include <stdio.h>

/* out->op is 0 if there is none. */
static int read_alias(struct ledger *ledger, const struct store_command *command,
		      enum alias_kind kind, struct request_alias *out)
{
	*out = (struct request_alias){0};
	return claim_has_alias(command, kind) ? alias_read(ledger, alias_claim(command, kind, out))
					      : 0;
}

static int read_similar(struct ledger *ledger, const struct store_command *command,
			struct request_alias *out)
{
	struct request_alias other = {0};
	int r = read_alias(ledger, command, ALIAS_SIMILAR, out);

	if (r == 0)
		r = read_alias(ledger, command, ALIAS_ALSO_SIMILAR, &other);
	if (other.op > out->op)
		*out = other;
	return r;
}

/* The newest identical operation, unless the claim's own server has one that matters more. */
static int read_identical(struct ledger *ledger, const struct store_command *command,
			  struct request_alias *out)
{
	struct request_alias own = {0};
	int r = read_alias(ledger, command, ALIAS_IDENTICAL, out);

	if (r == 0)
		r = read_alias(ledger, command, ALIAS_SERVER, &own);
	if (own.op && (!own.delivered_ms || out->delivered_ms))
		*out = own;
	return r;
}

/* The alias by content that leads to `record`; out->op is 0 if newer operations have them all. */
static int find_alias(struct ledger *ledger, const struct store_command *command,
		      const struct store_operation *record, struct request_alias *out)
{
	int r;

	if (command->claim.repeat.digests)
		return receipts_find(ledger, command->claim.repeat.digests, id_op(&record->id),
				     out);
	r = read_similar(ledger, command, out);
	if (r == 0 && out->op != id_op(&record->id))
		r = read_alias(ledger, command, ALIAS_IDENTICAL, out);
	if (r == 0 && out->op != id_op(&record->id))
		r = read_alias(ledger, command, ALIAS_SERVER, out);
	if (out->op != id_op(&record->id))
		*out = (struct request_alias){0};
	return r;
}

static bool is_elsewhere(const struct store_command *command, const struct request_alias *alias)
{
	return alias->scope && alias->scope != command->claim.repeat.scope;
}

/* Leaves *out_record alone if the operation is gone or has expired. */
static int read_kept(struct ledger *ledger, const struct store_command *command, int64_t op,
		     int64_t now_ms, struct store_operation **out_record)
{
	struct store_operation *record;
	int r = ledger_read(ledger, op, command->mem, &record);

	if (r == 0 && (operation_is_open(record->state) || record->expires_ms > now_ms))
		*out_record = record;
	return r < 0 ? r : 0;
}

int ledger_has_business_key(struct ledger *ledger, const struct store_command *command, int64_t op)
{
	struct ledger_rule rule;
	struct hash second;
	int r = command->claim.rules.has_unique ? ledger_read_rule(ledger, op, &rule)
						: STORE_ABSENT;

	if (r != 0 || !(rule.flags & RULE_IDENTITY))
		return r < 0 ? r : 0;
	second = old_keys_second_hash(&command->claim.rules.unique);
	if (hash_equal(&rule.identity, &command->claim.rules.unique) ||
	    hash_equal(&rule.identity, &second))
		return 1;
	r = old_keys_business_owner(ledger, command, op);
	return r < 0 ? r : r != KEY_OF_PROJECT;
}

/* A business key decides alone, so an operation that has the claim's is no match. */
static int defer_to_business_key(struct ledger *ledger, struct store_command *command,
				 const struct request_alias *alias,
				 struct store_operation **out_record)
{
	const struct store_operation *record = *out_record;
	int r;

	/* These have given up their business key, or can. */
	if (claim_may_retry(record) || record_is_dormant(record))
		return 0;
	r = ledger_has_business_key(ledger, command, id_op(&record->id));
	if (r > 0)
		*out_record = NULL;
	if (r > 0 && !alias->delivered_ms && claim_repeats(command, record))
		command->claim.earlier.lost = record->id;
	return r < 0 ? r : 0;
}

/* A confirmation allows what STORE_PERMIT allows. */
static bool is_confirmed_after(const struct store_repeat *repeat,
			       const struct store_operation *record)
{
	return record->created_ms < repeat->confirmed_ms &&
	       (record->state == STATE_UNKNOWN || operation_is_terminal(record->state));
}

static int match_alias(struct ledger *ledger, struct store_command *command,
		       const struct request_alias *alias, int64_t now_ms,
		       struct store_operation **out_record)
{
	const struct store_repeat *repeat = &command->claim.repeat;
	int r;

	if (!alias->op || alias->op == id_op(&repeat->passed[0]) ||
	    alias->op == id_op(&repeat->passed[1]))
		return 0;
	r = read_kept(ledger, command, alias->op, now_ms, out_record);
	if (*out_record && operation_is_terminal((*out_record)->state) && alias->delivered_ms &&
	    now_ms - alias->delivered_ms >= repeat->window_ms) {
		if ((*out_record)->state == STATE_COMPLETED)
			command->claim.earlier.delivered_ms = alias->delivered_ms;
		*out_record = NULL;
	}
	if (*out_record)
		r = defer_to_business_key(ledger, command, alias, out_record);
	if (r < 0 || !*out_record)
		return r;
	if (!is_confirmed_after(repeat, *out_record))
		r = receipts_find_permit(ledger, command, &(*out_record)->id);
	if (r == 0)
		command->claim.permitted = alias->op;
	if (r != STORE_ABSENT)
		*out_record = NULL;
	return r < 0 ? r : 0;
}

static int read_candidate(struct ledger *ledger, const struct store_command *command,
			  enum store_found_by found_by, struct request_alias *out)
{
	const struct store_digests *digests = command->claim.repeat.digests;

	if (digests)
		return receipts_newest(ledger, digests, found_by == FOUND_ANYWHERE, out);
	return found_by == FOUND_IN_SCOPE ? read_similar(ledger, command, out)
					  : read_identical(ledger, command, out);
}

/* Sending `*out_record` at last would repeat a variant that was made since. */
static int prefer_newer_variant(struct ledger *ledger, struct store_command *command,
				int64_t now_ms, struct store_operation **out_record)
{
	struct store_operation *variant = NULL;
	struct request_alias alias;
	int r = read_candidate(ledger, command, FOUND_ANYWHERE, &alias);

	if (r == 0 && alias.op != id_op(&(*out_record)->id))
		r = match_alias(ledger, command, &alias, now_ms, &variant);
	if (variant) {
		*out_record = variant;
		command->claim.earlier.found_by = FOUND_ANYWHERE;
	}
	return r;
}

static int match_content(struct ledger *ledger, struct store_command *command, int64_t now_ms,
			 struct store_operation **out_record)
{
	const struct store_digests *digests = command->claim.repeat.digests;
	enum store_found_by found_by = FOUND_IN_SCOPE;
	struct request_alias call, near = {0}, far;
	int r = read_alias(ledger, command, ALIAS_CALL, &call);

	if (r == 0 && call.op && !is_elsewhere(command, &call))
		return ledger_read(ledger, call.op, command->mem, out_record);
	if (r == 0)
		r = read_candidate(ledger, command, found_by, &near);
	if (r == 0)
		r = match_alias(ledger, command, &near, now_ms, out_record);
	/* Headers that were seen before do not vary with each attempt. */
	if (r == 0 && !*out_record && !(digests && !digests->is_one_user && near.op)) {
		found_by = FOUND_ANYWHERE;
		r = read_candidate(ledger, command, found_by, &far);
		if (r == 0 && far.op != near.op)
			r = match_alias(ledger, command, &far, now_ms, out_record);
	}
	if (*out_record)
		command->claim.earlier.found_by = found_by;
	if (r == 0 && *out_record && found_by == FOUND_IN_SCOPE && digests &&
	    digests->is_one_user && record_is_dormant(*out_record))
		r = prefer_newer_variant(ledger, command, now_ms, out_record);
	return r;
}

static int match_new_key(struct ledger *ledger, struct store_command *command, int64_t now_ms,
			 struct store_operation **out_record)
{
	int64_t op;
	int r = ledger_find_key(ledger, command, &op);

	if (r != STORE_ABSENT)
		return r;
	r = match_content(ledger, command, now_ms, out_record);
	if (*out_record && ledger_has_same_client_key(ledger, command, *out_record)) {
		command->claim.earlier = (struct store_earlier){0};
		*out_record = NULL;
	}
	if (command->claim.earlier.found_by)
		command->claim.may_pick_up = false; /* it would be sent under the other key */
	return r;
}

static int match_confirmation(struct ledger *ledger, struct store_command *command, struct str key,
			      int64_t now_ms, struct store_operation **out_record)
{
	int64_t op;
	int r = ledger->rows->find_token(ledger, command->operation.account, key, &op);

	if (r == 0)
		r = read_kept(ledger, command, op, now_ms, out_record);
	if (*out_record && claim_repeats(command, *out_record))
		command->claim.earlier.found_by = FOUND_BY_CONFIRMATION;
	return r < 0 ? r : 0;
}

/* An identical operation that is open in this scope is awaited instead. */
static bool may_repeat(const struct store_command *command, const struct store_operation *named,
		       const struct request_alias *alias)
{
	if (!claim_repeats(command, named))
		return alias->op && named->state != STATE_UNKNOWN;
	return operation_is_terminal(named->state) ||
	       (is_elsewhere(command, alias) && !command->claim.rules.has_unique);
}

static int match_again(struct ledger *ledger, struct store_command *command, int64_t now_ms,
		       struct store_operation **out_record)
{
	char released_key[sizeof(STORE_AGAIN_PREFIX) + OPERATION_ID_TEXT] = STORE_AGAIN_PREFIX;
	struct request_alias alias;
	int r = match_confirmation(ledger, command, command->operation.token, now_ms, out_record);

	/* Release 0.2.0 added nothing to the id. */
	operation_id_write(&command->claim.repeat.named, released_key + strlen(STORE_AGAIN_PREFIX));
	if (r == 0 && !*out_record)
		r = match_confirmation(ledger, command, str_from(released_key), now_ms, out_record);
	if (r != 0 || *out_record)
		return r;
	r = ledger_read_own(ledger, command, &command->claim.repeat.named, out_record);
	if (r == 0)
		r = find_alias(ledger, command, *out_record, &alias);
	if (r == 0 && may_repeat(command, *out_record, &alias))
		*out_record = NULL;
	return r;
}

int ledger_match(struct ledger *ledger, struct store_command *command, int64_t now_ms,
		 struct store_operation **out_record)
{
	int r;

	command->claim.earlier = (struct store_earlier){0};
	*out_record = NULL;
	r = task_match(ledger, command, out_record);
	if (r != 0 || *out_record ||
	    (command->claim.permitted && command->claim.repeat.match == MATCH_AGAIN))
		return r;
	switch (command->claim.repeat.match) {
	case MATCH_CONTENT:
		return match_content(ledger, command, now_ms, out_record);
	case MATCH_NAMED:
		return ledger_read_own(ledger, command, &command->claim.repeat.named, out_record);
	case MATCH_AGAIN:
		return match_again(ledger, command, now_ms, out_record);
	case MATCH_UNTRACKED:
		return command->claim.repeat.matches_new_key
			       ? match_new_key(ledger, command, now_ms, out_record)
			       : 0;
	default:
		return 0;
	}
}

/* A receipt can trail the next claim, so only the operation shows whether it ended after that. */
static int check_overlapped(struct ledger *ledger, struct store_command *command, int64_t op)
{
	struct store_operation *older;
	int r = ledger_read(ledger, op, command->mem, &older);

	command->claim.earlier.is_overlapped =
		r == 0 &&
		(older->state == STATE_RUNNING || older->updated_ms > command->record->created_ms);
	return r < 0 ? r : 0;
}

/* Sets is_followed if the newest write of the scope or group came after command->record. */
static int check_followed(struct ledger *ledger, struct store_command *command,
			  enum alias_kind kind)
{
	const struct store_operation *record = command->record;
	const struct store_digests *digests = command->claim.repeat.digests;
	struct store_operation *newest;
	struct request_alias call = {0};
	struct last_write last = {0};
	int r = digests ? receipts_last_write(ledger, digests, &last)
			: read_alias(ledger, command, kind, &call);
	int64_t op = digests ? last.op : call.op;

	if (r == 0 && last.older_op && op == id_op(&record->id))
		r = check_overlapped(ledger, command, last.older_op);
	if (last.bypassed_ms)
		command->claim.earlier.is_followed =
			!record->is_dispatched ||
			(record->sent_ms && last.bypassed_ms > record->sent_ms);
	if (r < 0 || op == id_op(&record->id) || command->claim.earlier.is_followed)
		return r;
	if (kind == ALIAS_SCOPE && !record->is_dispatched)
		r = STORE_ABSENT; /* any other write is a later one */
	else
		r = op ? ledger_read(ledger, op, command->mem, &newest) : STORE_ABSENT;
	if (r != 0) {
		command->claim.earlier.is_followed = true;
		return r < 0 ? r : 0;
	}
	/* The same upstream in another scope is another resource. */
	if (kind == ALIAS_GROUP &&
	    str_equal(upstream_plain_name(newest->upstream), upstream_plain_name(record->upstream)))
		return 0;
	/* A queued or approved write takes effect when it is sent, not when it is claimed. */
	command->claim.earlier.is_followed =
		!record->is_dispatched || (record->sent_ms && newest->created_ms > record->sent_ms);
	return 0;
}

static int describe_earlier(struct ledger *ledger, struct store_command *command)
{
	struct store_earlier *earlier = &command->claim.earlier;
	struct store_operation *record = command->record;
	struct store_place place = {0};
	struct request_alias alias;
	int r = find_alias(ledger, command, record, &alias);

	if (r == 0)
		r = ledger_read_server(ledger, command, id_op(&record->id), &place);
	earlier->server = place.server;
	earlier->scope = alias.scope;
	earlier->connection = alias.connection;
	earlier->delivered_ms = alias.delivered_ms;
	earlier->is_delivered = !alias.op || alias.delivered_ms;
	earlier->age_ms = ledger->now_ms - record->updated_ms;
	if (r == 0 && command->claim.repeat.digests)
		r = receipts_attend(ledger, command, &alias);
	if (r < 0 || !earlier->found_by)
		return r;
	r = check_followed(ledger, command, ALIAS_SCOPE);
	if (r == 0 && !earlier->is_followed && command->claim.repeat.group)
		r = check_followed(ledger, command, ALIAS_GROUP);
	if (r == 0 && (command->claim.repeat.digests || !earlier->is_delivered) &&
	    !claim_repeats(command, record))
		r = ledger_read_answer(ledger, command->mem, record);
	return r;
}

static int put_alias(struct ledger *ledger, const struct store_command *command,
		     enum alias_kind kind)
{
	const struct store_repeat *repeat = &command->claim.repeat;
	struct request_alias alias = {
		.op = id_op(&command->record->id),
		.scope = repeat->scope,
		.connection = repeat->connection,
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
		if (repeat->task_use != TASK_JOINS &&
		    command->claim.earlier.found_by != FOUND_IN_TASK)
			r = describe_earlier(ledger, command);
		return r == 0 && repeat->binds_call_id ? put_alias(ledger, command, ALIAS_CALL) : r;
	}
	r = ledger_put_server(ledger, command);
	if (r == 0 && repeat->digests)
		return receipts_begin(ledger, command);
	for (enum alias_kind kind = 0; r == 0 && kind < ALIAS_STORED_KINDS; kind++)
		r = put_alias(ledger, command, kind);
	return r;
}
