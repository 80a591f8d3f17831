/*
 * Tracks the client of a write without a key (see evidence.h).
 *
 * An operation has at most one waiter, so its result replays to one request only. A waiter whose
 * gateway stopped never reports back. It stops counting once it can no longer have seen the result.
 */
#include "store/logic/version_1/evidence.h"

#include "store/logic/version_1/task.h"

enum {
	WAITER_UNSURE = -1,
	WAITER_SENDS = 1,    /* a flag: it presents only the outcome of its own upstream attempt */
	RECLAIM_MS = 600000, /* after the default repeat window, a newer write is a late retry */
};

static bool was_settled_by_others(const struct store_operation *record)
{
	return record->was_uncertain || record->decided_by.len;
}

static bool is_waiter(const struct request_alias *alias, int64_t waiter)
{
	return waiter && (alias->waiter & ~(int64_t)WAITER_SENDS) == waiter;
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
	struct request_alias alias = {.op = id_op(&claim->record->id),
				      .waiter = first_waiter(claim),
				      .gateway = digests->gateway};
	struct last_write last = {0};
	int r = 0;

	/* The previous write may still overwrite this one, and has no receipt until it ends. */
	if (claim->claim.blocking.kind == BLOCKING_IDEMPOTENT)
		r = alias_read(ledger, alias_last_write(digests->upstream, &last));
	if (last.op == id_op(&claim->claim.repeat.passed[CANDIDATE_IN_SCOPE].id))
		last.op = last.older_op; /* an identical write overwrites nothing */
	last = (struct last_write){.op = alias.op, .older_op = last.op != alias.op ? last.op : 0};
	if (r == 0)
		r = alias_write(ledger, alias_last_write(digests->upstream, &last));
	for (size_t i = 0; r == 0 && i < digests->count; i++) {
		if (digests->of_request[i].is_stored)
			r = alias_write(ledger, alias_digest(&digests->of_request[i], &alias));
	}
	return r;
}

static bool is_awaited(const struct request_alias *alias, const struct store_operation *record,
		       int64_t now_ms, int64_t gateway)
{
	if (alias->waiter <= 0)
		return false;
	if (alias->waiter & WAITER_SENDS)
		return !was_settled_by_others(record);
	if (operation_is_terminal(record->state) && alias->gateway == gateway)
		return true; /* its gateway has not stopped, whatever the clock says */
	return (operation_is_terminal(record->state) ? record->updated_ms : now_ms) / 1000 <
	       alias->waiter >> WAITER_TIME_SHIFT;
}

/* A mere variant never gets the result, so it does not wait for it. The others come first. */
static int take_over(struct ledger *ledger, const struct store_repeat *repeat, int64_t op)
{
	struct request_alias alias = {0};
	bool is_identical = false;
	int r = 0;

	for (size_t i = 0; r == 0 && i < repeat->digests->count; i++) {
		const struct store_digest *digest = &repeat->digests->of_request[i];

		r = alias_read(ledger, alias_digest(digest, &alias));
		if (alias.op != op || (digest->is_variant && !is_identical))
			continue;
		is_identical = true;
		alias.waiter = repeat->waiter;
		alias.gateway = repeat->digests->gateway;
		r = alias_write(ledger, alias_digest(digest, &alias));
	}
	return r;
}

/* A retry in another form marks only the aliases that it shares, so each of them is evidence. */
int receipts_attend(struct ledger *ledger, struct store_command *claim)
{
	const struct store_repeat *repeat = &claim->claim.repeat;
	struct store_earlier *earlier = &claim->claim.earlier;
	bool is_newest = false, is_own = false, is_unsure = false, has_other = false;
	int64_t op = id_op(&claim->record->id), gateway = repeat->digests->gateway;

	for (size_t i = 0; i < repeat->digests->count && !earlier->delivered_ms; i++) {
		struct request_alias alias = {0};
		int r = alias_read(ledger, alias_digest(&repeat->digests->of_request[i], &alias));

		if (r < 0)
			return r;
		if (alias.op != op)
			continue;
		is_newest = true;
		earlier->delivered_ms = alias.delivered_ms;
		/* Gateways that serve one database must trust each other's waiters. */
		if (!ledger->engine.is_shared || repeat->digests->is_one_user)
			earlier->may_be_orphaned |= alias.gateway != gateway;
		is_unsure |= alias.waiter == WAITER_UNSURE;
		if (is_waiter(&alias, repeat->waiter))
			is_own = true;
		else
			has_other |= is_awaited(&alias, claim->record, ledger->now_ms, gateway);
	}
	earlier->is_delivered = !is_newest || earlier->delivered_ms;
	if (earlier->is_delivered || is_own)
		return 0;
	earlier->is_unsure = is_unsure;
	earlier->is_awaited = has_other;
	return is_unsure || has_other || !repeat->waiter ? 0 : take_over(ledger, repeat, op);
}

/* False: the receipt does not concern this alias. */
static bool apply(const struct store_command *command, struct request_alias *alias)
{
	const struct store_receipt *receipt = &command->receipt;
	bool is_result = alias->op == id_op(&command->operation.id);

	if (receipt->kind == STORE_RECEIPT_READ && is_result) {
		if (alias->delivered_ms)
			return false;
		alias->delivered_ms = receipt->at_ms;
		alias->waiter = receipt->waiter; /* which may still correct itself */
		return true;
	}
	if (receipt->kind == STORE_RECEIPT_UNSURE && is_result && !alias->waiter)
		alias->waiter = receipt->waiter;
	if (!is_waiter(alias, receipt->waiter) || (alias->delivered_ms && !receipt->is_correction))
		return false;
	alias->delivered_ms = 0;
	alias->waiter = receipt->kind == STORE_RECEIPT_UNSURE && is_result ? WAITER_UNSURE : 0;
	return true;
}

/*
 * Identical writes can run in parallel if they are signed differently. Their digests then lead to
 * the newest, but a retry belongs to the one whose client has no result.
 */
static bool reclaim(const struct store_command *command, struct request_alias *alias)
{
	int64_t sent = id_op(&command->receipt.sent);

	if (command->receipt.kind != STORE_RECEIPT_MISSED || !sent || alias->op == sent)
		return false;
	*alias = (struct request_alias){.op = sent};
	return true;
}

static bool may_hold_retry(const struct store_operation *record, int64_t now_ms)
{
	return !claim_may_retry(record) &&
	       (operation_is_open(record->state) || now_ms - record->updated_ms < RECLAIM_MS);
}

static int update(struct ledger *ledger, const struct store_command *command,
		  const struct store_digest *digest)
{
	struct request_alias alias = {0};
	int r = alias_read(ledger, alias_digest(digest, &alias));
	struct store_operation record = {0};
	int64_t sent = id_op(&command->receipt.sent);
	bool reclaims = digest->is_stored && ledger->now_ms - command->receipt.at_ms < RECLAIM_MS;

	/* A late receipt must not hide the retry that has run since. */
	if (r == 0 && reclaims && command->receipt.kind == STORE_RECEIPT_MISSED && sent &&
	    alias.op > sent) {
		r = ledger->rows->operation_get(ledger, sent, NULL, &record);
		reclaims = r != 0 || may_hold_retry(&record, ledger->now_ms);
		r = failure_of(r);
	}
	if (r < 0 || !alias.op ||
	    !((reclaims && reclaim(command, &alias)) || apply(command, &alias)))
		return r;
	return alias_write(ledger, alias_digest(digest, &alias));
}

/* Tells the upstream's newest operation of a write without a claim, or of an older one. */
static int note_other_write(struct ledger *ledger, const struct store_receipt *receipt,
			    const struct hash *upstream)
{
	struct last_write last;
	int r = alias_read(ledger, alias_last_write(*upstream, &last));

	if (last.op <= id_op(&receipt->sent))
		return r;
	if (receipt->kind == STORE_RECEIPT_BYPASS)
		last.bypassed_ms = ledger->now_ms;
	else
		last.older_op = id_op(&receipt->sent);
	return alias_write(ledger, alias_last_write(*upstream, &last));
}

/* The operation must outlast its window. A row for one that was just purged would never go. */
static int note_hold(struct ledger *ledger, const struct store_receipt *receipt)
{
	struct last_hold hold = {id_op(&receipt->held), ledger->now_ms};
	int64_t until_ms = time_add(ledger->now_ms, receipt->window_ms);
	struct store_operation *record;
	struct arena mem;
	int r;

	arena_init(&mem, INT32_MAX);
	r = ledger_read(ledger, hold.op, &mem, &record);
	if (r == 0 && record->expires_ms < until_ms) {
		record->expires_ms = until_ms;
		r = ledger->rows->operation_put(ledger, record);
	}
	arena_fini(&mem);
	return r == 0 ? alias_write(ledger, alias_last_hold(hold.op, &hold)) : r;
}

int receipts_restart_window(struct ledger *ledger, const struct store_command *claim, int64_t op,
			    int64_t *start_ms)
{
	const struct store_repeat *repeat = &claim->claim.repeat;
	struct last_hold hold = {0};
	int r = repeat->is_sliding ? alias_read(ledger, alias_last_hold(op, &hold)) : 0;

	if (hold.at_ms > *start_ms)
		*start_ms = hold.at_ms;
	return r;
}

int receipts_store(struct ledger *ledger, const struct store_command *command)
{
	const struct store_receipt *receipt = &command->receipt;
	const struct store_digests *digests = receipt->digests;
	int r = receipt->task ? task_receipt(ledger, command) : 0;

	if (r != 0 || receipt->is_task_only)
		return r;
	if (receipt->kind == STORE_RECEIPT_FAILED)
		return task_fail_handle(ledger, receipt->handle);
	if (receipt->kind == STORE_RECEIPT_HELD)
		return note_hold(ledger, receipt);
	if (receipt->kind == STORE_RECEIPT_BYPASS) {
		r = note_other_write(ledger, receipt, &digests->upstream);
		return r == 0 ? note_other_write(ledger, receipt, &digests->former_upstream) : r;
	}
	if (!receipt->waiter)
		return alias_set_delivered(ledger, id_op(&command->operation.id));
	if (id_op(&receipt->sent))
		r = note_other_write(ledger, receipt, &digests->upstream);
	for (size_t i = 0; r == 0 && i < digests->count; i++)
		r = update(ledger, command, &digests->of_request[i]);
	return r;
}

int receipts_permit(struct ledger *ledger, struct store_command *command)
{
	const struct operation_id *id = &command->operation.id;
	struct repeat_permit permit = {.op = id_op(id), .at_ms = ledger->now_ms};
	struct store_operation *record;
	int r = ledger_read_id(ledger, id, command->operation.account, command->mem, &record);

	if (r != 0)
		return r;
	command->record = record;
	if (record->state != STATE_UNKNOWN && !operation_is_terminal(record->state))
		return STORE_LOST;
	permit.use = task_choose_permit(ledger, record);
	if (permit.use < 0)
		return (int)permit.use;
	if (permit.use == PERMIT_REPLACEMENT && command->spares_replay)
		return STORE_EXISTS;
	command->permit = (enum permit_use)permit.use;
	r = alias_write(ledger, alias_permit(id, &permit));
	return r == 0 ? ledger_say_administration(ledger, &command->administration) : r;
}

int receipts_find_permit(struct ledger *ledger, const struct store_command *claim,
			 const struct operation_id *id)
{
	const struct store_task *task = claim->claim.repeat.task;
	struct repeat_permit permit;
	int r = alias_read(ledger, alias_permit(id, &permit));

	if (r != 0 || (permit.op && !permit.taken_by))
		return r;
	for (enum task_kind of = 0; permit.op && task && of < TASK_KINDS; of++) {
		if (permit.taken_by == task->runs[of].run)
			return 0;
	}
	return STORE_ABSENT;
}

int receipts_take_permit(struct ledger *ledger, int64_t op, int64_t run)
{
	struct repeat_permit permit;
	struct operation_id id;
	int r = ledger_id_of(ledger, op, STR(""), &id);

	if (r == 0)
		r = alias_read(ledger, alias_permit(&id, &permit));
	if (r != 0 || !permit.op || (permit.taken_by && run != PERMIT_USED))
		return r != 0 ? r : STORE_ABSENT;
	require(run != 0);
	permit.taken_by = run;
	return alias_write(ledger, alias_permit(&id, &permit));
}
