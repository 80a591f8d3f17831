/*
 * Remembers what the runs of a task created, and finds the creation that decides a new write.
 *
 * A write that may be a creation is appended to two lists: one for its content, and one for its
 * route. A run marks each operation whose result it was given. So the first unmarked creation in
 * the content list is the run's n-th identical write, and one in the route list is a creation that
 * the run has not replayed. Each run has a cursor in each list, so that it passes an entry once.
 *
 * All of this is aliases, which are purged with their operation:
 *
 *   alias    of              op                            scope      connection
 *   head     list            an entry that outlives others  length
 *   entry    list, position  the write                      its run    its client's key
 *   key      list, key       the same
 *   cursor   list, run       as the head                    position
 *   mark     run, operation  that operation                 1 or 0
 */
#include "store/logic/task.h"

#include "store/logic/receipts.h"
#include "store/logic/rules.h"

#include <sys/param.h>

/* PostgreSQL takes a lock for each row that a transaction reads. */
enum { CLAIM_STEPS_MAX = 32, RECEIPT_STEPS_MAX = 3 };

enum list_kind { LIST_CONTENT, LIST_ROUTE, LIST_KINDS };

/* One run's way through one list. */
struct walk {
	struct ledger *ledger;
	enum list_kind kind;
	struct hash list;
	int64_t run;
	const struct store_command *claim; /* NULL for a receipt */
	struct ledger_alias head, entry;
	int64_t cursor, position;
	int steps;
};

bool task_is_creation(const struct store_operation *record)
{
	if (record->state == STATE_COMPLETED)
		return record->origin.flags & ORIGIN_TASK_KEPT;
	return operation_is_open(record->state) && !record_is_dormant(record) &&
	       blocking_of(record).kind != BLOCKING_REPEATED;
}

uint64_t task_flags(const struct store_claim *claim)
{
	const struct store_task *task = claim->repeat.task;

	if (!task)
		return 0;
	return ORIGIN_TASK | (task->is_declared || task->is_delete ? ORIGIN_TASK_KEPT : 0u);
}

/* A write that was once unknown has no response of its own to show that it created nothing. */
int task_end(struct ledger *ledger, const struct store_command *command,
	     struct store_operation *record, int64_t claimed_ms)
{
	bool is_completed = record->state == STATE_COMPLETED;
	uint64_t *flags = &record->origin.flags;

	if (!(*flags & ORIGIN_TASK) || !operation_is_terminal(record->state))
		return 0;
	if (is_completed &&
	    (command->move.has_created || command->kind == STORE_MOVE || record->was_uncertain))
		*flags |= ORIGIN_TASK_KEPT;
	if (!(*flags & ORIGIN_TASK_KEPT) ||
	    !(is_completed || str_equal(record->method, STR("DELETE"))))
		return 0;
	record->expires_ms = MAX(record->expires_ms, time_add(record->updated_ms, claimed_ms));
	return ledger->rows->origin_flags_put(ledger, id_op(&record->id), *flags);
}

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

static struct hash list_of(const struct store_task *task, enum task_kind of, enum list_kind kind)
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

static int put_mark(struct ledger *ledger, int64_t run, int64_t op, bool is_set)
{
	return task_alias_put(ledger, mark_of(run, op),
			      (struct ledger_alias){.op = op, .scope = is_set});
}

/* 1, 0 or a failure. */
static int is_marked(struct ledger *ledger, int64_t run, int64_t op)
{
	struct ledger_alias mark;
	int r = task_alias_get(ledger, mark_of(run, op), &mark);

	return r < 0 ? r : mark.scope != 0;
}

static bool is_listed(const struct store_task *task, enum task_kind of)
{
	return task->may_create && task->runs[of].run;
}

size_t task_aliases(const struct store_task *task, struct hash out[TASK_ALIASES_MAX])
{
	size_t count = 0;

	for (enum task_kind of = 0; of < TASK_KINDS; of++) {
		for (enum list_kind kind = 0; is_listed(task, of) && kind < LIST_KINDS; kind++) {
			const struct hash list = list_of(task, of, kind);

			out[count++] = task_alias("head", &list, 0);
			out[count++] = task_alias("cursor", &list, task->runs[of].run);
		}
	}
	return count;
}

/* Walking a list */

static int walk_begin(struct walk *walk, struct ledger *ledger, const struct store_task *task,
		      enum task_kind of, enum list_kind kind)
{
	struct ledger_alias cursor = {0};
	int r;

	*walk = (struct walk){.ledger = ledger,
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

static int walk_save(struct walk *walk)
{
	if (walk->position == walk->cursor || !walk->head.op)
		return 0;
	walk->cursor = walk->position;
	return task_alias_put(walk->ledger, task_alias("cursor", &walk->list, walk->run),
			      (struct ledger_alias){.op = walk->head.op, .scope = walk->position});
}

/* Sending it under other settings would skip the claim's rules, and a drawn key is never its key.
 */
static bool may_resume(const struct store_command *claim, const struct store_operation *record)
{
	return !claim->claim.repeat.matches_new_key &&
	       str_equal(record->action, claim->operation.action) &&
	       str_equal(upstream_plain_name(record->upstream),
			 upstream_plain_name(claim->operation.upstream));
}

/* 1, 0 or a failure. A write that waits for its client to send it again is listed again then. */
static int counts(const struct walk *walk, int64_t op)
{
	struct store_operation *record;
	struct arena mem;
	int r;

	arena_init(&mem, INT32_MAX);
	r = ledger_read(walk->ledger, op, &mem, &record);
	if (r != 0)
		r = r < 0 ? r : 0;
	else if (record->state == STATE_QUEUED && !record->is_dispatched)
		r = task_is_creation(record) && walk->kind == LIST_CONTENT &&
		    may_resume(walk->claim, record);
	else
		r = task_is_creation(record) &&
		    (operation_is_open(record->state) ||
		     record->expires_ms > lapse_now(&walk->ledger->lapse, walk->ledger->env));
	arena_fini(&mem);
	return r;
}

/* Stops at the next creation whose result the run lacks. entry.op is 0 if there is none. */
static int walk_on(struct walk *walk)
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
		r = is_marked(walk->ledger, walk->run, walk->entry.op);
		if (r == 0)
			r = counts(walk, walk->entry.op);
		else if (r > 0)
			continue;
		if (r != 0)
			return r < 0 ? r : 0;
	}
	walk->entry.op = 0;
	return 0;
}

static int walk_to_first(struct walk *walk)
{
	int result = walk_on(walk), r = result < 0 ? result : walk_save(walk);

	return r < 0 ? r : result;
}

/* Matching a claim */

static int claim_walk(struct walk *walk, struct ledger *ledger, const struct store_command *command,
		      enum task_kind of, enum list_kind kind)
{
	int r = walk_begin(walk, ledger, command->claim.repeat.task, of, kind);

	walk->claim = command;
	walk->steps = CLAIM_STEPS_MAX;
	return r;
}

/* 1: an operator or the model has allowed a write besides `op`, which clears the route. */
static int use_permit(struct walk *route, struct store_command *command, int64_t op)
{
	const struct store_repeat *repeat = &command->claim.repeat;
	struct store_operation record = {0};
	int r = route->ledger->rows->operation_get(route->ledger, op, NULL, &record);

	if (r == 0 && !(repeat->match == MATCH_AGAIN && operation_is_terminal(record.state) &&
			operation_id_equal(&repeat->named, &record.id)))
		r = receipts_take_permit(route->ledger, op, route->run);
	if (r != 0)
		return r < 0 ? r : 0;
	command->claim.permitted = op;
	route->position = INT64_MAX;
	r = walk_save(route);
	return r < 0 ? r : 1;
}

static int meet(struct ledger *ledger, struct store_command *command, int64_t op,
		enum task_obstacle obstacle, struct store_operation **out_record)
{
	int r = ledger_read(ledger, op, command->mem, out_record);

	if (r == 0)
		r = ledger_read_answer(ledger, command->mem, *out_record);
	if (r == 0 && !obstacle)
		r = task_find_delete(ledger, command->claim.repeat.task, *out_record);
	if (r < 0)
		return r;
	command->claim.earlier.found_by = FOUND_IN_TASK;
	command->claim.earlier.task = (struct store_task_match){
		.obstacle = r ? TASK_DELETED : obstacle,
		.may_resume = may_resume(command, *out_record),
	};
	return 0;
}

/* Would the flow refuse the claim for this operation? */
static bool is_refused(const struct store_command *command, const struct store_operation *record)
{
	if (record->state == STATE_UNKNOWN)
		return true;
	return record->state == STATE_COMPLETED &&
	       (command->claim.earlier.task.obstacle || !record->answer.is_kept);
}

/* A key that the client chose names its write, whatever the order of the writes. */
static int find_identical(struct walk *content, int64_t key)
{
	int r = 0;

	if (key && content->head.op)
		r = task_alias_get(content->ledger, task_alias("key", &content->list, key),
				   &content->entry);
	if (r == 0 && content->entry.op)
		r = counts(content, content->entry.op);
	if (r != 0)
		return r < 0 ? r : 0;
	return walk_to_first(content);
}

/* 1: this is decided, by *out_record or else by the ordinary rule. */
static int match_content(struct walk *content, struct walk *route, struct store_command *command,
			 struct store_operation **out_record)
{
	int64_t key = command->claim.repeat.task->key;
	const struct ledger_alias *entry = &content->entry;
	int r = find_identical(content, key);

	if (r != 0 || !entry->op)
		return r;
	if (entry->scope == content->run)
		return 1;
	r = meet(content->ledger, command, entry->op,
		 key && key != entry->connection ? TASK_OTHER_KEY : TASK_REPLAYABLE, out_record);
	if (r == 0 && is_refused(command, *out_record))
		r = use_permit(route, command, entry->op);
	if (r <= 0)
		return r < 0 ? r : 1;
	*out_record = NULL;
	command->claim.earlier = (struct store_earlier){0};
	r = put_mark(content->ledger, content->run, entry->op, true);
	return r < 0 ? r : 1;
}

static int quote(struct ledger *ledger, int64_t op, struct arena *mem, struct store_quote *out)
{
	struct store_operation *record;
	struct arena scratch;
	int r;

	arena_init(&scratch, INT32_MAX);
	r = ledger_read(ledger, op, &scratch, &record);
	if (r == 0)
		r = ledger_read_answer(ledger, &scratch, record);
	if (r == 0)
		*out = (struct store_quote){
			record->id, record->state, record->answer.status,
			arena_str(mem, str_cut(record->answer.body, STORE_QUOTE_SIZE))};
	arena_fini(&scratch);
	return r < 0 ? r : 0;
}

/* 1: `op` is no reason to hold the claim, because a permit or a business key decides. */
static int gives_way(struct walk *route, struct store_command *command, int64_t op)
{
	int r = ledger_has_business_key(route->ledger, command, op);

	return r == 0 ? use_permit(route, command, op) : r;
}

static int match_route(struct walk *route, struct store_command *command,
		       struct store_operation **out_record)
{
	struct store_task_match *match = &command->claim.earlier.task;
	int64_t ops[1 + STORE_QUOTES_MAX];
	size_t count = 0;
	int r = walk_to_first(route);

	if (r != 0 || !route->entry.op)
		return r;
	for (; r == 0 && route->entry.op && count <= STORE_QUOTES_MAX; r = walk_on(route)) {
		ops[count++] = route->entry.op;
		r = gives_way(route, command, route->entry.op);
		if (r != 0)
			return r < 0 ? r : 0;
		route->position++;
	}
	if (r >= 0)
		r = meet(route->ledger, command, ops[0], TASK_DIFFERS, out_record);
	match->quotes = arena_zalloc(command->mem, STORE_QUOTES_MAX * sizeof(*match->quotes));
	for (size_t i = 1; r == 0 && match->quotes && i < count; i++)
		r = quote(route->ledger, ops[i], command->mem,
			  &match->quotes[match->quote_count++]);
	return r;
}

/* An identical write in any of its tasks comes before a differing one. */
int task_match(struct ledger *ledger, struct store_command *command,
	       struct store_operation **out_record)
{
	const struct store_repeat *repeat = &command->claim.repeat;
	struct walk content, routes[TASK_KINDS];
	int r = 0;

	if (!repeat->task || repeat->task_use != TASK_MATCHES || repeat->confirmed_ms)
		return 0;
	for (enum task_kind of = 0; r == 0 && of < TASK_KINDS; of++) {
		if (!is_listed(repeat->task, of))
			continue;
		r = claim_walk(&content, ledger, command, of, LIST_CONTENT);
		if (r == 0)
			r = claim_walk(&routes[of], ledger, command, of, LIST_ROUTE);
		if (r == 0)
			r = match_content(&content, &routes[of], command, out_record);
	}
	for (enum task_kind of = 0; r == 0 && !*out_record && of < TASK_KINDS; of++) {
		if (is_listed(repeat->task, of))
			r = match_route(&routes[of], command, out_record);
	}
	return r == 1 ? 0 : r;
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
		r = task_find_delete(ledger, repeat->task, command->record);
		earlier->task.obstacle = r > 0 ? TASK_DELETED : TASK_REPLAYABLE;
	} else {
		/* A replay to another run leaves the operation's own receipts as they were. */
		for (enum task_kind of = 0; r == 0 && of < TASK_KINDS; of++)
			r = is_listed(repeat->task, of) && !earlier->is_delivered
				    ? is_marked(ledger, repeat->task->runs[of].run, op)
				    : 0;
		earlier->is_delivered |= r > 0;
	}
	return r < 0 ? r : 0;
}

/* Changing a list */

static int append(struct walk *walk, const struct store_command *claim)
{
	struct ledger_alias entry = {.op = id_op(&claim->record->id),
				     .scope = walk->run,
				     .connection = claim->claim.repeat.task->key};
	struct ledger_alias *head = &walk->head;
	int r = head->op ? counts(walk, head->op) : 0;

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
	struct walk walk;
	int r = 0;

	if (command->claim.did_pick_up) {
		record->origin.flags |= task_flags(&command->claim);
		r = ledger->rows->origin_flags_put(ledger, id_op(&record->id),
						   record->origin.flags);
	}
	if (r == 0 && task->is_delete)
		r = task_add_delete(ledger, task, id_op(&record->id));
	for (enum task_kind of = 0; of < TASK_KINDS; of++) {
		for (enum list_kind kind = 0; r == 0 && is_listed(task, of) && kind < LIST_KINDS;
		     kind++) {
			r = claim_walk(&walk, ledger, command, of, kind);
			if (r == 0)
				r = append(&walk, command);
		}
	}
	return r;
}

/* The list must last as long as its newest creation. */
static int extend(struct walk *walk, int64_t op)
{
	if (!walk->head.op || walk->head.op >= op)
		return 0;
	walk->head.op = op;
	return task_alias_put(walk->ledger, task_alias("head", &walk->list, 0), walk->head);
}

/* A run that replays in order keeps its cursor up to date, so its first new write is as quick. */
static int follow_receipt(struct walk *walk, const struct store_operation *record, bool is_read)
{
	int r = 0;

	if (record->state == STATE_COMPLETED && task_is_creation(record))
		r = extend(walk, id_op(&record->id));
	if (r == 0 && is_read && walk->kind == LIST_ROUTE)
		r = walk_on(walk);
	if (!is_read && walk->position != INT64_MAX)
		walk->position = 0;
	return r < 0 ? r : walk_save(walk);
}

static int store_receipt(struct ledger *ledger, const struct store_receipt *receipt,
			 enum task_kind of, const struct store_operation *record)
{
	int64_t run = receipt->task->runs[of].run, op = id_op(&record->id);
	bool is_read = receipt->kind == STORE_RECEIPT_READ;
	int was_read = is_marked(ledger, run, op), r;
	struct walk walk;

	if (was_read < 0)
		return was_read;
	r = was_read != is_read ? put_mark(ledger, run, op, is_read) : 0;
	for (enum list_kind kind = 0; r == 0 && kind < LIST_KINDS; kind++) {
		r = walk_begin(&walk, ledger, receipt->task, of, kind);
		if (r == 0)
			r = follow_receipt(&walk, record, is_read || !was_read);
	}
	return r;
}

int task_receipt(struct ledger *ledger, const struct store_command *command)
{
	const struct store_receipt *receipt = &command->receipt;
	int64_t op = id_op(&command->operation.id);
	struct store_operation record = {0};
	int r = op ? ledger->rows->operation_get(ledger, op, NULL, &record) : STORE_ABSENT;

	for (enum task_kind of = 0; r == 0 && of < TASK_KINDS; of++) {
		if (is_listed(receipt->task, of))
			r = store_receipt(ledger, receipt, of, &record);
	}
	return r < 0 ? r : 0;
}
