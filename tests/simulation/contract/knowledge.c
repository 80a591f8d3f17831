/*
 * Under `confirm`: which writes an attempt knows, judged by what its clients received.
 *
 * A client that read a response certainly has it. One without a response possibly has it, if the
 * gateway can have thought that it was still waiting.
 */
#include "contract.h"

enum { LONGEST_WAIT_MS = 600 }; /* of a request: its own limit, and then a scan's timeout */

static bool was_told(const struct submission *write, const struct submission *request,
		     enum certainty how);
static bool has_confirmed_list(const struct submission *write, const struct submission *request,
			       enum certainty how);

bool attempt_knows(const struct submission *write, const struct submission *request,
		   enum certainty how)
{
	return was_told(write, request, how) || has_confirmed_list(write, request, how);
}

bool shares_attempt(const struct submission *a, const struct submission *b)
{
	return a->account == b->account && a->task == b->task &&
	       (a->task ? a->attempt == b->attempt : a->session == b->session);
}

/* A host that has closed its wrapper's input may still read. */
static bool has_left_for_good(const struct submission *request)
{
	return request->left && !(contract.is_wrapped && request->faults->option[DISCONNECT]);
}

int64_t last_decision(const struct submission *request)
{
	int64_t end = noticed(request->began + LONGEST_WAIT_MS * MS);

	if (request->answered && request->ended)
		end = request->ended;
	else if (request->answered)
		end = now();
	else if (has_left_for_good(request))
		end = noticed(request->left);
	return MIN(end, request->reached ? request->reached : now());
}

/* Results, and news that a write is running or pending */

static bool says_pending(const struct submission *answer)
{
	return has_problem(answer, "operation-running") ||
	       has_problem(answer, "approval-pending") || has_problem(answer, "operation-queued");
}

/* A tool's own error, or a success status that proves nothing. */
static bool has_own_error(const struct submission *answer, const struct submission *write)
{
	return answer->error == write && answer->status < 500;
}

/* Was the gateway killed between the upstream's unclear response and its client's? */
static bool was_cut_by_crash(const struct submission *write, int64_t crashed)
{
	int timeout_ms = write->faults->option[TIMEOUT];

	return write->after.lost && write->after.lost <= crashed && crashed <= write->left &&
	       (!timeout_ms || write->left < write->began + timeout_ms * MS);
}

/* Did it become unknown before the request, in a way that tells its client nothing? */
static bool was_lost_before(const struct submission *write, const struct submission *request)
{
	if (write->arrivals != 1)
		return false;
	if (write->after.dropped && write->after.lost)
		return noticed(write->after.dropped) < request->began;
	if (was_cut_by_crash(write, world.first_crashed) || was_cut_by_crash(write, world.crashed))
		return write->left <= request->began;
	return has_state(write, "unknown") && is_before(write->answered, request) &&
	       (write->error ? write->status >= 500 : !write->is_revealed);
}

/* Did the gateway see its client leave before the request, and before it had anything to say? */
static bool was_left_before(const struct submission *write, const struct submission *request)
{
	int64_t ended = write->revealed ? write->revealed : write->after.lost;
	int64_t seen = noticed(write->left);

	if (!write->left || (ended && ended <= seen) || write->began + TOOL_WAIT_MS * MS <= seen)
		return false;
	/* A response that would have told it can have crossed its leaving. */
	if ((contract.has_tools || write->after.is_unconfirmed) && write->after.lost &&
	    write->after.lost <= seen && write->left <= noticed(write->after.lost))
		return false;
	if (!has_left_for_good(write))
		return ended && noticed(ended) < request->began && is_undisturbed();
	return seen < request->began;
}

static bool may_have_told(const struct submission *answer, const struct submission *write,
			  const struct submission *request)
{
	bool is_void = shares_attempt(answer, write) && was_lost_before(write, request);

	if (answer->result == write && answer->is_success)
		return true;
	if (answer == write)
		return !is_void && !was_left_before(write, request);
	if (!answer->is_query && !has_same_key(answer, write, POSSIBLY))
		return false;
	if (answer->answered && answer->ended < write->began)
		return false;
	if (says_pending(answer) && !is_void)
		return true;
	if (!answer->answered && !answer->arrivals && !is_void &&
	    last_decision(answer) >= write->began)
		return true;
	return has_own_error(answer, write) || has_problem(answer, "response-not-retained") ||
	       (write->revealed && !answer->arrivals &&
		content_may_have_missed(answer, write->revealed));
}

/* A second commit records that a refusal, or an unknown write's own response, was delivered. */
static bool is_note_stored(const struct submission *answer)
{
	int64_t stored = noticed(answer->ended);

	return (world.crashed < answer->began || world.first_crashed > stored) &&
	       !trap_sprang_between(TRAP_FAILED_COMMIT, answer->began, stored);
}

static bool has_told(const struct submission *answer, const struct submission *write,
		     const struct submission *request)
{
	if (answer->result == write && answer->is_success)
		return is_before(answer->answered, request) && !answer->is_query &&
		       !content_may_be_unrecorded(write, answer) &&
		       (!has_state(answer, "unknown") || is_note_stored(answer)) &&
		       (answer == write || !trap_sprang_between(TRAP_STALL_AFTER_WRITE,
								answer->began, request->began));
	if (answer != write || !is_undisturbed() || is_dispatched(write->action))
		return false;
	if (contract.has_tools && write->error == write && !write->status)
		return is_before(write->answered, request) && !write->operation.len;
	return write->arrivals && !write->left && !is_silent(write) &&
	       hold_unknown_from(write) > now() && (!write->answered || says_pending(write));
}

static bool was_told(const struct submission *write, const struct submission *request,
		     enum certainty how)
{
	/* Without a task, a result that any client got is nobody else's concern. */
	bool is_foreign = !request->task && !shares_attempt(write, request);

	for_each_submission (each) {
		if (each != request && (is_foreign || shares_attempt(each, request)) &&
		    each->began <= last_decision(request) &&
		    (how == POSSIBLY ? may_have_told : has_told)(each, write, request))
			return true;
	}
	return false;
}

/* Confirmations */

bool may_be_refusal(const struct submission *request)
{
	if (request->answered)
		return is_repeat_refusal(request);
	return is_under_confirm(request) && !request->arrivals;
}

bool is_identical(const struct submission *a, const struct submission *b, enum certainty how)
{
	return a->task == b->task && has_same_key(a, b, how) &&
	       (how == POSSIBLY || (!memcmp(a->content, b->content, sizeof(a->content)) &&
				    a->user == b->user && a->token == b->token));
}

/* Does it repeat the generated idempotency key of a refused request, or of a write? */
static bool is_automatic(const struct submission *repeat, enum certainty how)
{
	for_each_submission (each) {
		if (each >= repeat || !has_generated_key(repeat) || each->key != repeat->key)
			continue;
		if (how == POSSIBLY ||
		    (is_identical(each, repeat, CERTAINLY) && shares_attempt(each, repeat) &&
		     (each->executed || (is_repeat_refusal(each) && is_note_stored(each)))))
			return true;
	}
	return false;
}

bool repeats_refusal(const struct submission *refused, const struct submission *repeat,
		     enum certainty how)
{
	if (refused == repeat || !shares_attempt(refused, repeat) || !may_be_refusal(refused) ||
	    !is_identical(refused, repeat, how) || shares_call(refused, repeat) ||
	    is_automatic(repeat, opposite(how)) || call_is_repeated(repeat, opposite(how)))
		return false;
	if (how == POSSIBLY)
		return (refused->answered ? refused->ended : refused->began) <=
		       MAX(repeat->began, traps_active_until()) + REACTION_MS * MS;
	return is_before(refused->answered, repeat) && is_note_stored(refused) && !contract.lost;
}

bool was_confirmed(const struct submission *refused, const struct submission *request,
		   enum certainty how)
{
	for_each_submission (each) {
		bool is_sent = how == POSSIBLY ? (each == request || each->arrivals ||
						  str_equal(each->outcome, STR("created")) ||
						  !(each->result || is_repeat_refusal(each))) &&
							 each->began <= last_decision(request)
					       : each->reached && each->reached < request->began;

		if (is_sent && repeats_refusal(refused, each, how))
			return true;
	}
	return false;
}

bool can_see(const struct submission *write, const struct submission *request, enum certainty how)
{
	return !is_other_caller(write, request, opposite(how)) &&
	       (how == POSSIBLY || (write->content[IN_TENANT] == request->content[IN_TENANT] &&
				    write->content[IN_WORKER] == request->content[IN_WORKER]));
}

/* A list that hid the write does not count for a later request with that write's credential. */
static bool shows_enough(const struct submission *refused, const struct submission *write,
			 const struct submission *request, enum certainty how)
{
	return can_see(write, refused, how) || !can_see(write, request, opposite(how)) ||
	       (how == POSSIBLY &&
		(write->user != request->user || write->token != request->token ||
		 repeats_refusal(refused, request, how)));
}

/* A list that called the attempt's own write pending is outdated once that is unknown. */
static bool may_be_lost_since(const struct submission *write, const struct submission *refused)
{
	return shares_attempt(write, refused) && write->arrivals &&
	       (write->after.unclear >= refused->began || write->after.lost >= refused->began ||
		hold_unknown_from(write) >= refused->began) &&
	       (write->arrivals > 1 || hold_unknown_from(write) <= now());
}

static bool has_confirmed_list(const struct submission *write, const struct submission *request,
			       enum certainty how)
{
	for_each_submission (each) {
		if (how == CERTAINLY && may_be_lost_since(write, each))
			continue;
		if (each != request && shares_attempt(each, request) && may_be_refusal(each) &&
		    listing_has(each, write, how) && shows_enough(each, write, request, how) &&
		    was_confirmed(each, request, how))
			return true;
	}
	return false;
}

bool may_be_confirmed_before(const struct submission *write, const struct submission *request)
{
	for_each_submission (each) {
		if (each != request && may_be_refusal(each) && listing_has(each, write, POSSIBLY) &&
		    was_confirmed(each, request, POSSIBLY))
			return true;
	}
	return false;
}
