/*
 * Finds the write of another run that decides a new write (see task_list.h for the lists).
 *
 * The content list comes first: the first identical write whose result this run lacks is replayed,
 * unless it was deleted or a permit passes it. Without one, the route list may have a creation that
 * this run has not replayed. That holds the write, which may be the same one in other words.
 */
#include "store/logic/version_1/task_list.h"

/* Uses up a permit or confirmation for a write besides `op`, if any. That clears the route. */
static int take_permit(struct task_walk *route, struct store_command *command, int64_t op,
		       struct repeat_facts *it)
{
	const struct store_repeat *repeat = &command->claim.repeat;
	struct store_operation record = {0};
	int r = route->ledger->rows->operation_get(route->ledger, op, NULL, &record);

	require(route->kind == LIST_ROUTE);
	if (r == 0 && !(repeat->match != MATCH_CONTENT && operation_is_terminal(record.state) &&
			operation_id_equal(&repeat->named, &record.id)))
		r = receipts_take_permit(route->ledger, op, route->run);
	if (r != 0)
		return failure_of(r);
	command->claim.permitted = op;
	route->position = TASK_ROUTE_CLEARED;
	it->has_permit = true;
	return task_walk_save(route);
}

/* Makes `op`, which the walk has just read, the claim's match. 0 or EARLIER_DELETED. */
static int set_match(const struct task_walk *walk, struct store_command *command, int64_t op,
		     enum task_obstacle obstacle, struct store_operation **out_record)
{
	struct ledger *ledger = walk->ledger;
	int r = ledger_read(ledger, op, command->mem, out_record), deletion = DELETION_NONE;

	if (r == 0)
		r = ledger_read_answer(ledger, command->mem, *out_record);
	if (r != 0)
		return r < 0 ? r : fail(FAIL_UNPLANNED);
	if (obstacle != TASK_DIFFERS)
		deletion = task_find_deletion(ledger, walk->task, walk->of, *out_record);
	if (deletion < 0 || deletion == DELETION_CERTAIN) {
		*out_record = NULL;
		return deletion < 0 ? deletion : EARLIER_DELETED;
	}
	command->claim.earlier.found_by = FOUND_IN_TASK;
	command->claim.earlier.task = (struct store_task_match){
		.kind = walk->of,
		.obstacle = deletion == DELETION_POSSIBLE && !obstacle ? TASK_DELETED : obstacle,
		.may_be_deleted = deletion == DELETION_DOUBTFUL,
		.may_resume = task_may_resume(walk, *out_record),
	};
	return task_find_error(ledger, op, &command->claim.earlier.task.obstacle);
}

void task_read_facts(const struct store_earlier *earlier, const struct store_operation *record,
		     struct repeat_facts *it)
{
	it->is_open = operation_is_open(record->state);
	it->is_unknown = record->state == STATE_UNKNOWN;
	it->is_unsent = record_awaits_retry(record);
	it->is_awaited = earlier->is_awaited;
	it->task.is_remembered = task_remembers(earlier->task.kind, record);
	it->task.obstacle = earlier->task.obstacle;
	if (!it->task.obstacle && record->state == STATE_COMPLETED && !record->answer.is_kept)
		it->task.obstacle = TASK_NOT_STORED;
}

/* Is the key random? Among digests, one that looks like a UUID is a digest too. */
static int is_key_drawn(const struct task_walk *content)
{
	struct task_entry digest = {0};
	int r = 0;

	if (content->keeps_keys && content->entry.key)
		return false;
	if (content->task->is_key_random && content->task->is_key_hex)
		r = alias_read(content->ledger,
			       alias_task_key(&content->list, TASK_DIGEST_KEY, &digest));
	return r < 0 ? r : content->task->is_key_random && !digest.op;
}

/* Without --exact, a creation holds a write with another key, and any success a random one. */
static int matches_other_key(const struct task_walk *content)
{
	struct task_walk route = *content;
	int is_drawn = is_key_drawn(content);

	route.kind = LIST_ROUTE;
	if (is_drawn || content->is_exact)
		return is_drawn;
	return task_walk_counts(&route, content->entry.op);
}

/* Did this run draw the key, for a write without effect? A parallel run may have sent it since. */
static int is_key_unused(const struct task_walk *content)
{
	const struct store_command *claim = content->claim;
	struct store_operation *record;
	struct str run;
	int r = ledger_read(content->ledger, content->entry.op, claim->mem, &record);

	if (r != 0 || (task_remembers(content->of, record) && !record_awaits_retry(record)))
		return failure_of(r);
	if (!str_equal(record->token, claim->operation.token))
		return true;
	r = content->ledger->rows->attempt_run(content->ledger, content->entry.op, &run);
	return r != 0 ? failure_of(r) : str_equal(run, claim->attempt.run);
}

/* The key may have been given a result before the list was split by credential. */
static int read_key(struct task_walk *content)
{
	int r = alias_read(content->ledger,
			   alias_task_key(&content->list, content->task->key, &content->entry));
	struct hash all;

	if (r != 0 || content->entry.op || content->kind != LIST_CREDENTIAL)
		return r;
	all = alias_list_name(content->task, content->of, LIST_CONTENT);
	return alias_read(content->ledger,
			  alias_task_key(&all, content->task->key, &content->entry));
}

/* Release 0.4.0 stored no credential, and no key from another header: any such key may be its. */
static bool lacks_key(const struct task_entry *entry, const struct store_task *task)
{
	return task->is_key_in_other_header && entry->credential <= TASK_NO_CREDENTIAL &&
	       !entry->key;
}

/* A key names its write, whatever the order of the writes. Leaves entry.op 0 without a match. */
static int find_identical(struct task_walk *content, struct store_claim *claim)
{
	const struct store_task *task = claim->repeat.task;
	struct task_entry *entry = &content->entry;
	int is_unused = false, counts, r = 0;

	require(content->kind != LIST_ROUTE);
	*entry = (struct task_entry){0};
	if (task->key && content->head.op)
		r = read_key(content);
	if (r == 0 && task->key_place && content->head.op)
		r = task_walk_note_key(content);
	claim->earlier.has_new_kept_key = content->keeps_keys && !entry->op;
	if (r < 0)
		return r;
	if (entry->op && task->is_key_random && !content->keeps_keys)
		is_unused = is_key_unused(content);
	if (is_unused) {
		content->skipped = entry->op;
		return is_unused < 0 ? is_unused : task_walk_to_first(content);
	}
	if (entry->op && (!content->credential || entry->credential == content->credential)) {
		counts = task_walk_entry_counts(content);
	} else {
		r = task_walk_to_first(content);
		if (r != 0 || !entry->op || !task->key || entry->run == content->run)
			return r;
		counts = lacks_key(entry, task) ? true : matches_other_key(content);
	}
	if (!counts)
		entry->op = 0;
	return failure_of(counts);
}

/* For an `op` that would hold the claim. EARLIER_PASSED: a permit or a business key decides. */
static int try_to_pass(struct task_walk *route, struct store_command *command, int64_t op)
{
	int has_key = ledger_has_business_key(route->ledger, command, op);
	struct repeat_facts it = {.has_business_key = has_key > 0};
	int r = has_key ? failure_of(has_key) : take_permit(route, command, op, &it);

	return r == 0 && repeat_runs(&it) ? EARLIER_PASSED : r;
}

static int64_t now_of(const struct task_walk *walk)
{
	return lapse_now(&walk->ledger->lapse, walk->ledger->env);
}

static int note_replay(const struct task_walk *content, int64_t op, int64_t at_ms)
{
	struct task_replay replay = {op, at_ms, content->task->credential};

	return alias_write(content->ledger,
			   alias_task_replay(&content->list, content->run, &replay));
}

int task_guard_recovered(struct ledger *ledger, struct store_command *command, enum task_kind of)
{
	const struct store_operation *record = command->record;
	struct task_walk content;
	int r;

	if (!command->claim.repeat.task->is_guarded || command->claim.earlier.task.obstacle ||
	    record->state != STATE_COMPLETED || !(record->was_uncertain || record->decided_by.len))
		return 0;
	r = task_walk_begin(&content, ledger, command, of, LIST_CONTENT);
	if (r == 0)
		r = task_walk_narrow(&content);
	return r < 0 ? r : note_replay(&content, id_op(&record->id), now_of(&content));
}

/* A replay guards its run as the write itself would have. The ordinary rule does not see it. */
static int match_replayed(struct task_walk *content, struct task_walk *route,
			  struct store_command *command, struct store_operation **out_record)
{
	bool is_once = command->claim.rules.has_once;
	struct task_replay replay;
	struct store_operation record = {0};
	int r = alias_read(content->ledger,
			   alias_task_replay(&content->list, content->run, &replay));
	int is_others, counts;

	if (r < 0 || !replay.at_ms || replay.credential != content->task->credential)
		return r;
	r = receipts_restart_window(content->ledger, command, replay.op, &replay.at_ms);
	if (r < 0 ||
	    (!is_once && now_of(content) - replay.at_ms >= command->claim.repeat.window_ms))
		return r;
	r = content->ledger->rows->operation_get(content->ledger, replay.op, NULL, &record);
	if (r < 0 || (r == 0 && !is_once && record_awaits_retry(&record)))
		return r; /* the run waited for it, but it did not execute */

	/* The claim may only have waited while another user got the result. */
	is_others = is_once ? task_went_to_other_credential(content, replay.op) : false;
	counts = is_others ? failure_of(is_others) : task_walk_counts(content, replay.op);
	if (counts <= 0)
		return failure_of(counts);
	r = try_to_pass(route, command, replay.op);
	if (r == EARLIER_PASSED)
		return note_replay(content, replay.op, 0);
	if (r == 0)
		r = set_match(content, command, replay.op,
			      is_once ? TASK_REPLAYABLE : TASK_REPLAYED, out_record);
	return r < 0 ? r : SEARCH_DECIDED;
}

/*
 * A job replays its write after that write's business key has ended. The key then starts again for
 * the attempt's identical writes, whatever their idempotency keys.
 */
static bool renews_key(const struct task_walk *content)
{
	return content->task->is_job && content->claim->claim.named && content->head.op;
}

/* The inverted run keeps it apart from note_replay(), which reserve() also reads. */
static struct alias alias_renewal(const struct task_walk *content, struct task_replay *renewal)
{
	return alias_task_replay(&content->list, ~content->run, renewal);
}

static int note_renewal(const struct task_walk *content, int64_t op)
{
	struct task_replay renewal = {op, now_of(content), content->task->credential};

	return renews_key(content) ? alias_write(content->ledger, alias_renewal(content, &renewal))
				   : 0;
}

/* 0 or SEARCH_DECIDED. The walk stops early at a write whose own business key still lasts. */
static int match_renewal(const struct task_walk *content, struct store_command *command,
			 struct store_operation **out_record)
{
	struct task_replay renewal = {0};
	int r = 0, counts;

	if (renews_key(content) && content->position >= content->head.length)
		r = alias_read(content->ledger, alias_renewal(content, &renewal));
	if (!renewal.op || renewal.credential != content->task->credential ||
	    now_of(content) - renewal.at_ms >= command->claim.rules.unique_ms)
		return r;
	r = task_went_to_other_credential(content, renewal.op);
	counts = r ? failure_of(r) : task_walk_counts(content, renewal.op);
	if (counts <= 0)
		return failure_of(counts);
	r = set_match(content, command, renewal.op, TASK_REPLAYABLE, out_record);
	return r < 0 ? r : SEARCH_DECIDED;
}

/* A key in a tool's arguments still leads to the replayed call when the model confirms a repeat. */
static bool confirms(const struct store_repeat *repeat, const struct operation_id *id)
{
	return repeat->task->key && repeat->match == MATCH_AGAIN &&
	       operation_id_equal(&repeat->named, id);
}

/* 0 or EARLIER_PASSED. A passed `record` that has no result to replay is replaced. */
static int try_to_pass_identical(const struct task_walk *content, struct task_walk *route,
				 struct store_command *command,
				 const struct store_operation *record)
{
	struct repeat_facts it = {.task.matches = true};
	int64_t op = id_op(&record->id);
	struct str key = command->operation.token; /* ledger_find_key() may have prefixed it */
	struct repeat_permit permit;
	int r = alias_read(route->ledger, alias_permit(&record->id, &permit));
	bool is_replay;

	task_read_facts(&command->claim.earlier, record, &it);
	it.task.is_route_cleared = route->position == TASK_ROUTE_CLEARED;
	it.confirmation.names_it = confirms(&command->claim.repeat, &record->id);
	is_replay = repeat_decide(&it).verdict == REPEAT_REPLAY;
	if (r == 0 && is_replay)
		r = task_take_replay_permit(content, command, record, &permit);
	if (r == 0 && is_replay)
		r = note_renewal(content, op);
	if (r != 0)
		return r;
	if (is_replay || (it.is_open && !it.is_unknown))
		return content->task->is_guarded ? note_replay(content, op, now_of(content)) : 0;
	if (!it.task.obstacle && permit.use == PERMIT_DIFFERENT)
		return 0; /* the permit is for a write that `record` has held */
	r = take_permit(route, command, op, &it);
	if (r < 0 || !repeat_runs(&it))
		return r;
	if (it.task.obstacle == TASK_DELETED || it.task.obstacle == TASK_NOT_STORED ||
	    it.task.obstacle == TASK_ERROR)
		r = task_replace(route->ledger, op, str_ends_with(record->token, key));
	else
		r = task_mark(route->ledger, route->run, (struct task_mark){op, now_of(route)});
	return r < 0 ? r : EARLIER_PASSED;
}

/* The key's first request may have failed, and so released the result that its retry now gets. */
static int reserve_again(const struct task_walk *content)
{
	int has_result = task_is_marked(content->ledger, content->run, content->entry.op);

	return failure_of(has_result ? has_result : task_walk_reserve(content));
}

/*
 * Parallel identical writes of one run must not share a result, unless they share a key. A new
 * random key names the result from now on, so that its retry gets the same one.
 */
static int reserve(struct task_walk *content, struct store_command *command,
		   const struct store_operation *record)
{
	const struct store_repeat *repeat = &command->claim.repeat;
	bool tracks_client =
		repeat->matches_new_key || (repeat->match == MATCH_CONTENT && repeat->digests);
	int64_t key = repeat->task->key;
	struct task_mark mark = {content->entry.op, now_of(content), repeat->task->credential};
	const struct hash route = alias_list_name(repeat->task, content->of, LIST_ROUTE);
	struct proof lent = {content->entry.op, content->run, content->entry.key};
	struct task_replay replay = {0};
	int r = 0;

	require(content->entry.op);
	if (command->claim.earlier.task.obstacle)
		return 0;
	/* Its own key will find it again, so no other key may have it. */
	if (content->is_exact && key && str_equal(record->token, command->operation.token))
		return task_mark(content->ledger, content->run, mark);
	if (key && key == content->entry.key && repeat->matches_new_key && !content->keeps_keys)
		return reserve_again(content);
	/* A client that has left reserves nothing, so the result may be another write's. */
	if ((key && key == content->entry.key) || (tracks_client && !repeat->waiter))
		return 0;
	/* A call without a key may have just got the result, and its receipt may be on the way. */
	if (key && !tracks_client)
		r = alias_read(content->ledger,
			       alias_task_replay(&content->list, content->run, &replay));
	if (r < 0 || replay.op == content->entry.op)
		return r;
	r = task_walk_reserve(content);
	command->claim.earlier.is_awaited = r == EARLIER_RESERVED;
	if (r == 0 && key && !tracks_client && record->state == STATE_COMPLETED)
		r = task_mark(content->ledger, content->run, mark);
	if (r == 0 && repeat->task->key_place)
		r = alias_write(content->ledger, alias_proof(PROOF_LENT, &route, key, &lent));
	if (r != 0 || !key)
		return failure_of(r);
	content->entry.key = key;
	return alias_write(content->ledger, alias_task_key(&content->list, key, &content->entry));
}

/* The walk's entry is an identical write to replay. SEARCH_DECIDED or STORE_MORE. */
static int match_entry(struct task_walk *content, struct task_walk *route,
		       struct store_command *command, struct store_operation **out_record)
{
	const struct store_task *task = content->task;
	const struct task_entry *entry = &content->entry;
	struct store_earlier *earlier = &command->claim.earlier;
	bool has_new_key = task->key && task->key != entry->key;
	bool is_held =
		has_new_key && !content->is_exact && !content->has_key && !lacks_key(entry, task);
	int r = set_match(content, command, entry->op, is_held ? TASK_OTHER_KEY : TASK_REPLAYABLE,
			  out_record);

	if (r == EARLIER_DELETED) { /* a later entry may have created the item again */
		r = task_replace(content->ledger, entry->op, false);
		return r < 0 ? r : STORE_MORE;
	}
	earlier->task.has_other_key = has_new_key && entry->key;
	earlier->task.has_other_credential = task_is_other_credential(content, entry->credential);
	if (r == 0)
		r = try_to_pass_identical(content, route, command, *out_record);
	if (r == 0)
		r = reserve(content, command, *out_record);
	if (r == EARLIER_PASSED) {
		*out_record = NULL;
		*earlier = (struct store_earlier){0};
	}
	return r < 0 ? r : SEARCH_DECIDED;
}

/* Has the entry's write completed, and a parallel run made the next identical one since? */
static int is_displaced(const struct task_walk *content)
{
	const struct store_repeat *repeat = &content->claim->claim.repeat;
	struct store_operation record = {0};
	struct task_entry last;
	int r;

	if (!content->is_exact || !repeat->digests)
		return false;
	if (content->task->key || content->entry.key) {
		r = content->task->key != content->entry.key ? is_key_drawn(content) : false;
		if (r <= 0)
			return r;
	}
	r = task_walk_read_last(content, 0, &last);
	if (r < 0 || last.op <= content->entry.op || last.run == content->run ||
	    task_is_other_credential(content, content->entry.credential))
		return r;
	/* An account may have several credentials, whose writes displace each other. */
	if (task_is_other_credential(content, last.credential)) {
		r = content->ledger->rows->operation_get(content->ledger, last.op, NULL, &record);
		if (r != 0 || !str_equal(record.account, content->claim->operation.account))
			return failure_of(r);
	}
	r = content->ledger->rows->operation_get(content->ledger, content->entry.op, NULL, &record);
	return r < 0 ? r : record.state == STATE_COMPLETED;
}

/* A new key may mark a retry of the entry's write, or the next one. The task has made both. */
static int hold_new_key(struct task_walk *content, struct task_walk *route,
			struct store_command *command, struct store_operation **out_record)
{
	bool has_paused = command->claim.repeat.has_paused;
	int r = try_to_pass(route, command, content->entry.op);

	if (r == 0)
		r = set_match(content, command, content->entry.op,
			      has_paused ? TASK_REPLAYED : TASK_REPLAYABLE, out_record);
	return r < 0 ? r : SEARCH_DECIDED;
}

/* A repeat within one run is for the ordinary rule, but that sees only the newest write. */
static int match_own_entry(struct task_walk *content, struct task_walk *route,
			   struct store_command *command, struct store_operation **out_record)
{
	struct store_earlier *earlier = &command->claim.earlier;
	int r = is_displaced(content);

	earlier->unread_in_job = content->task->is_job ? content->entry.op : 0;
	if (r <= 0)
		return r < 0 ? r : SEARCH_DECIDED;
	r = content->task->key ? hold_new_key(content, route, command, out_record)
			       : match_entry(content, route, command, out_record);
	if (*out_record && !command->claim.repeat.has_paused)
		earlier->is_awaited = true; /* its receipt may be on the way */
	return r;
}

/* SEARCH_DECIDED; STORE_MORE; or 0 if the task has no identical write for the claim. */
static int match_identical(struct task_walk *content, struct task_walk *route,
			   struct store_command *command, struct store_operation **out_record)
{
	const struct store_task *task = content->task;
	const struct task_entry *entry = &content->entry;
	int r = find_identical(content, &command->claim), is_other_user;
	bool is_retry = task->key && task->key == entry->key && task->is_key_random;
	bool may_follow_replay = task->is_guarded && content->head.op && !content->keeps_keys;

	if (r == 0 && !entry->op)
		r = match_renewal(content, command, out_record);
	if (r != 0)
		return r;
	if (!entry->op)
		return may_follow_replay ? match_replayed(content, route, command, out_record) : 0;
	if (entry->run == content->run)
		return match_own_entry(content, route, command, out_record);
	is_other_user = is_retry ? false : task_is_for_other_user(content);
	if (!is_other_user)
		return match_entry(content, route, command, out_record);
	command->claim.earlier.again = AGAIN_OTHER_CREDENTIAL;
	return is_other_user < 0 ? is_other_user : SEARCH_DECIDED;
}

/* Has the task forgotten the entry's write? *out_again says why, if it completed. */
static int is_forgotten(const struct task_walk *content, const struct task_entry *entry,
			enum repeat_again *out_again)
{
	static const enum repeat_again reasons[] = {[TASK_UNCLEAR] = AGAIN_IDENTICAL,
						    [TASK_CREATION] = AGAIN_DELETED,
						    [TASK_SUCCESS] = AGAIN_DELETED,
						    [TASK_SIGN_IN] = AGAIN_SIGN_IN,
						    [TASK_FAILURE] = AGAIN_FAILURE};
	struct store_operation *record;
	int r = ledger_read(content->ledger, entry->op, content->claim->mem, &record);
	int is_gone = true;

	if (r != 0)
		return failure_of(r);
	if (task_remembers(content->of, record) && !record_awaits_retry(record))
		is_gone = task_is_marked(content->ledger, TASK_EVERY_RUN, entry->op);
	if (is_gone > 0 && record->state == STATE_COMPLETED)
		*out_again = reasons[task_memory_of(record)];
	return is_gone;
}

/* SEARCH_DECIDED: the write was sent before and has no result, so it is no rewording. */
static int match_forgotten(const struct task_walk *content, struct store_command *command)
{
	bool has_chosen_key = content->task->key && !content->task->is_key_random;
	int r = 0;

	for (int64_t i = 0; r == 0 && i < task_walk_recent(content); i++) {
		enum repeat_again again = has_chosen_key ? AGAIN_OTHER_KEY : AGAIN_NONE;
		struct task_entry entry;
		int is_gone;

		r = task_walk_read_last(content, i, &entry);
		if (!entry.op)
			continue;
		is_gone = is_forgotten(content, &entry, &again);
		if (i == 0 && entry.run != content->run && !(is_gone && again == AGAIN_OTHER_KEY))
			command->claim.earlier.again = again;
		r = is_gone > 0 ? SEARCH_DECIDED : failure_of(is_gone);
	}
	return r;
}

/* Like match_identical(), but also decides the writes that no route holds. */
static int match_content(struct task_walk *content, struct task_walk *route,
			 struct store_command *command, struct store_operation **out_record)
{
	const struct hash all = content->list;
	struct task_entry first;
	int r = task_walk_narrow(content);

	if (r == 0)
		r = match_identical(content, route, command, out_record);
	if (r != 0 || content->of != TASK_OF_RUN)
		return r;
	r = task_reclaim(content);
	if (r == 0)
		r = match_identical(content, route, command, out_record);
	command->claim.earlier.task.was_misdirected = *out_record != NULL;
	if (r != 0 && r != STORE_ABSENT)
		return r;
	if (!content->credential || content->head.op)
		return match_forgotten(content, command);
	r = alias_read(content->ledger, alias_task_entry(&all, 0, &first));
	if (first.run != content->run)
		command->claim.earlier.again = AGAIN_OTHER_CREDENTIAL;
	return r < 0 ? r : SEARCH_DECIDED;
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
	return failure_of(r);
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
		r = try_to_pass(route, command, route->entry.op);
		if (r < 0 || r == EARLIER_PASSED)
			return failure_of(r);
		route->position++;
	}
	if (r >= 0)
		r = set_match(route, command, ops[0], TASK_DIFFERS, out_record);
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
		if (is_searched(repeat, of) && !routes[of].is_exact)
			r = match_route(&routes[of], command, out_record);
	}
	require(r <= 0 || r == STORE_MORE || r == SEARCH_DECIDED);
	return r == SEARCH_DECIDED ? 0 : r;
}
