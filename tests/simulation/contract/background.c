/*
 * Writes that the gateway sends by itself, for an approval, the outbox or a lock's queue.
 *
 * Only an undisturbed gateway has certainly heard of an event after REACTION_MS. So after a crash
 * or a stall, these checks require less.
 */
#include "contract.h"

static const char untold[] = "31. A client learns how its background write ended";
static const char unwanted[] = "32. A write that has ended, or awaits its retry, is not sent";
static const char unapproved[] = "32. An approval covers one request of one caller";
static const char replaced[] =
	"58. A write that its client may have replaced is resent only for that client";

static bool is_well_before(int64_t earlier, int64_t later)
{
	return earlier && earlier + REACTION_MS * MS < later;
}

static bool may_wait_after(const struct submission *request, int64_t time)
{
	if (is_silent(request))
		return true;
	return request->answered ? request->ended >= time : !is_well_before(request->ended, time);
}

static bool has_same_content(const struct submission *a, const struct submission *b)
{
	return !memcmp(a->content, b->content, sizeof(a->content));
}

static bool is_identical_retry(const struct submission *write, const struct submission *request)
{
	if (is_per_content(request) && request->key != write->key &&
	    content_may_repeat_key(request))
		return false;
	return has_business_key(write) && has_same_key(write, request, CERTAINLY) &&
	       has_same_content(write, request) && !is_other_caller(write, request, POSSIBLY) &&
	       write->every_file == request->some_file && write->some_file == request->every_file;
}

bool has_client_since(const struct submission *write, int64_t time, const struct submission *except)
{
	for_each_submission (each) {
		if (each != except && may_wait_after(each, time) &&
		    (each->is_query || has_same_key(write, each, POSSIBLY)))
			return true;
	}
	return false;
}

/* An operator's command names the first request of an operation. */
static bool may_be_requeued(const struct submission *write)
{
	for_each_submission (each) {
		if (each->is_requeued && has_same_key(each, write, POSSIBLY))
			return true;
	}
	return false;
}

static bool is_cleared(const struct submission *write)
{
	return write->after.is_cleared && write->declined && !write->action->route.deduplicates;
}

/* After an unknown attempt, a rejection tells whether the write has happened only with a probe. */
static bool is_only_attempt(const struct submission *write)
{
	for_each_submission (each) {
		if (each->was_unclear && !is_cleared(each) && has_same_key(each, write, POSSIBLY))
			return false;
	}
	return is_undisturbed();
}

static bool may_be_acknowledged(const struct submission *write)
{
	for_each_submission (each) {
		if (each->was_job && has_same_key(each, write, POSSIBLY))
			return true;
	}
	return write->action->is_native;
}

bool was_rejected_before(const struct submission *write, const struct submission *request)
{
	return is_only_attempt(write) &&
	       (is_well_before(write->declined, request->began) ||
		(is_well_before(write->unauthorized, request->began) &&
		 !may_be_acknowledged(write) && !may_be_requeued(write) &&
		 !has_client_since(write, write->unauthorized + 2 * REACTION_MS * MS, request)));
}

static bool is_owed_failure(const struct submission *write, const struct submission *request)
{
	bool is_background =
		write->action->has_approval || write->action->has_outbox || write->after.resends ||
		(str_equal(write->outcome, STR("queued")) && write->ended < write->declined);

	if (!is_background || !is_well_before(write->declined, now()) || !is_only_attempt(write) ||
	    !is_identical_retry(write, request) || write->freed.is_sent || contract.has_jumped ||
	    write->is_risk_accepted)
		return false;
	return is_well_before(request->began, write->declined) ||
	       !has_client_since(write, write->declined, request);
}

static bool is_owed_cancellation(const struct submission *write, const struct submission *request)
{
	return write->cancelling && is_undisturbed() && is_dispatched(write->action) &&
	       is_identical_retry(write, request) &&
	       is_well_before(request->began, write->cancelling);
}

static bool has_failure_of(const struct submission *write, const struct submission *request)
{
	/* A local server has no 429, so its rate limit is a failure too. */
	bool has_failed = write->declined || (contract.is_wrapped && write->is_rate_limited);

	return request->error == write ||
	       (has_problem(request, "response-not-retained") && has_state(request, "failed") &&
		has_failed && may_be_erased(write));
}

static void check_is_told(const struct submission *request)
{
	for_each_submission (each) {
		if (is_owed_failure(each, request) && !has_failure_of(each, request))
			violate(untold, text_of("#%d misses the failure of #%d", request->number,
						each->number));
		if (is_owed_cancellation(each, request) &&
		    (!request->answered ||
		     is_well_before(each->cancelling + REACTION_MS * MS, now())) &&
		    !has_state(request, "cancelled"))
			violate(untold, text_of("#%d misses the cancellation of #%d",
						request->number, each->number));
	}
}

static bool is_approved(const struct submission *request)
{
	for_each_submission (each) {
		if (each->approved.is_sent && !each->denied.confirmed &&
		    (each == request ||
		     (has_same_key(each, request, POSSIBLY) && has_same_content(each, request) &&
		      !is_other_caller(each, request, CERTAINLY) && !each->executed &&
		      !(each->action->has_hold && each->was_unclear && !each->is_requeued) &&
		      !each->cancelled.confirmed && !(each->declined && is_only_attempt(each)))))
			return true;
	}
	return false;
}

static bool was_passed(const struct submission *write)
{
	for_each_submission (each) {
		if (write->action->lock && each->content[IN_LINE] == write->content[IN_LINE] &&
		    each->arrived > write->arrived)
			return true;
	}
	return false;
}

/* Since when has only a retry or an operator been able to send it again? Or 0. */
static int64_t awaits_retry_since(const struct submission *write)
{
	if (write->unauthorized && is_only_attempt(write) &&
	    (!may_be_acknowledged(write) || was_passed(write)))
		return write->unauthorized;
	return traps_active_until() < 0 && write->arrivals == 2 && write->was_unclear
		       ? write->unlocking
		       : 0;
}

/* Without an ID, the gateway cannot tell whether a client that has left made the write again. */
static void check_resend_has_client(const struct submission *write)
{
	if (!write->arrivals || !write->action->route.deduplicates ||
	    is_dispatched(write->action) || (has_business_key(write) && !is_per_content(write)) ||
	    may_be_requeued(write))
		return;
	for_each_submission (each) {
		if (!each->is_query && has_same_key(write, each, POSSIBLY) &&
		    (may_wait_after(each, now()) || noticed(each->ended) > now())) {
			count("resend: is made while its client waits");
			return;
		}
	}
	violate(replaced, text_of("no client waits for #%d", write->number));
}

void background_check_arrival(const struct submission *request)
{
	int64_t since = awaits_retry_since(request);

	if (request->action->has_approval && !is_approved(request))
		violate(unapproved, text_of("#%d is not approved", request->number));
	if ((request->cancelled.confirmed && request->ended && is_undisturbed() &&
	     is_well_before(request->ended, request->cancelling)) ||
	    (request->declined && is_only_attempt(request)))
		violate(unwanted, text_of("#%d was cancelled or has failed", request->number));
	if (since && !may_be_requeued(request) && !has_client_since(request, since, request))
		violate(unwanted, text_of("no client has asked for #%d again", request->number));
	check_resend_has_client(request);
	if (!request->ended)
		check_is_told(request);
}

void background_check_response(const struct submission *request)
{
	if (!has_problem(request, "key-reused"))
		check_is_told(request);
}

static bool was_told_before(const struct submission *write, const struct submission *request)
{
	for_each_submission (each) {
		if (each->error == write && has_state(each, "failed") &&
		    is_well_before(each->ended, request->began))
			return is_undisturbed();
	}
	return false;
}

bool background_justifies(const struct submission *request)
{
	if (request->executed || request->in_progress)
		return false;
	for_each_submission (each) {
		bool may_have_given_up =
			(each->is_rate_limited &&
			 (attempts_of(each) >= OUTBOX_ATTEMPTS || !is_undisturbed())) ||
			contract.outage_until || contract.removed || each->action->has_lookup;

		if (!has_same_key(each, request, POSSIBLY) ||
		    is_other_caller(each, request, CERTAINLY) ||
		    has_other_fingerprint(each, request, CERTAINLY))
			continue;
		if (is_refusal(request, 403, "operation-cancelled") && each->cancelled.is_sent &&
		    !is_before(each->cancelled.confirmed, request))
			return true;
		if (!is_dispatched(request->action) && !request->action->has_finish)
			continue;
		if (has_failure_of(each, request) && !was_told_before(each, request)) {
			count("background: a retry gets the failure");
			return true;
		}
		/*
		 * The request has resumed that write, whose first attempt a crash can have lost. Or
		 * that one has resumed the request's own after its 401.
		 */
		if ((request->status == 504 || has_error_before_resend(each, request)) &&
		    each->arrived > request->at &&
		    (each->arrivals > 1 || world.crashed || request->unauthorized))
			return true;
		if (is_refusal(request, 422, "operation-failed") && !each->executed &&
		    may_have_given_up)
			return !has_earlier_write(request);
	}
	return false;
}

bool background_is_lost(const struct submission *write)
{
	bool is_background = write->action->has_approval || write->action->has_outbox;
	int64_t ended = MAX(write->declined, write->unauthorized);

	if (write->action->has_outbox && !ended && write->arrivals >= OUTBOX_ATTEMPTS)
		ended = write->arrived - contract.gained;
	if (!is_background || !ended || write->executed || write->was_job ||
	    !has_business_key(write) || has_client_since(write, ended, NULL))
		return false;
	for_each_submission (each) {
		/* Its client may only have closed its sending side, so it is given the failure. */
		bool is_read_late = each != write && !each->answered &&
				    trap_active_until(TRAP_STALL_BEFORE_READ) >= ended;

		if (has_same_key(each, write, POSSIBLY) &&
		    (each->was_listed || each->cancelled.is_sent || each->after.stopped.is_sent ||
		     each->freed.is_sent || is_read_late))
			return false;
	}
	return true;
}
