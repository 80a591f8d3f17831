/*
 * Under `confirm`: the refusal that lists earlier writes, after a restart or a reworded retry.
 *
 * A line names its write by the ID in its result, or else by its item. A client without a response
 * may have been given a list, if the gateway can have thought that it was still waiting.
 */
#include "contract.h"

enum { LISTED_MAX = 20 };

static const char unwarned[] = "61. A new attempt writes only once it repeats a refused request";
static const char incomplete[] = "62. The list has the writes that may have been made, and no more";
static const char leaked[] = "63. The list has nothing of another caller, and nothing erased";
static const char needless[] = "64. Only a restart or an untold outcome is a reason for a list";
static const char again[] = "65. The repeat of a request that got a list is not refused for it";
static const char reworded[] = "66. A reworded retry of a write without a result is refused";

/* Reading the list. It is part of a JSON string, and an HTTP problem has several copies. */

void listing_read(struct submission *request)
{
	const struct str start = STR("Do not repeat them in any words");
	struct str rest = request->text, text = STR("");

	for (size_t at; (at = str_index(rest, start)) < rest.len;) {
		size_t end = at;

		while (rest.at[end] != '"')
			end += rest.at[end] == '\\' ? 2 : 1;
		request->list = text_of("%.*s", (int)(end - at), rest.at + at);
		text = text_of("%s%.*s", text.at, (int)at, rest.at);
		rest = str_from_index(rest, end);
	}
	request->text = text_of("%s%.*s", text.at, STR_ARG(rest));
}

/* From 1; empty after the last. */
static struct str line_of(const struct submission *request, int number)
{
	struct str rest = str_after(request->list, text_of("\\n%d. ", number));

	return str_of(rest.at, str_index(rest, STR("\\n")));
}

static int line_count(const struct submission *request)
{
	int count = 0;

	while (line_of(request, count + 1).len)
		count++;
	return count;
}

static int older_count(const struct submission *request)
{
	struct str last = line_of(request, line_count(request));

	return last.len ? number_after(str_from(last.at + last.len), "\\n") : 0;
}

static bool is_hidden(struct str line)
{
	return str_contains(line, STR("content is not shown"));
}

static bool says_made(struct str line)
{
	return str_starts_with(line, STR("Made:"));
}

static bool may_describe(struct str line, const struct submission *write)
{
	const struct submission *named = submission_after(line, "ID effect-");
	int item = number_after(line, "\\\"item\\\":\\\"");
	/* For an unknown write, a scan quotes items that the shop shows to every caller. */
	bool is_scanned = write->action->has_list && !says_made(line);

	return !is_hidden(line) && (!named || named == write || is_scanned) &&
	       (!item || item == write->content[IN_ITEM]);
}

static bool may_show(const struct submission *request, const struct submission *write)
{
	for (int number = line_count(request); number; number--) {
		if (may_describe(line_of(request, number), write))
			return true;
	}
	return false;
}

static bool follows_restart(const struct submission *request)
{
	return request->list.len && names(request, "earlier attempts");
}

bool is_list_refusal(const struct submission *request)
{
	return request->list.len && is_repeat_refusal(request) && !request->operation.len;
}

/* Which writes concern a request */

static bool is_confirmed(const struct submission *request)
{
	return is_per_content(request) && confirms(request->action) && !request->is_query;
}

/* Its task, or else its MCP session. */
static bool shares_scope(const struct submission *a, const struct submission *b)
{
	return a != b && !a->is_query && a->account == b->account && a->task == b->task &&
	       (a->task || (a->session && a->session == b->session));
}

static bool is_of_other_attempt(const struct submission *write, const struct submission *request)
{
	return shares_scope(write, request) && write->task && write->attempt != request->attempt;
}

static bool is_for_same_path(const struct submission *write, const struct submission *request)
{
	return shares_scope(write, request) && write->action == request->action &&
	       write->content[IN_PATH] == request->content[IN_PATH];
}

static bool is_own(const struct submission *write, const struct submission *request)
{
	return !is_other_caller(write, request, POSSIBLY) &&
	       write->content[IN_TENANT] == request->content[IN_TENANT] &&
	       write->content[IN_WORKER] == request->content[IN_WORKER];
}

static bool may_be_write(const struct submission *write, const struct submission *request)
{
	return (write->arrivals || !is_turned_away(write)) && !is_before(write->released, request);
}

/* No other request can have begun its operation, in another attempt or at an earlier time. */
static bool has_own_operation(const struct submission *write)
{
	for_each_submission (each) {
		if (each != write && has_same_key(each, write, POSSIBLY) &&
		    (each->arrivals || !is_turned_away(each)) && each->at <= write->arrived &&
		    each->result != each)
			return false;
	}
	return true;
}

/* Did it reach the upstream by then, and can the gateway not know that it had no effect? */
static bool must_count(const struct submission *write, int64_t time)
{
	bool stays_unknown = (write->after.lost || write->in_progress) && write->arrivals == 1 &&
			     !write->action->route.has_probe && !write->action->has_list &&
			     !write->after.stopped.is_sent && !write->examined.len;

	return write->arrived && write->arrived < time && has_own_operation(write) &&
	       (write->executed || stays_unknown);
}

static bool may_have_list(const struct submission *request, int64_t since)
{
	if (request->answered)
		return request->list.len || (is_confirmed(request) && !request->arrivals &&
					     has_problem(request, "operation-running"));
	return is_confirmed(request) && !request->arrivals &&
	       (!request->left || noticed(request->left) >= since ||
		request->faults->option[DISCONNECT]);
}

bool listing_may_have_told(const struct submission *write, const struct submission *request)
{
	for_each_submission (each) {
		if (each != request && shares_scope(write, each) &&
		    each->began <= noticed(request->began) && may_have_list(each, write->began) &&
		    (!each->ended || noticed(each->ended) >= write->began) &&
		    (!each->list.len || may_show(each, write)))
			return true;
	}
	return false;
}

/* What is sent */

/* One refusal counts for every rule. */
static bool may_be_refused(const struct submission *request)
{
	return is_repeat_refusal(request) || may_have_list(request, request->began);
}

static int64_t attempt_start(const struct submission *request)
{
	for_each_submission (each) {
		if (shares_scope(each, request) && each->attempt == request->attempt)
			return MIN(each->at, request->at);
	}
	return request->at;
}

static bool is_outdated(const struct submission *refused, const struct submission *repeat)
{
	for_each_submission (each) {
		if (refused->attempt != repeat->attempt && is_of_other_attempt(each, repeat) &&
		    is_confirmed(each) && refused->ended && each->began > noticed(refused->ended) &&
		    must_count(each, repeat->at))
			return true;
	}
	return false;
}

static bool may_repeat_refused(const struct submission *repeat)
{
	for_each_submission (each) {
		if (shares_scope(each, repeat) && has_same_key(each, repeat, POSSIBLY) &&
		    (each->answered ? each->ended : each->began) <= noticed(repeat->began) &&
		    may_be_refused(each) && !is_outdated(each, repeat))
			return true;
	}
	return false;
}

static void check_new_attempt(const struct submission *request)
{
	const struct submission *earlier = NULL;
	int64_t start = attempt_start(request);

	for_each_submission (each) {
		if (is_of_other_attempt(each, request) && must_count(each, start))
			earlier = each;
	}
	if (!earlier)
		return;
	count("restart: a write is sent");
	for_each_submission (each) {
		bool is_in_attempt =
			shares_scope(each, request) && each->attempt == request->attempt;

		if ((each == request || (is_in_attempt && !is_list_refusal(each))) &&
		    may_repeat_refused(each))
			return;
	}
	violate(unwarned, text_of("#%d follows #%d unwarned", request->number, earlier->number));
}

/* Did the gateway know, before the request, that this write's client lacks its outcome? */
static bool is_untold(const struct submission *write, const struct submission *request)
{
	int64_t ended = write->revealed ? write->revealed : write->after.lost;
	bool has_left = write->left && noticed(write->left) < request->began &&
			(!ended || noticed(write->left) < ended) &&
			!(contract.is_wrapped && write->faults->option[DISCONNECT]) &&
			!world.crashed;
	bool is_unknown = write->after.lost && is_before(write->answered, request) &&
			  !write->is_revealed && (write->after.dropped || write->status >= 500);

	if (world.crashed && !write->task) /* a session ends with its gateway */
		return false;
	if (!(has_left || is_unknown) || !must_count(write, request->at) || write->examined.len ||
	    trap_active_until(TRAP_FAILED_COMMIT) || trap_active_until(TRAP_UNCERTAIN_COMMIT))
		return false;
	for_each_submission (each) {
		if (each != write && each != request &&
		    (!each->ended || each->ended >= write->began) &&
		    (each->is_query || has_same_key(each, write, POSSIBLY)))
			return false;
	}
	return !listing_may_have_told(write, request);
}

static void check_reworded(const struct submission *request)
{
	for_each_submission (each) {
		/* Another rule decides an identical retry. */
		if (each != request && has_same_key(each, request, POSSIBLY) &&
		    (each->arrivals || may_be_refused(each) || !is_turned_away(each)))
			return;
	}
	for_each_submission (each) {
		if (is_for_same_path(each, request) && is_own(each, request) &&
		    is_untold(each, request))
			violate(reworded,
				text_of("#%d may repeat #%d", request->number, each->number));
	}
}

void listing_check_arrival(const struct submission *request)
{
	if (!is_confirmed(request) || request->arrivals > 1)
		return;
	check_new_attempt(request);
	check_reworded(request);
}

/* What is refused */

/* Did its client read its result, or its tool's own error? */
static bool is_told(const struct submission *write, const struct submission *request)
{
	return content_was_given_before(write, request) ||
	       (contract.has_tools && write->error == write && !write->status && is_undisturbed() &&
		!is_dispatched(write->action) && has_own_operation(write));
}

static bool may_be_listed(const struct submission *write, const struct submission *request)
{
	if (!may_be_write(write, request))
		return false;
	if (follows_restart(request))
		return shares_scope(write, request) &&
		       (write->attempt != request->attempt || !has_own_operation(write));
	for_each_submission (each) {
		/* Another session's request may have continued an operation that this one began. */
		if (each < write && !shares_scope(write, request) && !each->executed &&
		    has_same_key(each, write, POSSIBLY) && is_for_same_path(each, request))
			return true;
	}
	return is_for_same_path(write, request) && !is_told(write, request);
}

static void check_line(const struct submission *request, struct str line)
{
	bool is_made = says_made(line);
	bool has_write = false, has_own = false;

	for_each_submission (each) {
		if (!may_be_listed(each, request) || (is_made && !each->executed) ||
		    !(is_hidden(line) ? !is_own(each, request) : may_describe(line, each)))
			continue;
		has_write = true;
		/* Without a credential, its caller is its whole account. */
		has_own |= each->user == NOBODY || !is_other_caller(each, request, CERTAINLY);
	}
	if (!has_write)
		violate(is_made ? incomplete : needless,
			text_of("no write is %.*s", STR_ARG(line)));
	else if (is_hidden(line))
		count("restart: another caller's write is hidden");
	else if (!has_own)
		violate(leaked, text_of("another caller's write is %.*s", STR_ARG(line)));
	if (is_hidden(line) &&
	    (str_contains(line, STR("item")) || str_contains(line, STR("effect-"))))
		violate(leaked, text_of("a hidden write is %.*s", STR_ARG(line)));
}

/* An erasure keeps only the ID. */
static void check_erased(const struct submission *request)
{
	for (int number = line_count(request); number; number--) {
		struct str line = line_of(request, number);
		const struct submission *write = submission_after(line, "effect-");

		if (write && is_before(write->erased.confirmed, request) &&
		    str_equal(write->examined, write->operation) && says_made(line) &&
		    (str_contains(line, STR("line_no")) || str_contains(line, STR("wording-"))))
			violate(leaked, text_of("#%d was erased", write->number));
	}
}

/* With a hidden write, an attempt that has passed may get one more list, of its own writes. */
static bool may_be_partial(const struct submission *request)
{
	for_each_submission (each) {
		if (shares_scope(each, request) && each->attempt == request->attempt &&
		    may_have_list(each, each->began) &&
		    (!each->answered || is_hidden(each->list) || older_count(each)))
			return true;
	}
	return false;
}

static void check_complete(const struct submission *request)
{
	int lines = line_count(request), total = lines + older_count(request);
	int least = 0, most = 0;

	for (const struct submission *each = contract.requests + contract.request_count;
	     each-- > contract.requests;) {
		/* Another rule's refusal quotes its write apart from the list. */
		bool is_quoted = !is_list_refusal(request) && has_same_key(each, request, POSSIBLY);

		most += may_be_listed(each, request);
		if (!is_of_other_attempt(each, request) || !must_count(each, request->at) ||
		    is_quoted)
			continue;
		least += is_own(each, request) || !may_be_partial(request);
		if (is_own(each, request) && !may_show(request, each) &&
		    (total == lines || most < LISTED_MAX - CLIENTS_MAX))
			violate(incomplete, text_of("#%d is missing", each->number));
	}
	if (total > lines)
		count("restart: older writes are counted");
	if (total < least || total > most || lines > LISTED_MAX)
		violate(incomplete, text_of("it has %d writes, not %d to %d", total, least, most));
}

static bool has_passed(const struct submission *request)
{
	for_each_submission (each) {
		if (shares_scope(each, request) && each->attempt == request->attempt &&
		    is_confirmed(each) && is_before(each->arrived, request))
			return !may_be_partial(request);
	}
	return false;
}

/* Could another request have made a write, or have been refused for the same key, since then? */
static bool has_rival(const struct submission *refused, const struct submission *repeat)
{
	bool is_final = follows_restart(refused) && follows_restart(repeat) &&
			refused->attempt == repeat->attempt;

	for_each_submission (each) {
		if (each == refused || !shares_scope(each, repeat) ||
		    (each->answered && each->answered < refused->at && !each->arrivals &&
		     is_turned_away(each)))
			continue;
		if ((!each->answered || each->ended >= refused->began) &&
		    has_same_key(each, repeat, POSSIBLY))
			return true;
		if (!is_final && may_be_write(each, refused) && !is_before(each->arrived, refused))
			return true;
		/* Its outcome may have been told to nobody only since. */
		if (!is_final && !follows_restart(repeat) && may_be_listed(each, repeat) &&
		    !may_show(refused, each))
			return true;
	}
	return false;
}

static void check_once(const struct submission *request)
{
	if (follows_restart(request) && has_passed(request))
		violate(again, STR("its attempt has already made a write"));
	for_each_submission (each) {
		if (each->list.len && shares_scope(each, request) &&
		    has_same_key(each, request, CERTAINLY) && each->ended < request->began &&
		    (follows_restart(each) || !follows_restart(request)) && !contract.lost &&
		    !trap_sprang_between(TRAP_FAILED_COMMIT, 0, each->ended) &&
		    !has_rival(each, request))
			violate(again, text_of("#%d had the refusal", each->number));
	}
}

void listing_check_response(const struct submission *request)
{
	if (!request->list.len)
		return;
	count(!is_list_refusal(request)	 ? "list: follows another refusal"
	      : follows_restart(request) ? "restart: a request is refused"
					 : "reworded: a retry is refused");
	if (!is_confirmed(request) || !is_repeat_refusal(request) || request->arrivals ||
	    request->is_success || !line_count(request))
		violate(needless, STR("it lacks `confirm`, was sent, or has an empty list"));
	if (!contract.has_tools && (request->status != 422 || request->retry_after_s > 0))
		violate(unwarned, STR("the refusal invites an automatic retry"));
	for (int number = line_count(request); number; number--)
		check_line(request, line_of(request, number));
	check_erased(request);
	if (follows_restart(request))
		check_complete(request);
	if (is_list_refusal(request))
		check_once(request);
}
