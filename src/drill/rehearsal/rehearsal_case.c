/*
 * The cases of a rehearsal.
 *
 * A case fails only where the configuration claims what did not hold. What it does not claim is
 * tried all the same where that is safe, and said with its counts as not applicable.
 *
 * Always true: effects are counted at the stand-in, never taken from an answer.
 */
#include "drill/rehearsal/rehearsal_case.h"

#include "drill/cases/body.h"
#include "drill/cases/judge.h"
#include "drill/rehearsal/protection.h"

#include <poll.h>
#include <stdio.h>

enum { COPIES = 5, SLOW_MS = 200, POLL_MS = 50, CEILING = 100, SENTENCES_MAX = 2048 };

/* -- what is said -------------------------------------------------------------------- */

/* One after the other, as far as there is room. */
static void join(const struct str *sentences, size_t count, char out[SENTENCES_MAX])
{
	size_t len = 0;

	out[0] = '\0';
	for (size_t i = 0; i < count && len < SENTENCES_MAX; i++)
		len += (size_t)snprintf(out + len, SENTENCES_MAX - len, "%s%.*s", i ? " " : "",
					STR_ARG(sentences[i]));
}

/* False, and it has been said. */
static bool find_protection(struct scene *scene, struct protection *out_protection)
{
	if (protection_of(scene->settings, scene->action, &scene->mem, out_protection) == 0)
		return true;
	scene_error(scene, "out of memory");
	return false;
}

static void run_protection(struct scene *scene)
{
	struct protection protection;
	char text[SENTENCES_MAX];

	if (!find_protection(scene, &protection))
		return;
	join(protection.holds, protection.hold_count, text);
	scene_pass(scene, "%.*s: %.*s.%s%s", STR_ARG(scene->action->name),
		   STR_ARG(protection.summary), text[0] ? " " : "", text);
}

static void run_gaps(struct scene *scene)
{
	struct str *caveats = &scene->result->caveats;
	struct action nameless = *scene->action;
	struct protection protection;
	char text[SENTENCES_MAX];

	if (!find_protection(scene, &protection))
		return;
	join(protection.gaps, protection.gap_count, text);
	if (protection.gap_count)
		scene_skip(scene, "%s", text);
	else
		scene_pass(scene, "No gaps found.");
	nameless.name = STR("it");
	if (protection_of(scene->settings, &nameless, &scene->mem, &protection) != 0)
		return;
	for (size_t i = 0; i + protection.has_choices < protection.gap_count; i++)
		*caveats = arena_printf(scene->out, "%.*s%s\n", STR_ARG(*caveats),
					protection.gaps[i].at);
}

/* -- one token ----------------------------------------------------------------------- */

static bool skip_if_repeat_is_sent(struct scene *scene)
{
	if (!scene->action->unique.is_per_content || scene->action->unique.for_ms)
		return false;
	scene_skip(scene, "without `for`, a repeat after a delivered result is a new write");
	return true;
}

static void run_key_missing(struct scene *scene)
{
	struct target_answer answer;
	struct act act;

	if (scene->action->is_natural) {
		scene_skip(scene, "the action needs no idempotency key");
		return;
	}
	if (scene->action->token_pointer.len) {
		scene_skip(scene,
			   "the key is in the body, so `fields` decides whether it is required");
		return;
	}
	if (skip_if_repeat_is_sent(scene) || !scene_act(scene, &act))
		return;
	act.token[0] = '\0';
	if (scene->action->contract == CONTRACT_BUSINESS_KEY &&
	    !rule_is_by_idempotency_key(&scene->action->unique)) {
		if (scene_do(scene, &act, &answer) && scene_complete(scene, &act, &answer) &&
		    scene_wants(scene, &act, 1, "sent twice without a key"))
			scene_pass(scene, "sent twice without a key: 1 effect");
		return;
	}
	if (!scene_send(scene, &act, &answer) || !scene_wants(scene, &act, 0, "sent without a key"))
		return;
	if (answer.status >= 400 && answer.status < 500)
		scene_pass(scene, "rejected with %d, no effect", answer.status);
	else
		scene_fail(scene, "not rejected: %.*s", STR_ARG(judge_words(&answer, &scene->mem)));
}

static void run_replay(struct scene *scene)
{
	struct target_answer first, again;
	const char *difference;
	struct act act;

	if (!scene_act(scene, &act) || !scene_do(scene, &act, &first) ||
	    !scene_complete(scene, &act, &again) ||
	    !scene_wants(scene, &act, 1, "the same request twice"))
		return;
	difference = judge_difference(&first, &again, STR("/id"), &scene->mem);
	if (difference)
		scene_fail(scene, "the retry %s", difference);
	else
		scene_pass(scene, "sent twice: 1 effect, the same response");
}

static bool send_together(struct scene *scene, const struct act *acts, size_t count, bool is_one,
			  struct target_answer *answers)
{
	struct target_line *line = target_line_new((int)count);
	struct target_call *calls[COPIES] = {NULL};
	bool is_done = line;

	scene_event(scene, DRILL_CLIENT_TO_SERVER, "%zu requests at once", count);
	for (size_t i = 0; is_done && i < count; i++) {
		struct target_request request = scene_request(scene, is_one ? acts : &acts[i]);

		request.line = line;
		is_done = request.url.at && target_begin(&request, &calls[i]) == 0;
	}
	for (size_t i = 0; i < count; i++)
		is_done &= calls[i] && target_finish(calls[i], &scene->mem, &answers[i]) == 0;
	target_line_free(line);
	scene_event(scene, DRILL_AT_CLIENT, "all requests finished");
	return is_done || scene_error(scene, "the requests could not be sent together");
}

static void run_copies(struct scene *scene)
{
	struct target_answer answers[COPIES], last;
	struct act act;

	if (!scene_act(scene, &act) || !send_together(scene, &act, COPIES, true, answers) ||
	    !scene_do(scene, &act, &last) ||
	    !scene_wants(scene, &act, 1, "five concurrent duplicates"))
		return;
	for (size_t i = 0; i < COPIES; i++) {
		if (scene_is_success(&answers[i]) && answers[i].status == last.status &&
		    judge_difference(&last, &answers[i], STR("/id"), &scene->mem)) {
			scene_fail(scene, "two duplicates got different successful responses");
			return;
		}
	}
	scene_pass(scene, "%d at once: 1 effect", COPIES);
}

static void run_changed_body(struct scene *scene)
{
	struct target_answer first, other;
	struct act act, changed;

	if (scene->action->is_natural) {
		scene_skip(scene, "the action has no idempotency key to reuse");
		return;
	}
	if (!scene->action->field_count &&
	    !(scene->action->contract == CONTRACT_BUSINESS_KEY && scene->action->unique.count)) {
		scene_skip(scene, "the action declares no fields to change");
		return;
	}
	if (!scene_act(scene, &act) || !scene_do(scene, &act, &first) ||
	    !scene_act_again(scene, ++*scene->number, act.token, &changed))
		return;
	if (str_equal(act.sample.body, changed.sample.body) &&
	    str_equal(act.sample.path, changed.sample.path)) {
		scene_skip(scene, "each field allows only one value, so the payload cannot change");
		return;
	}
	if (!scene_send(scene, &changed, &other) ||
	    !scene_wants(scene, &act, 1, "a different payload with the same key"))
		return;
	if (other.status == 409 || other.status == 422)
		scene_pass(scene, "rejected with %d, 1 effect", other.status);
	else
		scene_fail(scene, "not rejected as a different payload: %.*s",
			   STR_ARG(judge_words(&other, &scene->mem)));
}

static void run_reordered_body(struct scene *scene)
{
	struct target_answer first, again;
	struct act act;

	if (!scene_act(scene, &act))
		return;
	if (!act.sample.has_body || !scene->action->field_count) {
		scene_skip(scene, "the action declares no fields to reorder");
		return;
	}
	if (!scene_do(scene, &act, &first))
		return;
	if (body_reordered(act.sample.body, &scene->mem, &act.sample.body) != 0) {
		scene_error(scene, "the body could not be reordered");
		return;
	}
	if (!scene_complete(scene, &act, &again) ||
	    !scene_wants(scene, &act, 1, "the same payload with reordered fields"))
		return;
	if (scene_is_success(&again))
		scene_pass(scene, "recognised as the same payload: 1 effect");
	else
		scene_fail(scene, "treated as a different payload: %.*s",
			   STR_ARG(judge_words(&again, &scene->mem)));
}

/* The mock has the dropped write, so a probe that did not recognise it shows the mock's limits. */
static bool mock_failed_probe(struct scene *scene, const struct act *act,
			      const struct target_answer *answer)
{
	struct standin_searches searches = standin_searches(scene->stage->standin);

	if (!scene->action->probe.get.len || !searches.all)
		return false;
	if (scene_effects(scene, act) > 1)
		return searches.missed > 0;
	return !scene_is_success(answer) && (judge_is_open(judge(answer)) || answer->status == 409);
}

static void run_answer_dropped(struct scene *scene)
{
	struct target_answer answer;
	struct act act;
	bool is_told;

	if (!scene_act(scene, &act))
		return;
	if (scene->action->approval.is_declared && scene->action->approval.is_always) {
		/* the first sending only asks; the fault waits for the one that goes out */
		if (!scene_send(scene, &act, &answer))
			return;
		standin_drop_next(scene->stage->standin, true);
		if (!scene_agree(scene, &answer))
			return;
	} else {
		standin_drop_next(scene->stage->standin, true);
	}
	scene_event(scene, DRILL_AT_WIRE, "the next write executes, but its response is dropped");
	is_told = scene_complete(scene, &act, &answer);
	standin_drop_next(scene->stage->standin, false);
	if (!is_told)
		return;
	if (scene_effects(scene, &act) == 0 && judge(&answer) == JUDGED_REFUSED) {
		scene_error(scene, "the sample request was rejected: %.*s",
			    STR_ARG(judge_words(&answer, &scene->mem)));
		return;
	}
	if (mock_failed_probe(scene, &act, &answer)) {
		scene_error(scene, "not judged: the mock upstream cannot serve this probe; check "
				   "it with `op probe`, and pass --skip answer-dropped");
		return;
	}
	if (scene->action->unique.has_hold && scene_effects(scene, &act) == 2) {
		scene_pass(scene, "2 effects: `hold` allowed a repeat");
		return;
	}
	if (!scene_wants(scene, &act, 1, "retried after a lost response"))
		return;
	if (scene_is_success(&answer))
		scene_pass(scene, "reconciled: 1 effect, status %d", answer.status);
	else if (judge_is_open(judge(&answer)) || answer.status == 409)
		scene_pass(scene, "1 effect; the gateway reports an unknown outcome (%.*s)",
			   STR_ARG(judge_words(&answer, &scene->mem)));
	else
		scene_fail(scene, "the write executed, but the client got %.*s",
			   STR_ARG(judge_words(&answer, &scene->mem)));
}

/* Its client sends it once, so only the gateway can make the effect. */
static void run_request_lost(struct scene *scene)
{
	struct target_answer answer;
	struct act act;
	bool is_sent;

	if (scene->action->probe.command) {
		scene_skip(scene, "the probe's command would search the real upstream");
		scene->result->caveats = STR("not tested: a probe's command");
		return;
	}
	if (!scene_act(scene, &act))
		return;
	scene_event(scene, DRILL_AT_WIRE, "the next write is lost before it executes");
	standin_lose_next(scene->stage->standin, true);
	is_sent = scene_send(scene, &act, &answer) && scene_agree(scene, &answer);
	for (int ms = 0; is_sent && ms < SCENE_SETTLE_MS && !scene_effects(scene, &act);
	     ms += POLL_MS)
		poll(NULL, 0, POLL_MS);
	standin_lose_next(scene->stage->standin, false);
	if (is_sent && !scene_effects(scene, &act))
		scene_error(
			scene,
			"not judged: the write was not made, perhaps because the mock upstream "
			"cannot serve this probe; drill a command, and pass --skip request-lost");
	else if (is_sent && scene_complete(scene, &act, &answer) &&
		 scene_wants(scene, &act, 1, "retried after the gateway had sent it"))
		scene_pass(scene, "the gateway sent it by itself: 1 effect");
}

/* -- rules --------------------------------------------------------------------------- */

static void run_two_tokens(struct scene *scene)
{
	const struct action *action = scene->action;
	struct target_answer first, second;
	struct act act, again;
	long long effects;

	if (skip_if_repeat_is_sent(scene))
		return;
	if (!scene_act(scene, &act) || !scene_act_again(scene, act.number, "", &again) ||
	    !scene_do(scene, &act, &first) || !scene_complete(scene, &again, &second))
		return;
	if (rule_is_by_idempotency_key(&action->unique)) {
		if (scene_wants(scene, &act, 2, "one payload with two keys"))
			scene_skip(scene,
				   "the idempotency key is in `by`, so two keys are two writes");
		return;
	}
	if (rule_has_unique(&action->unique) || action->is_natural) {
		if (scene_wants(scene, &act, 1, "one payload with two keys"))
			scene_pass(scene, "two agents, two keys: 1 effect, the second got %d%s%.*s",
				   second.status, scene_outcome(&second).len ? " " : "",
				   STR_ARG(scene_outcome(&second)));
		return;
	}
	effects = (long long)scene_effects(scene, &act);
	scene_skip(scene,
		   "no business key: two agents with different keys executed %.*s %lld times; "
		   "declare `unique` to prevent this",
		   STR_ARG(action->name), effects);
}

/* Two acts that want the same lock and nothing else alike. */
static bool two_of_one_lock(struct scene *scene, struct act acts[2])
{
	const struct rule_lock *lock = &scene->action->lock;
	unsigned number = ++*scene->number;

	for (int i = 0; i < 2; i++) {
		struct sample_wish wish = {.number = i ? ++*scene->number : number,
					   .same_number = number,
					   .same = lock->on,
					   .same_count = lock->count};

		if (scene->opened.len) {
			wish.given = &scene->action->budget.of;
			wish.given_text = scene->opened;
		}
		if (!scene_act_of(scene, scene->action, &wish, &acts[i]))
			return false;
	}
	return true;
}

static void run_lock(struct scene *scene)
{
	struct target_answer answers[2], last;
	struct act acts[2];
	int most;

	if (!scene->action->lock.count) {
		scene_skip(scene, "no lock is declared: requests can run concurrently");
		return;
	}
	if (!two_of_one_lock(scene, acts))
		return;
	standin_slow(scene->stage->standin, SLOW_MS);
	standin_most_at_once(scene->stage->standin);
	if (send_together(scene, acts, 2, false, answers) && scene_agree(scene, &answers[0]) &&
	    scene_agree(scene, &answers[1]) && scene_complete(scene, &acts[0], &last))
		scene_complete(scene, &acts[1], &last);
	standin_slow(scene->stage->standin, 0);
	most = standin_most_at_once(scene->stage->standin);
	if (scene_effects(scene, &acts[0]) == 0)
		scene_error(scene, "the sample request was rejected: %.*s",
			    STR_ARG(judge_words(&last, &scene->mem)));
	else if (most > 1)
		scene_fail(scene, "%d requests for the same lock ran concurrently", most);
	else if (scene_effects(scene, &acts[0]) == 1 &&
		 (str_equal(scene_outcome(&last), STR("reused")) ||
		  scene->action->contract == CONTRACT_BUSINESS_KEY))
		scene_skip(scene, "the business key already stops a second request for this lock");
	else
		scene_pass(scene, "two requests for the same lock never overlapped; the second %s",
			   scene->action->lock.is_queue ? "waited" : "was rejected");
}

/* Is money counted in the same unit by the action that opens and by the one that spends? */
static bool is_comparable(struct scene *scene)
{
	const struct settings *settings = scene->settings;
	struct str spend_at = scene->action->budget.amount;
	const struct action_field *spends =
		action_field_enter(scene->action->fields, scene->action->field_count, &spend_at);

	for (size_t i = 0; spends && i < settings->action_count; i++) {
		const struct action *opens = &settings->actions[i];
		struct str at = opens->opens_budget.amount;
		const struct action_field *field;

		if (!opens->opens_budget.is_declared)
			continue;
		field = action_field_enter(opens->fields, opens->field_count, &at);
		return field && field->is_major == spends->is_major && !at.len && !spend_at.len;
	}
	return false;
}

static bool spend(struct scene *scene, struct str budget, struct act *out_act)
{
	const struct rule_budget *rule = &scene->action->budget;
	struct sample_wish wish = {.number = ++*scene->number,
				   .given = &rule->of,
				   .given_text = budget,
				   .amount = CEILING,
				   .amount_at = rule->amount};

	return scene_act_of(scene, scene->action, &wish, out_act);
}

static void run_budget(struct scene *scene)
{
	struct target_answer first, second;
	struct act act, more;
	struct str budget;

	if (!scene->action->budget.is_declared) {
		scene_skip(scene, "no budget is declared: the total is unlimited");
		return;
	}
	if (!is_comparable(scene)) {
		if (scene->opened.len)
			scene_error(scene, "no action opens a budget in the same unit");
		else
			scene_skip(scene, "no action opens a budget");
		return;
	}
	if (!scene_open(scene, CEILING, &budget) || !spend(scene, budget, &act) ||
	    !spend(scene, budget, &more) || !scene_do(scene, &act, &first) ||
	    !scene_complete(scene, &more, &second) ||
	    !scene_wants(scene, &act, 1, "one more request after the budget was used up"))
		return;
	if (second.status >= 400 && second.status < 500)
		scene_pass(scene, "budget used up; the next request was rejected with %d: 1 effect",
			   second.status);
	else
		scene_fail(scene, "a request over the budget got %.*s",
			   STR_ARG(judge_words(&second, &scene->mem)));
}

static void run_approval(struct scene *scene)
{
	const struct rule_approval *approval = &scene->action->approval;
	struct target_answer answer;
	struct act act;

	if (!approval->is_declared || !approval->is_always) {
		scene_skip(scene, "%s",
			   approval->is_declared ? "approval is conditional, and the drill "
						   "generates no samples for conditions"
						 : "no approval is declared");
		if (approval->is_declared)
			scene->result->caveats = STR("not tested: a conditional approval");
		return;
	}
	if (!scene_act(scene, &act) || !scene_send(scene, &act, &answer) ||
	    !scene_wants(scene, &act, 0, "before approval"))
		return;
	if (!str_equal(scene_outcome(&answer), STR("awaiting_approval"))) {
		scene_fail(scene, "no approval was requested: %.*s",
			   STR_ARG(judge_words(&answer, &scene->mem)));
		return;
	}
	if (scene_do(scene, &act, &answer) && scene_wants(scene, &act, 1, "after approval"))
		scene_pass(scene, "no effect before approval, 1 effect after");
}

static const struct rehearsal_case cases[] = {
	{"protection", "lists the rules that protect the action",
	 "only declared rules are enforced", run_protection},
	{"gaps", "lists the ways a duplicate effect is still possible",
	 "gaps should be known before they cause an incident", run_gaps},
	{"key-missing", "sends the request without an idempotency key",
	 "without a key, a retry looks like a new operation", run_key_missing},
	{"replay", "sends the same request twice with one key",
	 "a client that gets no response retries", run_replay},
	{"copies", "sends five concurrent duplicates with one key",
	 "retries from several workers can overlap", run_copies},
	{"changed-body", "reuses a key with a different payload",
	 "one key for two operations would hide one of them", run_changed_body},
	{"reordered-body", "sends the same payload with reordered fields",
	 "a client that rebuilds its request may reorder the fields", run_reordered_body},
	{"two-tokens", "sends one payload with two keys",
	 "two agents given the same task do not share a key", run_two_tokens},
	{"lock", "sends two concurrent requests for the same lock",
	 "concurrent changes to one resource can overwrite each other", run_lock},
	{"budget", "uses up a budget, then sends one more request",
	 "several small amounts can add up to more than the limit", run_budget},
	{"approval", "sends a request that needs approval, checks that it waits, then approves it",
	 "a request sent before approval cannot be recalled", run_approval},
	{"answer-dropped", "drops the response after the write executes, then retries",
	 "a write that succeeded but looks failed is the usual cause of duplicates",
	 run_answer_dropped},
	{"request-lost", "loses a write before it executes, and does not retry",
	 "a client that is told to go on relies on the gateway to send it", run_request_lost,
	 .needs_finish = true},
};

const struct rehearsal_case *rehearsal_case_at(size_t index)
{
	return index < sizeof(cases) / sizeof(cases[0]) ? &cases[index] : NULL;
}
