/* Decides what is a creation, and finds the creation of another run that decides a new write. */
#include "store/logic/repeat/task_list.h"

#include "store/logic/repeat/evidence.h"
#include "store/logic/rules.h"

#include <sys/param.h>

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

/* 1: an operator or the model has allowed a write besides `op`, which clears the route. */
static int use_permit(struct task_walk *route, struct store_command *command, int64_t op)
{
	const struct store_repeat *repeat = &command->claim.repeat;
	struct store_operation record = {0};
	int r = route->ledger->rows->operation_get(route->ledger, op, NULL, &record);

	if (r == 0 && !(repeat->match != MATCH_CONTENT && operation_is_terminal(record.state) &&
			operation_id_equal(&repeat->named, &record.id)))
		r = receipts_take_permit(route->ledger, op, route->run);
	if (r != 0)
		return r < 0 ? r : 0;
	command->claim.permitted = op;
	route->position = INT64_MAX;
	r = task_walk_save(route);
	return r < 0 ? r : 1;
}

static int meet(const struct task_walk *walk, struct store_command *command, int64_t op,
		enum task_obstacle obstacle, struct store_operation **out_record)
{
	struct ledger *ledger = walk->ledger;
	int r = ledger_read(ledger, op, command->mem, out_record);

	if (r == 0)
		r = ledger_read_answer(ledger, command->mem, *out_record);
	if (r == 0 && !obstacle)
		r = task_find_delete(ledger, command->claim.repeat.task, *out_record);
	if (r < 0)
		return r;
	command->claim.earlier.found_by = FOUND_IN_TASK;
	command->claim.earlier.task = (struct store_task_match){
		.kind = walk->of,
		.obstacle = r ? TASK_DELETED : obstacle,
		.may_resume = task_may_resume(command, *out_record),
	};
	return 0;
}

void task_read_facts(const struct store_earlier *earlier, const struct store_operation *record,
		     struct repeat_facts *it)
{
	it->is_open = operation_is_open(record->state);
	it->is_unknown = record->state == STATE_UNKNOWN;
	it->is_unsent = record_awaits_retry(record);
	it->is_awaited = earlier->is_awaited;
	it->task.is_creation = task_is_creation(record);
	it->task.obstacle = earlier->task.obstacle;
	if (!it->task.obstacle && record->state == STATE_COMPLETED && !record->answer.is_kept)
		it->task.obstacle = TASK_NOT_STORED;
}

/* A key that the client chose names its write, whatever the order of the writes. */
static int find_identical(struct task_walk *content, int64_t key)
{
	int r = 0;

	if (key && content->head.op)
		r = alias_read(content->ledger,
			       alias_task_key(&content->list, key, &content->entry));
	if (r == 0 && content->entry.op)
		r = task_walk_counts(content, content->entry.op);
	if (r != 0)
		return r < 0 ? r : 0;
	return task_walk_to_first(content);
}

/* 1: `op` is no reason to hold the claim, because a permit or a business key decides. */
static int gives_way(struct task_walk *route, struct store_command *command, int64_t op)
{
	int r = ledger_has_business_key(route->ledger, command, op);
	struct repeat_facts it = {.has_business_key = r > 0};

	if (r == 0) {
		r = use_permit(route, command, op);
		it.is_permitted = r > 0;
	}
	return r < 0 ? r : repeat_runs(&it);
}

static int64_t now_of(const struct task_walk *walk)
{
	return lapse_now(&walk->ledger->lapse, walk->ledger->env);
}

static int note_replay(const struct task_walk *content, int64_t op, int64_t at_ms)
{
	struct task_replay replay = {op, at_ms};

	return alias_write(content->ledger,
			   alias_task_replay(&content->list, content->run, &replay));
}

/* A replay guards its run as the write itself would have. The ordinary rule does not see it. */
static int match_replayed(struct task_walk *content, struct task_walk *route,
			  struct store_command *command, struct store_operation **out_record)
{
	struct task_replay replay;
	int r = alias_read(content->ledger,
			   alias_task_replay(&content->list, content->run, &replay));

	if (r < 0 || !replay.op ||
	    now_of(content) - replay.at_ms >= command->claim.repeat.window_ms)
		return r;
	r = task_walk_counts(content, replay.op);
	if (r <= 0)
		return r;
	r = gives_way(route, command, replay.op);
	if (r != 0)
		return r < 0 ? r : note_replay(content, replay.op, 0);
	r = meet(content, command, replay.op, TASK_REPLAYED, out_record);
	return r < 0 ? r : 1;
}

/* 1: a permit lets the claim pass `record`. A deleted creation is then replaced permanently. */
static int pass_identical(const struct task_walk *content, struct task_walk *route,
			  struct store_command *command, const struct store_operation *record)
{
	bool is_deleted = command->claim.earlier.task.obstacle == TASK_DELETED;
	struct repeat_facts it = {.task.matches = true};
	int64_t op = id_op(&record->id);
	int r;

	task_read_facts(&command->claim.earlier, record, &it);
	/* A permit is not spent on a replay, or on a write that is still in progress. */
	if (repeat_decide(&it).verdict == REPEAT_REPLAY || (it.is_open && !it.is_unknown))
		return command->claim.repeat.task->is_guarded
			       ? note_replay(content, op, now_of(content))
			       : 0;
	r = use_permit(route, command, op);
	it.is_permitted = r > 0 || (is_deleted && route->position == INT64_MAX);
	if (r < 0 || !repeat_runs(&it))
		return r < 0 ? r : 0;
	r = task_mark(route->ledger, is_deleted ? TASK_EVERY_RUN : route->run, op, now_of(route));
	return r < 0 ? r : 1;
}

/* Parallel identical writes of one run must not share a result, unless they share a key. */
static int reserve(const struct task_walk *content, struct store_command *command)
{
	int r = command->claim.repeat.task->key || command->claim.earlier.task.obstacle
			? 0
			: task_walk_reserve(content);

	command->claim.earlier.is_awaited = r > 0;
	return r < 0 ? r : 0;
}

/* 1: this is decided, by *out_record or else by the ordinary rule. */
static int match_content(struct task_walk *content, struct task_walk *route,
			 struct store_command *command, struct store_operation **out_record)
{
	int64_t key = command->claim.repeat.task->key;
	const struct task_entry *entry = &content->entry;
	int r = find_identical(content, key);

	if (r != 0)
		return r;
	if (!entry->op)
		return command->claim.repeat.task->is_guarded && content->head.op
			       ? match_replayed(content, route, command, out_record)
			       : 0;
	if (entry->run == content->run)
		return 1;
	r = meet(content, command, entry->op,
		 key && key != entry->key ? TASK_OTHER_KEY : TASK_REPLAYABLE, out_record);
	if (r == 0)
		r = pass_identical(content, route, command, *out_record);
	if (r == 0)
		r = reserve(content, command);
	if (r <= 0)
		return r < 0 ? r : 1;
	*out_record = NULL;
	command->claim.earlier = (struct store_earlier){0};
	return 1;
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

static int match_route(struct task_walk *route, struct store_command *command,
		       struct store_operation **out_record)
{
	struct store_task_match *match = &command->claim.earlier.task;
	int64_t ops[1 + STORE_QUOTES_MAX];
	size_t count = 0;
	int r = task_walk_to_first(route);

	if (r != 0 || !route->entry.op)
		return r;
	for (; r == 0 && route->entry.op && count <= STORE_QUOTES_MAX; r = task_walk_on(route)) {
		ops[count++] = route->entry.op;
		r = gives_way(route, command, route->entry.op);
		if (r != 0)
			return r < 0 ? r : 0;
		route->position++;
	}
	if (r >= 0)
		r = meet(route, command, ops[0], TASK_DIFFERS, out_record);
	match->quotes = arena_zalloc(command->mem, STORE_QUOTES_MAX * sizeof(*match->quotes));
	for (size_t i = 1; r == 0 && match->quotes && i < count; i++)
		r = quote(route->ledger, ops[i], command->mem,
			  &match->quotes[match->quote_count++]);
	return r;
}

/* A confirmed tool call repeats what other runs created, but not what its failed attempts did. */
static bool is_searched(const struct store_repeat *repeat, enum task_kind of)
{
	return task_is_listed(repeat->task, of) && !(repeat->confirmed_ms && of == TASK_OF_RUN);
}

/* An identical write in any of its tasks comes before a differing one. */
int task_match(struct ledger *ledger, struct store_command *command,
	       struct store_operation **out_record)
{
	const struct store_repeat *repeat = &command->claim.repeat;
	struct task_walk content, routes[TASK_KINDS];
	int r = 0;

	if (!repeat->task || repeat->task_use != TASK_MATCHES)
		return 0;
	for (enum task_kind of = 0; r == 0 && of < TASK_KINDS; of++) {
		if (!is_searched(repeat, of))
			continue;
		r = task_walk_begin(&content, ledger, command, of, LIST_CONTENT);
		if (r == 0)
			r = task_walk_begin(&routes[of], ledger, command, of, LIST_ROUTE);
		if (r == 0)
			r = match_content(&content, &routes[of], command, out_record);
	}
	for (enum task_kind of = 0; r == 0 && !*out_record && of < TASK_KINDS; of++) {
		if (is_searched(repeat, of))
			r = match_route(&routes[of], command, out_record);
	}
	return r == 1 ? 0 : r;
}

/* A replay leaves no alias, and the newest variant may be another client's write. */
static int read_last_replay(struct ledger *ledger, const struct store_task *task, int64_t *out_ms)
{
	const struct hash list = alias_list_name(task, TASK_OF_RUN, LIST_CONTENT);
	struct task_reader reader;
	int r = alias_read(ledger, alias_task_reader(&list, task->runs[TASK_OF_RUN].run, &reader));

	return reader.op ? task_read_delivery(ledger, task, reader.op, out_ms) : r;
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
		r = task_read_delivery(ledger, repeat->task, op, &earlier->delivered_ms);
		earlier->is_delivered |= r > 0;
		if (r >= 0 && repeat->task && repeat->digests)
			r = read_last_replay(ledger, repeat->task, &earlier->replayed_ms);
	}
	return r < 0 ? r : 0;
}
