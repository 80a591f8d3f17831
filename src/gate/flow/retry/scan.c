/*
 * Scan: look for an unknown write among the new items of its list (see scan.h).
 *
 * Each search reads the write, then the list, then the action's other writes. In that order, every
 * write that made a listed item is already stored.
 */
#include "gate/flow/retry/scan.h"

#include "core/rules/mask.h"
#include "core/rules/template.h"
#include "gate/background/late_probe.h"
#include "gate/project.h"
#include "gate/tap.h"
#include "store/logic/ledger.h"

#include <sys/param.h>

enum { SCAN_MEMORY = 8 * ASK_PAGE_MAX, OTHER_PAGES_MAX = 10, SHOWN_MAX = 3, ID_MAX = 80 };
enum { PAUSE_FIRST_MS = 1000, PAUSE_MAX_MS = 10 * 1000, TICK_MS = 250 };

/* One search. */
struct search {
	struct store_command found, list;
	struct policy policy;
	struct ask ask;
	struct new_items items;
	struct other_write others[OTHER_PAGES_MAX * STORE_LIST_MAX];
	size_t other_count, pages;
};

/* Times are monotonic. */
struct scan_step {
	struct arena mem;
	struct search *search; /* in `mem`; NULL between two */
	int64_t began_ms, next_ms, pause_ms;
	int64_t settled_ms;
	struct str seen;
};

static void on_found(struct store_command *found);
static void conclude(struct request *request);

enum step scan_write(struct request *request, const struct operation_id *write, enum step next)
{
	request->scan = arena_alloc(request->mem, sizeof(*request->scan));
	if (!request->scan)
		return next;
	*request->scan = (struct write_scan){.write = *write, .next = next};
	return STEP_SCAN;
}

static enum step begin_search(struct request *request)
{
	struct scan_step *step = request->scan_step;

	request->scan->verdict = SCAN_UNAVAILABLE;
	request->scan->seen = STR("");
	arena_init(&step->mem, SCAN_MEMORY);
	memory_track(&request->worker->gate->memory, &step->mem, request->share);
	step->began_ms = request->loop->now_ms;
	step->search = arena_zalloc(&step->mem, sizeof(*step->search));
	if (!step->search) {
		flow_wake_soon(request);
		return FLOW_WAITS;
	}
	step->search->found = (struct store_command){.kind = STORE_FIND,
						     .mem = &step->mem,
						     .done = on_found,
						     .owner = request,
						     .find.by_id = true,
						     .operation.id = request->scan->write};
	gate_ask(&request->worker->station, &step->search->found);
	return FLOW_WAITS;
}

enum step step_scan_start(struct request *request)
{
	request->scan->verdict = SCAN_UNAVAILABLE;
	request->scan_step = arena_zalloc(request->mem, sizeof(*request->scan_step));
	return request->scan_step ? begin_search(request) : request->scan->next;
}

enum step step_scan_finish(struct request *request)
{
	struct scan_step *step = request->scan_step;
	int64_t now_ms = request->loop->now_ms, until_ms = request->wait_until_ms;
	bool has_searched = step->search != NULL;

	if (step->search)
		ask_fini(&step->search->ask);
	step->search = NULL;
	arena_fini(&step->mem);
	request->scan->settles_in_ms = MAX(step->settled_ms - now_ms, 0);
	if (request->scan->verdict != SCAN_EARLY || request_has_left(request) ||
	    atomic_load(&request->worker->gate->is_draining) ||
	    (has_searched && now_ms >= until_ms &&
	     (step->settled_ms > until_ms || step->began_ms >= step->settled_ms)))
		return request->scan->next;
	if (now_ms >= MIN(step->next_ms, until_ms))
		return begin_search(request);
	flow_wake_after(request, MIN(MIN(step->next_ms, until_ms) - now_ms, TICK_MS));
	return FLOW_WAITS;
}

/* The other writes */

static bool has_segment(struct str path, struct str name)
{
	struct str segment;

	while (str_split(&path, '/', &segment)) {
		if (str_equal(str_cut(segment, str_find(segment, '.')), name))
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
	if (operation_id_equal(&other->id, &write->id) ||
	    !str_equal(other->upstream, write->upstream) || !other->sent_ms ||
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

static void list_others(struct request *request, int64_t from_ms, struct operation_id before)
{
	struct search *search = request->scan_step->search;

	search->list = (struct store_command){
		.kind = STORE_LIST,
		.mem = search->ask.mem,
		.done = on_listed,
		.owner = request,
		.page = {.before = before, .limit = STORE_LIST_MAX},
		.list = {.filter_action = search->found.operation.action,
			 .filter_from_ms = from_ms},
	};
	gate_ask(&request->worker->station, &search->list);
}

static void on_listed(struct store_command *list)
{
	struct request *request = list->owner;
	struct search *search = request->scan_step->search;

	for (size_t i = 0; list->result == 0 && i < list->list.found_count; i++)
		add_other(search, &list->list.found[i]);
	if (list->result == 0 && list->page.has_more && ++search->pages < OTHER_PAGES_MAX)
		list_others(request, list->list.filter_from_ms, list->page.next_before);
	else
		conclude(request);
}

static void on_scanned(struct ask *ask)
{
	struct request *request = ask->owner;
	const struct new_item *item = ask->new_items->oldest;
	int64_t from_ms;

	while (item && !item->may_be_new)
		item = item->next;
	if (!item) {
		conclude(request);
		return;
	}
	from_ms = MIN(item->created.earliest_ms, ask->operation->sent_ms);
	list_others(request, MAX(from_ms - ask->inquiry->scan.margin_ms, 0),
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
	if (!str_equal(write->upstream, policy_stored_upstream(&search->policy, found->mem)) ||
	    !late_probe_read_scan(&search->policy, found, &question))
		return false;
	/* The stored credential may have expired. No other upstream may see the present one. */
	if (action->upstream == request->policy.upstream &&
	    ledger_merge_credentials(*headers, request->input.caller.credential_lines, true,
				     found->mem, headers) < 0)
		return false;
	return template_finish(question, &write->id, found->mem, out_target) == 0;
}

static void on_found(struct store_command *found)
{
	struct request *request = found->owner;
	struct scan_step *step = request->scan_step;
	struct search *search = step->search;
	int64_t settle_ms, left_ms;
	struct str target;

	if (found->result != 0 || !prepare(request, search, &target)) {
		flow_wake(request);
		return;
	}
	settle_ms = search->policy.action->probe.settle_ms -
		    tap_skipped_ms(request->worker->gate->tap, search->policy.action,
				   &found->operation.id);
	left_ms = found->operation.updated_ms + settle_ms - env_wall_ms(request->loop->env);
	if (!step->pause_ms)
		step->settled_ms = request->loop->now_ms + MIN(left_ms, settle_ms);
	step->began_ms = request->loop->now_ms;
	search->ask = (struct ask){
		.inquiry = &search->policy.action->probe,
		.policy = &search->policy,
		.target = target,
		.request = found->find.request,
		.token = found->operation.token,
		.operation = &found->operation,
		.new_items = &search->items,
		.mem = &step->mem,
		.account = request->share,
		.owner = request,
		.done = on_scanned,
	};
	ask_start(request->generation, &search->ask);
}

/* The verdict */

static struct str describe(const struct search *search, const struct new_item *item,
			   struct arena *mem)
{
	const struct rule_inquiry *probe = search->ask.inquiry;
	struct str name = probe->call.len ? STR("") : inquiry_last_step(probe->scan.items);
	struct str source =
		probe->call.len ? probe->call : str_cut(probe->get, str_find(probe->get, '?'));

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
					    is_equal ? "Equal, but maybe from another write"
						     : "Not equal",
					    STR_ARG(describe(search, it, mem)));
		}
	}
	return count ? arena_printf(mem,
				    "The API has %zu item%s that may be new since that call.%.*s",
				    count, count > 1 ? "s" : "", STR_ARG(text))
		     : text;
}

/* The reason names settings, which a model cannot change. */
static struct str report_doubt(const struct request *request, const struct ask *ask)
{
	struct log_line line;

	log_begin(&line, request->worker->gate->log, LOG_WARNING, "scan_inconclusive");
	log_str(&line, "action", ask->policy->action->name);
	log_text(&line, "why",
		 ask->verdict == INQUIRY_ABSENT
			 ? "The list is cached, or its profile does not call it consistent."
			 : ask->why);
	log_end(&line);
	return status_class_has(ask->inquiry->found, ask->status)
		       ? STR("The API's list shows no equal item, but may be incomplete.")
		       : STR("The API's list could not be read.");
}

static void conclude(struct request *request)
{
	struct scan_step *step = request->scan_step;
	struct search *search = step->search;
	const struct ask *ask = &search->ask;
	struct write_scan *scan = request->scan;
	bool knows_others = search->list.result == 0 && !search->list.page.has_more;
	bool has_list = status_class_has(ask->inquiry->found, ask->status);
	/* A cached list shows an earlier time. */
	int64_t counts_ms = step->settled_ms +
			    (has_list ? MIN(ask->freshness.age_ms, ask->inquiry->settle_ms) : 0);
	const struct new_item *item;
	struct str seen;

	new_items_account(&search->items, search->others, search->other_count);
	item = new_items_find(&search->items);
	seen = describe_unexplained(search, &step->mem);
	scan->verdict = step->began_ms < counts_ms ? SCAN_EARLY : SCAN_UNCLEAR;
	if (item && (knows_others || item->is_own)) {
		scan->verdict = SCAN_FOUND;
		seen = arena_printf(&step->mem, "An equal item was created since that call: %.*s.",
				    STR_ARG(describe(search, item, &step->mem)));
	} else if (!seen.len && seen.at && ask->verdict == INQUIRY_ABSENT &&
		   !scan_may_miss_write(ask->policy->action) &&
		   step->began_ms - ask->freshness.age_ms >= step->settled_ms) {
		scan->verdict = SCAN_ABSENT;
		seen = STR("The API's list has no new item from that call.");
	} else if (!seen.len && scan->verdict == SCAN_UNCLEAR) {
		seen = report_doubt(request, ask);
	} else if (seen.len && ask->verdict != INQUIRY_ABSENT) {
		seen = arena_printf(&step->mem,
				    "%.*s That is only part of the list, so the write may be "
				    "among the rest.",
				    STR_ARG(seen));
	}
	/* Each search would add to the request's memory. */
	if (!str_equal(seen, step->seen))
		step->seen = arena_str(request->mem, seen);
	scan->seen = step->seen.at ? step->seen : STR("");
	step->pause_ms = step->pause_ms ? MIN(2 * step->pause_ms, PAUSE_MAX_MS) : PAUSE_FIRST_MS;
	step->next_ms =
		MIN(request->loop->now_ms + MAX(step->pause_ms, ask->retry_after_s * 1000LL),
		    counts_ms);
	flow_wake(request);
}
