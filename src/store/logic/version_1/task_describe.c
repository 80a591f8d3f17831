/* What a task knows about an operation that a claim has matched. */
#include "store/logic/version_1/task_list.h"

/* Names the marks of the running writes that a run has met with another credential than theirs. */
static int64_t waiter_of(const struct store_task *task)
{
	return task->runs[TASK_OF_RUN].run ^ task->credential;
}

/* Such a write is advised to wait. Its retry must not run merely because the other has ended. */
static int note_wait(struct ledger *ledger, const struct store_command *command)
{
	const struct store_task *task = command->claim.repeat.task;
	const struct store_operation *record = command->record;

	if (command->claim.earlier.found_by != FOUND_ANYWHERE ||
	    !operation_is_open(record->state) || record->state == STATE_UNKNOWN ||
	    !task_is_listed(task, TASK_OF_RUN) || task->credential <= TASK_NO_CREDENTIAL)
		return 0;
	return task_mark(ledger, waiter_of(task),
			 (struct task_mark){id_op(&record->id), .at_ms = ledger->now_ms});
}

/* Is the write matched by credential, and was the recent `op` made with another one? */
static int is_of_other_user(struct ledger *ledger, const struct store_command *command, int64_t op)
{
	struct task_walk content;
	int r = task_walk_begin(&content, ledger, command, TASK_OF_RUN, LIST_CONTENT);
	int64_t count = task_walk_recent(&content), credential;
	int has_waited, is_other;

	for (int64_t i = 0; r == 0 && content.entry.op != op && i < count; i++)
		r = task_walk_read_last(&content, i, &content.entry);
	if (content.entry.op != op || content.entry.run == content.run)
		return r;
	credential = content.entry.credential;
	is_other = task_is_for_other_user(&content);
	if (is_other)
		return is_other;
	has_waited = content.task->credential > TASK_NO_CREDENTIAL
			     ? task_is_marked(ledger, waiter_of(content.task), op)
			     : false;
	if (has_waited)
		return failure_of(has_waited);
	r = task_walk_narrow(&content);
	return r < 0 ? r : content.credential && content.credential != credential;
}

int task_read_history(struct ledger *ledger, const struct store_command *command,
		      struct store_operation *record, struct repeat_facts *it)
{
	const struct store_task *task = command->claim.repeat.task;
	int64_t op = id_op(&record->id);
	int is_other_user = task ? task_names_other_user(ledger, task->user, op) : false;
	int deletion, is_replaced, r;
	struct str run;

	it->task.names_other_user = is_other_user > 0;
	if (!task || is_other_user || !task_is_listed(task, TASK_OF_RUN) ||
	    record->state != STATE_COMPLETED || !(record->origin.flags & ORIGIN_TASK))
		return failure_of(is_other_user);
	r = ledger_read_answer(ledger, command->mem, record);
	deletion = r < 0 ? r : task_find_deletion(ledger, task, TASK_OF_RUN, record);
	it->task.is_deleted = deletion == DELETION_CERTAIN;
	it->task.is_declared = task->is_declared;
	r = deletion < 0 ? deletion : ledger->rows->attempt_run(ledger, op, &run);
	if (r != 0 || str_equal(run, command->attempt.run))
		return failure_of(r);
	is_replaced = task_is_marked(ledger, TASK_EVERY_RUN, op);
	is_other_user = is_replaced < 0 ? is_replaced : is_of_other_user(ledger, command, op);
	it->task.other_run.memory = task_memory_of(record);
	it->task.other_run.is_replaced = is_replaced > 0;
	it->task.other_run.has_other_credential = is_other_user > 0;
	return failure_of(is_other_user);
}

/* A replay leaves no alias, and the newest variant may be another client's write. */
static int read_last_replay(struct ledger *ledger, const struct store_task *task, int64_t *out_ms)
{
	struct task_reader reader = {0};
	struct task_walk walk;
	int r = task_walk_open(&walk, ledger, task, TASK_OF_RUN, LIST_CONTENT);

	r = r < 0 ? r : alias_read(ledger, alias_task_reader(&walk.list, walk.run, &reader));
	return reader.op ? failure_of(task_read_delivery(ledger, task, reader.op, out_ms)) : r;
}

static int count_hold(struct ledger *ledger, const struct store_command *command)
{
	const struct store_repeat *repeat = &command->claim.repeat;
	const struct store_earlier *earlier = &command->claim.earlier;
	enum task_obstacle obstacle = earlier->task.obstacle;
	int64_t op = id_op(&command->record->id);
	bool is_doubtful = command->record->state == STATE_COMPLETED &&
			   (earlier->is_followed || earlier->is_unsure);
	bool holds_repeat = repeat->task->is_guarded ? earlier->is_delivered
						     : !earlier->is_delivered && is_doubtful;
	int r;

	if (obstacle == TASK_REPLAYED ||
	    (earlier->found_by == FOUND_IN_SCOPE && !command->claim.rules.has_once && holds_repeat))
		return task_count_hold(ledger, repeat->task, op, PERMIT_SECOND);
	if (earlier->found_by && !obstacle && command->record->state == STATE_UNKNOWN)
		return task_count_hold(ledger, repeat->task, op,
				       earlier->found_by == FOUND_ANYWHERE ? PERMIT_DIFFERENT
									   : PERMIT_ORDINARY);
	if (obstacle != TASK_OTHER_KEY && !(obstacle == TASK_DIFFERS && repeat->has_paused))
		return 0;
	r = task_count_hold(ledger, repeat->task, op, PERMIT_DIFFERENT);
	for (size_t i = 0; r == 0 && i < earlier->task.quote_count; i++)
		r = task_count_hold(ledger, repeat->task, id_op(&earlier->task.quotes[i].id),
				    PERMIT_DIFFERENT);
	return r;
}

/* A tool call with a key takes the result that it waited for, before its receipt can be passed. */
static int reserve_joined(struct ledger *ledger, const struct store_command *command)
{
	const struct store_task *task = command->claim.repeat.task;
	const struct task_run *run = &task->runs[TASK_OF_RUN];

	if (command->claim.repeat.digests || !task->key || !run->is_exact ||
	    command->claim.earlier.task.obstacle || command->record->state != STATE_COMPLETED)
		return 0;
	return task_mark(
		ledger, run->run,
		(struct task_mark){id_op(&command->record->id), ledger->now_ms, task->credential});
}

/* The gateway may have resent the write with a credential that was in fact another user's. */
static int read_renewal(struct ledger *ledger, int64_t op, struct store_task_match *match)
{
	struct proof renewed = {0};
	int r = op_has_rule(op) ? alias_read(ledger, alias_proof(PROOF_RENEWED, NULL, op, &renewed))
				: 0;

	match->has_other_credential |= renewed.op != 0;
	return r;
}

int task_describe(struct ledger *ledger, struct store_command *command)
{
	const struct store_repeat *repeat = &command->claim.repeat;
	struct store_earlier *earlier = &command->claim.earlier;
	int64_t op = id_op(&command->record->id);
	struct str run;
	int r = 0;

	if (earlier->found_by == FOUND_IN_TASK) {
		r = ledger->rows->attempt_run(ledger, op, &run);
		if (r == 0)
			earlier->task.run = arena_str(command->mem, run);
	} else if (repeat->task_use == TASK_JOINS) {
		enum task_kind of =
			repeat->task->runs[TASK_OF_RUN].run ? TASK_OF_RUN : TASK_OF_CALL;
		int deletion = task_find_deletion(ledger, repeat->task, of, command->record);

		earlier->task.kind = of;
		earlier->task.obstacle =
			deletion >= DELETION_POSSIBLE ? TASK_DELETED : TASK_REPLAYABLE;
		r = deletion < 0 ? deletion : task_find_error(ledger, op, &earlier->task.obstacle);
		r = r < 0 ? r : reserve_joined(ledger, command);
		r = r < 0 ? r : task_guard_recovered(ledger, command, of);
	} else {
		/* A replay to another run leaves the operation's own receipts as they were. */
		r = task_read_delivery(ledger, repeat->task, op, &earlier->delivered_ms);
		earlier->is_delivered |= r == 0;
		if (r >= 0 && repeat->task && repeat->digests)
			r = read_last_replay(ledger, repeat->task, &earlier->replayed_ms);
		else if (r == 0)
			earlier->replayed_ms = earlier->delivered_ms;
	}
	if (r >= 0 && (earlier->found_by == FOUND_IN_TASK || repeat->task_use == TASK_JOINS ||
		       command->record->was_uncertain))
		r = read_renewal(ledger, op, &earlier->task);
	r = r < 0 ? r : note_wait(ledger, command);
	return r < 0 ? r : count_hold(ledger, command);
}
