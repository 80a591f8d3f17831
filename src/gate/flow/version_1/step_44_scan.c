/*
 * Scan: before a write's first claim, put what its task created from other machines into the store.
 * This step decides nothing. The claim that follows applies the task rule.
 *
 * The writes to one list take turns, and the first reads it. An item's response can be built only
 * from its own request, so each write imports the oldest item with its content. A write that has
 * none imports all others provisionally, because they may hold it. Each credential reads the list
 * for itself, because an upstream may show a user only their own items.
 */
#include "gate/flow/version_1/task_scan.h"

#include "gate/upstream/marking.h"

enum { SCAN_MEMORY = 2 * MARKER_MEMORY };

enum step step_scan_start(struct request *request)
{
	struct task_scan *scan = request->scan;

	/* The claim is built again, with the task's marker. */
	request->input.caller.credential_lines = request->command.caller.credentials;
	scan->phase = SCAN_QUEUED;
	if (!scan->list)
		return STEP_CLAIM;
	if (list_is_empty(&scan->list->queue))
		flow_wake_soon(request);
	list_append(&scan->list->queue, &scan->link);
	return FLOW_WAITS;
}

static enum step leave(struct task_scan *scan, enum step next)
{
	struct list *queue = &scan->list->queue;

	arena_fini(&scan->mem);
	scan->is_checked = scan->list->is_complete;
	list_remove(&scan->link);
	if (!list_is_empty(queue))
		flow_wake_soon(list_entry(queue->next, struct task_scan, link)->request);
	return next;
}

static void on_timeout(struct loop_timer *timer)
{
	ask_break_off(&list_entry(timer, struct request, pause)->scan->ask);
}

static void on_imported(struct store_command *command)
{
	flow_wake(command->owner);
}

static void reset_ask(struct task_scan *scan)
{
	struct request *request = scan->request;

	arena_fini(&scan->mem);
	arena_init(&scan->mem, SCAN_MEMORY);
	scan->ask = (struct ask){
		.inquiry = &request->policy.action->probe,
		.policy = &request->policy,
		.target = scan->question,
		.request = request->command.claim.request,
		.task_items = &scan->list->items,
		.mem = &scan->mem,
		.account = request->share,
		.owner = request,
		.done = request_on_asked,
	};
}

static enum step read_list(struct task_scan *scan)
{
	struct request *request = scan->request;
	struct scanned_list *list = scan->list;
	struct task_item *item = list->items.first;
	int64_t since_ms = env_wall_ms(request->loop->env) - request->command.claim.retention_ms;

	for (; item && list->deletes != scan->run->deletes; item = item->next)
		item->oldest.body = STR("");
	list->deletes = scan->run->deletes;
	list->items.since_ms = since_ms > 0 ? since_ms : 0;
	scan->phase = SCAN_READING;
	reset_ask(scan);
	loop_timer_init(&request->pause, on_timeout);
	loop_timer_start(request->loop, &request->pause, scan->ask.inquiry->timeout_ms);
	ask_start(request->generation, &scan->ask);
	return FLOW_WAITS;
}

/* Items that the write's own credential made take precedence over all others. */
static struct task_item *next_identical(const struct task_scan *scan)
{
	enum task_likeness best = LIKE_IN_CONTENT;
	struct task_item *oldest = NULL;

	for (struct task_item *item = scan->list->items.first; item; item = item->next) {
		enum task_likeness likeness = task_marker_compare(&item->marker, &scan->own);

		if (likeness > best) {
			best = likeness;
			oldest = NULL;
		}
		if (!oldest && likeness == best && item->oldest.body.len &&
		    item->state != ITEM_IMPORTED)
			oldest = item;
	}
	return oldest;
}

static struct task_item *next_unstored(const struct task_scan *scan)
{
	struct task_item *item = scan->list->items.first;

	while (item && !(item->oldest.body.len && item->state == ITEM_FOUND &&
			 task_marker_compare(&item->marker, &scan->own) != LIKE_IN_NOTHING))
		item = item->next;
	return item;
}

/*
 * If the item does not resemble the write, the original was deleted or rewritten. The task then
 * forgets the write, as it would without the marker: a fresh runner could never lift a hold.
 */
static void fill_settlement(struct task_scan *scan, bool is_provisional)
{
	struct store_command *settle = &scan->settlement;
	struct ask *ask = &scan->ask;
	enum inquiry_verdict verdict;

	ask->marker = scan->marker;
	ask->marker.value = str_from(scan->item->marker.text);
	if (!is_provisional)
		ask->marked_text = marking_text(&ask->marker, &ask->request, &scan->mem);
	*settle = (struct store_command){
		.kind = STORE_SETTLE,
		.move = {.event = EVENT_SUCCEEDED, .task_memory = TASK_CREATION},
		.attempt.outcome = OUTCOME_REUSED,
		.operation.reason = STR("found at the upstream by the task's marker"),
	};
	verdict = ask_recover(ask, scan->item->oldest.body, scan->request->reading->body);
	if (verdict == INQUIRY_FOUND) {
		ask_settlement(ask, scan->request->account, settle);
	} else if (verdict == INQUIRY_ABSENT) {
		settle->operation.reason =
			STR("the task's marker is in a rewritten item or a copy");
		settle->move.task_memory = TASK_FAILURE;
		settle->move.retention_ms = scan->request->policy.retention_ms;
		scan->is_rewritten = true;
	}
}

static enum step import_item(struct task_scan *scan, bool is_provisional)
{
	struct request *request = scan->request;
	const struct task_marker *marker = &scan->item->marker;
	struct store_operation *operation = &scan->import.operation;

	reset_ask(scan);
	fill_settlement(scan, is_provisional);
	scan->task = *request->input.repeat.task;
	scan->task.is_own_item =
		task_marker_compare(&scan->item->marker, &scan->own) == LIKE_IN_CREDENTIAL;
	scan->task.runs[TASK_OF_CALL].run = 0;
	scan->task.runs[TASK_OF_RUN].run ^= 1; /* another run, because real ones are odd */
	if (scan->task.is_key_random && scan->task.runs[TASK_OF_RUN].is_exact)
		scan->task.key = 0; /* the claim binds its key once it has reserved the item */
	scan->import = (struct store_command){
		.kind = STORE_CLAIM,
		.mem = &scan->mem,
		.done = on_imported,
		.owner = request,
		.claim.repeat = {.task = &scan->task, .task_use = TASK_ONLY_ADDS},
		.claim.import = &scan->settlement,
		.claim.is_provisional = is_provisional,
		.claim.marker = str_from(marker->text),
		.claim.retention_ms = marker->at_ms - scan->list->items.since_ms,
		.operation = request->command.operation,
		.attempt = {.task = request->input.task, .by = ACTOR_RECONCILER, .delivered = -1},
	};
	snprintf(scan->token, sizeof(scan->token), KEYLESS_KEY_PREFIX "%s-%s",
		 is_provisional ? "listed" : "found", marker->text);
	operation->token = str_from(scan->token);
	operation->state = STATE_RUNNING;
	operation->is_dispatched = false;
	operation->probe = operation->retry_of = STR("");
	operation->origin.flags &= ~(uint64_t)(ORIGIN_TASK - 1);
	if (is_provisional) {
		scan->task.content = scan->task.keyed_content = (struct hash){0};
		scan->task.credential = 0;
		operation->fingerprint = (struct hash){0};
		operation->summary = STR("");
	}
	scan->phase = SCAN_IMPORTING;
	gate_ask(&request->worker->station, &scan->import);
	return FLOW_WAITS;
}

enum step step_scan_finish(struct request *request)
{
	struct task_scan *scan = request->scan;
	struct scanned_list *list = scan->list;
	bool was_provisional = scan->import.claim.is_provisional;
	struct task_item *identical;

	if (scan->phase == SCAN_QUEUED) {
		/* The store cannot tell that a DELETE removed an item that it does not have yet. */
		if (!list->is_scanned ||
		    (list->deletes != scan->run->deletes && next_identical(scan)))
			return read_list(scan);
	} else if (scan->phase == SCAN_READING) {
		loop_timer_cancel(&request->pause);
		list->is_scanned = true;
		list->is_complete = scan->ask.verdict == INQUIRY_ABSENT && !list->items.is_full;
		ask_fini(&scan->ask);
	} else if (scan->import.result == 0 || scan->import.result == STORE_LOST) {
		scan->item->state = was_provisional ? ITEM_PROVISIONAL : ITEM_IMPORTED;
		if (scan->import.result == 0 && !was_provisional &&
		    scan->settlement.move.task_memory == TASK_CREATION)
			return leave(scan, STEP_CLAIM);
	} else if (scan->import.result == STORE_HELD) { /* so is the claim, which explains it */
		return leave(scan, STEP_CLAIM);
	} else {
		return leave(scan, request_problem(request, PROBLEM_STORE_UNAVAILABLE, NULL));
	}
	identical = next_identical(scan);
	scan->item = identical ? identical : next_unstored(scan);
	return scan->item ? import_item(scan, !identical) : leave(scan, STEP_CLAIM);
}
