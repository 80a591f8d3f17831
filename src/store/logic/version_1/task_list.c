/* Reads and extends the lists of a task (see task_list.h). */
#include "store/logic/version_1/task_list.h"

#include "store/logic/keys/freed_keys.h"
#include "store/logic/version_1/named_keys.h"

#include <sys/param.h>

/* PostgreSQL takes a lock for each row that a transaction reads. */
enum { CLAIM_STEPS_MAX = 32, RECEIPT_STEPS_MAX = 3, RECENT_MAX = 4 };

int task_mark(struct ledger *ledger, int64_t run, struct task_mark mark)
{
	return alias_write(ledger, alias_task_mark(run, mark.op, &mark));
}

int task_is_marked(struct ledger *ledger, int64_t run, int64_t op)
{
	struct task_mark mark;
	int r = alias_read(ledger, alias_task_mark(run, op, &mark));

	return r < 0 ? r : mark.at_ms != 0;
}

int task_read_delivery(struct ledger *ledger, const struct store_task *task, int64_t op,
		       int64_t *delivered_ms)
{
	struct task_mark mark = {0};
	int r = 0;

	for (enum task_kind of = 0; r == 0 && task && !mark.at_ms && of < TASK_KINDS; of++) {
		if (task_is_listed(task, of))
			r = alias_read(ledger, alias_task_mark(task->runs[of].run, op, &mark));
	}
	if (mark.at_ms > *delivered_ms)
		*delivered_ms = mark.at_ms;
	return r == 0 && !mark.at_ms ? STORE_ABSENT : r;
}

bool task_is_listed(const struct store_task *task, enum task_kind of)
{
	return task->may_create && task->runs[of].run;
}

static struct alias alias_exclusive(const struct store_task *task, struct proof *record)
{
	return alias_proof(PROOF_EXCLUSIVE, &task->exclusive.write, 0, record);
}

/* It has only a head and cursors, and its users share it. */
static bool is_unread(const struct store_task *task, enum task_kind of, enum task_list kind)
{
	return kind == LIST_ROUTE && task->has_unread_route && task->runs[of].is_exact;
}

/* The name under which release 0.4.0 stored the write's list. False: it has no other. */
static bool former_list_name(struct store_task task, enum task_kind of, enum task_list kind,
			     struct hash *out)
{
	if (kind == LIST_ROUTE ? !task.target : hash_equal(&task.keyed_content, &(struct hash){0}))
		return false;
	task.content = task.keyed_content;
	task.target = 0;
	*out = alias_list_name(&task, of, kind);
	return true;
}

static struct hash *add_list_aliases(const struct store_task *task, enum task_kind of,
				     enum task_list kind, bool is_claim, struct hash *out)
{
	const struct hash list = alias_list_name(task, of, kind);
	struct task_entry entry;
	struct task_cursor cursor;
	struct task_head head;
	struct hash other;

	*out++ = alias_task_head(&list, &head).name;
	*out++ = alias_task_cursor(&list, task->runs[of].run ^ task->user, &cursor).name;
	if (task->user && !is_unread(task, of, kind)) {
		other = task_user_list(&list, task->user);
		*out++ = alias_task_head(&other, &head).name;
	}
	if (!is_claim)
		return out;
	if (former_list_name(*task, of, kind, &other))
		*out++ = alias_task_head(&other, &head).name;
	if (kind == LIST_ROUTE)
		return out;
	*out++ = alias_task_entry(&list, 0, &entry).name;
	if (task->key)
		*out++ = alias_task_key(&list, task->key, &entry).name;
	if (task->is_key_hex && !task->is_key_random)
		*out++ = alias_task_key(&list, TASK_DIGEST_KEY, &entry).name;
	return out;
}

size_t version_1_aliases(const struct store_task *task, int64_t op,
			 struct hash out[TASK_ALIASES_MAX])
{
	struct hash *end = out;

	if (task->exclusive.credential)
		*end++ = alias_exclusive(task, &(struct proof){0}).name;
	if (op && task->user)
		*end++ = alias_proof(PROOF_USER, NULL, op, &(struct proof){0}).name;
	for (enum task_kind of = 0; of < TASK_KINDS; of++) {
		if (!task_is_listed(task, of))
			continue;
		if (op)
			*end++ = alias_task_mark(task->runs[of].run, op, &(struct task_mark){0})
					 .name;
		for (enum task_list kind = 0; kind <= LIST_ROUTE && task_has_list(task, kind);
		     kind++)
			end = add_list_aliases(task, of, kind, !op, end);
	}
	return (size_t)(end - out);
}

/* Walking a list */

/* Changes to the list under which release 0.4.0 stored the write, if that exists. */
static int find_former_list(struct task_walk *walk)
{
	struct hash list;
	int r;

	if (!former_list_name(*walk->task, walk->of, walk->kind, &list))
		return 0;
	r = alias_read(walk->ledger, alias_task_head(&list, &walk->head));
	walk->has_key = walk->head.op && walk->kind == LIST_CONTENT;
	if (walk->head.op)
		walk->list = list;
	return r;
}

int task_walk_open(struct task_walk *walk, struct ledger *ledger, const struct store_task *task,
		   enum task_kind of, enum task_list kind)
{
	struct task_cursor cursor = {0};
	int r;

	*walk = (struct task_walk){.ledger = ledger,
				   .task = task,
				   .of = of,
				   .kind = kind,
				   .list = alias_list_name(task, of, kind),
				   .run = task->runs[of].run,
				   .user = task->user,
				   .is_exact = task->runs[of].is_exact,
				   .steps = RECEIPT_STEPS_MAX};
	if (!task_has_list(task, kind))
		return 0;
	r = alias_read(ledger, alias_task_head(&walk->list, &walk->head));
	if (r == 0 && !walk->head.op && kind != LIST_CREDENTIAL)
		r = find_former_list(walk);
	if (r == 0 && task->user && kind != LIST_CREDENTIAL && !is_unread(task, of, kind))
		r = task_walk_choose_user(walk);
	/* The first credential may skip the entries of others, who must not lose their place. */
	walk->cursor_owner = walk->run ^ task->user;
	if (walk->head.second && task->credential == walk->head.credential)
		walk->cursor_owner ^= task->credential;
	if (r == 0 && walk->head.op)
		r = alias_read(ledger, alias_task_cursor(&walk->list, walk->cursor_owner, &cursor));
	walk->cursor = walk->position = cursor.position;
	return r;
}

int task_walk_save(struct task_walk *walk)
{
	struct task_cursor cursor = {walk->head.op, walk->position};

	if (walk->position == walk->cursor || !walk->head.op)
		return 0;
	walk->cursor = walk->position;
	return alias_write(walk->ledger,
			   alias_task_cursor(&walk->list, walk->cursor_owner, &cursor));
}

bool task_may_resume(const struct task_walk *walk, const struct store_operation *record)
{
	const struct store_command *claim = walk->claim;
	bool has_own_key =
		claim->claim.repeat.matches_new_key || (walk->task->key && walk->is_exact);
	/* The result would be stored under the first credential, which may be another user's. */
	bool is_other_user = task_is_other_credential(walk, walk->entry.credential) &&
			     !claim->claim.rules.has_unique;

	return (str_equal(record->token, claim->operation.token) ||
		!(has_own_key || is_other_user)) &&
	       str_equal(record->action, claim->operation.action) &&
	       str_equal(upstream_plain_name(record->upstream),
			 upstream_plain_name(claim->operation.upstream));
}

/* No run can get past a write that an operator completed without a response by replaying it. */
static int holds_route(struct ledger *ledger, struct store_operation *record, struct arena *mem)
{
	int r;

	if (task_memory_of(record) != TASK_CREATION)
		return false;
	if (record->state != STATE_COMPLETED || !record->decided_by.len || record_is_erased(record))
		return true;
	r = ledger_read_answer(ledger, mem, record);
	return r < 0 ? r : record->answer.is_kept;
}

/* A job's retry is no new write, even if it comes after its business key has ended. */
static int is_left_to_key(const struct task_walk *walk, int64_t op)
{
	struct store_operation *unused;
	int has_key = named_keys_decide(walk->ledger, walk->claim, op), r;

	if (has_key <= 0 || !walk->task->is_job)
		return has_key;
	r = ledger_read_owner(walk->ledger, walk->claim, op, NULL, &unused);
	return r < 0 ? r : r == 0;
}

/* An unsent write is listed again when it is sent. Without a key, a later entry replaces it. */
int task_walk_counts(const struct task_walk *walk, int64_t op)
{
	struct store_operation *record = NULL;
	struct arena mem;
	int is_excluded = is_left_to_key(walk, op), counts = false, r;

	if (!is_excluded && walk->claim && walk->claim->claim.rules.has_unique)
		is_excluded = freed_keys_find(walk->ledger, op, NULL);
	if (is_excluded)
		return failure_of(is_excluded);
	arena_init(&mem, INT32_MAX);
	r = match_read_kept(walk->ledger, op, &mem, &record);
	if (record && record_awaits_retry(record))
		counts = task_remembers(walk->of, record) && walk->kind != LIST_ROUTE &&
			 (walk->entry.key || walk->position + 1 >= walk->head.length) &&
			 task_may_resume(walk, record);
	else if (record)
		counts = walk->kind == LIST_ROUTE ? holds_route(walk->ledger, record, &mem)
						  : task_remembers(walk->of, record);
	arena_fini(&mem);
	return r < 0 ? r : counts;
}

int task_walk_entry_counts(const struct task_walk *walk)
{
	int is_excluded = task_is_marked(walk->ledger, TASK_EVERY_RUN, walk->entry.op);

	if (!is_excluded)
		is_excluded = task_names_other_user(walk->ledger, walk->user, walk->entry.op);
	return is_excluded ? failure_of(is_excluded) : task_walk_counts(walk, walk->entry.op);
}

int task_walk_on(struct task_walk *walk)
{
	for (; walk->position < walk->head.length; walk->position++) {
		int has_result, counts, r;

		walk->entry.op = 0;
		if (walk->steps-- <= 0)
			return STORE_MORE;
		r = alias_read(walk->ledger,
			       alias_task_entry(&walk->list, walk->position, &walk->entry));
		if (r < 0)
			return r;
		if (!walk->entry.op || walk->entry.op == walk->skipped ||
		    (walk->kind == LIST_ROUTE && walk->entry.run == walk->run) ||
		    (walk->credential && walk->entry.credential != walk->credential))
			continue;
		has_result = task_is_marked(walk->ledger, walk->run, walk->entry.op);
		counts = has_result ? failure_of(has_result) : task_walk_entry_counts(walk);
		if (counts)
			return failure_of(counts);
		/* The cursor must not pass a write that will count once its business key ends. */
		if (!has_result && walk->task->is_job && walk->kind != LIST_ROUTE)
			r = is_left_to_key(walk, walk->entry.op);
		if (r < 0)
			return r;
		if (r)
			break;
	}
	walk->entry.op = 0;
	return 0;
}

int64_t task_walk_recent(const struct task_walk *walk)
{
	return MIN(walk->head.length, RECENT_MAX);
}

int task_walk_read_last(const struct task_walk *walk, int64_t skipped, struct task_entry *out)
{
	require(skipped < walk->head.length);
	return alias_read(walk->ledger,
			  alias_task_entry(&walk->list, walk->head.length - 1 - skipped, out));
}

int task_walk_to_first(struct task_walk *walk)
{
	int result = task_walk_on(walk), r = result < 0 ? result : task_walk_save(walk);

	return r < 0 ? r : result;
}

int task_walk_begin(struct task_walk *walk, struct ledger *ledger,
		    const struct store_command *command, enum task_kind of, enum task_list kind)
{
	int r = task_walk_open(walk, ledger, command->claim.repeat.task, of, kind);

	walk->claim = command;
	walk->steps = CLAIM_STEPS_MAX;
	return r;
}

/* Changing a list */

/* The run that failed to send a write must not take it for its own once another has sent it. */
static int take_over(const struct task_walk *walk, struct task_entry *own)
{
	int64_t length = walk->head.length;
	int r = 0;

	for (int64_t i = MAX(length - CLAIM_STEPS_MAX, 0); r == 0 && i < length; i++) {
		struct task_entry entry;

		r = alias_read(walk->ledger, alias_task_entry(&walk->list, i, &entry));
		if (entry.op == own->op)
			r = alias_write(walk->ledger, alias_task_entry(&walk->list, i, own));
	}
	return r;
}

static int append(struct task_walk *walk, const struct store_command *claim)
{
	const struct store_task *task = claim->claim.repeat.task;
	struct task_entry entry = {id_op(&claim->record->id), walk->run, task->key,
				   MAX(task->credential, TASK_NO_CREDENTIAL)};
	struct task_head *head = &walk->head;
	int head_counts, r = 0;

	require(walk->run != TASK_EVERY_RUN);
	if (!head->op)
		head->credential = entry.credential;
	else if (walk->kind == LIST_CONTENT)
		r = task_note_credential(walk, entry.op);
	if (r == 0 && claim->claim.did_pick_up && walk->kind != LIST_ROUTE)
		r = take_over(walk, &entry);
	head_counts = r == 0 && head->op ? task_walk_counts(walk, head->op) : failure_of(r);
	if (head_counts < 0)
		return head_counts;
	if (!head_counts)
		head->op = entry.op;
	r = alias_write(walk->ledger, alias_task_entry(&walk->list, head->length++, &entry));
	if (r == 0 && entry.key && walk->kind != LIST_ROUTE)
		r = alias_write(walk->ledger, alias_task_key(&walk->list, entry.key, &entry));
	if (r == 0 && task->is_key_hex && !task->is_key_random && walk->kind != LIST_ROUTE)
		r = alias_write(walk->ledger, alias_task_key(&walk->list, TASK_DIGEST_KEY, &entry));
	return r == 0 ? alias_write(walk->ledger, alias_task_head(&walk->list, head)) : r;
}

/* A list without entries still needs a head. Receipts move it to the newest success. */
static int ensure_head(struct task_walk *walk, const struct store_command *claim)
{
	if (walk->head.op)
		return 0;
	walk->head =
		(struct task_head){.op = id_op(&claim->record->id),
				   .credential = MAX(walk->task->credential, TASK_NO_CREDENTIAL)};
	return alias_write(walk->ledger, alias_task_head(&walk->list, &walk->head));
}

static int append_to_lists(struct ledger *ledger, const struct store_command *claim,
			   enum task_kind of)
{
	struct task_walk walks[LIST_KINDS];
	int r = 0;

	for (enum task_list kind = 0; r == 0 && task_has_list(claim->claim.repeat.task, kind);
	     kind++) {
		if (kind == LIST_CREDENTIAL && !task_has_own_list(&walks[LIST_CONTENT]))
			break;
		r = task_walk_begin(&walks[kind], ledger, claim, of, kind);
		if (r == 0 && is_unread(walks[kind].task, of, kind))
			r = ensure_head(&walks[kind], claim);
		else if (r == 0)
			r = append(&walks[kind], claim);
	}
	return r;
}

/* *out_record stays NULL unless the write has taken effect, or still may. */
static int read_exclusive(struct ledger *ledger, const struct store_command *command,
			  struct proof *out_holder, struct store_operation **out_record)
{
	struct store_operation *record = NULL;
	int r = alias_read(ledger, alias_exclusive(command->claim.repeat.task, out_holder));

	if (out_holder->op)
		r = match_read_kept(ledger, out_holder->op, command->mem, &record);
	if (record && task_remembers(TASK_OF_RUN, record) && !record_awaits_retry(record))
		*out_record = record;
	return r;
}

int version_1_check_exclusive(struct ledger *ledger, struct store_command *command)
{
	const struct store_task *task = command->claim.repeat.task;
	struct store_operation *record = NULL;
	struct proof holder = {0};
	int r = task && task->exclusive.credential
			? read_exclusive(ledger, command, &holder, &record)
			: 0;

	if (r == 0 && task && command->claim.may_be_forbidden)
		r = task_check_forbidden(ledger, command,
					 holder.value == task->exclusive.credential ? 0
										    : holder.op);
	if (r != 0 || !record || holder.value == task->exclusive.credential)
		return r;
	r = receipts_find_permit(ledger, command, &record->id);
	if (r == 0)
		command->claim.permitted = holder.op;
	if (r <= 0)
		return r;
	command->record = record; /* a queued one that got 401 may be replaced */
	r = ledger_read_status(ledger, record);
	return r < 0 ? r : STORE_TASK_TAKEN;
}

/* A second write of the same credential may fail, so a completed one keeps the place. */
static int take_exclusive(struct ledger *ledger, const struct store_command *command)
{
	const struct store_task *task = command->claim.repeat.task;
	struct store_operation *record = NULL;
	struct proof holder;
	int r = read_exclusive(ledger, command, &holder, &record);

	if (r != 0 || (record && record->state == STATE_COMPLETED &&
		       holder.value == task->exclusive.credential))
		return r;
	holder = (struct proof){id_op(&command->record->id), .value = task->exclusive.credential};
	return alias_write(ledger, alias_exclusive(task, &holder));
}

int task_add(struct ledger *ledger, const struct store_command *command)
{
	const struct store_task *task = command->claim.repeat.task;
	struct store_operation *record = command->record;
	struct task_marked marked = {id_op(&record->id), command->claim.is_provisional};
	struct proof made = {marked.op, .value = task->user};
	int r = 0;

	if (command->claim.did_pick_up) {
		record->origin.flags |= task_flags(&command->claim);
		r = ledger->rows->origin_flags_put(ledger, id_op(&record->id),
						   record->origin.flags);
	}
	if (r == 0 && task->exclusive.credential)
		r = take_exclusive(ledger, command);
	if (r == 0 && task->user) {
		struct alias user = alias_proof(PROOF_USER, NULL, made.op, &made);

		user.is_new = !command->claim.did_pick_up;
		r = alias_write(ledger, user);
	}
	if (r == 0 && command->claim.marker.len)
		r = alias_write(ledger, alias_task_marked(command->claim.marker, &marked));
	if (r == 0 && str_equal(record->method, STR("PATCH")))
		r = task_add_patch(ledger, task, id_op(&record->id));
	if (r == 0 && task->is_delete)
		r = task_add_delete(ledger, task, id_op(&record->id));
	for (enum task_kind of = 0; r == 0 && of < TASK_KINDS; of++)
		r = task_is_listed(task, of) ? append_to_lists(ledger, command, of) : 0;
	return r;
}
