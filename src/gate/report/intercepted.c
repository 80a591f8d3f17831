/* Follows a run's write through the flow, and keeps the run's report (see intercepted.h). */
#include "gate/report/intercepted.h"

#include "core/path.h"
#include "core/path_mask.h"
#include "core/rules/mask.h"
#include "core/text.h"
#include "core/version_1/sign_in.h"
#include "gate/caller/random_key.h"
#include "gate/flow/secret_path.h"
#include "gate/flow/version_1/task.h"
#include "gate/flow/version_1/task_scan.h"
#include "gate/headers.h"
#include "gate/operations.h"
#include "gate/profile_key.h"
#include "gate/report/coverage.h"
#include "gate/report/declared_report.h"
#include "gate/report/open_writes.h"
#include "gate/report/rejection.h"
#include "gate/report/unreachable.h"
#include "gate/report/version_1/keyless_report.h"
#include "gate/report/version_1/replay_report.h"
#include "gate/upstream/version_1/edits.h"
#include "gate/version_1/call_trace.h"
#include "gate/version_1/recent_writes.h"
#include "gate/version_1/request_key.h"
#include "gate/version_1/request_kind.h"
#include "gate/version_1/task_exception.h"
#include "net/receipt.h"

/* In the request's memory. */
struct intercepted {
	struct sending_write sending;
	const struct interception *interception;
	struct traced_write traced;

	/* see describe() */
	struct report_item item;
	struct recent_write write; /* its digest is that of method, host and path */
	bool is_idempotent;

	enum report_kind duplicate; /* what it is if it takes effect */
	bool has_new_credential;    /* and otherwise repeats an earlier write */
	bool has_begun, has_result;
	bool was_unsent;      /* the report listed an earlier attempt as never sent */
	bool awaits_delivery; /* its write happened, and no earlier client has the result */
	bool has_receipt, is_missed;
};

static bool is_version_1(const struct request *request)
{
	return !settings_is_version_2(request->policy.settings);
}

void intercepted_begin(struct request *request)
{
	const struct interception *interception = interception_of(request->owner);
	struct intercepted *own;

	if (!interception)
		return;
	request->input.run = interception->run;
	request->input.client = interception->client;
	if (is_version_1(request)) {
		request->input.tasks[TASK_OF_RUN] = interception->task_run;
		request->input.tasks[TASK_OF_RUN].is_exact |=
			interception->task_run.run && request_kind_is_exact(request);
		if (interception->task.len)
			request->input.task = interception->task;
	}
	own = arena_zalloc(request->mem, sizeof(*own));
	if (!own) {
		request_problem(request, PROBLEM_OVERLOADED, MEMORY_EXHAUSTED);
		return;
	}
	list_init(&own->sending.link);
	own->sending.exchange = request->owner;
	own->sending.write = &own->write;
	own->interception = interception;
	request->input.intercepted = own;
	if (is_version_1(request))
		traced_write_begin(&own->traced, request);
	coverage_use_action(interception->coverage, request->policy.action);
	atomic_fetch_add(&interception->counters->writes, 1);
}

/* Describing a request */

/* An action's route is relative to the upstream's base path. */
void intercepted_describe_place(struct exchange *exchange, const struct action *action,
				struct report_place *out)
{
	const struct http_request *http = &exchange->request;
	struct str path = str_of(exchange->full_target.at, str_find(exchange->full_target, '?'));
	struct masked_path room;
	struct str routed = mask_route(action, http->parts.path, STR(PATH_MASK), &room);
	struct fingerprint_error unused;

	if (routed.at != http->parts.path.at && path.len >= http->parts.path.len)
		path = arena_printf(&exchange->mem, "%.*s%.*s",
				    STR_ARG(str_cut(path, path.len - http->parts.path.len)),
				    STR_ARG(routed));
	else
		(void)path_normalise_unrouted(path, &exchange->mem, &path, &unused);
	report_place_set_path(out, path_mask(path.at ? path : STR(MASK_CUT), &room));
	snprintf(out->method, sizeof(out->method), "%.*s", STR_ARG(http->method));
	interception_write_host(interception_of(exchange), out);
	intercepted_name_operation(exchange, exchange->body_text, out);
}

/* Version 1 reads JSON under any media type, a URL-encoded form, or else the query. */
static bool lacks_fields(const struct http_request *http, struct str body)
{
	struct str type = headers_value(http, STR("Content-Type"));

	body = str_trim(body);
	if (!body.len && http->framing != HTTP_CHUNKED && !http->length)
		return !http->parts.query.len;
	return str_starts_with(body, STR("<")) ||
	       (type.len && !str_span(body, "{[") && !text_contains_nocase(type, STR("json")) &&
		!text_contains_nocase(type, STR("urlencoded")) &&
		!text_contains_nocase(type, STR("graphql")));
}

/* Most bodies name none, and are not parsed for it. */
void intercepted_name_operation(const struct exchange *exchange, struct str body,
				struct report_place *place)
{
	const struct generation *generation = interception_generation(interception_of(exchange));
	struct operation_names names = exchange->operations;
	struct arena mem;

	report_place_set_lacks_fields(place, lacks_fields(&exchange->request, body));
	if (!generation || !str_equal(exchange->request.method, STR("POST")))
		return;
	if (!operations_are_mentioned(body))
		body = STR("");
	arena_init(&mem, generation->settings->limits.request_memory);
	if (!names.kind)
		names = operations_read(generation->settings, exchange->upstream,
					&exchange->request, body, &mem)
				.operations;
	if (names.kind)
		report_place_set_operation(place, names.kind == OPERATIONS_ONE
							  ? names.text
							  : STR(REPORT_ANY_OPERATION));
	arena_fini(&mem);
}

/* It has no action, but its path may resemble one whose parameters are secret. */
void intercepted_reject(struct exchange *exchange, const struct problem_facts *problem)
{
	const struct interception *interception = interception_of(exchange);
	const struct http_request *http = &exchange->request;
	struct report_place place = {0};

	if (!interception || !interception_generation(interception) ||
	    (request_method_is_safe(http->method) && !exchange->named &&
	     problem->problem != PROBLEM_UNDECLARED && !reads_has_override(http, &exchange->mem)))
		return;
	intercepted_describe_place(
		exchange,
		secret_path_action(interception_generation(interception)->settings,
				   http->parts.path),
		&place);
	rejection_report(problem, &place, interception->report);
}

/* Without a key, it stays the same under a new signature. */
static int64_t content_digest(const struct request *request)
{
	const struct store_digests *digests = request->input.repeat.digests;
	const struct hash *hash =
		digests && digests->count ? &digests->of_request[0].hash : &request->fingerprint;
	int64_t digest;

	memcpy(&digest, hash->bytes, sizeof(digest));
	return digest | 1;
}

static void describe(struct request *request)
{
	struct intercepted *own = request->input.intercepted;
	const struct action *action = request->policy.action;

	own->item.id = own->write.id = request->result.id;
	if (own->write.digest || (own->item.content && !is_version_1(request)))
		return;
	intercepted_describe_place(request->owner, action, &own->item.place);
	own->item.content = content_digest(request);
	if (!is_version_1(request))
		return;
	task_report_name_run(request, STR(""), &own->item);
	own->write.run = hash_to_int(own->interception->run);
	own->write.digest = request->input.route;
	own->is_idempotent = request_kind_of(request) == REPEAT_IDEMPOTENT;
	own->item.route = own->is_idempotent ? 0 : own->write.digest;
}

static void add(const struct request *request, enum report_kind kind)
{
	const struct intercepted *own = request->input.intercepted;
	struct report_item item = own->item;

	item.kind = kind;
	open_write_mark(request, &item);
	run_report_add(own->interception->report, &item);
}

static void remember(const struct request *request, struct recent_ring *ring,
		     struct recent_write write)
{
	write.until_ms = time_add(env_wall_ms(request->loop->env),
				  request->policy.settings->repeat_window_ms);
	recent_add(ring, &write);
}

/* Duplicates */

/* The store matches only the newest identical write, which may have been a repeat that failed. */
static void recall_failed_repeat(struct request *request)
{
	const struct intercepted *own = request->input.intercepted;
	const struct recent_write like = {.digest = own->item.content, .run = own->write.run};
	const struct recent_write *failed = recent_find(&own->interception->recent->failed, &like,
							env_wall_ms(request->loop->env));

	if (failed && !request->repeat.again)
		request->repeat.again = (enum repeat_again)failed->note;
}

/* No --guard stops such a request, and the store does not match it by content. */
static bool has_own_key(const struct request *request)
{
	return !request->input.keyless || (request->input.repeat.match == MATCH_UNTRACKED &&
					   !request->input.repeat.matches_new_key);
}

static struct recent_write keyed_write(const struct request *request)
{
	const struct intercepted *own = request->input.intercepted;
	struct recent_write write = own->write;

	write.digest = (write.digest ^ own->item.content ^ request->input.caller.tenant) | 1;
	return write;
}

enum report_kind intercepted_repeat_kind(enum repeat_again again)
{
	static const enum report_kind kinds[] = {[AGAIN_VARIANT] = REPORT_VARIANT,
						 [AGAIN_LATE] = REPORT_LATE,
						 [AGAIN_CONFIRMED] = REPORT_CONFIRMED,
						 [AGAIN_IDENTICAL] = REPORT_REPEATED,
						 [AGAIN_DELETED] = REPORT_TASK_DELETED,
						 [AGAIN_OTHER_CREDENTIAL] = REPORT_TASK_CREDENTIAL,
						 [AGAIN_OTHER_KEY] = REPORT_REKEYED,
						 [AGAIN_SIGN_IN] = REPORT_TASK_SIGN_IN,
						 [AGAIN_FAILURE] = REPORT_TASK_FAILURE};

	return kinds[again];
}

static enum report_kind duplicate_kind(const struct request *request)
{
	const struct intercepted *own = request->input.intercepted;
	const struct recent_write keyed = keyed_write(request);
	const struct store_task *task = request->input.repeat.task;
	struct operation_id lost;
	int64_t now_ms = env_wall_ms(request->loop->env);

	if (request->named) /* its key was free, so it is no duplicate */
		return REPORT_NONE;
	if (task && task->is_final_edit &&
	    (request->repeat.again == AGAIN_CONFIRMED || request->repeat.again >= AGAIN_DELETED))
		return intercepted_repeat_kind(request->repeat.again);
	if (own->is_idempotent || profile_key_is_shared(&request->command.operation))
		return REPORT_NONE;
	if (request->repeat.observed.withheld)
		return request->repeat.facts.task.obstacle == TASK_DIFFERS
			       ? REPORT_OBSERVED_REWORDED
			       : REPORT_OBSERVED;
	if (request->scan && request->scan->is_rewritten)
		return REPORT_TASK_REWRITTEN;
	if (request->repeat.again)
		return intercepted_repeat_kind(request->repeat.again);
	if (request->repeat.of_key.reason == REASON_SAME_USER)
		return REPORT_NEW_CREDENTIAL;
	if (recent_find_lost(own->interception->recent, &own->write, now_ms, 1, &lost))
		return has_own_key(request) ? REPORT_NEW_KEY : REPORT_SIMILAR;
	return has_own_key(request) &&
			       recent_find(&own->interception->recent->keyed, &keyed, now_ms)
		       ? REPORT_REKEYED
		       : REPORT_NONE;
}

/* The store does not compare such a write with earlier ones, so its duplicates are found here. */
static void remember_keyed(const struct request *request)
{
	const struct intercepted *own = request->input.intercepted;
	struct recent_ring *ring = &own->interception->recent->keyed;
	const struct recent_write write = keyed_write(request);
	const struct recent_write *earlier =
		own->duplicate ? recent_find(ring, &write, env_wall_ms(request->loop->env)) : NULL;

	if (earlier)
		store_link(request->worker->gate->store, &write.id, &earlier->id, false);
	remember(request, ring, write);
}

/* The marks that only a run can set, because all its credentials are one user's. */
static void mark(const struct request *request)
{
	struct intercepted *own = request->input.intercepted;
	struct store *store = request->worker->gate->store;
	const struct store_claim *claim = &request->command.claim;
	struct operation_id none = {0}, other = request->repeat.other_account;

	if (own->is_idempotent && (request->input.repeat.match <= MATCH_KEY || request->is_maker))
		store_mark_idempotent(store, &own->item.id);
	if (own->is_idempotent || profile_key_is_shared(&request->command.operation))
		return;
	if (request->repeat.of_key.reason == REASON_SAME_USER)
		other = claim->one_user.other;
	else if (operation_id_equal(&other, &none))
		other = claim->earlier.other_account;
	if (operation_id_equal(&other, &none))
		return;
	store_link(store, &own->item.id, &other, true);
	own->has_new_credential = true;
	if (own->duplicate == REPORT_LATE && operation_id_equal(&claim->earlier.passed, &none) &&
	    operation_id_equal(&request->repeat.again_of, &none))
		own->duplicate = REPORT_VARIANT; /* no longer window would have stopped it */
}

static void begin_write(struct request *request)
{
	struct intercepted *own = request->input.intercepted;

	describe(request);
	own->has_begun = true;
	coverage_add_route(own->interception->coverage, &own->item.place);
	own->was_unsent = run_report_remove_unsent(own->interception->report, &own->item, false);
	if (!is_version_1(request)) {
		if (request->is_claimed)
			add(request, REPORT_IN_FLIGHT);
		return;
	}
	if (!has_own_key(request))
		run_report_remove_unsent(own->interception->report, &own->item, true);
	if (request->repeat.again == AGAIN_CONFIRMED)
		intercepted_retract_hold(request, &own->item.place, own->interception->report);
	traced_write_claim(&own->traced);
	recall_failed_repeat(request);
	own->duplicate = duplicate_kind(request);
	if (has_own_key(request))
		remember_keyed(request);
	mark(request);
	if (!request->is_claimed)
		return;
	/* The store has prefixed the key, so the outcome must be recorded as the store has it. */
	request->did_pick_up |= !str_equal(request->command.operation.token, request->token);
	list_append(&own->interception->recent->sending, &own->sending.link);
	add(request, REPORT_IN_FLIGHT);
}

/* For report_item.once_ms, which must be even. A replayed token may have expired. */
static int64_t suggested_once_ms(const struct request *request)
{
	const struct request_input *input = &request->input;

	if (sign_in_is_name(report_place_operation(&input->intercepted->item.place)) ||
	    sign_in_is_request(input->parts.path, input->parts.query, input->body, request->mem))
		return 0;
	return request->policy.retention_ms & ~INT64_C(1);
}

/* A pattern also stops a repeat with a new signature, which a guarded action lets through. */
static void add_duplicate(const struct request *request)
{
	const struct intercepted *own = request->input.intercepted;
	const struct store_task *task = request->input.repeat.task;
	struct report_item item = own->item;

	item.kind = own->duplicate;
	if (item.kind == REPORT_VARIANT && task && task->is_key_in_other_header &&
	    !task->is_key_random)
		item.kind = REPORT_REKEYED;
	if (request_kind_matches_guard(request) ||
	    (request_kind_of(request) == REPEAT_GUARDED && !request->repeat.facts.is_renewed))
		item.detail = DETAIL_GUARDED;
	if (request_kind_pattern(request->owner) == PATTERN_REPEATABLE)
		item.detail = DETAIL_NEEDS_FIELD;
	if (item.kind == REPORT_VARIANT)
		item.detail = own->has_new_credential ? DETAIL_NEEDS_TASK : DETAIL_GUARDED;
	if (item.kind == REPORT_VARIANT && own->interception->task_run.run)
		item.detail = DETAIL_IN_TASK;
	if (!request_kind_matches_once(request) && !request->rules.has_unique &&
	    (item.kind != REPORT_REKEYED ||
	     key_is_uuid(request_key_unscoped(request, request->token))))
		item.once_ms = suggested_once_ms(request);
	if (request->policy.is_named && !request->repeat.observed.withheld &&
	    item.kind != REPORT_CONFIRMED && item.kind != REPORT_TASK_FAILURE)
		item.detail = DETAIL_NAMED;
	run_report_add(own->interception->report, &item);
}

static void report_duplicate(const struct request *request)
{
	struct intercepted *own = request->input.intercepted;
	bool is_matched = own->duplicate != REPORT_SIMILAR && own->duplicate != REPORT_NEW_KEY;

	if (task_exception_runs_again(request))
		return;
	if (request->result.state == STATE_AWAITING_APPROVAL) {
		add(request, REPORT_REPEAT_UNAPPROVED);
	} else if (keyless_may_take_effect(request)) {
		add_duplicate(request);
		if (!request->repeat.observed.withheld && is_matched)
			atomic_fetch_add(&own->interception->report->repeats, 1);
	} else if (is_matched && request->repeat.again) {
		struct recent_write failed = own->write;

		failed.digest = own->item.content;
		failed.note = (int)request->repeat.again;
		remember(request, &own->interception->recent->failed, failed);
	}
}

/* Results */

static void lose(const struct request *request, enum report_kind kind)
{
	struct intercepted *own = request->input.intercepted;

	add(request, kind);
	if (!own->is_idempotent && is_version_1(request))
		remember(request, &own->interception->recent->lost, own->write);
}

static enum report_kind settle(const struct request *request)
{
	const struct intercepted *own = request->input.intercepted;

	if (is_version_1(request))
		recent_remove(&own->interception->recent->lost, &own->item.id);
	return run_report_settle(own->interception->report, &own->item.id);
}

/* A client may stop reading a stream wherever it likes. */
static void report_delivery(const struct request *request, bool is_missed)
{
	struct intercepted *own = request->input.intercepted;

	if (is_missed && !request->is_stream) {
		lose(request, REPORT_UNSEEN);
		return;
	}
	settle(request);
	if (own->is_idempotent)
		run_report_supersede(own->interception->report, own->item.content);
}

/* A request that only met the operation changes its item if it learned the outcome. */
static void report_outcome(struct request *request)
{
	struct intercepted *own = request->input.intercepted;
	const struct request_result *result = &request->result;
	bool is_presented = !result->problem.problem || result->is_replay || own->has_begun;
	bool has_happened = result->state == STATE_COMPLETED ||
			    (result->state == STATE_RUNNING && result->outcome == OUTCOME_CREATED);

	if (result->outcome == OUTCOME_UNKNOWN || result->state == STATE_UNKNOWN) {
		const struct report_place place = own->item.place;

		if (request->recovers_itself)
			report_place_set_note(&own->item.place, STR(RETRY_ADVICE));
		lose(request, REPORT_UNKNOWN);
		own->item.place = place;
	} else if (!has_happened) {
		if (open_write_fails_run(request, own->interception->report) &&
		    receipt_poll_left(request->owner))
			add(request, REPORT_UNFINISHED);
		else if (own->has_begun || operation_is_terminal(result->state))
			settle(request);
	} else if (settle(request) || own->has_begun) {
		own->awaits_delivery = is_presented;
		report_delivery(request, !is_presented || receipt_has_left(request->owner));
	}
}

/* The request that sent the write also gets outcome-unknown, but was not stopped. */
static bool is_stopped_retry(const struct request *request)
{
	enum problem problem = request->result.problem.problem;

	return (problem == PROBLEM_POSSIBLE_REPEAT && !request->declared) ||
	       problem == PROBLEM_CREDENTIAL_CHANGED ||
	       (!request->is_claimed && !request->is_maker &&
		(problem == PROBLEM_OUTCOME_UNKNOWN || problem == PROBLEM_OPERATION_RUNNING));
}

void intercepted_count(struct request *request, struct run_counters *counters)
{
	struct keyless_repeat repeat;

	if (open_write_count(request, true, counters))
		return;
	if (request->result.has_operation && request->result.state == STATE_AWAITING_APPROVAL)
		counters->unapproved += is_version_1(request); /* version 2 counts its lines */
	else if (request->result.problem.problem)
		atomic_fetch_add(&counters->failed, 1);
	else if (request->result.is_replay)
		atomic_fetch_add(&counters->replayed, 1);
	if (is_version_1(request) && keyless_find_repeat(request, &repeat)) {
		if (repeat.is_observed)
			atomic_fetch_add(&counters->observed, 1);
		else if (repeat.result != KEYLESS_REPLAYED)
			atomic_fetch_add(&counters->stopped, 1);
	} else if (is_stopped_retry(request)) {
		atomic_fetch_add(&counters->stopped, 1);
	}
	atomic_fetch_add(&counters->answered, 1);
}

static enum report_kind conflict_kind(const struct request *request)
{
	if (request->result.problem.problem == PROBLEM_KEY_REUSED)
		return REPORT_KEY_REUSED;
	return request->result.problem.problem == PROBLEM_CREDENTIAL_CHANGED &&
			       !request->input.is_tool_call
		       ? REPORT_CREDENTIAL_CHANGED
		       : REPORT_NONE;
}

/* Once the write is sent or replayed, "was not sent" would invite a duplicate. */
static void report_conflict(const struct request *request, const struct report_place *place,
			    struct run_report *report)
{
	const struct hash *content = hash_equal(&request->unscoped_fingerprint, &(struct hash){0})
					     ? &request->fingerprint
					     : &request->unscoped_fingerprint;
	struct report_item item = {.kind = conflict_kind(request), .place = *place};

	memcpy(&item.content, content->bytes, sizeof(item.content));
	item.content |= 1;
	if (request->result.has_operation)
		item.id = request->result.id;
	if (item.kind) {
		run_report_add(report, &item);
	} else if (request->is_claimed || request->is_maker || request->result.is_replay) {
		for (item.kind = REPORT_KEY_REUSED; item.kind <= REPORT_CREDENTIAL_CHANGED;
		     item.kind++)
			run_report_retract(report, &item, UINT64_MAX);
	}
}

void intercepted_report_hold(const struct request *request, const struct report_place *place,
			     struct run_report *report)
{
	const struct operation_id *earlier = &request->repeat.earlier;
	enum repeat_verdict verdict = request->repeat.decision.verdict;
	bool is_held = verdict == REPEAT_BUSY ||
		       (verdict == REPEAT_HOLD && !request->input.tasks[TASK_OF_RUN].run);

	report_conflict(request, place, report);
	if (!is_held || request->rules.has_unique || request_is_decided_by_task(request) ||
	    operation_id_equal(earlier, &(struct operation_id){0}) ||
	    keyless_suggests_idempotent(request))
		return;
	run_report_add(report,
		       &(struct report_item){.kind = REPORT_HELD, .id = *earlier, .place = *place});
}

void intercepted_retract_hold(const struct request *request, const struct report_place *place,
			      struct run_report *report)
{
	const struct report_item item = {
		.kind = REPORT_HELD,
		.id = request->command.claim.permitted ? request->command.claim.earlier.passed
						       : request->input.repeat.named,
		.place = *place,
	};

	run_report_retract(report, &item, UINT64_MAX);
}

/* A lookup that fails keeps the write from being sent. */
static const struct call *last_call(const struct request *request)
{
	return request->ask && !request->forward.done ? &request->ask->call
						      : &request->forward.call;
}

bool intercepted_is_unreachable(const struct request *request)
{
	if (!request->input.intercepted || !is_version_1(request))
		return false;
	if (request->result.problem.problem == PROBLEM_CREDENTIAL_UNCHECKED)
		return request->check.call.is_unreachable;
	return request->result.outcome == OUTCOME_NOT_SENT && last_call(request)->is_unreachable;
}

/* A write with a new key retries the unsent ones with its content, once it is sent itself. */
static void report_unsent(const struct request *request)
{
	const struct intercepted *own = request->input.intercepted;
	struct run_report *report = own->interception->report;
	struct report_item item = own->item;

	if (request->result.outcome == OUTCOME_NOT_SENT && !request->forward.status &&
	    !request->is_paused && !request->command.operation.is_suspended) {
		item.kind = REPORT_NOT_SENT;
		item.detail = request->forward.lacks_secret ? DETAIL_NO_SECRET
							    : unreachable_cause(last_call(request));
		run_report_remove_unsent(report, &item, false);
		run_report_add(report, &item);
	} else if (request->result.is_replay || (own->has_begun && !own->was_unsent)) {
		run_report_remove_unsent(report, &item, own->has_begun);
	}
}

/* --once gives the retry its result, which is safe even if --idempotent is not. */
static void report_blocked(const struct request *request)
{
	const struct intercepted *own = request->input.intercepted;
	struct report_item item = own->item;

	item.kind = REPORT_BLOCKED;
	if (request->repeat.decision.verdict == REPEAT_HOLD &&
	    request->repeat.decision.reason != REASON_SIMILAR &&
	    request->result.state == STATE_COMPLETED && request->command.operation.answer.is_kept)
		item.once_ms = suggested_once_ms(request);
	run_report_add(own->interception->report, &item);
}

/* --only would leave a profile's host as it is. */
static bool may_exempt(const struct request *request)
{
	return request_has_other_runs_result(request) &&
	       !policy_upstream(&request->policy)->profile.len &&
	       !pattern_protects(request_kind_pattern(request->owner)) &&
	       edits_classify_exchange(&request->policy, request->owner, true) == EDIT_PLAIN;
}

static void report_repeats(struct request *request)
{
	const struct intercepted *own = request->input.intercepted;

	rejection_report_result(request, &own->item.place, own->interception->report);
	intercepted_report_hold(request, &own->item.place, own->interception->report);
	task_report(request, &own->item.place, own->interception->report);
	replay_report(request, &own->item.place, may_exempt(request), own->interception->history);
	task_scan_end(request, own->interception->scans, &own->item.place);
	if (own->has_begun && !keyless_may_take_effect(request))
		recent_remove(&own->interception->recent->keyed, &own->item.id);
	if (own->duplicate)
		report_duplicate(request);
}

/* Of the proxy listener's clients, only `run --gateway` names itself and fetches a report. */
struct reviewer intercepted_reviewer(const struct interception *run)
{
	return (struct reviewer){
		run->adoption.is_remote && !run->client.len ? NULL : &run->history->later,
		run->report, .is_operator = !run->adoption.is_remote && !run->key.len};
}

bool intercepted_review(struct request *request)
{
	const struct intercepted *own = request->input.intercepted;
	struct reviewer reviewer;

	if (!own)
		return false;
	describe(request);
	reviewer = intercepted_reviewer(own->interception);
	reviewer.place = own->item.place;
	return later_writes_review(request, reviewer);
}

void intercepted_answer(struct request *request)
{
	struct intercepted *own = request->input.intercepted;

	if (!own || own->has_result)
		return;
	own->has_result = true;
	if (is_version_1(request))
		traced_write_end(&own->traced);
	list_remove(&own->sending.link);
	if (request->result.has_operation) {
		describe(request);
		report_outcome(request);
		report_unsent(request);
		if (is_version_1(request) && keyless_suggests_idempotent(request))
			report_blocked(request);
	} else {
		describe(request);
	}
	if (!own->has_begun)
		coverage_add_route(own->interception->coverage, &own->item.place);
	if (is_version_1(request))
		report_repeats(request);
	else
		declared_report(request, &own->item.place, own->interception->report,
				&own->interception->history->undeclared);
	resend_report(request, &own->item.place, own->interception->report);
	unreachable_report_host(request->owner, last_call(request),
				last_call(request)->lacked_certificate);
	if (request->result.problem.problem)
		rejection_report_outage(request, own->interception);
	intercepted_count(request, own->interception->counters);
}

void intercepted_receipt(struct request *request, bool is_missed)
{
	struct intercepted *own = request->input.intercepted;

	if (!own)
		return;
	own->has_receipt = true;
	own->is_missed = is_missed;
}

/* The first retry gets a refusal that its client missed. Later ones are sent. */
static void track_refusal(struct request *request)
{
	const struct intercepted *own = request->input.intercepted;
	struct recent_ring *ring = &own->interception->recent->missed;
	const struct recent_write write = {
		(hash_to_int(request->token) ^
		 hash_to_int(str_of((const char *)&request->fingerprint, HASH_SIZE))) |
			1,
		request->result.id, hash_to_int(request->input.run)};
	const struct recent_write *missed = recent_find(ring, &write, INT64_MAX);

	if (request->step == STEP_CLAIM && missed)
		request->input.missed_refusal = missed->id;
	if (request->step != STEP_ANSWER)
		return;
	recent_remove(ring, &write.id);
	if (request->is_claimed && (request->is_gone || receipt_has_left(request->owner)))
		recent_add(ring, &write);
}

static void finish(struct request *request)
{
	struct intercepted *own = request->input.intercepted;

	intercepted_answer(request);
	if (request->repeat.observed.withheld && !request->input.keyless && !own->has_receipt)
		keyless_report(request); /* a write with its own key gets no receipt */
	if (own->awaits_delivery && own->has_receipt && !request->is_piped)
		report_delivery(request, own->is_missed);
	else if (own->awaits_delivery && request->delivery != DELIVERY_NOT_KNOWN)
		report_delivery(request, request->delivery == DELIVERY_FAILED);
}

void intercepted_before_step(struct request *request)
{
	const struct intercepted *own = request->input.intercepted;

	if (!own)
		return;
	if (!own->has_begun && (request->is_claimed || request->is_maker))
		begin_write(request);
	if (!is_version_1(request) && !own->has_result) {
		open_write_count(request, false, own->interception->counters);
		if (open_write_is_awaited(request)) {
			describe(request);
			open_write_report(request, &own->item.place, own->interception->report);
		}
	}
	if (is_version_1(request) && !request->input.repeat.match &&
	    (request->step == STEP_CLAIM ||
	     (request->step == STEP_ANSWER && request->result.state == STATE_FAILED)))
		track_refusal(request);
	if (request->step == STEP_ANSWER && (request->is_piped || request->is_answered))
		intercepted_answer(request);
	else if (request->step == STEP_FINISH)
		finish(request);
}
