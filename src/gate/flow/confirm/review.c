/*
 * STEP_CONFIRM reads the writes that may stop a request, and then claims again with its findings.
 *
 * A model can judge evidence, but cannot sleep. So the step waits for each open write, and for a
 * late commit, watching the action's list if it has a scan. Each wait ends at a time that the write
 * fixes, so a client that keeps timing out gets through.
 */
#include "gate/flow/confirm/confirm.h"

#include "core/rules/approval.h"
#include "core/rules/mask.h"
#include "core/rules/tool_call.h"
#include "core/text.h"
#include "gate/flow/confirm/list.h"
#include "gate/flow/declared/enclosing_call.h"
#include "gate/flow/retry/scan.h"
#include "gate/flow/withholding.h"
#include "gate/next/next_action.h"
#include "gate/project/project.h"
#include "store/logic/ledger.h"
#include "store/logic/rules.h"
#include "json/span.h"

#include <sys/param.h>

static_assert((int)CONFIRM_LISTED_MAX <= (int)LIST_WRITES_MAX);

enum { LOOK_PAUSE_MS = 250, DELIVERY_PAUSE_MS = 10, ROUNDS_MAX = 50, TAGS_MAX = 8 };
enum { UUIDS_SIZE_MAX = 16 * 1024, SEARCHED_MAX = 64 * 1024, REQUEST_SIZE_MAX = 64 * 1024 };

/* Writes that share a trip to the store. Each comes with its response, so they are few. */
enum { READS_MAX = 20 };

struct review_step {
	bool is_pausing;
	struct confirm_list *list;
	size_t next;		     /* the writes before it have been reviewed */
	int64_t wait_until_ms;	     /* the request's, for any later wait */
	struct store_command *finds; /* of the writes from `first_read` on; any wait repeats them */
	struct arena find_mem[READS_MAX];
	size_t first_read, read_count, unanswered;
	struct write_scan *scan; /* of the next write; or NULL */
	struct write_scan no_scan;
	enum review_result call; /* of the next tool call, which is listed as its HTTP writes */

	struct arena mem;
	struct listed_write *lines; /* in `mem`, filled from the end; NULL: out of memory */
	size_t first_line;
	struct buf uuids;
};

static enum step read_next(struct request *request);
static bool take_write(struct request *request, enum step *out_step);
static enum step conclude(struct request *request);

static struct store_confirm *facts_of(const struct request *request)
{
	return &request->declared->claim.confirm;
}

static const struct store_command *next_find(const struct review_step *step)
{
	return &step->finds[step->next - step->first_read];
}

enum step confirm_begin(struct request *request)
{
	struct store_confirm *facts = facts_of(request);
	struct confirmation *it = request->confirmation;

	if (facts->result.verdict == CONFIRM_REFUSE)
		return confirm_refuse(request);
	if (!it)
		it = request->confirmation = arena_zalloc(request->mem, sizeof(*it));
	if (!it || ++it->rounds > ROUNDS_MAX || (!it->has_loose_key && !generated_find(request)))
		return request_problem(request, PROBLEM_OVERLOADED, NULL);
	if (!it->has_loose_key) {
		it->has_loose_key = true;
		facts->newest_refusal = facts->result.newest_refusal;
		if (facts->loose_key && facts->newest_refusal > 1)
			return STEP_CLAIM;
	}
	return step_check_is_due(request) ? STEP_CHECK : STEP_CONFIRM;
}

enum step step_confirm_start(struct request *request)
{
	struct confirm_list *list = facts_of(request)->result.list;
	struct review_step *step = request->confirmation->step;

	if (step) { /* after STEP_SCAN */
		step->scan = request->scan;
		step->lines = step->scan ? step->lines : NULL;
		request->scan = NULL;
		return read_next(request);
	}
	if (!list) {
		flow_wake_after(request,
				(int64_t)request->confirmation->rounds * DELIVERY_PAUSE_MS);
		return FLOW_WAITS;
	}
	step = request->confirmation->step = arena_alloc(request->mem, sizeof(*step));
	if (!step)
		return request_problem(request, PROBLEM_OVERLOADED, NULL);
	*step = (struct review_step){
		.list = list, .wait_until_ms = request->wait_until_ms, .first_line = list->count};
	arena_init(&step->mem, INT32_MAX); /* each line is bounded */
	buf_init(&step->uuids, facts_of(request)->uuids.len ? UUIDS_SIZE_MAX : 0);
	generated_add_uuids(request->input.parts.path, &step->uuids);
	step->finds = arena_alloc(&step->mem, MIN(list->count, READS_MAX) * sizeof(*step->finds));
	if (step->finds)
		step->lines = arena_alloc(&step->mem, list->count * sizeof(*step->lines));
	request->confirmation->lists_identical = false;
	confirm_begin_wait(request);
	return read_next(request);
}

static void drop_reads(struct review_step *step)
{
	while (step->read_count)
		arena_fini(&step->find_mem[--step->read_count]);
}

static enum step end_step(struct request *request, enum step next)
{
	struct review_step *step = request->confirmation->step;

	drop_reads(step);
	arena_fini(&step->mem);
	buf_fini(&step->uuids);
	request->wait_until_ms = step->wait_until_ms;
	request->confirmation->step = NULL;
	return next;
}

enum step step_confirm_finish(struct request *request)
{
	const struct review_step *step = request->confirmation->step;
	enum step next;

	if (!step)
		return STEP_CLAIM;
	if (step->is_pausing)
		return read_next(request);
	while (step->lines && step->next < step->first_read + step->read_count) {
		if (next_find(step)->result < 0)
			return end_step(request,
					request_problem(request, PROBLEM_STORE_UNAVAILABLE, NULL));
		if (!take_write(request, &next))
			return next;
	}
	return read_next(request);
}

static void on_found(struct store_command *find)
{
	struct request *request = find->owner;

	if (--request->confirmation->step->unanswered == 0)
		flow_wake(request);
}

static enum step read_next(struct request *request)
{
	struct review_step *step = request->confirmation->step;

	drop_reads(step);
	if (!step->lines)
		return end_step(request, request_problem(request, PROBLEM_OVERLOADED, NULL));
	if (step->next == step->list->count)
		return end_step(request, conclude(request));
	/* A write that is being waited for is read alone. */
	step->read_count = step->is_pausing ? 1 : MIN(step->list->count - step->next, READS_MAX);
	step->unanswered = step->read_count;
	step->first_read = step->next;
	step->is_pausing = false;
	for (size_t i = 0; i < step->read_count; i++) {
		arena_init(&step->find_mem[i], INT32_MAX); /* a stored response is bounded */
		step->finds[i] = gate_find_command(step->list->writes[step->next + i].id,
						   &step->find_mem[i], on_found, request);
		gate_ask(&request->worker->station, &step->finds[i]);
	}
	return FLOW_WAITS;
}

/* Waiting */

bool confirm_awaits(const struct request *request, const struct operation_id *write)
{
	const struct review_step *step = request->confirmation ? request->confirmation->step : NULL;

	return step && step->next < step->list->count &&
	       operation_id_equal(&step->list->writes[step->next].id, write);
}

static int64_t waited_ms(const struct request *request)
{
	return (env_monotonic_us(request->loop->env) - request->input.began_us) / 1000;
}

static bool is_call(const struct request *request)
{
	return request->input.is_tool_call || enclosing_call_decides(request);
}

/* Only mcp.wait limits a tool call here, because `mcp init` lowers max_wait for approvals. */
void confirm_begin_wait(struct request *request)
{
	struct model_wait *wait = &request->declared->wait;

	if (wait->has_begun)
		return;
	wait->has_begun = true;
	wait->send_ms = request->input.wait_ms / 5;
	wait->end_ms = is_call(request)
			       ? request->loop->now_ms + request->input.wait_ms - waited_ms(request)
			       : request->wait_until_ms;
	wait->spare_ms = MAX(wait->end_ms - request->loop->now_ms, 0) / 10;
}

/* How much longer an unknown write can appear. */
static int64_t commit_left_ms(const struct request *request, const struct store_operation *write,
			      const struct write_scan *scan)
{
	const struct settings *settings = request->policy.settings;

	if (scan && scan->verdict != SCAN_UNAVAILABLE)
		return scan->verdict == SCAN_EARLY ? MAX(scan->settles_in_ms, 1) : 0;
	if (write->reason_code == REASON_STOPPED)
		return 0; /* it has had its time since its stop */
	return MIN(COMMIT_FACTOR * (write->updated_ms - write->sent_ms),
		   is_call(request) ? settings->mcp.wait_ms : settings->tokens.max_wait_ms) -
	       MAX(env_wall_ms(request->loop->env) - write->updated_ms, 0);
}

/* The retry table has already waited for the probe of an identical write. */
static bool may_still_end(const struct request *request, const struct store_operation *write,
			  const struct write_scan *scan, bool is_identical)
{
	const struct next_facts facts =
		next_facts_of(request->policy.settings, write, env_wall_ms(request->loop->env));

	if (write->state != STATE_UNKNOWN)
		return record_write_state(write, 0) == WRITE_IN_FLIGHT;
	if (scan && scan->verdict != SCAN_UNAVAILABLE)
		return false; /* the scan has done the waiting */
	return commit_left_ms(request, write, NULL) > 0 ||
	       (!is_identical && record_is_scheduled(write) && next_may_be_decided(&facts));
}

/* Each write */

/* A tool call with a rule and the HTTP write beneath it are one write, so only one is listed. */
static enum review_result review_of(const struct request *request,
				    const struct confirm_write *entry,
				    const struct store_operation *write, bool is_identical)
{
	bool is_own = (is_identical && request->declared->identical == REQUEST_IDENTICAL) ||
		      withholding_is_callers(request, write);

	if (!write_may_happen(record_write_state(write, 0)) ||
	    (entry->is_beneath_call && (!is_own || request->input.is_tool_call)))
		return REVIEW_OMITTED;
	if (is_own)
		return REVIEW_SHOWN;
	return (request->place.has_task && !entry->was_hidden) || is_identical ? REVIEW_HIDDEN
									       : REVIEW_OMITTED;
}

static void add_line(struct request *request, const struct confirm_write *entry, bool is_identical)
{
	struct review_step *step = request->confirmation->step;
	const struct store_operation *write = &next_find(step)->operation;
	const struct str texts[] = {write->path, write->reference, write->summary,
				    str_cut(write->answer.body, SEARCHED_MAX)};
	struct listed_write *line = &step->lines[--step->first_line];

	if (!listed_write_read(request->policy.settings, write, entry->review != REVIEW_HIDDEN,
			       write->state == STATE_UNKNOWN ? step->scan : NULL, &step->mem,
			       line)) {
		step->lines = NULL;
		return;
	}
	line->is_identical = is_identical && entry->review == REVIEW_SHOWN;
	for (size_t i = 0; line->is_own && i < sizeof(texts) / sizeof(texts[0]); i++)
		generated_add_uuids(texts[i], &step->uuids);
	if (is_identical && !line->is_absent) {
		request->confirmation->lists_identical = true;
		request->confirmation->identical_scan = step->scan;
	}
}

static void finish_write(struct request *request, struct confirm_write *entry, bool is_identical)
{
	struct review_step *step = request->confirmation->step;
	const struct store_operation *write = &next_find(step)->operation;

	if (entry->review == REVIEW_SHOWN && write->state == STATE_UNKNOWN && step->scan &&
	    step->scan->verdict == SCAN_ABSENT && !record_is_unconfirmed(write))
		entry->review = REVIEW_ABSENT;
	if (entry->review != REVIEW_OMITTED)
		add_line(request, entry, is_identical);
	if (entry->is_beneath_call && request->input.calls && entry->review != REVIEW_OMITTED &&
	    step->call != REVIEW_SHOWN)
		step->call = entry->review == REVIEW_ABSENT ? REVIEW_OMITTED : REVIEW_SHOWN;
	step->next++;
	step->scan = NULL;
}

/* False: it is listed as it is. */
static bool awaits_write(struct request *request, const struct store_operation *write,
			 bool is_identical, enum step *out_step)
{
	struct review_step *step = request->confirmation->step;
	const struct model_wait *wait = &request->declared->wait;
	const struct action *action = operation_action(request->policy.settings, write);
	bool is_unknown = write->state == STATE_UNKNOWN;
	int64_t left_ms;
	bool waits;

	/* A list would be lost on a client that times out just as the wait ends. */
	request->wait_until_ms = wait->end_ms - (is_identical ? 0 : wait->spare_ms);
	left_ms = request->wait_until_ms - request->loop->now_ms;
	waits = may_still_end(request, write, step->scan, is_identical) && left_ms > 0 &&
		!request_has_left(request) && !atomic_load(&request->worker->gate->is_draining);
	/* A list that may hide the write is read only once that has had its time. */
	if (is_unknown && !step->scan &&
	    !(waits && is_identical && action && scan_may_miss_write(action))) {
		request->has_waited = true;
		*out_step = scan_write(request, &write->id);
		return true;
	}
	if (waits) {
		request->has_waited = true;
		step->is_pausing = true;
		flow_wake_after(request, MIN(MIN(LOOK_PAUSE_MS, left_ms),
					     is_unknown && is_identical
						     ? MAX(commit_left_ms(request, write, NULL), 1)
						     : left_ms));
		*out_step = FLOW_WAITS;
		return true;
	}
	left_ms = is_identical && is_unknown ? commit_left_ms(request, write, step->scan) : 0;
	if (left_ms <= (step->scan && step->scan->verdict == SCAN_EARLY ? 0 : wait->spare_ms))
		return false; /* the rest is not worth another call */
	*out_step = end_step(request, confirm_postpone(request, left_ms));
	return true;
}

/* False: the write is not done with, and the request goes on at *out_step. */
static bool take_write(struct request *request, enum step *out_step)
{
	struct review_step *step = request->confirmation->step;
	const struct store_operation *write = &next_find(step)->operation;
	struct confirm_write *entry = &step->list->writes[step->next];
	bool is_identical = entry->stops && id_op(&entry->id) == facts_of(request)->identical;

	entry->review = next_find(step)->result == 0
				? review_of(request, entry, write, is_identical)
				: REVIEW_OMITTED;
	if (step->call && str_equal(write->method, STR(TOOL_CALL_METHOD))) {
		entry->review = step->call;
		step->call = REVIEW_NONE;
		step->next++;
		return true;
	}
	if (entry->review == REVIEW_HIDDEN && is_identical &&
	    retry_may_see_write(request->declared->identical)) {
		step->scan = &step->no_scan; /* a scan would use headers that this request lacks */
		if (awaits_write(request, write, true, out_step))
			return false;
	}
	if (entry->review == REVIEW_SHOWN &&
	    (entry->stops || entry->is_beneath_call || write->state == STATE_UNKNOWN) &&
	    awaits_write(request, write, is_identical, out_step))
		return false;
	if (step->list->replays && !facts_of(request)->has_tried_replay) {
		/* If the next claim does not replay it, a refusal needs the whole list. */
		facts_of(request)->has_tried_replay = true;
		if (entry->review == REVIEW_SHOWN && record_is_done(write))
			request->declared->claim.awaited = entry->id;
		*out_step = end_step(request, STEP_CLAIM);
		return false;
	}
	finish_write(request, entry, is_identical);
	return true;
}

/* The findings */

static struct str name_of(const struct settings *settings, int64_t action)
{
	for (size_t i = 0; i < settings->action_count; i++) {
		if (task_digest(settings->actions[i].name, STR("")) == action)
			return settings->actions[i].name;
	}
	return STR("other actions");
}

/* A model cannot compute a tag, so it needs those of its own request to compare with the list's. */
static struct str add_own_tags(const struct request *request, struct str list)
{
	const struct str start = STR("[" APPROVAL_MASK);
	struct str values = SPAN_AT(request->command.operation.summary, "values"), tags = STR("");

	for (size_t at, count = 0; count < TAGS_MAX && str_contains(list, start) &&
				   (at = str_index(values, start)) < values.len;
	     values = str_from_index(values, at + 1)) {
		struct str before = str_cut(values, at);

		/* Those of shortened or omitted values change with any rewording. */
		if (str_ends_with(before, STR(MASK_CUT)) ||
		    str_ends_with(before, STR("(more)\":\"")))
			continue;
		tags = arena_printf(request->mem, "%.*s%s%.*s", STR_ARG(tags), count++ ? ", " : "",
				    STR_ARG(str_cut(str_from_index(values, at), MASK_TAG_BYTES)));
	}
	if (!tags.len)
		return list;
	return arena_printf(
		request->mem,
		"%.*s\nEqual masked values have equal tags. This call's are, in order: %.*s.",
		STR_ARG(list), STR_ARG(tags));
}

static struct str word_list(const struct request *request)
{
	const struct confirmation *it = request->confirmation;
	const struct confirm_list *list = it->step->list;
	struct unlisted_writes unlisted[CONFIRM_ACTIONS_MAX];
	const struct write_list words = {confirm_heading(list, it->lists_identical),
					 it->step->lines + it->step->first_line,
					 list->count - it->step->first_line,
					 unlisted,
					 list->unlisted_count,
					 request->policy.action->name};

	for (size_t i = 0; i < list->unlisted_count; i++)
		unlisted[i] = (struct unlisted_writes){
			name_of(request->policy.settings, list->unlisted[i].action),
			list->unlisted[i].count};
	return add_own_tags(request, write_list_text(&words, request->mem));
}

static struct str describe_request(const struct request *request)
{
	const struct store_operation *write = &request->command.operation;
	struct masked_path room;
	struct json_writer json;
	struct buf out;

	json_begin_object(&json, &out, REQUEST_SIZE_MAX);
	json_put_text(&json, "action", write->action);
	json_put_text(&json, "method", write->method);
	json_put_text(&json, "path",
		      mask_path(request->policy.action, write->path, STR(PATH_MASK), &room));
	if (write->summary.len) {
		json_name(&json, "summary");
		json_raw(&json, write->summary);
	}
	json_close_object(&json);
	return text_take(&out, request->mem);
}

static enum step conclude(struct request *request)
{
	struct confirmation *it = request->confirmation;
	struct confirm_list *list = it->step->list;

	it->list = word_list(request);
	it->lists_one = list->count - it->step->first_line == 1;
	list->uuids = arena_str(request->mem, buf_str(&it->step->uuids));
	list->request = describe_request(request);
	if (!it->list.at || !list->uuids.at || !list->request.at)
		return request_problem(request, PROBLEM_OVERLOADED, NULL);
	facts_of(request)->reviewed = list;
	/* With no time left for the send, a tool's result would take a further call. */
	request->input.wait_ms =
		MAX(request->input.wait_ms, waited_ms(request) + request->declared->wait.send_ms);
	return STEP_CLAIM;
}
