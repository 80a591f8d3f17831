/*
 * Decides what `op repeat` allows for an operation that a task would replay.
 *
 * The error of a held write advises that same command, and following the advice must not repeat
 * the operation itself. So an operation counts the writes that it has held, and each permit
 * answers one of them. Only a permit beyond those takes the place of a replay.
 */
#include "store/logic/version_1/task_list.h"

int task_count_hold(struct ledger *ledger, const struct store_task *task, int64_t op,
		    enum permit_use use)
{
	int64_t write = hash_to_int(str_of((const char *)task->content.bytes, HASH_SIZE));
	struct task_holds holds;
	const struct alias alias = alias_task_holds(op, use, &holds);
	int r = alias_read(ledger, alias);

	require(use != PERMIT_REPLACEMENT);
	if (r < 0 || (holds.count && holds.last == (write ^ task->key)))
		return r;
	holds = (struct task_holds){op, holds.count + 1, write ^ task->key};
	return alias_write(ledger, alias);
}

/* Takes up to `count` of them away. STORE_ABSENT: it had none. */
static int answer_holds(struct ledger *ledger, int64_t op, enum permit_use use, int64_t count)
{
	struct task_holds holds;
	const struct alias alias = alias_task_holds(op, use, &holds);
	int r = alias_read(ledger, alias);

	if (r < 0 || !holds.count)
		return r < 0 ? r : STORE_ABSENT;
	holds.count = holds.count > count ? holds.count - count : 0;
	return alias_write(ledger, alias);
}

int task_choose_permit(struct ledger *ledger, const struct store_operation *record)
{
	struct repeat_permit old;
	int r = STORE_ABSENT;

	if (!task_remembers(TASK_OF_RUN, record))
		return PERMIT_ORDINARY;
	/* The error of its own blocked retry advises the permit too. */
	if (record->state == STATE_UNKNOWN)
		r = answer_holds(ledger, id_op(&record->id), PERMIT_ORDINARY, INT64_MAX);
	if (r != STORE_ABSENT)
		return r < 0 ? r : PERMIT_ORDINARY;
	r = alias_read(ledger, alias_permit(&record->id, &old));
	for (enum permit_use use = PERMIT_DIFFERENT; r >= 0 && use < PERMIT_REPLACEMENT; use++) {
		r = answer_holds(ledger, id_op(&record->id), use, 1);
		if (r == 0 || (r == STORE_ABSENT && old.use == use && !old.taken_by))
			return (int)use;
	}
	if (r < 0)
		return r;
	return record->state == STATE_COMPLETED ? PERMIT_REPLACEMENT : PERMIT_ORDINARY;
}

/* Once it is replayed, it holds no write of that run, so a later permit is for itself. */
static int forget_holds(struct ledger *ledger, const struct operation_id *id,
			struct repeat_permit *permit)
{
	int r = answer_holds(ledger, id_op(id), PERMIT_DIFFERENT, INT64_MAX);

	if (r < 0 || permit->use != PERMIT_DIFFERENT)
		return failure_of(r);
	permit->use = PERMIT_ORDINARY;
	return alias_write(ledger, alias_permit(id, permit));
}

int task_take_replay_permit(const struct task_walk *content, struct store_command *command,
			    const struct store_operation *record, struct repeat_permit *permit)
{
	struct ledger *ledger = content->ledger;
	bool is_free = !permit->taken_by || permit->taken_by == content->run;
	int r;

	if (command->claim.rules.has_unique && record->action.len)
		return 0;
	if (content->task->is_job && permit->use == PERMIT_SECOND)
		return 0; /* the write that was held is still to come */
	if (!is_free || permit->use < PERMIT_SECOND)
		return permit->op || content->is_exact ? forget_holds(ledger, &record->id, permit)
						       : 0;
	command->claim.permitted = permit->op;
	command->claim.earlier.passed = record->id;
	r = receipts_take_permit(ledger, permit->op, content->run);
	if (r >= 0 && permit->use == PERMIT_REPLACEMENT)
		r = task_replace(ledger, permit->op, false);
	return r < 0 ? r : EARLIER_PASSED;
}

int task_replace(struct ledger *ledger, int64_t op, bool frees_key)
{
	struct proof freed = {.op = op};
	int r = frees_key ? alias_write(ledger, alias_proof(PROOF_FREE_KEY, NULL, op, &freed)) : 0;

	return r < 0 ? r : task_mark(ledger, TASK_EVERY_RUN, (struct task_mark){op, .at_ms = 1});
}

int task_passes_key(struct ledger *ledger, struct store_command *command,
		    struct store_operation *record)
{
	struct repeat_facts it = {0};
	struct proof freed;
	int r;

	if (!operation_is_terminal(record->state) || !command->attempt.run.len ||
	    command->claim.repeat.task_use != TASK_MATCHES) /* it has joined this operation */
		return false;
	r = alias_read(ledger, alias_proof(PROOF_FREE_KEY, NULL, id_op(&record->id), &freed));
	if (freed.op)
		command->claim.earlier.again = AGAIN_CONFIRMED;
	else if (r == 0 && record->state == STATE_COMPLETED &&
		 task_memory_of(record) == TASK_FAILURE)
		r = task_read_history(ledger, command, record, &it);
	return r < 0 ? r : freed.op || repeat_is_dismissed(&it);
}
