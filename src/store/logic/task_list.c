/* Reads and extends the lists of a task (see task_list.h). */
#include "store/logic/task_list.h"

#include "store/call_writes.h"
#include "store/logic/rules.h"

/* PostgreSQL takes a lock for each row that a transaction reads. */
enum { CLAIM_STEPS_MAX = 32, RECEIPT_STEPS_MAX = 3 };

/* Aliases */

struct hash task_alias(const char *what, const struct hash *of, int64_t number)
{
	struct hasher hasher;
	struct hash hash;

	hasher_init(&hasher);
	hasher_add_part(&hasher, STR("task"));
	hasher_add_part(&hasher, str_from(what));
	hasher_add(&hasher, of, HASH_SIZE);
	hasher_add_number(&hasher, (uint64_t)number);
	hasher_end(&hasher, &hash);
	return hash;
}

int task_alias_get(struct ledger *ledger, struct hash hash, struct ledger_alias *out)
{
	int r = ledger->rows->alias_get(ledger, &hash, out);

	if (r != 0)
		*out = (struct ledger_alias){0};
	return r < 0 ? r : 0;
}

int task_alias_put(struct ledger *ledger, struct hash hash, struct ledger_alias alias)
{
	alias.delivered_ms = 1; /* so that no delivery rewrites it */
	return ledger->rows->alias_put(ledger, &hash, &alias);
}

static struct hash list_of(const struct store_task *task, enum task_kind of, enum task_list kind)
{
	struct hasher hasher;
	struct hash list;

	hasher_init(&hasher);
	hasher_add(&hasher, &task->runs[of].task, HASH_SIZE);
	hasher_add(&hasher, &task->route, HASH_SIZE);
	if (kind == LIST_CONTENT)
		hasher_add(&hasher, &task->content, HASH_SIZE);
	hasher_end(&hasher, &list);
	return list;
}

static struct hash mark_of(int64_t run, int64_t op)
{
	const struct hash of_run = task_alias("run", &(struct hash){0}, run);

	return task_alias("mark", &of_run, op);
}

int task_mark(struct ledger *ledger, int64_t run, int64_t op, bool is_set)
{
	return task_alias_put(ledger, mark_of(run, op),
			      (struct ledger_alias){.op = op, .scope = is_set});
}

int task_is_marked(struct ledger *ledger, int64_t run, int64_t op)
{
	struct ledger_alias mark;
	int r = task_alias_get(ledger, mark_of(run, op), &mark);

	return r < 0 ? r : mark.scope != 0;
}

bool task_is_listed(const struct store_task *task, enum task_kind of)
{
	return task->may_create && task->runs[of].run;
}

size_t task_aliases(const struct store_task *task, struct hash out[TASK_ALIASES_MAX])
{
	size_t count = 0;

	for (enum task_kind of = 0; of < TASK_KINDS; of++) {
		for (enum task_list kind = 0; task_is_listed(task, of) && kind < LIST_KINDS;
		     kind++) {
			const struct hash list = list_of(task, of, kind);

			out[count++] = task_alias("head", &list, 0);
			out[count++] = task_alias("cursor", &list, task->runs[of].run);
		}
	}
	return count;
}

/* Walking a list */

static int walk_begin(struct task_walk *walk, struct ledger *ledger, const struct store_task *task,
		      enum task_kind of, enum task_list kind)
{
	struct ledger_alias cursor = {0};
	int r;

	*walk = (struct task_walk){.ledger = ledger,
				   .of = of,
				   .kind = kind,
				   .list = list_of(task, of, kind),
				   .run = task->runs[of].run,
				   .steps = RECEIPT_STEPS_MAX};
	r = task_alias_get(ledger, task_alias("head", &walk->list, 0), &walk->head);
	if (r == 0 && walk->head.op)
		r = task_alias_get(ledger, task_alias("cursor", &walk->list, walk->run), &cursor);
	walk->cursor = walk->position = cursor.scope;
	return r;
}

int task_walk_save(struct task_walk *walk)
{
	if (walk->position == walk->cursor || !walk->head.op)
		return 0;
	walk->cursor = walk->position;
	return task_alias_put(walk->ledger, task_alias("cursor", &walk->list, walk->run),
			      (struct ledger_alias){.op = walk->head.op, .scope = walk->position});
}

bool task_may_resume(const struct store_command *claim, const struct store_operation *record)
{
	return !claim->claim.repeat.matches_new_key &&
	       str_equal(record->action, claim->operation.action) &&
	       str_equal(upstream_plain_name(record->upstream),
			 upstream_plain_name(claim->operation.upstream));
}

/* A write that waits for its client to send it again is listed again then. */
int task_walk_counts(const struct task_walk *walk, int64_t op)
{
	struct store_operation *record;
	struct arena mem;
	int r;

	arena_init(&mem, INT32_MAX);
	r = ledger_read(walk->ledger, op, &mem, &record);
	if (r != 0)
		r = r < 0 ? r : 0;
	else if (record_awaits_retry(record))
		r = task_is_creation(record) && walk->kind == LIST_CONTENT &&
		    task_may_resume(walk->claim, record);
	else
		r = task_is_creation(record) &&
		    (operation_is_open(record->state) ||
		     record->expires_ms > lapse_now(&walk->ledger->lapse, walk->ledger->env));
	arena_fini(&mem);
	return r;
}

int task_walk_on(struct task_walk *walk)
{
	for (; walk->position < walk->head.scope; walk->position++) {
		int r;

		walk->entry.op = 0;
		if (walk->steps-- <= 0)
			return STORE_MORE;
		r = task_alias_get(walk->ledger, task_alias("entry", &walk->list, walk->position),
				   &walk->entry);
		if (r < 0)
			return r;
		if (!walk->entry.op || (walk->kind == LIST_ROUTE && walk->entry.scope == walk->run))
			continue;
		r = task_is_marked(walk->ledger, walk->run, walk->entry.op);
		if (r == 0)
			r = task_is_marked(walk->ledger, TASK_EVERY_RUN, walk->entry.op);
		if (r == 0)
			r = task_walk_counts(walk, walk->entry.op);
		else if (r > 0)
			continue;
		if (r != 0)
			return r < 0 ? r : 0;
	}
	walk->entry.op = 0;
	return 0;
}

int task_walk_to_first(struct task_walk *walk)
{
	int result = task_walk_on(walk), r = result < 0 ? result : task_walk_save(walk);

	return r < 0 ? r : result;
}

int task_walk_begin(struct task_walk *walk, struct ledger *ledger,
		    const struct store_command *command, enum task_kind of, enum task_list kind)
{
	int r = walk_begin(walk, ledger, command->claim.repeat.task, of, kind);

	walk->claim = command;
	walk->steps = CLAIM_STEPS_MAX;
	return r;
}

/* Reserving a result */

int task_walk_reserve(const struct task_walk *content)
{
	const struct hash hash = task_alias("reader", &content->list, content->run);
	const struct ledger_alias own = {.op = content->entry.op,
					 .connection = content->claim->claim.repeat.waiter};
	struct ledger_alias reader;
	int r = task_alias_get(content->ledger, hash, &reader);

	if (r < 0 || !own.connection)
		return r;
	if (reader.op == own.op && reader.connection != own.connection &&
	    content->ledger->now_ms / 1000 < reader.connection >> WAITER_TIME_SHIFT)
		return 1;
	return task_alias_put(content->ledger, hash, own);
}

static int release(struct ledger *ledger, const struct store_receipt *receipt, enum task_kind of)
{
	const struct hash list = list_of(receipt->task, of, LIST_CONTENT);
	const struct hash hash = task_alias("reader", &list, receipt->task->runs[of].run);
	struct ledger_alias reader;
	int r = task_alias_get(ledger, hash, &reader);

	if (!reader.op || reader.connection != receipt->waiter)
		return r;
	return task_alias_put(ledger, hash, (struct ledger_alias){.op = reader.op});
}

/* Changing a list */

static int append(struct task_walk *walk, const struct store_command *claim)
{
	struct ledger_alias entry = {.op = id_op(&claim->record->id),
				     .scope = walk->run,
				     .connection = claim->claim.repeat.task->key};
	struct ledger_alias *head = &walk->head;
	int r = head->op ? task_walk_counts(walk, head->op) : 0;

	if (r == 0)
		head->op = entry.op;
	if (r >= 0)
		r = task_alias_put(walk->ledger, task_alias("entry", &walk->list, head->scope++),
				   entry);
	if (r == 0 && entry.connection && walk->kind == LIST_CONTENT)
		r = task_alias_put(walk->ledger, task_alias("key", &walk->list, entry.connection),
				   entry);
	return r == 0 ? task_alias_put(walk->ledger, task_alias("head", &walk->list, 0), *head) : r;
}

int task_add(struct ledger *ledger, const struct store_command *command)
{
	const struct store_task *task = command->claim.repeat.task;
	struct store_operation *record = command->record;
	struct task_walk walk;
	int r = 0;

	if (command->claim.did_pick_up) {
		record->origin.flags |= task_flags(&command->claim);
		r = ledger->rows->origin_flags_put(ledger, id_op(&record->id),
						   record->origin.flags);
	}
	if (r == 0 && task->is_delete)
		r = task_add_delete(ledger, task, id_op(&record->id));
	for (enum task_kind of = 0; of < TASK_KINDS; of++) {
		for (enum task_list kind = 0;
		     r == 0 && task_is_listed(task, of) && kind < LIST_KINDS; kind++) {
			r = task_walk_begin(&walk, ledger, command, of, kind);
			if (r == 0)
				r = append(&walk, command);
		}
	}
	return r;
}

/* The list must last as long as its newest creation. */
static int extend(struct task_walk *walk, int64_t op)
{
	if (!walk->head.op || walk->head.op >= op)
		return 0;
	walk->head.op = op;
	return task_alias_put(walk->ledger, task_alias("head", &walk->list, 0), walk->head);
}

/* A run that replays in order keeps its cursor up to date, so its first new write is as quick. */
static int follow_receipt(struct task_walk *walk, const struct store_operation *record,
			  bool is_read)
{
	int r = 0;

	if (record->state == STATE_COMPLETED && task_is_creation(record))
		r = extend(walk, id_op(&record->id));
	if (r == 0 && is_read && walk->kind == LIST_ROUTE)
		r = task_walk_on(walk);
	if (!is_read && walk->position != INT64_MAX)
		walk->position = 0;
	return r < 0 ? r : task_walk_save(walk);
}

static int store_receipt(struct ledger *ledger, const struct store_receipt *receipt,
			 enum task_kind of, const struct store_operation *record)
{
	int64_t run = receipt->task->runs[of].run, op = id_op(&record->id);
	bool is_read = receipt->kind == STORE_RECEIPT_READ;
	int was_read = task_is_marked(ledger, run, op), r;
	struct task_walk walk;

	if (was_read < 0)
		return was_read;
	r = was_read != is_read ? task_mark(ledger, run, op, is_read) : 0;
	for (enum task_list kind = 0; r == 0 && kind < LIST_KINDS; kind++) {
		r = walk_begin(&walk, ledger, receipt->task, of, kind);
		if (r == 0)
			r = follow_receipt(&walk, record, is_read || !was_read);
	}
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
			r = task_mark(ledger, run, id_op(&ids[i]), true);
	}
	return r < 0 ? r : 0;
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
		if (task_is_listed(receipt->task, of) && receipt->kind != STORE_RECEIPT_READ)
			r = release(ledger, receipt, of);
	}
	return r < 0 ? r : 0;
}
