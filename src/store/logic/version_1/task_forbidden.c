/*
 * Keeps a task from sending a write again that an operator resolved with --no-retry.
 *
 * Such a write has failed, so its business key is free for other work and no list offers it as a
 * match. Either form of `op repeat` lets the task send it again.
 */
#include "store/logic/version_1/task_list.h"

/* Whether `op` is forbidden to the claim's user; or a failure. */
static int is_forbidden(struct ledger *ledger, struct store_command *command, int64_t op,
			struct store_operation **out_record)
{
	struct repeat_permit permit;
	int r = match_read_kept(ledger, op, command->mem, out_record);

	if (!*out_record || !record_is_forbidden(*out_record) ||
	    !((*out_record)->origin.flags & ORIGIN_TASK))
		return r;
	r = alias_read(ledger, alias_permit(&(*out_record)->id, &permit));
	if (r < 0 || (permit.op && permit.at_ms >= (*out_record)->updated_ms))
		return r;
	r = task_is_marked(ledger, TASK_EVERY_RUN, op);
	if (r == 0)
		r = task_names_other_user(ledger, command->claim.repeat.task->user, op);
	return r < 0 ? r : !r;
}

static int check(struct ledger *ledger, struct store_command *command, int64_t op)
{
	struct store_operation *record = NULL;
	int r = op ? is_forbidden(ledger, command, op, &record) : 0;

	if (r <= 0)
		return r;
	command->record = record;
	return STORE_FORBIDDEN;
}

static int check_if_of_task(struct ledger *ledger, struct store_command *command, int64_t op)
{
	struct str task = STR("");
	int r = op ? ledger->rows->attempt_task(ledger, op, &task) : STORE_ABSENT;

	return r == 0 && str_equal(task, command->attempt.task) ? check(ledger, command, op)
								: failure_of(r);
}

/* A business key also finds a reworded write. */
static int check_business_key(struct ledger *ledger, struct store_command *command)
{
	const struct store_named *named = command->claim.named;
	struct named_holder holder = {0};
	int r = 0;

	if (!named || named->only_adds) {
		r = ledger->rows->find_hash(ledger, KIND_IDENTITY, &command->claim.rules.unique,
					    &holder.op);
		r = r == 0 ? check_if_of_task(ledger, command, holder.op) : failure_of(r);
	}
	for (size_t i = 0; r == 0 && named && i < named->count; i++) {
		if (named->kinds[i] != NAMED_KEY_OWN && named->kinds[i] != NAMED_KEY_GUARD)
			continue;
		r = alias_read(ledger, alias_named_key(&named->keys[i], &holder));
		r = r == 0 ? check_if_of_task(ledger, command, holder.op) : r;
	}
	return r;
}

/* Keys that the client chose tell identical writes apart. */
static int check_identical(struct ledger *ledger, struct store_command *command)
{
	const struct store_task *task = command->claim.repeat.task;
	bool has_chosen_key = task->key && !task->is_key_random;
	struct task_entry entry = {0};
	struct task_walk content;
	int r = task_walk_begin(&content, ledger, command, TASK_OF_RUN, LIST_CONTENT);

	for (int64_t i = 0; r == 0 && i < task_walk_recent(&content); i++) {
		r = task_walk_read_last(&content, i, &entry);
		if (r == 0 && !(has_chosen_key && entry.key != task->key))
			r = check(ledger, command, entry.op);
	}
	return r;
}

int task_check_forbidden(struct ledger *ledger, struct store_command *command, int64_t other)
{
	int r = check(ledger, command, other);
	struct store_operation *forbidden;

	if (r == 0 && command->claim.rules.has_unique)
		r = check_business_key(ledger, command);
	if (r == 0 && task_is_listed(command->claim.repeat.task, TASK_OF_RUN))
		r = check_identical(ledger, command);
	if (r <= 0)
		return r;

	/* Other work may have made the write since, and then that result counts. */
	forbidden = command->record;
	r = ledger_judge_identity(ledger, command, &(struct ledger_plan){0});
	if (r < 0 || (r == STORE_REUSED && !record_awaits_retry(command->record)))
		return r;
	command->record = forbidden;
	return STORE_FORBIDDEN;
}
