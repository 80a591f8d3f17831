/*
 * Scan: look for an unknown write among the new items of its list (see scan.h).
 *
 * Each search reads the write, then the list, then the action's other writes. In that order, every
 * write that made a listed item is already stored.
 *
 * A search runs on the thread of the request that began it, and may outlive that request. Its
 * result reaches every request through shared_scan.h.
 */
#include "gate/flow/retry/scan.h"

#include "core/rules/mask.h"
#include "core/rules/template.h"
#include "gate/background/late_probe.h"
#include "gate/flow/retry/shared_scan.h"
#include "gate/policy/tap.h"
#include "gate/project/adoption.h"
#include "gate/project/project.h"
#include "store/logic/ledger.h"

#include <stdlib.h>
#include <sys/param.h>

enum { SCAN_MEMORY = 8 * ASK_PAGE_MAX, OTHER_PAGES_MAX = 10, SHOWN_MAX = 3, ID_MAX = 80 };
enum { TICK_MS = 250, SAME_CLOCK_MS = 2000, CHANGE_PRECISION_MS = 61 * 1000, TIME_TEXT_SIZE = 25 };
/* For a search at the end of a request's wait, or of a request that does not wait. */
enum { GRACE_MS = 1000 };

/* One search. Times are monotonic. */
struct search {
	struct arena mem;
	struct worker *worker;
	struct generation *generation; /* held */
	struct request *request;       /* that began it; NULL once that has left the step */
	struct scan_keys keys;
	int64_t began_ms, settled_ms;
	struct loop_task end;
	struct store_command found, list;
	struct policy policy;
	struct ask ask;
	struct new_items items;
	struct other_write others[OTHER_PAGES_MAX * STORE_LIST_MAX];
	size_t other_count, pages;
};

struct scan_step {
	struct scan_waiter waiter;
	int64_t entered_ms;
	struct search *search; /* the request's own, ready or running; or NULL */
};

static void on_found(struct store_command *found);
static void conclude(struct search *search);

enum step scan_write(struct request *request, const struct operation_id *write)
{
	request->scan = arena_alloc(request->mem, sizeof(*request->scan));
	if (!request->scan)
		return STEP_CONFIRM;
	*request->scan = (struct write_scan){.write = *write};
	return STEP_SCAN;
}

static enum step read_write(struct request *request)
{
	struct search *search = calloc(1, sizeof(*search));

	if (!search) {
		request->scan->verdict = SCAN_UNAVAILABLE;
		return STEP_CONFIRM;
	}
	arena_init(&search->mem, SCAN_MEMORY);
	memory_track(&request->worker->gate->memory, &search->mem, request->share);
	search->worker = request->worker;
	search->generation = request->generation;
	generation_hold(search->generation);
	search->request = request;
	search->found = gate_find_command(request->scan->write, &search->mem, on_found, search);
	gate_ask(&request->worker->station, &search->found);
	return FLOW_WAITS;
}

static void search_free(struct search *search)
{
	ask_fini(&search->ask);
	arena_fini(&search->mem);
	generation_drop(search->generation);
	free(search);
}

enum step step_scan_start(struct request *request)
{
	struct scan_step *step = arena_zalloc(request->mem, sizeof(*step));
	const struct scan_step *earlier = request->scan_step;

	request->scan->seen = STR("");
	request->scan->verdict = step ? SCAN_EARLY : SCAN_UNAVAILABLE;
	if (!step)
		return STEP_CONFIRM;
	step->entered_ms = request->loop->now_ms;
	/* A request has one grace, however many writes it looks for. */
	step->waiter.limit_ms = earlier ? earlier->waiter.limit_ms : 0;
	request->scan_step = step;
	return read_write(request);
}

/* end_search() wakes the request earlier. */
static enum step await_search(struct request *request)
{
	flow_wake_after(request, request->scan_step->waiter.limit_ms - request->loop->now_ms);
	return FLOW_WAITS;
}

enum step step_scan_finish(struct request *request)
{
	struct scan_step *step = request->scan_step;
	struct scan_waiter *waiter = &step->waiter;
	struct gate *gate = request->worker->gate;
	int64_t now_ms = request->loop->now_ms;
	enum scan_move move;

	if (request->scan->verdict == SCAN_UNAVAILABLE)
		return STEP_CONFIRM;
	waiter->until_ms = MAX(request->wait_until_ms, step->entered_ms);
	waiter->limit_ms = MAX(waiter->limit_ms ? waiter->limit_ms : now_ms + GRACE_MS,
			       request->wait_until_ms + GRACE_MS);
	waiter->is_leaving = request_has_left(request) || atomic_load(&gate->is_draining);
	if (step->search && !waiter->is_ready && now_ms < waiter->limit_ms)
		return await_search(request);
	move = shared_scan_poll(gate->scans, waiter, now_ms, request->mem, request->scan);
	if (waiter->is_ready) {
		waiter->is_ready = false;
		if (move == SCAN_SEARCHES) {
			ask_start(request->generation, &step->search->ask);
			return await_search(request);
		}
		search_free(step->search);
		step->search = NULL;
	}
	if (move == SCAN_SEARCHES)
		return read_write(request);
	if (move == SCAN_WAITS) {
		flow_wake_after(request, MIN(waiter->wake_ms - now_ms, TICK_MS));
		return FLOW_WAITS;
	}
	if (step->search)
		step->search->request = NULL;
	request->scan->settles_in_ms = MAX(waiter->settled_ms - now_ms, 0);
	return STEP_CONFIRM;
}

/* The other writes */

static bool has_segment(struct str path, struct str name)
{
	struct str segment;

	while (str_split(&path, '/', &segment)) {
		if (str_equal(str_before(segment, '.'), name))
			return true;
	}
	return false;
}

static void add_other(struct search *search, const struct store_operation *other)
{
	const struct store_operation *write = &search->found.operation;
	/* Such a reference names the resource that holds the list. */
	bool names_parent = has_segment(other->path, other->reference);

	/* A write that was passed without a refusal had been found absent. */
	if (operation_id_equal(&other->id, &write->id) || !adoption_share_server(other, write) ||
	    !other->sent_ms ||
	    (other->state == STATE_UNKNOWN
		     ? other->is_followed && !other->was_repeat_refused
		     : other->state != STATE_RUNNING && !record_is_done(other)))
		return;
	search->others[search->other_count++] = (struct other_write){
		.reference = names_parent ? STR("") : other->reference,
		/* One without a result may commit at any time. */
		.sent = {other->sent_ms, record_is_done(other) ? other->updated_ms : INT64_MAX},
		.is_done = record_is_done(other),
		.is_identical = hash_equal(&other->fingerprint, &write->fingerprint),
		.has_same_path = str_equal(other->path, write->path),
		.has_same_caller =
			str_equal(other->account, write->account) && other->tenant == write->tenant,
	};
}

static void on_listed(struct store_command *list);

static void list_others(struct search *search, int64_t from_ms, struct operation_id before)
{
	search->list = (struct store_command){
		.kind = STORE_LIST,
		.mem = search->ask.mem,
		.done = on_listed,
		.owner = search,
		.page = {.before = before, .limit = STORE_LIST_MAX},
		.list = {.filter_action = search->found.operation.action,
			 .filter_from_ms = from_ms},
	};
	gate_ask(&search->worker->station, &search->list);
}

static void on_listed(struct store_command *list)
{
	struct search *search = list->owner;

	for (size_t i = 0; list->result == 0 && i < list->list.found_count; i++)
		add_other(search, &list->list.found[i]);
	if (list->result == 0 && list->page.has_more && ++search->pages < OTHER_PAGES_MAX)
		list_others(search, list->list.filter_from_ms, list->page.next_before);
	else
		conclude(search);
}

static void on_scanned(struct ask *ask)
{
	struct search *search = ask->owner;
	const struct new_item *item = ask->new_items->oldest;
	int64_t from_ms;

	while (item && !item->may_be_new)
		item = item->next;
	if (!item) {
		conclude(search);
		return;
	}
	from_ms = MIN(item->created.earliest_ms, ask->operation->sent_ms);
	list_others(search, MAX(from_ms - ask->inquiry->scan.margin_ms, 0),
		    (struct operation_id){0});
}

/* The search */

/* False if the write's action has no scan that can look for it. */
static bool prepare(struct request *request, struct search *search, struct str *out_target)
{
	struct store_command *found = &search->found;
	const struct store_operation *write = &found->operation;
	const struct action *action = operation_action(request->policy.settings, write);
	struct str *headers = &found->find.request.headers;
	struct str question;

	if (write->state != STATE_UNKNOWN || !action || !action->probe.scan.is_declared)
		return false;
	search->policy = policy_of(request->policy.settings, action);
	search->policy.account = write->account;
	if (!(adoption_has_server(&search->policy, write) ||
	      str_equal(write->upstream, policy_stored_upstream(&search->policy, found->mem))) ||
	    !late_probe_read_scan(&search->policy, found, &question))
		return false;
	/* The stored credential may have expired. No other upstream may see the present one. */
	if (action->upstream == request->policy.upstream &&
	    ledger_merge_credentials(*headers, request->input.caller.credential_lines, true,
				     found->mem, headers) < 0)
		return false;
	return template_finish(question, &write->id, found->mem, out_target) == 0;
}

/* Requests with equal search keys would send the same search, so none sees another's list. */
static struct scan_keys keys_of(const struct request *request, const struct search *search)
{
	const struct store_operation *write = &search->found.operation;
	struct hasher own = hasher_of(search->found.find.request.headers);
	struct hasher list = hasher_of(write->upstream);

	hasher_add(&own, write->id.bytes, OPERATION_ID_SIZE);
	hasher_add_number(&own, write->epoch);
	hasher_add_number(&own, (uint64_t)write->updated_ms);
	hasher_add_number(&own, (uintptr_t)search->policy.action); /* a reload may change it */
	hasher_add_part(&list, write->action);
	hasher_add_part(&list, write->account);
	hasher_add_part(&list, request->input.caller.credential_lines);
	return (struct scan_keys){hasher_result(&own), hasher_result(&list)};
}

static int64_t settled_ms_of(const struct request *request, const struct search *search)
{
	const struct store_operation *write = &search->found.operation;
	const struct action *action = search->policy.action;
	int64_t settle_ms = action->probe.settle_ms -
			    tap_skipped_ms(request->worker->gate->tap, action, &write->id);
	int64_t left_ms = write->updated_ms + settle_ms - env_wall_ms(request->loop->env);

	return request->loop->now_ms + MIN(left_ms, settle_ms);
}

static void on_found(struct store_command *found)
{
	struct search *search = found->owner;
	struct request *request = search->request;
	struct scan_waiter *waiter = &request->scan_step->waiter;
	struct str target;

	if (found->result != 0 || !prepare(request, search, &target)) {
		search_free(search);
		request->scan->verdict = SCAN_UNAVAILABLE;
		request->scan->seen = STR("");
		flow_wake(request);
		return;
	}
	search->keys = keys_of(request, search);
	/* At the first read, and if the write has been sent again. */
	if (!hash_equal(&search->keys.search, &waiter->keys.search))
		*waiter = (struct scan_waiter){.keys = search->keys,
					       .settled_ms = settled_ms_of(request, search),
					       .limit_ms = waiter->limit_ms};
	search->settled_ms = waiter->settled_ms;
	search->began_ms = request->loop->now_ms;
	search->ask = (struct ask){
		.inquiry = &search->policy.action->probe,
		.policy = &search->policy,
		.target = target,
		.request = found->find.request,
		.token = found->operation.token,
		.operation = &found->operation,
		.new_items = &search->items,
		.mem = &search->mem,
		.account = request->share,
		.owner = search,
		.done = on_scanned,
	};
	request->scan_step->search = search;
	waiter->is_ready = true;
	flow_wake(request);
}

/* The verdict */

static struct str describe(const struct search *search, const struct new_item *item,
			   struct arena *mem)
{
	const struct rule_inquiry *probe = search->ask.inquiry;
	struct str name = probe->call.len ? STR("") : inquiry_last_step(probe->scan.items);
	struct str source = probe->call.len ? probe->call : str_before(probe->get, '?');

	if (!item->id.len || mask_finds_secret(search->policy.action, item->id))
		return item->text;
	return arena_printf(mem, "%.*s (ID %.*s in the list %.*s%sof %.*s)", STR_ARG(item->text),
			    STR_ARG(str_cut(item->id, ID_MAX)), STR_ARG(name), name.len ? " " : "",
			    STR_ARG(source));
}

/* Equal items come first. The caller may not be allowed to read with the gateway's credential. */
static struct str describe_unexplained(const struct search *search, struct arena *mem)
{
	bool may_show = !policy_upstream(&search->policy)->credential.secret.len;
	struct str text = STR("");
	size_t count = 0, shown = 0;

	for (int is_equal = 1; is_equal >= 0; is_equal--) {
		for (const struct new_item *it = search->items.oldest; it; it = it->next) {
			if (!new_item_is_unexplained(it) ||
			    (it->equality == EQUALITY_EQUAL) != is_equal)
				continue;
			count++;
			if (shown == SHOWN_MAX || !(may_show || is_equal))
				continue;
			shown++;
			text = arena_printf(mem, "%.*s %s: %.*s.", STR_ARG(text),
					    it->similar.len ? "Similar"
					    : is_equal	    ? "Equal, but maybe from another write"
							    : "Not equal",
					    STR_ARG(describe(search, it, mem)));
			if (it->similar.len && may_show)
				text = arena_printf(mem, "%.*s %.*s.", STR_ARG(text),
						    STR_ARG(it->similar));
		}
	}
	return count ? arena_printf(mem,
				    "The API has %zu item%s that may be new since that call.%.*s",
				    count, count > 1 ? "s" : "", STR_ARG(text))
		     : text;
}

/* The call's time is given by the upstream's clock, where that clearly differs. */
static struct str describe_change(const struct search *search, struct arena *mem)
{
	const struct instant *changed = &search->items.changed;
	int64_t offset_ms = search->ask.freshness.clock_offset_ms;
	char changed_at[TIME_TEXT_SIZE], called_at[TIME_TEXT_SIZE];

	if (changed->latest_ms - changed->earliest_ms > CHANGE_PRECISION_MS)
		return STR("The item's update time is too coarse to tell.");
	time_format(changed->earliest_ms, changed_at);
	time_format(search->found.operation.sent_ms +
			    (llabs(offset_ms) > SAME_CLOCK_MS ? offset_ms : 0),
		    called_at);
	return arena_printf(mem, "The item last changed at %.19sZ, and that call was at %.19sZ.",
			    changed_at, called_at);
}

/* The reason names settings, which a model cannot change. */
static struct str report_doubt(const struct search *search)
{
	const struct ask *ask = &search->ask;
	struct log_line line;

	log_begin(&line, search->worker->gate->log, LOG_WARNING, "scan_inconclusive");
	log_str(&line, "action", ask->policy->action->name);
	log_text(&line, "why",
		 ask->verdict == INQUIRY_ABSENT
			 ? "The list is cached, or its profile does not call it consistent."
			 : ask->why);
	log_end(&line);
	if (ask->inquiry->scan.reads_item)
		return STR("The item's update time could not be read.");
	return status_class_has(ask->inquiry->found, ask->status)
		       ? STR("The API's list shows no equal item, but may be incomplete.")
		       : STR(SCAN_UNREAD);
}

/* Outside the upstream client's callback, because the search may be its generation's last user. */
static void end_search(struct loop_task *task)
{
	struct search *search = list_entry(task, struct search, end);
	struct request *request = search->request;

	search_free(search);
	if (!request)
		return;
	request->scan_step->search = NULL;
	loop_timer_cancel(&request->pause);
	flow_wake(request);
}

/* A similar item may be another's, so the model judges it only once the write could appear. */
static bool has_had_time(const struct search *search)
{
	const struct store_operation *write = &search->found.operation;

	return env_wall_ms(search->worker->gate->env) - write->updated_ms >=
	       COMMIT_FACTOR * (write->updated_ms - write->sent_ms);
}

static void conclude(struct search *search)
{
	const struct ask *ask = &search->ask;
	struct loop *loop = &search->worker->station.loop;
	bool knows_others = search->list.result == 0 && !search->list.page.has_more;
	bool has_list = status_class_has(ask->inquiry->found, ask->status);
	/* A cached list shows an earlier time. */
	int64_t age_ms = has_list ? MIN(ask->freshness.age_ms, ask->inquiry->settle_ms) : 0;
	struct scan_result result = {.ended_ms = loop->now_ms,
				     .counts_ms = search->settled_ms + age_ms,
				     .retry_after_s = ask->retry_after_s};
	const struct new_item *item;
	struct str seen;

	new_items_account(&search->items, search->others, search->other_count);
	item = new_items_find(&search->items);
	seen = describe_unexplained(search, &search->mem);
	result.verdict = search->began_ms < result.counts_ms ? SCAN_EARLY : SCAN_UNCLEAR;
	/* An item with another value is no sign that the write has landed. */
	if (item && item->similar.len && !item->differs && has_had_time(search))
		result.verdict = SCAN_UNCLEAR;
	if (item && !item->similar.len && (knows_others || item->is_own)) {
		result.verdict = SCAN_FOUND;
		seen = arena_printf(&search->mem,
				    "An equal item was created since that call: %.*s.",
				    STR_ARG(describe(search, item, &search->mem)));
	} else if (!seen.len && seen.at && ask->verdict == INQUIRY_ABSENT &&
		   !scan_may_miss_write(ask->policy->action) &&
		   search->began_ms - ask->freshness.age_ms >= search->settled_ms) {
		result.verdict = SCAN_ABSENT;
		seen = ask->inquiry->scan.reads_item
			       ? STR("The item has not changed since that call.")
			       : STR("The API's list has no new item from that call.");
	} else if (search->items.changed.latest_ms && ask->verdict != INQUIRY_ABSENT) {
		seen = describe_change(search, &search->mem);
	} else if (!seen.len && result.verdict == SCAN_UNCLEAR) {
		seen = report_doubt(search);
	} else if (seen.len && ask->verdict != INQUIRY_ABSENT) {
		seen = arena_printf(&search->mem,
				    "%.*s That is only part of the list, so the write may be "
				    "among the rest.",
				    STR_ARG(seen));
	}
	shared_scan_publish(search->worker->gate->scans, &search->keys, result, seen);
	loop_task_init(&search->end, end_search);
	loop_soon(loop, &search->end);
}
