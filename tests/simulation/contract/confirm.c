/*
 * The three rules of `confirm`, in both directions.
 *
 * A write that certainly stops a request forbids its send, and must be in its list. A refusal and
 * each line of its list need a write that possibly does. knowledge.c says what an attempt knows.
 */
#include "contract.h"

static const char unknown_to_attempt[] = "61. An attempt writes only if it knows its task's writes";
static const char reworded[] = "62. A write whose result was lost stops a reworded retry";
static const char repeated[] = "63. An identical write needs a confirmation of its own";
static const char needless[] = "64. One of the three rules justifies each refusal";
static const char again[] = "65. A repeat confirms, unless its action has gained a write";
static const char incomplete[] = "66. The list has every write that stops the request";

static const char dropped[] = "69. A confirmed write is not replayed to its attempt";

enum rule { NO_RULE, OF_OTHER_ATTEMPT, OF_LOST_RESULT, OF_IDENTICAL_WRITE };

/* Which writes count */

/* A list may only be trusted at `settle`, by when the shop has executed what it is going to. */
static bool may_be_absent(const struct submission *write)
{
	bool has_true_clock = !contract.gained && !contract.lost && is_undisturbed();

	if (write->executed)
		return write->after.unlisted && !has_true_clock;
	return write->after.unlisted || write->action->route.has_probe ||
	       write->after.stopped.is_sent || write->is_requeued;
}

static bool counts(const struct submission *write, const struct submission *request,
		   enum certainty how)
{
	if (write == request || write->is_query || write->account != request->account)
		return false;
	/* Only a repeated idempotency key leads to another task's write. */
	if (write->task != request->task && !has_same_key(write, request, how) &&
	    (how == CERTAINLY || !call_may_replay(write, request)))
		return false;
	if (how == CERTAINLY)
		return write->was_unclear && !may_be_absent(write) && !write->was_job &&
		       (write->arrivals == 1 || is_before(write->executed, request));
	return (write->arrivals || !is_turned_away(write)) &&
	       write->began <= last_decision(request) && !is_before(write->released, request) &&
	       !was_rejected_before(write, request);
}

/* The rules */

static bool is_of_other_attempt(const struct submission *write, const struct submission *request,
				enum certainty how)
{
	return request->task && !shares_attempt(write, request) &&
	       !attempt_knows(write, request, opposite(how));
}

static bool has_same_target(const struct submission *one, const struct submission *other)
{
	return one->action == other->action && one->content[IN_PATH] == other->content[IN_PATH];
}

static bool is_claimed_before(const struct submission *write, const struct submission *request)
{
	return last_decision(write) < request->began;
}

/* A tool's first write, whose second is `lost`, and which the request may make again. */
static bool is_first_of_two(const struct submission *first, const struct submission *lost,
			    const struct submission *request, enum certainty how)
{
	if (!request->task || contract.has_tools || first == lost || first == request ||
	    !first->arrivals || !shares_attempt(first, lost) || !has_same_target(first, request))
		return false;
	if (how == POSSIBLY)
		return first->began <= last_decision(lost);
	for_each_submission (each) {
		if (each != first && each != lost && !is_claimed_before(each, first) &&
		    !is_claimed_before(lost, each))
			return false;
	}
	return first->result == first && first->ended < lost->began && !first->was_job &&
	       !is_dispatched(lost->action) && is_under_confirm(lost);
}

/* A wrapper without a task also answers for the other sessions in its directory. */
static bool has_lost_result(const struct submission *write, const struct submission *request,
			    enum certainty how)
{
	bool is_in_scope =
		request->task ? shares_attempt(write, request)
			      : contract.has_tools && can_see(write, request, how) &&
					(contract.is_wrapped || shares_attempt(write, request));
	bool concerns_request = has_same_target(write, request);

	for_each_submission (each)
		concerns_request |= is_first_of_two(each, write, request, how);
	return is_in_scope && concerns_request && !attempt_knows(write, request, opposite(how));
}

/* Without a task, only the newest write of a key is remembered. */
static bool may_be_superseded(const struct submission *write, const struct submission *request)
{
	int64_t ended =
		MIN(hold_unknown_from(write), write->revealed ? write->revealed : INT64_MAX);

	for_each_submission (each) {
		if (each != write && each != request && has_same_key(each, write, POSSIBLY) &&
		    (each->arrivals || !is_turned_away(each)) &&
		    last_decision(each) >= write->began &&
		    (each->arrivals || last_decision(each) >= ended))
			return true;
	}
	return false;
}

/* No history lasts ten minutes. */
static bool is_remembered(const struct submission *write, const struct submission *request)
{
	if (write->freed.is_sent || contract.has_jumped)
		return false;
	if (request->task)
		return true;
	if (!can_see(write, request, CERTAINLY) || may_be_superseded(write, request) ||
	    has_other_fingerprint(write, request, POSSIBLY))
		return false;
	if (write->is_revealed)
		return !write->action->for_ms;
	return write->action->has_hold && had_setting(write, CERTAINLY) &&
	       !(request->some_file & NO_SETTING);
}

static bool is_repeated_by(const struct submission *write, const struct submission *request,
			   enum certainty how)
{
	if (!has_same_key(write, request, how))
		return false;
	return how == CERTAINLY ? is_remembered(write, request)
				: request->task || can_see(write, request, POSSIBLY);
}

/* A tool that makes two writes repeats the first, and may then repeat the unknown second. */
static bool may_pass_as_second(const struct submission *refused, const struct submission *request)
{
	bool has_first = false, has_second = false;

	if (refused == request || !shares_attempt(refused, request) || !may_be_refusal(refused) ||
	    has_same_key(refused, request, CERTAINLY))
		return false;
	for_each_submission (each) {
		if (each == request || !listing_has(refused, each, POSSIBLY))
			continue;
		has_first |= has_same_key(each, refused, POSSIBLY);
		if (!has_same_key(each, request, POSSIBLY) || !each->arrivals ||
		    hold_unknown_from(each) > now())
			continue;
		has_second = true;
		for_each_submission (first) /* which the refused request rewords */
			has_first |= !has_same_target(each, refused) &&
				     is_first_of_two(first, each, refused, POSSIBLY);
	}
	return has_first && has_second && was_confirmed(refused, request, POSSIBLY);
}

/* Entering a call again confirms nothing, but may send the confirmed write that it did not make. */
static bool may_resume_repeat(const struct submission *refused, const struct submission *request)
{
	for_each_submission (each) {
		if (each < request && shares_call(each, request) && !each->executed &&
		    (each->arrivals || !is_turned_away(each)) &&
		    is_identical(each, request, POSSIBLY) &&
		    repeats_refusal(refused, each, POSSIBLY))
			return true;
	}
	return false;
}

/* A write that followed the refusal has used it up. */
static bool may_have_consent(const struct submission *write, const struct submission *request)
{
	for_each_submission (each) {
		if (each != write && write->began <= last_decision(each) &&
		    (repeats_refusal(each, request, POSSIBLY) || may_resume_repeat(each, request) ||
		     may_pass_as_second(each, request)))
			return true;
	}
	return false;
}

/* A confirmation passes whatever other actions have gained since its refusal. */
static bool may_confirm(const struct submission *request)
{
	for_each_submission (each) {
		if (repeats_refusal(each, request, POSSIBLY))
			return true;
	}
	return false;
}

/* The rule by which the write certainly stops the request, if it was claimed first. */
static enum rule rule_against(const struct submission *write, const struct submission *request)
{
	if (!is_under_confirm(request) || !counts(write, request, CERTAINLY))
		return NO_RULE;
	if (is_repeated_by(write, request, CERTAINLY))
		return may_have_consent(write, request) ? NO_RULE : OF_IDENTICAL_WRITE;
	if (has_same_key(write, request, POSSIBLY) ||
	    (write->action != request->action && may_confirm(request)))
		return NO_RULE;
	if (is_of_other_attempt(write, request, CERTAINLY))
		return OF_OTHER_ATTEMPT;
	return has_lost_result(write, request, CERTAINLY) ? OF_LOST_RESULT : NO_RULE;
}

/* It took over an unmade write that a client's leaving, a crash or the store had left in doubt. */
static bool may_continue_lost(const struct submission *write, const struct submission *request)
{
	for_each_submission (each) {
		bool is_in_doubt =
			each->left || world.crashed >= each->began ||
			(has_problem(each, "outcome-unknown") &&
			 trap_sprang_between(TRAP_UNCERTAIN_COMMIT, each->began, each->ended));

		if (each != write && is_in_doubt && !each->executed &&
		    has_same_key(each, write, POSSIBLY) && has_lost_result(each, request, POSSIBLY))
			return true;
	}
	return false;
}

/* A call that is entered again with another request is shown its first write. */
static bool may_stop(const struct submission *write, const struct submission *request)
{
	return counts(write, request, POSSIBLY) &&
	       (call_may_replay(write, request) || is_repeated_by(write, request, POSSIBLY) ||
		is_of_other_attempt(write, request, POSSIBLY) ||
		has_lost_result(write, request, POSSIBLY) || may_continue_lost(write, request));
}

/* What is sent */

static void forbid(const struct submission *write, const struct submission *request)
{
	static const char *const properties[] = {[OF_OTHER_ATTEMPT] = unknown_to_attempt,
						 [OF_LOST_RESULT] = reworded,
						 [OF_IDENTICAL_WRITE] = repeated};
	enum rule rule = rule_against(write, request);

	if (rule)
		violate(properties[rule],
			text_of("#%d is sent in spite of #%d", request->number, write->number));
}

/* It did not count from its claim to its arrival if it awaited a retry in between. */
static bool may_have_lapsed(const struct submission *write)
{
	return write->is_requeued || (is_dispatched(write->action) && contract.outage_until);
}

/* Pending writes arrive in any order, so the later arrival checks both. */
void confirm_check_arrival(const struct submission *request)
{
	if (request->arrivals > 1)
		return;
	if (is_under_confirm(request) && may_confirm(request))
		count("confirm: a repeat is sent");
	for_each_submission (each) {
		bool arrived_first = each->reached < request->began;

		if (each == request || !each->reached ||
		    (!arrived_first && (may_have_lapsed(each) || may_have_lapsed(request))))
			continue;
		if (arrived_first || is_claimed_before(each, request))
			forbid(each, request);
		else if (is_claimed_before(request, each) || rule_against(each, request))
			forbid(request, each);
	}
}

/* What is refused */

bool is_repeat_refusal(const struct submission *request)
{
	return has_problem(request, "possible-repeat");
}

/* Rule 3 also lists the writes that followed the identical one. */
static bool is_made_since(const struct submission *write, const struct submission *request,
			  enum certainty how)
{
	const struct submission *newest = NULL;

	if (!counts(write, request, how))
		return false;
	for_each_submission (each) {
		if (!counts(each, request, POSSIBLY) || !is_repeated_by(each, request, POSSIBLY))
			continue;
		if (how == POSSIBLY && each->began <= last_decision(write))
			return true;
		if (!is_claimed_before(each, write))
			return false;
		newest = each;
	}
	return how == CERTAINLY && newest && request->task &&
	       rule_against(newest, request) == OF_IDENTICAL_WRITE;
}

bool confirm_may_list(const struct submission *write, const struct submission *request)
{
	for_each_submission (each) {
		if (is_first_of_two(write, each, request, POSSIBLY) && may_stop(each, request))
			return true;
	}
	return may_stop(write, request) || is_made_since(write, request, POSSIBLY);
}

static bool must_list(const struct submission *write, const struct submission *request)
{
	enum rule rule;

	if (!write->reached || write->reached >= request->began)
		return false;
	rule = rule_against(write, request);
	/* Of several identical writes, the newest is enough. */
	if (rule == OF_IDENTICAL_WRITE && may_be_superseded(write, request))
		return false;
	return rule ||
	       (can_see(write, request, CERTAINLY) && is_made_since(write, request, CERTAINLY));
}

static const char *reason_to_list(const struct submission *write, const struct submission *request)
{
	switch (rule_against(write, request)) {
	case OF_OTHER_ATTEMPT:
		return "confirm: another attempt's write is listed";
	case OF_LOST_RESULT:
		if (!has_same_target(write, request))
			return "confirm: a tool's lost second write is listed";
		return shares_attempt(write, request) ? "confirm: a lost result is listed"
						      : "confirm: another session's is listed";
	case OF_IDENTICAL_WRITE:
		return "confirm: an identical write is listed";
	default:
		return "confirm: a write since then is listed";
	}
}

static void check_list(struct submission *request)
{
	int total = listing_match(request), least = 0;
	bool has_reason = false;

	for_each_submission (each) {
		has_reason |= listing_has(request, each, POSSIBLY) && may_stop(each, request);
		if (!must_list(each, request))
			continue;
		count(reason_to_list(each, request));
		least += !request->operation.len || !has_same_key(each, request, POSSIBLY);
		if (!listing_has(request, each, POSSIBLY))
			violate(incomplete, text_of("#%d is missing", each->number));
		request->shown->has[CERTAINLY][each->number] = true;
	}
	if (total < least)
		violate(incomplete, text_of("it has %d writes, not %d", total, least));
	if (!has_reason)
		violate(needless, text_of("no write is a reason to refuse #%d", request->number));
}

/* A refusal that called the identical write unknown is outdated once that has succeeded. */
static bool is_settled_before(const struct submission *write, const struct submission *refused)
{
	return is_claimed_before(write, refused) &&
	       !(has_state(refused, "unknown") && write->is_revealed);
}

/* If the confirmed write was not made, its retry is an ordinary request. */
static bool may_be_used_up(const struct submission *refused, const struct submission *repeat)
{
	for_each_submission (each) {
		if (each < repeat && (each->arrivals || !is_turned_away(each)) &&
		    repeats_refusal(refused, each, POSSIBLY))
			return true;
	}
	return false;
}

static bool may_have_gained(const struct submission *refused, const struct submission *repeat)
{
	bool counts_any_action = may_be_used_up(refused, repeat);

	for_each_submission (each) {
		if ((each->action != repeat->action && !counts_any_action) ||
		    !may_stop(each, repeat))
			continue;
		/* An edit of `same_user` can show a write that the refusal had to omit. */
		if (refused->every_file != repeat->some_file && !can_see(each, refused, CERTAINLY))
			return true;
		if (has_same_key(each, repeat, POSSIBLY) ? !is_settled_before(each, refused)
							 : !listing_has(refused, each, CERTAINLY))
			return true;
	}
	return false;
}

/* A newer refusal of the same request takes the place of this one. */
static bool may_be_replaced(const struct submission *refused, const struct submission *repeat)
{
	for_each_submission (each) {
		if (each != refused && each != repeat && shares_attempt(each, repeat) &&
		    may_be_refusal(each) && has_same_key(each, repeat, POSSIBLY) &&
		    last_decision(each) >= refused->began)
			return true;
	}
	return false;
}

static void check_repeat(const struct submission *request)
{
	for_each_submission (each) {
		if (!repeats_refusal(each, request, CERTAINLY) || may_be_replaced(each, request))
			continue;
		if (may_have_gained(each, request))
			count("confirm: a repeat meets a new write");
		else
			violate(again, text_of("#%d repeats #%d", request->number, each->number));
	}
}

/* Otherwise each call of a tool that makes two writes would repeat the first once more. */
static void check_second_write(const struct submission *unknown, const struct submission *request)
{
	if (!is_identical(unknown, request, CERTAINLY) || !has_state(unknown, "unknown") ||
	    unknown->arrivals != 1 || unknown->examined.len || has_generated_key(request) ||
	    !is_undisturbed() || may_be_superseded(unknown, request) || request->call)
		return;
	for_each_submission (each) {
		if (each != request && each->shown && each->operation.len &&
		    shares_attempt(each, request) && !has_same_key(each, request, POSSIBLY) &&
		    unknown->ended < each->began && is_made_since(unknown, each, CERTAINLY) &&
		    can_see(unknown, each, CERTAINLY) && was_confirmed(each, request, CERTAINLY) &&
		    !may_have_gained(each, request))
			violate(again,
				text_of("#%d has listed #%d", each->number, unknown->number));
	}
}

void confirm_check_refusal(struct submission *request)
{
	if (!is_under_confirm(request) || request->arrivals || request->is_success)
		violate(needless, STR("it lacks `confirm`, or was sent"));
	if (!contract.has_tools && (request->status != 422 || request->retry_after_s > 0))
		violate(repeated, STR("the refusal invites an automatic retry"));
	listing_check_privacy(request);
	if (call_may_repeat_refusal(request))
		return;
	check_list(request);
	check_repeat(request);
	for_each_submission (each)
		check_second_write(each, request);
}

/* A model that has seen a write made, and asks for an equal one, wants a second. */
void confirm_check_replay(const struct submission *request)
{
	const struct submission *write = request->result;

	if (!is_under_confirm(request) || write == request || write->action->for_ms ||
	    content_may_repeat_key(request) || call_may_replay(write, request))
		return;
	for_each_submission (each) {
		if (each->shown && listing_has(each, write, CERTAINLY) &&
		    shares_attempt(each, request) && can_see(write, each, CERTAINLY) &&
		    write->succeeded && is_undisturbed() &&
		    noticed(write->revealed) < each->began &&
		    was_confirmed(each, request, CERTAINLY))
			violate(dropped,
				text_of("#%d has listed #%d", each->number, write->number));
	}
}
