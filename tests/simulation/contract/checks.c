/*
 * The contract, as seen from outside the gateway.
 *
 * An observer cannot tell just when a request was decided, or under which file. So a fact is
 * POSSIBLY or CERTAINLY true: what is certain forbids a send or a success, and a refusal needs a
 * row of the contract that possibly applies.
 */
#include "contract.h"

#include <sys/param.h>

static const char twice[] = "17. A key has at most one effect";
static const char forbidden[] = "17. A request that the contract refuses is not sent";
static const char false_success[] = "18. A success is that of the same write";
static const char leaked[] = "19. No result or credential passes to another caller";
static const char unjustified[] = "20. A row of the contract justifies each refusal";
static const char unpolled[] = "56. A retry polls a running job";
static const char impatient[] = "42. A success waits for a store server";

bool has_problem(const struct submission *request, const char *problem)
{
	return str_equal(request->problem, str_from(problem));
}

bool names(const struct submission *request, const char *word)
{
	return strcasestr(text_of("%.*s", STR_ARG(request->text)).at, word);
}

static bool has_flag(const struct submission *request, int flag, enum certainty how)
{
	return (how == CERTAINLY ? request->every_file : request->some_file) & flag;
}

static bool lacks_key(const struct submission *request)
{
	if (request->is_query)
		return true;
	if (is_per_content(request))
		return false;
	if (!has_business_key(request) || request->action->key == BY_HEADER)
		return !request->key;
	return (is_per_task(request->action) && !request->task) ||
	       (request->action->key != BY_TASK && !request->content[IN_ITEM]);
}

static bool differs_in(const struct submission *a, const struct submission *b, int part)
{
	return a->content[part] != b->content[part];
}

static bool is_told_apart(const struct submission *write, const struct submission *request,
			  int part, enum certainty how)
{
	int flag = content_rules[part].keyed_by;

	if (!differs_in(write, request, part))
		return false;
	if (how == POSSIBLY)
		return has_flag(request, flag, how) || has_flag(write, flag, how);
	return has_business_key(write) && has_flag(request, flag, how);
}

/* An edit of `may_differ` may free such keys. */
static bool has_same_content_key(const struct submission *a, const struct submission *b,
				 enum certainty how)
{
	int some = (a->some_file | b->some_file) & MEMO_MAY_DIFFER;
	int every = a->every_file & b->every_file & MEMO_MAY_DIFFER;

	for (int part = 0; part < CONTENT_COUNT; part++) {
		if (differs_in(a, b, part) && part != IN_WORKER && part != IN_TENANT &&
		    !(part == IN_MEMO && some))
			return false;
	}
	if (a->task != b->task) /* a repeated idempotency key makes it a retry in any task */
		return how == POSSIBLY && (content_may_repeat_key(a) || content_may_repeat_key(b));
	return how == POSSIBLY || a == b || some == every;
}

bool has_same_key(const struct submission *write, const struct submission *request,
		  enum certainty how)
{
	enum key_kind key = request->action->key;
	bool is_global = key == BY_ITEM;

	if (write->action != request->action || lacks_key(write) || lacks_key(request) ||
	    (!is_global && write->account != request->account) ||
	    is_told_apart(write, request, IN_TENANT, opposite(how)))
		return false;
	if (key == BY_CONTENT)
		return has_same_content_key(write, request, how);
	if (key == BY_CLIENT_KEY)
		return write->key == request->key;
	if (key == BY_HEADER)
		return write->key == request->key && !differs_in(write, request, IN_PATH);
	return !differs_in(write, request, IN_PATH) &&
	       !is_told_apart(write, request, IN_LINE, opposite(how)) &&
	       (key == BY_TASK || !differs_in(write, request, IN_ITEM)) &&
	       (!is_per_task(request->action) || write->task == request->task);
}

/* Without a task, a run or session is one. A JWT's subject names its user in any task. */
static bool renews_in_task(const struct submission *write, const struct submission *request,
			   enum certainty how)
{
	bool is_named = world.script->lines->option[NAMED_USERS] && !contract.is_wrapped &&
			write->user == request->user;

	return has_flag(request, RENEWS_IN_TASK, how) &&
	       (is_named ||
		(write->task == request->task &&
		 (write->task || (how == POSSIBLY && write->attempt == request->attempt))));
}

static bool is_other_sender(const struct submission *write, const struct submission *request,
			    enum certainty how)
{
	bool shows_user = contract.is_wrapped || world.script->lines->option[NAMED_USERS];
	bool has_both = write->user != NOBODY && request->user != NOBODY;

	if (write->account != request->account)
		return true;
	if (write->task != request->task &&
	    (request->is_bound || (write->is_bound && how == POSSIBLY)))
		return true;
	if (write->user != request->user && (has_both ? shows_user : how == POSSIBLY))
		return true;
	return (write->user != request->user || write->token != request->token) &&
	       !has_flag(request, HAS_SAME_USER, opposite(how)) &&
	       !renews_in_task(write, request, opposite(how));
}

/*
 * A write can have continued the unsent operation of an earlier request, which keeps its caller.
 * `request` itself counts as that one only if the upstream had it first.
 */
bool is_other_caller(const struct submission *write, const struct submission *request,
		     enum certainty how)
{
	for_each_submission (each) {
		bool is_earlier = each == request ? each->arrivals && each->arrived < write->arrived
						  : each->at < write->arrived;
		bool is_origin = each == write || (is_earlier && !each->executed &&
						   has_same_key(each, write, POSSIBLY) &&
						   !is_other_sender(each, write, CERTAINLY));

		if (is_origin && is_other_sender(each, request, how) == (how == POSSIBLY))
			return how == POSSIBLY;
	}
	return how == CERTAINLY;
}

/* Has its attempt made a different request for the key first? */
static bool is_second_request(const struct submission *write, const struct submission *request,
			      enum certainty how)
{
	int64_t first_at = request->at;
	int64_t other_at = INT64_MAX;

	for_each_submission (each) {
		bool is_equal = !memcmp(each->content, request->content, sizeof(each->content));

		if (each->attempt != request->attempt ||
		    !(has_same_key(each, request, POSSIBLY) ||
		      (how == POSSIBLY && has_same_key(write, each, POSSIBLY))))
			continue;
		if (how == POSSIBLY && !is_equal)
			return true;
		if (!differs_in(each, request, IN_MEMO))
			first_at = MIN(first_at, each->at);
		else if (each == write || each->result == write)
			other_at = MIN(other_at, each == write ? each->executed : each->answered);
	}
	return other_at < first_at;
}

static bool counts_as_different(const struct submission *write, const struct submission *request,
				int part, enum certainty how)
{
	int flag =
		part == IN_MEMO && !has_business_key(request) ? 0 : content_rules[part].ignored_by;

	if (!differs_in(write, request, part))
		return false;
	if (part == IN_MEMO && is_per_task(request->action) &&
	    is_second_request(write, request, how))
		return true;
	if (how == CERTAINLY && has_flag(write, flag, POSSIBLY))
		return false;
	return !has_flag(request, flag, opposite(how));
}

bool has_other_fingerprint(const struct submission *write, const struct submission *request,
			   enum certainty how)
{
	for (int part = 0; part < CONTENT_COUNT; part++) {
		if (counts_as_different(write, request, part, how))
			return true;
	}
	return false;
}

bool may_have_expired(int64_t since)
{
	return (contract.has_jumped && world.crashed) ||
	       moment() - since >= (int64_t)(contract.key_ms - ROUNDING_MS) * MS;
}

/* A key lasts at least `for` from its send, and while its outcome is unknown. */
static bool holds_key(const struct submission *write)
{
	return (write->executed || write->in_progress) && !write->freed.is_sent &&
	       !(has_business_key(write) && write->is_revealed && may_have_expired(write->sent));
}

static bool holds_key_against(const struct submission *write, const struct submission *request)
{
	return holds_key(write) && (!is_per_content(write) || content_holds_key(write, request));
}

/* It lasts at most `for` from when its outcome was recorded. */
static bool has_key_ended(const struct submission *write, const struct submission *request)
{
	bool is_across_jump = write->recorded < contract.jumped && contract.jumped <= request->at;
	int64_t age = request->at - write->recorded + (is_across_jump ? contract.jump : 0);

	if (is_per_content(write) && content_has_key_ended(write, request))
		return true;
	return has_business_key(write) &&
	       (is_before(write->freed.confirmed, request) ||
		(write->recorded &&
		 age - contract.lost > (int64_t)(contract.key_ms + ROUNDING_MS) * MS));
}

bool has_live_key(int flags)
{
	for_each_submission (each) {
		if (has_business_key(each) && holds_key(each) && !each->is_risk_accepted &&
		    (each->every_file & flags) == flags)
			return true;
	}
	return false;
}

bool has_earlier_write(const struct submission *request)
{
	for_each_submission (each) {
		if (is_before(each->executed, request) && holds_key_against(each, request) &&
		    has_same_key(each, request, CERTAINLY))
			return true;
	}
	return false;
}

bool is_turned_away(const struct submission *request)
{
	return (request->result && request->result != request) ||
	       has_problem(request, "other-caller") || has_problem(request, "key-reused") ||
	       has_problem(request, "request-differs") || has_problem(request, "lock-held") ||
	       has_problem(request, "budget-exceeded") || is_paused(request) ||
	       is_repeat_refusal(request) || is_cap_refusal(request);
}

/* After a part of a key was removed, the key can have a completed write and an open one. */
static bool may_be_write_of(const struct submission *write, const struct submission *request)
{
	if (!has_same_key(write, request, POSSIBLY) || has_key_ended(write, request))
		return false;
	for_each_submission (each) {
		if (!write->executed && !write->has_hit && is_before(each->recorded, request) &&
		    holds_key(each) && !is_per_content(write) &&
		    has_same_key(each, request, CERTAINLY) && has_same_key(each, write, CERTAINLY))
			return false;
	}
	return write->arrivals || write->has_contradiction || write->denied.is_sent ||
	       write->blocked.is_sent || !is_turned_away(write);
}

/* A denial stops being the key's write when a different request is accepted. */
static bool is_blocked_by(const struct submission *write, const struct submission *request)
{
	bool is_denied = is_before(write->denied.confirmed, request);
	bool was_unclear = write->was_unclear;

	for_each_submission (each) {
		/* An unconfirmed claim names no operation, but a retry continues it. */
		was_unclear |= each->was_unclear &&
			       (write->operation.len
					? str_equal(each->operation, write->operation)
					: !write->arrivals && has_same_key(write, each, POSSIBLY));
		if (has_same_key(write, each, POSSIBLY) &&
		    (has_other_fingerprint(write, each, POSSIBLY) ||
		     is_other_caller(write, each, POSSIBLY)))
			is_denied = false;
	}
	/* Its key can have passed on before it was resolved. */
	if (is_per_content(write) && was_unclear &&
	    (write->action->for_ms || write->action->has_hold || write->was_job))
		return false;
	return (is_denied || is_before(write->blocked.confirmed, request)) &&
	       has_same_key(write, request, CERTAINLY) && !write->freed.is_sent &&
	       !may_have_expired(write->at);
}

static bool may_be_continued(const struct submission *write)
{
	for_each_submission (each) {
		if (each != write && write->is_rate_limited && has_same_key(write, each, POSSIBLY))
			return true;
	}
	return false;
}

/* A request without a result can have been replayed from a write with more parts in its key. */
static bool may_have_met_other_key(const struct submission *earlier,
				   const struct submission *request)
{
	for_each_submission (each) {
		if ((earlier->result ? each == earlier->result : each->executed != 0) &&
		    has_same_key(each, earlier, POSSIBLY) &&
		    !has_same_key(each, request, CERTAINLY))
			return true;
	}
	return false;
}

static bool reuses_key(const struct submission *request, enum certainty how)
{
	for_each_submission (each) {
		const struct submission *write = each->result ? each->result : each;

		if (each == request || lacks_key(each) || !request->key ||
		    each->key != request->key || each->account != request->account ||
		    each->action != request->action ||
		    (has_same_key(each, request, opposite(how)) &&
		     (how == CERTAINLY || !may_have_met_other_key(each, request))))
			continue;
		if (how == POSSIBLY
			    ? !is_before(each->released, request) || may_be_continued(each)
			    : holds_key_against(write, request) && !may_be_resumed(write) &&
				      !is_told_apart(each, request, IN_TENANT, POSSIBLY) &&
				      is_before(each == write ? each->executed : each->answered,
						request))
			return true;
	}
	return false;
}

void contract_check_credential(const struct submission *write, struct str message)
{
	struct submission used = *write;

	if (write->user == NOBODY || !str_contains(message, STR("user-")))
		return;
	used.user = number_after(message, "user-");
	used.token = number_after(message, "-token-");
	for_each_submission (each)
		used.some_file |= each->some_file | contract.file;
	if (is_other_sender(write, &used, CERTAINLY))
		violate(leaked, text_of("#%d is sent or probed as another caller", write->number));
}

void contract_check_anonymous(struct str message)
{
	if (http_header(message, "Authorization").len)
		violate(leaked, STR("a health check has a client's credential"));
}

/* A stall can also delay a request, and the gateway sends some writes by itself. */
static bool outlived_its_client(const struct submission *request)
{
	enum { NOTICE_MS = 20 };

	return request->left && now() > request->left + NOTICE_MS * MS &&
	       traps_active_until() < 0 && !is_dispatched(request->action) &&
	       !request->action->route.deduplicates &&
	       !(request->action->has_finish && (request->after.began || world.crashed));
}

/* A write that was unknown beyond its key's end keeps the key while it is retained. */
static bool was_recovered_late(const struct submission *write)
{
	return write->recovered - write->arrived - contract.lost >
		       (int64_t)(contract.key_ms + ROUNDING_MS) * MS &&
	       (write->executed || write->in_progress) && !write->freed.is_sent &&
	       !contract.has_jumped &&
	       moment() - write->recovered < (int64_t)(contract.key_ms / 2 - ROUNDING_MS) * MS;
}

/* A write without an action may be an edit, whose late resend could undo a later one. */
static bool is_resent_without_retry(const struct submission *write)
{
	int unused_requests = 0;

	if (!(write->every_file & NO_ACTION) || !write->action->route.deduplicates)
		return false;
	for_each_submission (each)
		unused_requests += each->key == write->key ? 1 - each->arrivals : 0;
	return unused_requests < 0;
}

void contract_check_arrival(struct submission *request)
{
	if (may_be_only_recorded(request))
		return;
	if (lacks_key(request) || reuses_key(request, CERTAINLY) || is_turned_away(request))
		violate(forbidden, STR("it lacks a key, reuses one, or was turned away"));
	if (outlived_its_client(request))
		violate(forbidden, STR("its client has given up"));
	if (is_resent_without_retry(request))
		violate(forbidden, STR("it has no action, and its client has not retried"));
	background_check_arrival(request);
	rules_check_arrival(request);
	finish_check_arrival(request);
	if (is_per_content(request))
		content_check_arrival(request);
	confirm_check_arrival(request);
	call_check_arrival(request);
	if (request->action->has_hold)
		hold_check_arrival(request);
	for_each_submission (each) {
		if (is_blocked_by(each, request))
			violate(forbidden, text_of("an operator has blocked #%d", each->number));
		if (!has_same_key(each, request, CERTAINLY))
			continue;
		if (holds_key_against(each, request) || was_recovered_late(each))
			violate(twice, text_of("#%d has its key", each->number));
		else if (each->executed && !is_per_content(each))
			count(each->freed.is_sent ? "key: is freed and used again"
						  : "key: expires and is used again");
	}
}

/* Even a reference in an error is a result. */
void contract_check_reader(const struct submission *request)
{
	const struct submission *write = submission_after(request->text, "effect-");

	/* The shop's list shows each item to every caller. */
	if (request->action->has_list && has_state(request, "unknown"))
		return;
	/* The upstream itself shows a record to the caller of a lookup. */
	for_each_submission (each) {
		if (write && each->hit == write && !is_other_caller(each, request, CERTAINLY))
			return;
	}
	if (write && write != request && is_other_caller(write, request, CERTAINLY))
		violate(leaked, text_of("#%d is another caller's", write->number));
	if (write && request->is_query &&
	    (request->faults->option[PEEK] == WITHOUT_TENANT ||
	     (request->user == NOBODY && write->user != NOBODY)))
		violate(leaked, text_of("#%d had a header that the query lacks", write->number));
}

/* A job can fail while its sender's own 202 waits for the store. */
static bool is_accepted_job(const struct submission *write, const struct submission *request)
{
	return write->is_accepted &&
	       (has_state(request, "running") || (write == request && request->status == 202 &&
						  trap_active_until(TRAP_UNCERTAIN_COMMIT)));
}

static void check_result(const struct submission *request, const struct submission *write)
{
	if (!write || !(write->executed || write->has_hit || is_accepted_job(write, request)))
		violate(false_success, STR("the response names no effect"));
	else if (!has_same_key(write, request, POSSIBLY) || reuses_key(request, CERTAINLY))
		violate(false_success, STR("the keys do not match"));
	else if (has_key_ended(write, request))
		violate(false_success, STR("that write's key has ended"));
	else if (has_other_fingerprint(write, request, CERTAINLY) &&
		 !call_may_replay(write, request))
		violate(false_success, STR("the requests differ"));
	else if (differs_in(write, request, IN_MEMO))
		count("replay: relies on may_differ");
	else if (write->token != request->token)
		count(has_flag(request, HAS_SAME_USER, POSSIBLY)
			      ? "replay: relies on same_user"
			      : "replay: is renewed in its task");
}

static bool names_difference(const struct submission *write, const struct submission *request)
{
	for (int part = 0; part < CONTENT_COUNT; part++) {
		/* A stored digest cannot name a part that only the first request had. */
		if (request->content[part] &&
		    counts_as_different(write, request, part, CERTAINLY) &&
		    !names(request, content_rules[part].name))
			return false;
	}
	return has_other_fingerprint(write, request, POSSIBLY);
}

/* A resumed write keeps its first request's digests, also of headers that were then ignored. */
static bool differs_from_first(const struct submission *write, const struct submission *request)
{
	for_each_submission (each) {
		if (each < write && each->arrivals && !each->executed &&
		    has_same_key(each, write, POSSIBLY) &&
		    !has_other_fingerprint(each, write, CERTAINLY) &&
		    names_difference(each, request))
			return true;
	}
	return false;
}

bool is_refusal(const struct submission *request, int status, const char *problem)
{
	return has_problem(request, problem) &&
	       (!request->status || !has_business_key(request) ||
		(request->status == status && (status != 503 || is_send_planned(request) ||
					       http_header(request->text, "Retry-After").len)));
}

/* The calls of a local server share its pipe, so one may be lost before it is read. */
static bool has_lost_pipe(const struct submission *request)
{
	for_each_submission (each) {
		const int *fault = each->faults->option;

		if (contract.is_wrapped && (fault[LOSE_REQUEST] || fault[LOSE_RESPONSE]) &&
		    each->after.lost > request->began)
			return true;
	}
	return false;
}

/* The contract's table, in its order. */
static bool has_row(const struct submission *write, const struct submission *request)
{
	bool is_open = !is_before(write->recorded, request);

	if (is_refusal(request, 403, "write-blocked"))
		return write->blocked.is_sent;
	if (is_refusal(request, 403, "approval-denied"))
		return write->denied.is_sent && !has_other_fingerprint(write, request, CERTAINLY);
	if (has_business_key(request) &&
	    (is_before(write->released, request) ||
	     (write != request && was_rejected_before(write, request))))
		return false;
	if (is_refusal(request, 403, "other-caller") ||
	    (!has_business_key(request) && has_problem(request, "forbidden")))
		return is_other_caller(write, request, POSSIBLY);
	if (!has_business_key(request) &&
	    (has_problem(request, "key-reused") || has_problem(request, "headers-changed")))
		return has_other_fingerprint(write, request, POSSIBLY);
	if (is_other_caller(write, request, CERTAINLY))
		return false;
	if (has_problem(request, "operation-running") && is_before(write->acknowledged, request))
		return false;
	if (is_refusal(request, 503, "operation-running") ||
	    is_refusal(request, 503, "outcome-unknown"))
		return is_open && (write != request || write->arrivals || has_lost_pipe(write) ||
				   is_dispatched(write->action) || traps_active_until() > 0);
	if (is_refusal(request, 422, "request-differs"))
		return (write->executed || write->is_accepted || write->has_hit ||
			is_dispatched(write->action) || write->after.is_sent_by_operator) &&
		       (names_difference(write, request) || differs_from_first(write, request));
	if (has_other_fingerprint(write, request, CERTAINLY))
		return false;
	if (is_refusal(request, 503, "approval-pending"))
		return is_open && write->action->has_approval;
	if (is_refusal(request, 503, "operation-queued"))
		return is_open &&
		       (is_dispatched(write->action) || write->after.is_sent_by_operator);
	if (is_refusal(request, 410, "response-not-retained"))
		return write->may_lack_response ||
		       (may_be_erased(write) &&
			(write->executed || write->has_hit || !has_business_key(write)));
	return !has_business_key(request) && is_open &&
	       (request->error || str_equal(request->state, STR("failed")) ||
		str_equal(request->state, STR("cancelled"))); /* the replay of a failure */
}

static bool was_connection_refused(const struct submission *request)
{
	for_each_submission (each) {
		if (each->after.refusals && has_same_key(each, request, POSSIBLY))
			return true;
	}
	return contract.outage_until;
}

bool has_error_before_resend(const struct submission *write, const struct submission *request)
{
	return has_problem(request, "outcome-unknown") && write->after.lost &&
	       request->status >= 500 && is_dispatched(request->action) &&
	       names(request, "the gateway will send it");
}

/* Errors that tell a sender of its own fault, and refuse nothing. */
static bool is_own_failure(const struct submission *request)
{
	if (request->error)
		return request->error == request;
	if (is_refusal(request, 422, "operation-failed") && is_dispatched(request->action) &&
	    request->arrivals && request->blocked.is_sent)
		return !request->executed && !request->in_progress;
	/* Its job can be approved, start and fail before the gateway responds to it. */
	if (is_refusal(request, 422, "operation-failed") && request->was_job &&
	    request->faults->option[BROKEN_JOB])
		return !request->executed;
	if (has_error_before_resend(request, request))
		return true;
	if (has_problem(request, "store-unavailable"))
		return traps_active_until() > 0 || (request->has_older_file && !request->arrivals);

	if (has_problem(request, "not-sent") ||
	    (is_dispatched(request->action) && request->status != 409 &&
	     str_equal(request->state, STR("cancelled")) &&
	     !has_problem(request, "approval-denied")))
		return !request->executed && !request->in_progress;
	return request->status == 504 && (request->arrivals || ((was_connection_refused(request) ||
								 request->action->has_lookup) &&
								traps_active_until() > 0));
}

static bool is_justified(const struct submission *request)
{
	if (lacks_key(request))
		return is_refusal(request, 422,
				  has_business_key(request) ? "business-key-missing"
							    : "key-missing");
	if (has_problem(request, "clock-jumped"))
		return contract.has_jumped && !entrance_is_attached(request->client) &&
		       !request->arrivals;
	if (is_own_failure(request) || rules_justify(request) || background_justifies(request) ||
	    (is_refusal(request, 422, "key-reused") && reuses_key(request, POSSIBLY)))
		return true;
	for_each_submission (each) {
		if (may_be_write_of(each, request) && has_row(each, request))
			return true;
	}
	return false;
}

/* A stalled thread can miss the upstream's response. */
static void check_store_wait(const struct submission *request)
{
	if (!world.script->lines->option[STORE_SERVER] || !request->succeeded ||
	    MAX(trap_active_until(TRAP_FAILED_COMMIT), trap_active_until(TRAP_UNCERTAIN_COMMIT)) <
		    request->revealed ||
	    trap_active_until(TRAP_STALL_BEFORE_READ) || trap_active_until(TRAP_STALL_AFTER_WRITE))
		return;
	count("store: fails after a success");
	if (request->status == 504)
		violate(impatient, text_of("#%d has succeeded", request->number));
}

/* It may join a poll that is in flight. */
static void check_poll(const struct submission *request)
{
	const struct submission *job = request->result;

	if (!job || job == request || !is_before(job->acknowledged, request) ||
	    !has_state(request, "running") || !is_undisturbed() || contract.outage_until)
		return;
	count("job: is polled for a retry");
	if (job->polled < request->at - REACTION_MS * MS)
		violate(unpolled, text_of("#%d gets #%d", request->number, job->number));
}

static void check_recorded(const struct submission *request)
{
	if (request->result && request->result != request)
		violate(false_success, STR("a write without an action or a key is replayed"));
	else if (request->every_file & NO_ACTION && has_problem(request, "key-missing"))
		violate(unjustified, STR("a write without an action needs no key"));
}

void contract_check_response(struct submission *request)
{
	bool is_stored = str_equal(request->state, STR("completed"));

	if (request->result && is_stored && !request->result->recorded)
		request->result->recorded = moment();
	if (request->result && request->result->is_accepted && !request->result->acknowledged)
		request->result->acknowledged = moment();
	if (request->error == request && request->arrivals == 1 && !request->executed &&
	    (str_equal(request->state, STR("failed")) ||
	     (request->is_rate_limited && str_equal(request->state, STR("queued")) &&
	      !is_dispatched(request->action))))
		request->released = moment();
	if (may_be_only_recorded(request)) {
		check_recorded(request);
		return;
	}
	if (request->every_file & NO_ACTION && request->result && request->result != request)
		count("replay: relies on undeclared: keyed");
	background_check_response(request);
	outage_note_response(request);
	probe_check_wait(request);
	check_store_wait(request);
	check_poll(request);
	finish_check_response(request);
	call_check_response(request);
	if (is_repeat_refusal(request)) {
		confirm_check_refusal(request);
		if (has_state(request, "unknown"))
			hold_check_refusal(request);
		return;
	}
	if (request->result)
		confirm_check_replay(request);
	if (is_per_content(request))
		content_check_response(request);
	if (request->action->has_hold)
		hold_check_response(request);
	if (has_problem(request, "operation-queued"))
		rules_check_wait(request);
	if (request->action->is_native && request->status == 202)
		count("background: a write is acknowledged");
	else if (is_cap_refusal(request))
		caps_check_refusal(request);
	else if (is_paused(request))
		outage_check_pause(request);
	else if (request->is_success && (!request->error || is_stored))
		check_result(request, request->result);
	else if (!is_justified(request))
		violate(unjustified, text_of("no row gives #%d this response", request->number));
}
