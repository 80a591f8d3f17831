/*
 * Unknown writes that the gateway sends again: under `finish`, or from the outbox after a probe.
 *
 * The deadline counts from the first attempt of an operation. An observer knows only that this was
 * after the first request with its key, and before the first arrival that was not rejected.
 */
#include "contract.h"

#include "base/env.h"

static const char unproven[] = "43. A resend directly follows a probe that proves absence";
static const char unwanted[] = "44. Nothing is resent once finishing has ended";
static const char displaced[] = "45. A write that is being finished keeps its lock and budget";
static const char untold[] = "46. A client is told whether the gateway will send its write";
static const char idle[] = "47. A missing write is sent again";

enum { PROBE_MS = 2 * REACTION_MS, NEXT_LOOK_MS = 250 };

static const struct submission *first_with_key(const struct submission *write)
{
	for_each_submission (each) {
		if (has_same_key(each, write, POSSIBLY))
			return each;
	}
	return write;
}

bool had_setting(const struct submission *write, enum certainty how)
{
	int min_ms, max_ms;

	file_durations_since(write->action, first_with_key(write)->began,
			     write->after.began ? write->after.began : now(), &min_ms, &max_ms);
	return (how == CERTAINLY ? min_ms : max_ms) >= 0;
}

/* A command names the first request of an operation, and a retry can continue that operation. */
static bool may_be_stopped(const struct submission *write)
{
	for_each_submission (each) {
		if (has_same_key(each, write, POSSIBLY) &&
		    (each->after.stopped.is_sent || each->unlocked.is_sent ||
		     each->after.rejected || each->after.is_unconfirmed ||
		     each->after.is_sent_by_operator))
			return true;
	}
	return false;
}

/* If the clock was set back, the gateway may not know on which side of that the write began. */
static bool may_have_ended(const struct submission *write, int64_t margin)
{
	const struct submission *first = first_with_key(write);
	int min_ms, max_ms;

	file_durations_since(write->action, first->began, now(), &min_ms, &max_ms);
	return may_be_stopped(write) || moment() + margin + contract.lost - first->at >=
						(int64_t)(min_ms - ROUNDING_MS) * MS;
}

/* Why a file has ended it, and since when; or NULL. A file counts once the gateway has used it. */
static const char *ending_by_file(const struct submission *write, int64_t *out_since)
{
	const struct aftermath *after = &write->after;
	int64_t unknown = after->began + SEND_TIMEOUT_MS * MS;

	if (after->lost)
		unknown = MIN(unknown, after->lost);
	for (int i = 0; i < contract.load_count; i++) {
		bool is_current = i + 1 == contract.load_count;
		int64_t from = MAX(contract.loads[i].at, after->began);
		int64_t until = is_current ? now() : contract.loads[i + 1].at;
		int64_t duration = file_duration_ms(write->action, contract.loads[i].flags);
		int64_t deadline = after->began + duration * MS + contract.lost;

		/* A failed commit can keep the gateway from applying a file before the next. */
		if (!is_current &&
		    trap_sprang_between(TRAP_FAILED_COMMIT, contract.loads[i].at - REACTION_MS * MS,
					until))
			continue;
		if (is_current && now() > noticed(world.clock_advanced))
			deadline -= contract.gained - after->gained;
		if (!is_current && world.crashed)
			until -= DOWNTIME_MS * MS;
		/* A resend that overlaps the load plans its probe by the earlier file. */
		if (!is_current && duration >= 0 && after->resends)
			until -= settle_ms_of(write->action) * MS;
		if (!is_current) /* finishing cannot end before the first attempt has */
			from = MAX(from, unknown);
		*out_since = duration < 0 ? from : MAX(from, deadline);
		if (noticed(*out_since) < until)
			return duration < 0 ? "the setting was removed" : "its deadline has passed";
	}
	return NULL;
}

/* Why the gateway has certainly stopped sending it by itself, and since when; or NULL. */
static const char *ending(const struct submission *write, int64_t *out_since)
{
	const struct aftermath *after = &write->after;

	*out_since = after->stopped.sent;
	if (after->stopping && (after->is_resolved || noticed(after->stopping) < now()))
		return "an operator has stopped it";
	if (!write->action->has_finish || !had_setting(write, CERTAINLY))
		return NULL;
	*out_since = after->rejected;
	if (after->rejected && is_undisturbed())
		return "its resend was rejected";
	return ending_by_file(write, out_since);
}

static bool is_last_with_key(const struct submission *write)
{
	for_each_submission (each) {
		if (each != write && has_same_key(each, write, POSSIBLY) &&
		    (each->arrived > write->arrived || (each->executed && !is_per_content(write))))
			return false;
	}
	return true;
}

bool is_being_finished(const struct submission *write)
{
	return write->action->has_finish && write->after.began && !write->executed &&
	       !write->was_job && had_setting(write, CERTAINLY) && !may_have_ended(write, 0) &&
	       is_last_with_key(write);
}

bool was_finished(const struct submission *write)
{
	return write->after.resends && write->revealed && !write->is_requeued &&
	       !may_have_ended(write, noticed(write->revealed) - now());
}

void finish_note_absence(struct submission *write)
{
	struct aftermath *after = &write->after;
	bool was_taken = after->is_unconfirmed && is_undisturbed() && write->arrivals == 1 &&
			 after->lost - after->unclear < (SEND_TIMEOUT_MS - REACTION_MS) * MS;

	if (after->began && !write->executed && !was_taken &&
	    now() - after->unclear >= (settle_ms_of(write->action) - ROUNDING_MS) * MS)
		after->absent = now();
}

/* A client's retry sends the stored request only if it was dispatched or is deduplicated. */
static bool may_be_requested(const struct submission *write, int64_t since)
{
	for_each_submission (each) {
		if (each->after.is_sent_by_operator && has_same_key(each, write, POSSIBLY))
			return true;
	}
	return (is_dispatched(write->action) || write->action->route.deduplicates) &&
	       has_client_since(write, since, write);
}

static void check_resend(struct submission *write)
{
	struct aftermath *after = &write->after;
	int64_t since = 0;
	const char *why = ending(write, &since);
	bool is_fresh = after->absent && now() <= noticed(after->absent) &&
			(after->absent > world.crashed || now() - world.crashed < DOWNTIME_MS * MS);

	if (why && !may_be_requested(write, since))
		violate(unwanted, text_of("#%d is sent, but %s", write->number, why));
	if (!write->action->has_finish ||
	    (is_dispatched(write->action) && !had_setting(write, CERTAINLY)) ||
	    (may_have_ended(write, 0) && may_be_requested(write, after->began)))
		return;
	if (!had_setting(write, POSSIBLY))
		violate(unwanted, text_of("#%d was first sent without `finish`", write->number));
	else if (!is_fresh)
		violate(unproven, text_of("#%d is sent", write->number));
	count(after->resends++ ? "finish: resends again" : "finish: resends");
	if (world.crashed > after->began)
		count("finish: resends after a restart");
}

void finish_check_arrival(struct submission *write)
{
	int spent = rules_spent(write->account) + write->content[IN_AMOUNT];

	if (write->after.began && write->action->route.has_probe)
		check_resend(write);
	for_each_submission (each) {
		if (each == write || each->in_progress || !is_being_finished(each) ||
		    has_same_key(each, write, POSSIBLY))
			continue;
		spent += each->account == write->account ? each->content[IN_AMOUNT] : 0;
		if ((write->action->lock && each->content[IN_LINE] == write->content[IN_LINE]) ||
		    (write->action->spends_budget && spent > BUDGET_TOTAL))
			violate(displaced, text_of("#%d has them", each->number));
	}
}

/* Can the gateway certainly reach the server of this tool call? A local one exits with its pipe. */
static bool has_server(const struct submission *write)
{
	const int *option = write->faults->option;

	if (write->number < contract.request_count || !write->client->step)
		return false;
	if (!contract.is_wrapped)
		return write->user == NOBODY;
	return write->client->connection && !option[LOSE_REQUEST] && !option[LOSE_RESPONSE] &&
	       option[RESEND] != RESEND_HANGS_BEFORE;
}

/* Nothing has hidden an absence from the gateway, or kept it from the upstream. */
static bool is_calm(const struct submission *write)
{
	int unclear_writes = 0;

	for_each_submission (each) {
		unclear_writes += each->was_unclear;
		if (each->faults->option[BAD_SEARCH] || each->after.refusals)
			return false;
	}
	return (!contract.has_tools || has_server(write)) && is_undisturbed() &&
	       !contract.outage_until && !contract.gained && !contract.lost &&
	       unclear_writes < FAILURES_TO_PAUSE;
}

/* Work that becomes due just as the gateway looks for some waits for its next look. */
static int64_t resend_due(const struct submission *write)
{
	return write->after.lost + (settle_ms_of(write->action) + NEXT_LOOK_MS + 2 * PROBE_MS) * MS;
}

int attempts_of(const struct submission *write)
{
	int attempts = 0;

	for_each_submission (each) {
		if (each == write ||
		    (write->operation.len && str_equal(each->operation, write->operation)))
			attempts += each->arrivals;
	}
	return attempts;
}

static void check_was_resent(void *argument)
{
	const struct submission *write = argument;
	bool is_queued = write->action->has_outbox && has_business_key(write) &&
			 !is_per_content(write) && !may_be_stopped(write) &&
			 is_last_with_key(write);

	/* Later attempts back off for longer than `settle`. */
	if ((is_queued || is_being_finished(write)) && attempts_of(write) < OUTBOX_ATTEMPTS &&
	    write->after.lost && now() >= resend_due(write) && !write->executed &&
	    !write->in_progress && !write->after.is_cleared && is_calm(write))
		violate(idle, text_of("#%d has been absent since `settle`", write->number));
}

void finish_expect_resend(struct submission *write)
{
	if (write->after.lost)
		return;
	write->after.lost = now();
	if (write->action->route.has_probe &&
	    (write->action->has_finish || write->action->has_outbox))
		event_after(resend_due(write) - now(), check_was_resent, write);
}

bool is_send_planned(const struct submission *request)
{
	return has_problem(request, "outcome-unknown") && names(request, "\"finish_by\"");
}

/* The write that the response is about; or NULL if the upstream has not seen it. */
static const struct submission *unknown_write_of(const struct submission *request)
{
	const struct submission *write = NULL;

	for_each_submission (each) {
		if (each->after.began && has_same_key(each, request, CERTAINLY) &&
		    (!write || each->arrived > write->arrived))
			write = each;
	}
	return write;
}

/* Of a time from now(), if the wall clock has not stepped. */
static const char *wall_time(int64_t time, int plus_ms)
{
	char *text = scratch(25);

	time_format(env_wall_ms(&env_machine) - (now() - time) / MS + plus_ms, text);
	return text;
}

static bool names_deadline(const struct submission *request, const struct submission *write)
{
	int64_t first = first_with_key(write)->began;
	const char *deadline =
		text_of("%.24s", str_after(request->text, STR("\"finish_by\":\"")).at).at;
	int min_ms, max_ms;

	file_durations_since(write->action, request->began, now(), &min_ms, &max_ms);
	return contract.gained || contract.lost ||
	       (strcmp(deadline, wall_time(first, min_ms - ROUNDING_MS)) >= 0 &&
		strcmp(deadline, wall_time(write->after.began, max_ms + ROUNDING_MS)) <= 0);
}

static void check_promise(const struct submission *request, const struct submission *write)
{
	int64_t since;

	count(write == request ? "finish: is promised" : "finish: is promised to a retry");
	if (!request->action->has_finish || !had_setting(write ? write : request, POSSIBLY))
		violate(untold, STR("the write was first sent without `finish`"));
	else if (request->status != 503 || http_header(request->text, "Retry-After").len ||
		 !str_equal(http_header(request->text, "X-Should-Retry"), STR("false")))
		violate(untold, STR("the response invites a retry"));
	else if (!write || !is_undisturbed())
		return;
	else if (ending(write, &since) && noticed(since) < request->began)
		violate(untold, text_of("#%d will not be sent", write->number));
	else if (!names_deadline(request, write))
		violate(untold, STR("`finish_by` is not the deadline"));
	else if (write->after.lost && is_calm(write) &&
		 now() - MAX(request->began, write->after.lost) > PROBE_MS * MS)
		violate(untold, STR("it has waited for more than a probe"));
	else if (has_other_fingerprint(write, request, CERTAINLY) && !names(request, "not stored"))
		violate(untold, STR("a differing request is not told that it was not stored"));
}

void finish_check_response(const struct submission *request)
{
	const struct submission *write = unknown_write_of(request);
	/* A wait for a queued write can end just before that becomes unknown. */
	bool is_unknown = has_state(request, "unknown") && !request->is_success &&
			  !has_problem(request, "operation-queued");
	int wait_ms = contract.outage_until ? RETRY_AFTER_S * 1000 : settle_ms_of(request->action);

	if (is_send_planned(request))
		check_promise(request, write);
	else if (write && is_unknown && is_being_finished(write) && is_undisturbed() &&
		 !may_have_ended(write, (wait_ms + PROBE_MS) * MS) &&
		 !is_other_caller(write, request, POSSIBLY) &&
		 !has_other_fingerprint(write, request, POSSIBLY) &&
		 !has_problem(request, "key-reused") && !has_problem(request, "lock-held"))
		violate(untold, text_of("#%d is being finished", write->number));
}

bool finish_may_stay_in_doubt(void)
{
	for_each_submission (write) {
		if (!write->action->has_finish || !write->arrivals)
			continue;
		/* The upstream finds nothing with the write's query, but may find it without. */
		if (write->content[IN_QUERY])
			return true;
		for_each_submission (each) {
			if (each != write && each->executed && !write->marker.len &&
			    each->action == write->action &&
			    each->content[IN_ITEM] == write->content[IN_ITEM])
				return true;
		}
	}
	return false;
}

/* Once finishing has ended, a retry can continue or replace the write, and then hears its fate. */
static bool is_taken_over(const struct submission *write, const struct submission *retry)
{
	bool breaks_rule = is_cap_refusal(retry) || has_problem(retry, "budget-exceeded") ||
			   has_problem(retry, "lock-held");
	bool replaces = has_other_fingerprint(write, retry, POSSIBLY) ||
			write->content[IN_MEMO] != retry->content[IN_MEMO];
	bool may_be_claimed = (has_problem(retry, "store-unavailable") || !retry->answered) &&
			      trap_active_until(TRAP_UNCERTAIN_COMMIT) >= retry->began;

	return write < retry && (retry->arrivals || retry->denied.is_sent || may_be_claimed ||
				 (has_problem(retry, "not-sent") && !is_paused(retry)) ||
				 (breaks_rule && (!write->arrivals || replaces)));
}

/* Finishing never restarts for the same operation. */
static bool may_continue(const struct submission *retry, const struct submission *write)
{
	return write < retry && write->after.began && !is_send_planned(retry) &&
	       (!write->operation.len || !retry->operation.len ||
		str_equal(write->operation, retry->operation));
}

bool finish_is_lost(const struct submission *write)
{
	if (!write->action->has_finish ||
	    !(is_send_planned(write) || (write->after.began && had_setting(write, CERTAINLY))))
		return false;
	for_each_submission (each) {
		/* A client that was promised nothing may have got the failure itself. */
		bool is_told =
			each->error && each->error->declined && !is_send_planned(each->error);

		if (has_same_key(each, write, POSSIBLY) &&
		    (each->executed || each->was_job || each->was_listed || is_told ||
		     each->after.stopped.is_sent || is_taken_over(write, each) ||
		     may_continue(write, each)))
			return false;
	}
	return true;
}
