/* Records which results of its task a run has received, or is about to. */
#include "store/logic/version_1/task_list.h"

#include "store/call_writes.h"

int task_walk_reserve(const struct task_walk *content)
{
	const struct task_reader own = {content->entry.op, content->claim->claim.repeat.waiter};
	struct task_reader reader;
	const struct alias alias = alias_task_reader(&content->list, content->run, &reader);
	int r = alias_read(content->ledger, alias);

	if (r < 0 || !own.waiter)
		return r;
	if (reader.op == own.op && reader.waiter != own.waiter &&
	    content->ledger->now_ms / 1000 < reader.waiter >> WAITER_TIME_SHIFT)
		return EARLIER_RESERVED;
	reader = own;
	return alias_write(content->ledger, alias);
}

static int release(struct ledger *ledger, const struct store_receipt *receipt, enum task_kind of,
		   enum task_list kind)
{
	struct task_reader reader = {0};
	struct task_walk walk;
	int r = task_walk_open(&walk, ledger, receipt->task, of, kind);
	const struct alias alias = alias_task_reader(&walk.list, walk.run, &reader);

	r = r < 0 ? r : alias_read(ledger, alias);
	if (!reader.op || reader.waiter != receipt->waiter)
		return r;
	reader.waiter = 0;
	return alias_write(ledger, alias);
}

/* A run that replays in order keeps its cursor up to date, so its first new write is as quick. */
static int follow_receipt(struct task_walk *walk, const struct store_operation *record,
			  bool is_read)
{
	int r = 0;

	/* The list must last as long as its newest success. */
	if (record->state == STATE_COMPLETED && task_remembers(walk->of, record) && walk->head.op &&
	    walk->head.op < id_op(&record->id)) {
		walk->head.op = id_op(&record->id);
		r = alias_write(walk->ledger, alias_task_head(&walk->list, &walk->head));
	}
	if (r == 0 && is_read && walk->kind == LIST_ROUTE && !walk->is_exact)
		r = task_walk_on(walk);
	if (!is_read && walk->position != TASK_ROUTE_CLEARED)
		walk->position = 0;
	return r < 0 ? r : task_walk_save(walk);
}

static int store_receipt(struct ledger *ledger, const struct store_receipt *receipt,
			 enum task_kind of, const struct store_operation *record)
{
	int64_t run = receipt->task->runs[of].run, op = id_op(&record->id);
	bool is_read = receipt->kind == STORE_RECEIPT_READ;
	int was_read = task_is_marked(ledger, run, op), r;
	struct task_walk walks[LIST_KINDS];
	struct task_mark mark = {op, .credential = receipt->task->credential};

	require(run != TASK_EVERY_RUN);
	if (was_read < 0)
		return was_read;
	is_read |= was_read && !receipt->is_correction; /* another request of the run got it */
	mark.at_ms = is_read ? receipt->at_ms : 0;
	r = was_read != is_read ? task_mark(ledger, run, mark) : 0;
	for (enum task_list kind = 0; r == 0 && task_has_list(receipt->task, kind); kind++) {
		if (kind == LIST_CREDENTIAL && !walks[LIST_CONTENT].head.second)
			break;
		r = task_walk_open(&walks[kind], ledger, receipt->task, of, kind);
		if (r == 0)
			r = follow_receipt(&walks[kind], record, is_read || !was_read);
	}
	/* Before the list was split, the request may have reserved another user's result. */
	if (r == 0 && is_read && walks[LIST_CONTENT].head.second)
		r = release(ledger, receipt, of, LIST_CONTENT);
	return r;
}

/* The replay of a tool call stands for the HTTP writes that it made. */
static int mark_call_writes(struct ledger *ledger, int64_t run, const struct store_operation *call)
{
	struct operation_id ids[CALL_WRITES_MAX];
	size_t count = call_writes_read(call, ids);
	int r = 0;

	for (size_t i = 0; r >= 0 && i < count; i++) {
		r = ledger_id_of(ledger, id_op(&ids[i]), STR(""), &ids[i]);
		if (r == 0)
			r = task_mark(ledger, run,
				      (struct task_mark){id_op(&ids[i]), .at_ms = ledger->now_ms});
	}
	return failure_of(r);
}

int task_receipt(struct ledger *ledger, const struct store_command *command)
{
	const struct store_receipt *receipt = &command->receipt;
	int64_t op = id_op(&command->operation.id), run = receipt->task->runs[TASK_OF_RUN].run;
	struct store_operation record = {0};
	int r = op ? ledger->rows->operation_get(ledger, op, NULL, &record) : STORE_ABSENT;

	if (r == 0 && run && record.state == STATE_COMPLETED)
		r = mark_call_writes(ledger, run, &record); /* first: its strings do not last */
	for (enum task_kind of = 0; r == 0 && of < TASK_KINDS; of++) {
		if (task_is_listed(receipt->task, of))
			r = store_receipt(ledger, receipt, of, &record);
	}
	/* A result that was read has its mark, so the run's other requests pass it. */
	for (enum task_kind of = 0; r >= 0 && of < TASK_KINDS; of++) {
		if (!task_is_listed(receipt->task, of) || receipt->kind == STORE_RECEIPT_READ)
			continue;
		r = release(ledger, receipt, of, LIST_CONTENT);
		if (r == 0)
			r = release(ledger, receipt, of, LIST_CREDENTIAL);
	}
	return failure_of(r);
}
