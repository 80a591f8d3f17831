/* Answers a request that earlier writes have stopped (see confirm.h). */
#include "gate/flow/confirm/confirm.h"

#include "gate/flow/declared/wording.h"
#include "gate/flow/retry/retry.h"
#include "store/logic/ledger.h"

#define IF_LISTED                                                                                  \
	CALL_NOT_SENT SAME_CALL " is sent: it makes a new write if it is none of those below, "    \
				"and a second write if it is one of them."
#define NO_DUPLICATES ". Do not repeat them in any words, which would make duplicates:"

enum { GENERATED_MAX = 3 };

static void refuse(struct request *request, const char *lead)
{
	request->result.has_operation = false;
	request->result.id = (struct operation_id){};
	request->result.outcome = OUTCOME_REFUSED;
	request_problem(request, PROBLEM_POSSIBLE_REPEAT, NULL);
	request->result.problem.lead = lead;
}

/* Makes the identical write the one that the response is about, if the request may see it. */
static bool show_identical(struct request *request, enum retry_verdict verdict)
{
	const struct store_declared *claim = &request->declared->claim;

	for (size_t i = 0; i < claim->count; i++) {
		struct retry retry = {
			{RETRY_BY_BUSINESS_KEY, .request = request->declared->identical},
			claim->lookups[i].hit.record};

		if (!retry.write || id_op(&retry.write->id) != claim->confirm.identical ||
		    !retry_may_see_write(retry.facts.request))
			continue;
		request->decided.verdict = verdict;
		request->decided.write = retry.write->id;
		retry_show_write(request, &retry);
		return true;
	}
	return false;
}

/* A tool that generates a value for each request could never confirm one. */
static struct str name_generated(const struct request *request, struct str previous)
{
	struct field_comparison fields;
	struct str plain;

	if (!previous.len ||
	    vault_unseal(request->worker->gate->vault, FIELD_DIGESTS_PLACE,
			 header_digests_split(previous).fields, request->mem, &plain) != 0 ||
	    field_digests_compare(plain, &request->declared->fields, false, request->mem,
				  &fields) != 0 ||
	    fields.one_sided.count || fields.changed.count > GENERATED_MAX)
		return STR("");
	return declared_name_fields(request, &fields.changed);
}

/* A model that has repeated its call in vain would otherwise go on for ever. */
static struct str why_unconfirmed(const struct request *request)
{
	const struct declared_result *decided = &request->decided;

	if (decided->repeats_token && request->input.is_from_sdk)
		return STR("\nA repeat counts only with a new idempotency key.");
	if (decided->repeats_token)
		return STR("\nA repeat counts only with a new idempotency key, or after a minute.");
	if (decided->repeats_other_attempt && request->input.is_tool_call &&
	    !request->place.has_task)
		return STR("\nA repeat counts only in the same session. If each call has its own, "
			   "tell the user to name an attempt, as with counterfoil run --attempt.");
	if (decided->generated.len && !decided->repeats_other_attempt)
		return arena_printf(
			request->mem,
			"\nThis call differs from the last refused one in %.*s. Only if you "
			"changed "
			"nothing, the tool generates that: tell the user to add it to may_differ.",
			STR_ARG(decided->generated));
	return STR("");
}

enum step confirm_refuse(struct request *request)
{
	const struct store_confirm *facts = &request->declared->claim.confirm;
	const struct confirmation *it = request->confirmation;
	struct problem_facts *problem = &request->result.problem;
	struct str list = it->list;

	request->decided = (struct declared_result){
		.repeats_other_attempt = facts->result.repeats_other_attempt,
		.repeats_token = facts->result.is_sdk_retry,
		/* A request that equals an earlier write has no generated value. */
		.generated = it->lists_identical ? STR("")
						 : name_generated(request, facts->result.previous)};
	if (facts->reviewed->replays)
		refuse(request, "This same tool call has already made or begun this write, so a "
				"repeat makes a second one. It was not sent again. If a token was "
				"renewed, tell the user to set same_user.");
	else if (facts->reviewed->has_other_attempt)
		refuse(request, "This task was restarted, and has made or begun the writes "
				"below." IF_LISTED);
	else
		refuse(request,
		       "An earlier call may have made this write in other words." IF_LISTED);
	if (it->lists_identical && show_identical(request, RETRY_POSSIBLE_REPEAT)) {
		request->scan = it->identical_scan;
		problem->lead = NULL; /* wording.c says what became of that write */
		if (it->lists_one && !facts->reviewed->has_other_attempt)
			list = STR("");
		/* An HTTP client would retry unasked. */
		problem->has_advice =
			request->result.state == STATE_UNKNOWN && request->input.is_tool_call;
		problem->advice = ADVICE_SAME_KEY;
	}
	problem->evidence = arena_printf(request->mem, "%.*s%.*s",
					 STR_ARG(why_unconfirmed(request)), STR_ARG(list));
	return STEP_ANSWER;
}

void confirm_refuse_again(struct request *request)
{
	refuse(request, "This write was not sent, because its tool call was refused.");
}

enum step confirm_postpone(struct request *request, int64_t left_ms)
{
	request->decided.follows = (struct operation_id){};
	show_identical(request, RETRY_AWAIT_COMMIT);
	return retry_postpone(request, left_ms);
}

const char *confirm_heading(const struct confirm_list *list, bool has_identical)
{
	if (has_identical && list->count > 1)
		return "Earlier writes, oldest first. Do not repeat them in any words, unless a "
		       "later one has undone them:";
	return list->has_other_attempt
		       ? "Writes of this task's other attempts" NO_DUPLICATES
		       : "Earlier writes whose result did not reach you" NO_DUPLICATES;
}
