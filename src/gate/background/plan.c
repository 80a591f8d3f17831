/* The pauses of the dispatcher and the reconciler (see plan.h). */
#include "gate/background/plan.h"

#include "base/env.h"
#include "core/backoff.h"
#include "gate/policy/profile_key.h"
#include "store/store.h"

#include <sys/param.h>

int64_t retry_after_end_ms(int seconds, int64_t now_ms)
{
	if (seconds <= 0)
		return 0;
	return now_ms + (int64_t)MIN(seconds, RETRY_AFTER_LIMIT_S) * 1000;
}

/* Meanwhile, the operation is due at the end of the store's lease. */
bool plan_is_probing(const struct policy *policy, const struct store_operation *operation,
		     int64_t now_ms)
{
	const struct rule_inquiry *probe = policy->action ? &policy->action->probe : NULL;
	int64_t running_ms = now_ms - (operation->due_ms - STORE_LEASE_MS);

	return probe && probe->get.len && running_ms >= 0 && running_ms < probe->timeout_ms &&
	       now_ms - operation->updated_ms >= probe->settle_ms &&
	       record_retry_after_ms(operation, now_ms) <= now_ms;
}

bool plan_shared_key_has_expired(const struct policy *policy,
				 const struct store_operation *operation, int64_t now_ms)
{
	return profile_key_is_shared(operation) &&
	       time_add(operation->sent_ms, profile_key_usable_ms(policy)) <= now_ms;
}

/* Tries to find out. */
struct rhythm {
	int64_t every_ms; /* the first pause between two of them */
	int64_t since_ms; /* from when on there were any, as far as that is known */
	int64_t end_ms;	  /* from when on there are no more */
};

/* Each sending makes it unknown anew: what is sent again is counted from the first one. */
static struct rhythm rhythm_of(const struct next_facts *facts)
{
	int64_t unknown_ms = time_add(facts->operation->updated_ms, facts->gained_ms);
	int64_t sent_ms = facts->operation->sent_ms;
	const struct rule_inquiry *probe;

	if (!next_can_probe(facts))
		return (struct rhythm){PLAN_RESEND_MS, sent_ms, time_add(sent_ms, PLAN_GIVE_UP_MS)};
	probe = &facts->policy.action->probe;
	return (struct rhythm){
		.every_ms = probe->every_ms,
		.since_ms = next_may_resend(facts) ? sent_ms : unknown_ms,
		.end_ms = time_add(unknown_ms, probe->give_up_ms),
	};
}

/* Tries that callers ask for count as well. So that they do not put the next one off for those who
 * do not ask, a pause is never longer than all the time before it, as if it had only doubled. */
static int64_t longest_pause_ms(const struct rhythm *rhythm, const struct next_facts *facts)
{
	int64_t longest_ms = facts->now_ms - rhythm->since_ms;

	/* A declared write notices the end of an outage after a tenth of its length. */
	if (policy_is_declared_write(&facts->policy) && longest_ms > PLAN_POLL_MAX_MS)
		longest_ms = MAX(longest_ms / 10, PLAN_POLL_MAX_MS);
	return MAX(MIN(longest_ms, PLAN_PAUSE_MAX_MS), rhythm->every_ms);
}

int64_t plan_next_ms(const struct next_facts *facts, uint32_t random)
{
	struct rhythm rhythm = rhythm_of(facts);
	int64_t next_ms, settled_ms = next_settled_ms(facts);

	if (facts->now_ms >= rhythm.end_ms)
		return INT64_MAX;
	if (facts->now_ms >= settled_ms)
		settled_ms = next_doubt_counts_ms(facts);
	next_ms = time_add(facts->now_ms,
			   backoff_ms(rhythm.every_ms, longest_pause_ms(&rhythm, facts),
				      facts->operation->tries, random));
	if (policy_is_declared_write(&facts->policy) && next_can_probe(facts) &&
	    facts->now_ms < settled_ms)
		next_ms = MIN(next_ms, settled_ms);
	return next_ms < rhythm.end_ms ? next_ms : rhythm.end_ms;
}

int64_t plan_first_look_ms(const struct policy *policy, int64_t now_ms)
{
	int64_t pause_ms = policy_first_look_ms(policy);

	if (!pause_ms)
		return 0;
	return time_add(now_ms,
			pause_ms < PLAN_FIRST_LOOK_MAX_MS ? pause_ms : PLAN_FIRST_LOOK_MAX_MS);
}

/* Exponential backoff without a counter: each pause is half of the time spent so far. */
static int64_t pause_by_age(int64_t age_ms, int64_t first_ms, int64_t max_ms)
{
	int64_t pause_ms = age_ms / 2 < max_ms ? age_ms / 2 : max_ms;

	return pause_ms > first_ms ? pause_ms : first_ms;
}

int64_t plan_poll_ms(const struct rule_job *job, int64_t accepted_ms, int retry_after_s,
		     int64_t now_ms)
{
	int64_t deadline_ms = time_add(accepted_ms, job->give_up_ms);
	int64_t pause_ms = pause_by_age(now_ms - accepted_ms, job->every_ms, PLAN_POLL_MAX_MS);
	int64_t asked_ms = (int64_t)retry_after_s * 1000;
	int64_t next_ms = time_add(now_ms, pause_ms > asked_ms ? pause_ms : asked_ms);

	if (now_ms >= deadline_ms)
		return INT64_MAX;
	return next_ms < deadline_ms ? next_ms : deadline_ms;
}

int64_t plan_first_poll_ms(const struct policy *policy, int retry_after_s, int64_t now_ms)
{
	int64_t next_ms = plan_poll_ms(&policy->action->job, now_ms, retry_after_s, now_ms);

	return next_ms == INT64_MAX ? now_ms : next_ms;
}

int64_t plan_unauthorized_ms(const struct settings *settings, int64_t created_ms, int64_t now_ms)
{
	return time_add(now_ms, pause_by_age(now_ms - created_ms, settings->outbox.first_pause_ms,
					     settings->outbox.max_pause_ms));
}

bool plan_gives_up(const struct settings *settings, uint32_t tries)
{
	return tries >= settings->outbox.attempts;
}

struct str plan_given_up_text(uint32_t tries, const char *why, struct arena *mem)
{
	struct str text = arena_printf(mem, "gave up after %u attempt%s that did not execute: %s",
				       (unsigned)tries, tries == 1 ? "" : "s",
				       why ? why : "the upstream did not execute the request");

	return text.at ? text : STR("gave up after too many attempts that did not execute");
}

int64_t plan_retry_ms(const struct settings *settings, uint32_t tries, int retry_after_s,
		      int64_t now_ms, uint32_t random)
{
	int64_t pause_ms = backoff_ms(settings->outbox.first_pause_ms,
				      settings->outbox.max_pause_ms, tries, random);
	int64_t asked_ms = retry_after_s > 0 ? (int64_t)retry_after_s * 1000 : 0;

	return time_add(now_ms, pause_ms > asked_ms ? pause_ms : asked_ms);
}
