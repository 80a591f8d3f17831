/*
 * Tracks the client of a write without a key (see receipts.h).
 *
 * An operation has at most one waiter, so its result replays to one request only. A waiter whose
 * gateway stopped never reports back. It stops counting once it can no longer have seen the result.
 */
#include "store/logic/receipts.h"

#include "store/logic/task.h"

enum {
	WAITER_UNSURE = -1,
	WAITER_SENDS = 1, /* a flag: it presents only the outcome of its own upstream attempt */
};

static bool was_settled_by_others(const struct store_operation *record)
{
	return record->was_uncertain || record->decided_by.len;
}

static bool is_waiter(const struct ledger_alias *alias, int64_t waiter)
{
	return waiter && (alias->connection & ~(int64_t)WAITER_SENDS) == waiter;
}

static int64_t first_waiter(const struct store_command *claim)
{
	const struct store_operation *record = claim->record;
	int64_t waiter = claim->claim.repeat.waiter;
	bool sends = record->state == STATE_RUNNING && !record->is_dispatched &&
		     !was_settled_by_others(record);

	return waiter && sends ? waiter | WAITER_SENDS : waiter;
}

int receipts_begin(struct ledger *ledger, const struct store_command *claim)
{
	const struct store_digests *digests = claim->claim.repeat.digests;
	const struct ledger_alias alias = {.op = id_op(&claim->record->id),
					   .connection = first_waiter(claim)};
	int r = 0;

	for (size_t i = 0; r == 0 && i < digests->count; i++) {
		if (digests->of_request[i].is_stored)
			r = ledger->rows->alias_put(ledger, &digests->of_request[i].hash, &alias);
	}
	return r;
}

static int read_alias(struct ledger *ledger, const struct hash *hash, struct ledger_alias *out)
{
	int r = ledger->rows->alias_get(ledger, hash, out);

	if (r != 0)
		*out = (struct ledger_alias){0};
	return r < 0 ? r : 0;
}

int receipts_newest(struct ledger *ledger, const struct store_digests *digests, bool is_variant,
		    struct ledger_alias *out)
{
	struct ledger_alias alias;
	int r = 0;

	*out = (struct ledger_alias){0};
	for (size_t i = 0; r == 0 && i < digests->count; i++) {
		if (digests->of_request[i].is_variant != is_variant)
			continue;
		r = read_alias(ledger, &digests->of_request[i].hash, &alias);
		if (alias.op > out->op || (alias.op == out->op && alias.delivered_ms))
			*out = alias;
	}
	return r;
}

int receipts_find(struct ledger *ledger, const struct store_digests *digests, int64_t op,
		  struct ledger_alias *out)
{
	struct ledger_alias alias;
	int r = 0;

	*out = (struct ledger_alias){0};
	for (size_t i = 0; r == 0 && i < digests->count && !out->delivered_ms; i++) {
		r = read_alias(ledger, &digests->of_request[i].hash, &alias);
		if (alias.op == op && (!out->op || alias.delivered_ms))
			*out = alias;
	}
	return r;
}

/* Every claim since the upgrade has stored `upstream`, so that is the newer of the two. */
int receipts_last_write(struct ledger *ledger, const struct store_digests *digests,
			struct ledger_alias *out)
{
	int r = read_alias(ledger, &digests->upstream, out);

	return r == 0 && !out->op ? read_alias(ledger, &digests->former_upstream, out) : r;
}

void receipts_call_alias(const struct store_repeat *repeat, struct hash *out)
{
	struct hasher hasher;

	hasher_init(&hasher);
	hasher_add(&hasher, &repeat->digests->of_request[0].hash, HASH_SIZE);
	hasher_add_part(&hasher, repeat->call_id);
	hasher_end(&hasher, out);
}

static bool is_awaited(const struct ledger_alias *alias, const struct store_operation *record,
		       int64_t now_ms)
{
	if (alias->connection <= 0)
		return false;
	if (alias->connection & WAITER_SENDS)
		return !was_settled_by_others(record);
	return (operation_is_terminal(record->state) ? record->updated_ms : now_ms) / 1000 <
	       alias->connection >> WAITER_TIME_SHIFT;
}

/* A mere variant never gets the result, so it does not wait for it. The others come first. */
static int take_over(struct ledger *ledger, const struct store_repeat *repeat, int64_t op)
{
	struct ledger_alias alias;
	bool is_identical = false;
	int r = 0;

	for (size_t i = 0; r == 0 && i < repeat->digests->count; i++) {
		const struct store_digest *digest = &repeat->digests->of_request[i];

		r = read_alias(ledger, &digest->hash, &alias);
		if (alias.op != op || (digest->is_variant && !is_identical))
			continue;
		is_identical = true;
		alias.connection = repeat->waiter;
		r = ledger->rows->alias_put(ledger, &digest->hash, &alias);
	}
	return r;
}

int receipts_attend(struct ledger *ledger, struct store_command *claim,
		    const struct ledger_alias *alias)
{
	const struct store_repeat *repeat = &claim->claim.repeat;
	struct store_earlier *earlier = &claim->claim.earlier;

	if (earlier->is_delivered || is_waiter(alias, repeat->waiter))
		return 0;
	earlier->is_unsure = alias->connection == WAITER_UNSURE;
	earlier->is_awaited = is_awaited(alias, claim->record, ledger->now_ms);
	if (earlier->is_unsure || earlier->is_awaited || !repeat->waiter)
		return 0;
	return take_over(ledger, repeat, alias->op);
}

/* False: the receipt does not concern this alias. */
static bool apply(const struct store_command *command, int64_t now_ms, struct ledger_alias *alias)
{
	const struct store_receipt *receipt = &command->receipt;
	bool is_result = alias->op == id_op(&command->operation.id);

	if (receipt->kind == STORE_RECEIPT_READ && is_result) {
		if (alias->delivered_ms)
			return false;
		alias->delivered_ms = now_ms;
		alias->connection = receipt->waiter; /* which may still correct itself */
		return true;
	}
	if (receipt->kind == STORE_RECEIPT_UNSURE && is_result && !alias->connection)
		alias->connection = receipt->waiter;
	if (!is_waiter(alias, receipt->waiter))
		return false;
	alias->delivered_ms = 0;
	alias->connection = receipt->kind == STORE_RECEIPT_UNSURE && is_result ? WAITER_UNSURE : 0;
	return true;
}

/*
 * Identical writes can run in parallel if they are signed differently. Their digests then lead to
 * the newest, but a retry belongs to the one whose client has no result.
 */
static bool reclaim(const struct store_receipt *receipt, struct ledger_alias *alias)
{
	int64_t sent = id_op(&receipt->sent);

	if (receipt->kind != STORE_RECEIPT_MISSED || !sent || alias->op == sent)
		return false;
	*alias = (struct ledger_alias){.op = sent};
	return true;
}

static int update(struct ledger *ledger, const struct store_command *command,
		  const struct store_digest *digest)
{
	struct ledger_alias alias;
	int r = read_alias(ledger, &digest->hash, &alias);

	if (!alias.op || !((digest->is_stored && reclaim(&command->receipt, &alias)) ||
			   apply(command, ledger->now_ms, &alias)))
		return r;
	return ledger->rows->alias_put(ledger, &digest->hash, &alias);
}

/* Tells the upstream's newest operation of a write without a claim, or of an older one. */
static int note_other_write(struct ledger *ledger, const struct store_receipt *receipt,
			    const struct hash *hash)
{
	struct ledger_alias alias;
	int r = read_alias(ledger, hash, &alias);

	if (!alias.op)
		return r;
	if (receipt->kind == STORE_RECEIPT_BYPASS)
		alias.scope = ledger->now_ms; /* see check_followed() */
	else if (alias.op > id_op(&receipt->sent))
		alias.connection = id_op(&receipt->sent);
	else
		return 0;
	return ledger->rows->alias_put(ledger, hash, &alias);
}

int receipts_store(struct ledger *ledger, const struct store_command *command)
{
	const struct store_receipt *receipt = &command->receipt;
	const struct store_digests *digests = receipt->digests;
	int r = receipt->task ? task_receipt(ledger, command) : 0;

	if (r != 0 || receipt->is_task_only)
		return r;
	if (receipt->kind == STORE_RECEIPT_BYPASS) {
		r = note_other_write(ledger, receipt, &digests->upstream);
		return r == 0 ? note_other_write(ledger, receipt, &digests->former_upstream) : r;
	}
	if (!receipt->waiter)
		return ledger->rows->alias_deliver(ledger, id_op(&command->operation.id));
	if (id_op(&receipt->sent))
		r = note_other_write(ledger, receipt, &digests->upstream);
	for (size_t i = 0; r == 0 && i < digests->count; i++)
		r = update(ledger, command, &digests->of_request[i]);
	return r;
}

static struct hash permit_alias(const struct operation_id *id)
{
	struct hasher hasher;
	struct hash hash;

	hasher_init(&hasher);
	hasher_add_part(&hasher, STR("permit"));
	hasher_add(&hasher, id->bytes, OPERATION_ID_SIZE);
	hasher_end(&hasher, &hash);
	return hash;
}

/* It is used once, because the repeat then takes over the operation's other aliases. */
int receipts_permit(struct ledger *ledger, struct store_command *command)
{
	const struct operation_id *id = &command->operation.id;
	const struct hash hash = permit_alias(id);
	struct store_operation *record;
	int r = ledger_read_id(ledger, id, command->operation.account, command->mem, &record);

	if (r != 0)
		return r;
	command->record = record;
	if (record->state != STATE_UNKNOWN && !operation_is_terminal(record->state))
		return STORE_LOST;
	r = ledger->rows->alias_put(ledger, &hash, &(struct ledger_alias){.op = id_op(id)});
	return r == 0 ? ledger_say_administration(ledger, &command->administration) : r;
}

int receipts_find_permit(struct ledger *ledger, const struct store_command *claim,
			 const struct operation_id *id)
{
	const struct store_task *task = claim->claim.repeat.task;
	const struct hash hash = permit_alias(id);
	struct ledger_alias permit;
	int r = ledger->rows->alias_get(ledger, &hash, &permit);

	if (r != 0 || !permit.scope || permit.scope == PERMIT_USED)
		return r;
	for (enum task_kind of = 0; task && of < TASK_KINDS; of++) {
		if (permit.scope == task->runs[of].run)
			return 0;
	}
	return STORE_ABSENT;
}

int receipts_take_permit(struct ledger *ledger, int64_t op, int64_t run)
{
	struct ledger_alias permit;
	struct operation_id id;
	struct hash hash;
	int r = ledger_id_of(ledger, op, STR(""), &id);

	if (r != 0)
		return r;
	hash = permit_alias(&id);
	r = ledger->rows->alias_get(ledger, &hash, &permit);
	if (r != 0 || permit.scope)
		return r != 0 ? r : STORE_ABSENT;
	permit.scope = run;
	return ledger->rows->alias_put(ledger, &hash, &permit);
}
