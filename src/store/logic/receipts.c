/*
 * Tracks the client of a write without a key (see receipts.h).
 *
 * An operation has at most one waiter, so its result replays to one request only. A waiter whose
 * gateway stopped never reports back. It stops counting once it can no longer have seen the result.
 */
#include "store/logic/receipts.h"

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

int64_t receipts_first_waiter(const struct store_command *claim)
{
	const struct store_operation *record = claim->record;
	int64_t waiter = claim->claim.repeat.waiter;
	bool sends = record->state == STATE_RUNNING && !record->is_dispatched &&
		     !was_settled_by_others(record);

	return waiter && sends ? waiter | WAITER_SENDS : waiter;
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

/* STORE_ABSENT: the alias leads elsewhere. */
static int take_over(struct ledger *ledger, const struct hash *hash, int64_t op, int64_t waiter)
{
	struct ledger_alias alias;
	int r = ledger->rows->alias_get(ledger, hash, &alias);

	if (r != 0 || alias.op != op)
		return r < 0 ? r : STORE_ABSENT;
	alias.connection = waiter;
	return ledger->rows->alias_put(ledger, hash, &alias);
}

int receipts_attend(struct ledger *ledger, struct store_command *claim,
		    const struct ledger_alias *alias)
{
	const struct store_repeat *repeat = &claim->claim.repeat;
	struct store_earlier *earlier = &claim->claim.earlier;
	int r;

	if (earlier->is_delivered || is_waiter(alias, repeat->waiter))
		return 0;
	earlier->is_unsure = alias->connection == WAITER_UNSURE;
	earlier->is_awaited = is_awaited(alias, claim->record, ledger->now_ms);
	if (earlier->is_unsure || earlier->is_awaited || !repeat->waiter)
		return 0;
	r = take_over(ledger, &repeat->digests.exact, alias->op, repeat->waiter);
	if (r == 0)
		r = take_over(ledger, &repeat->digests.variant, alias->op, repeat->waiter);
	return r < 0 ? r : 0;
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

static int update(struct ledger *ledger, const struct store_command *command,
		  const struct hash *hash)
{
	struct ledger_alias alias;
	int r = ledger->rows->alias_get(ledger, hash, &alias);

	if (r != 0)
		return r < 0 ? r : 0;
	if (command->receipt.kind == STORE_RECEIPT_BYPASS)
		alias.scope = ledger->now_ms; /* see check_followed() */
	else if (!apply(command, ledger->now_ms, &alias))
		return 0;
	return ledger->rows->alias_put(ledger, hash, &alias);
}

int receipts_store(struct ledger *ledger, const struct store_command *command)
{
	const struct store_receipt *receipt = &command->receipt;
	int r;

	if (receipt->kind == STORE_RECEIPT_BYPASS)
		return update(ledger, command, &receipt->digests.upstream);
	if (!receipt->waiter)
		return ledger->rows->alias_deliver(ledger, id_op(&command->operation.id));
	r = update(ledger, command, &receipt->digests.exact);
	return r == 0 ? update(ledger, command, &receipt->digests.variant) : r;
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

int receipts_find_permit(struct ledger *ledger, const struct operation_id *id)
{
	const struct hash hash = permit_alias(id);
	struct ledger_alias unused;

	return ledger->rows->alias_get(ledger, &hash, &unused);
}
