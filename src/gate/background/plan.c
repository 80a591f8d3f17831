/*
 * Decisions of the dispatcher and the reconciler (see plan.h). Pure.
 *
 * Times are the wall clock's, since they outlive the process. `updated_ms` of an unknown operation
 * is when it became that, and so not before its last sending had ended for the gate; `sent_ms` is
 * when it was first sent, from which on the service may know its key.
 */
#include "gate/background/plan.h"

#include "base/env.h"
#include "core/backoff.h"
#include "core/fingerprint/header_digests.h"
#include "core/rules/downstream_key.h"
#include "core/rules/inquiry.h"
#include "core/rules/recovery_record.h"
#include "core/token.h"
#include "gate/background_send.h"
#include "gate/caller/random_key.h"
#include "gate/profile_key.h"
#include "gate/project.h"
#include "gate/upstream/forward.h"
#include "store/store.h"

#include <sys/param.h>

/* Background resends under a marker. A deleted resource frees its marker, so they end soon. */
enum { MARKER_ATTEMPTS_MAX = 6, MARKER_RESENDS_FOR_MS = 60 * 60 * 1000 };

static bool has_probe(const struct plan_facts *facts)
{
	const struct action *action = facts->policy->action;

	return action && action->probe.get.len &&
	       recovery_record_read(facts->operation->probe).question.len;
}

bool plan_has_other_profile(const struct policy *policy, const struct store_operation *operation)
{
	struct str digest = recovery_record_read(operation->probe).profile;

	return digest.len && !(policy->action && str_equal(digest, policy->action->profile_digest));
}

const char *plan_question(const struct policy *policy, const struct store_operation *operation,
			  struct str *out_question)
{
	const struct recovery_record recovery = recovery_record_read(operation->probe);

	if (plan_has_other_profile(policy, operation))
		return "the profile was changed after the request was sent";
	if (!recovery.question.len && recovery.unmarked.len)
		return "the request could not carry the marker that the probe searches for";
	/* A probe that follows a job proves no absence, so it may ask at the new address. */
	if (operation->job.accepted_ms &&
	    inquiry_unmark(&policy->action->probe, policy_upstream(policy)->former_service,
			   recovery.question, out_question))
		return NULL;
	if (!inquiry_unmark(&policy->action->probe, policy_service(policy), recovery.question,
			    out_question))
		return "the probe or its upstream was changed after the request was sent";
	return NULL;
}

enum plan_step plan_first(const struct plan_facts *facts)
{
	/* A probe that is always throttled must not keep a safe resend from its turn. */
	if (retry_after_read(facts->operation->reason, facts->now_ms).is_of_probe &&
	    plan_may_resend(facts))
		return PLAN_RESEND;
	if (has_probe(facts))
		return PLAN_ASK;
	return plan_may_resend(facts) ? PLAN_RESEND : PLAN_NOTHING;
}

/* Until when the service knows the key; 0: it honours none, or nothing was sent that we know of. */
static int64_t known_until_ms(const struct plan_facts *facts)
{
	const struct policy *policy = facts->policy;

	if (!policy_has_downstream_key(policy) || !facts->operation->sent_ms)
		return 0;
	return time_add(facts->operation->sent_ms, policy->downstream_key.for_ms);
}

/*
 * Was the request sent with a key where the upstream is now declared to take one? Before a profile
 * declared a key in the body, the client's own was sent there.
 */
static bool carries_key(const struct plan_facts *facts)
{
	const struct policy *policy = facts->policy;
	const struct store_request *request = facts->request;

	if (facts->assumes_key || downstream_key_is_at(&policy->downstream_key,
						       policy_service(policy), request->key_place))
		return true;
	return profile_key_applies(policy) && policy->downstream_key.field.len &&
	       downstream_key_is_at(&(struct rule_downstream_key){0}, policy_service(policy),
				    request->key_place) &&
	       downstream_key_is_in_body(request->body, policy->downstream_key.field);
}

/* Was its key drawn for one call, by the gateway or an SDK? */
static bool has_drawn_key(const struct plan_facts *facts)
{
	struct str key = facts->operation->token;

	if (str_starts_with(key, STR(KEYLESS_KEY_PREFIX)))
		return recovery_record_read(facts->operation->probe).key_source !=
		       RECOVERY_KEY_CLIENTS;
	return key_is_automatic(key) ||
	       key_may_be_automatic(key,
				    http_line_value(facts->request->headers, STR("User-Agent")));
}

/*
 * Could its client's retry have another key or marker than a resend, so that both execute? It may
 * call again, perhaps directly or with a new access token. A run recognises such a retry.
 */
static bool may_race_with_retry(const struct plan_facts *facts)
{
	return has_drawn_key(facts) && !facts->operation->is_dispatched &&
	       !policy_upstream(facts->policy)->is_implicit;
}

/* Any write without an action may be an edit, also once the file has changed. */
static bool may_be_edit(const struct plan_facts *facts)
{
	const struct store_operation *write = facts->operation;

	if (policy_is_keyed(facts->policy))
		return true;
	return !write->action.len &&
	       (!facts->policy->action ||
		header_digests_flags(write->header_digests) & HEADERS_SECTIONS);
}

static bool needs_retry(const struct plan_facts *facts)
{
	return facts->policy->downstream_key.is_retry_only || facts->operation->is_stopped ||
	       may_be_edit(facts) ||
	       (profile_key_applies(facts->policy) && may_race_with_retry(facts));
}

bool plan_may_resend(const struct plan_facts *facts)
{
	struct policy limited = *facts->policy;
	const struct policy *policy = &limited;

	if (!facts->request->method.len || facts->operation->has_lapsed_key)
		return false;
	if (policy_is_natural(policy))
		return facts->is_wished && !plan_has_other_profile(policy, facts->operation) &&
		       downstream_key_is_for(facts->request->key_place, policy_service(policy));
	profile_key_limit(&limited, facts->request->method);
	return policy_has_downstream_key(policy) && (facts->is_wished || !needs_retry(facts)) &&
	       carries_key(facts) &&
	       time_add(time_add(facts->now_ms, facts->lost_ms), policy_timeout_ms(policy)) <
		       known_until_ms(facts);
}

/* The operation's probe must still apply, because it fetches the result after a rejection. */
bool plan_may_resend_after_probe(const struct plan_facts *facts)
{
	const struct store_operation *operation = facts->operation;
	const struct action *action = facts->policy->action;
	int64_t age_ms = time_add(facts->now_ms, facts->lost_ms) - operation->sent_ms;
	struct str unused;

	if (!action || action->rejects_repeat == REJECTS_NO_REPEAT || !facts->request->method.len ||
	    !recovery_record_read(operation->probe).marker.len ||
	    plan_question(facts->policy, operation, &unused))
		return false;
	return facts->is_wished ||
	       (action->rejects_repeat == REJECTS_SAME_MARKER && !operation->is_stopped &&
		!may_race_with_retry(facts) && operation->epoch < MARKER_ATTEMPTS_MAX &&
		age_ms < MARKER_RESENDS_FOR_MS);
}

bool plan_was_rejected(const struct policy *policy, const struct store_operation *operation)
{
	const struct store_answer *answer = &operation->answer;

	return outcome_of_sending(policy->statuses, SENDING_ANSWERED, answer->status) ==
		       EVENT_REFUSED &&
	       !outcome_is_inconclusive(answer->status) &&
	       !forward_stored_invites_retry(policy, answer);
}

bool plan_trusts_absence(const struct policy *policy, const struct store_operation *operation)
{
	return operation->is_version_2 && policy->action && !policy_has_downstream_key(policy) &&
	       policy->action->rejects_repeat == REJECTS_NO_REPEAT;
}

/* A 409 usually means that the first attempt is still running. */
bool plan_relies_on_key(const struct policy *policy, const struct store_operation *operation,
			int64_t now_ms)
{
	const struct plan_facts facts = {.policy = policy, .operation = operation};

	return policy_is_declared_write(policy) &&
	       time_add(now_ms, policy_timeout_ms(policy)) < known_until_ms(&facts) &&
	       (operation->epoch == 1 || operation->answer.status == 409 ||
		!plan_was_rejected(policy, operation));
}

/* The reconciler's own rules, at the time of its next trial. */
static enum plan_send next_trial_sends(const struct plan_facts *facts, int64_t settled_ms)
{
	const struct store_operation *write = facts->operation;
	const struct policy *policy = facts->policy;
	struct str unused;
	bool can_be_absent = has_probe(facts) && action_can_prove_absence(policy->action) &&
			     !record_is_unconfirmed(write) &&
			     !plan_question(policy, write, &unused);
	bool has_key = plan_may_resend(facts);

	if (can_be_absent && write->is_dispatched && !write->was_released &&
	    write->epoch <= policy->settings->outbox.attempts &&
	    (plan_trusts_absence(policy, write) || !plan_was_rejected(policy, write)))
		return SEND_PLANNED;
	if (!has_key && !(has_probe(facts) && plan_may_resend_after_probe(facts)))
		return SEND_NEVER;
	/* Before probe.settle, an empty search leads to a resend. While a trial runs, the write is
	 * due at the end of its lease, but no trial is more than PLAN_POLL_MAX_MS after the last.
	 */
	if (!can_be_absent ||
	    (has_key && plan_relies_on_key(policy, write, facts->now_ms) &&
	     (facts->now_ms < settled_ms ||
	      (policy->action->probe.settle_ms > PLAN_POLL_MAX_MS &&
	       retry_after_read(write->reason, facts->now_ms).until_ms < settled_ms))))
		return SEND_PLANNED;
	return SEND_IF_INCONCLUSIVE;
}

enum plan_send plan_will_send(const struct settings *settings, const struct store_operation *write,
			      const struct store_request *request, int64_t now_ms)
{
	const struct action *action = operation_action(settings, write);
	const struct policy policy = policy_of(settings, action);
	const struct store_request assumed = {.method = write->method,
					      .headers = request ? request->headers : STR("")};
	bool is_loaded = request && request->method.len, is_running = write->state == STATE_RUNNING;
	int64_t settled_ms = time_add(write->updated_ms, background_settle_ms(action, write));

	if (record_is_finishing(write)) /* a resend in flight may succeed, whatever the time */
		return !finish_obstacle(action, write, now_ms) &&
				       (is_running ||
					MAX(settled_ms,
					    retry_after_read(write->reason, now_ms).until_ms) <
						finish_deadline_ms(action, write))
			       ? SEND_PLANNED
			       : SEND_NEVER;
	if (write->job.accepted_ms)
		return SEND_NEVER;
	if (write->is_dispatched && (is_running || write->state == STATE_QUEUED))
		return SEND_PLANNED;
	if (!write->is_version_2 || !action || write->has_finish || write->has_lapsed_key ||
	    !(is_running ? write->was_uncertain
			 : write->state == STATE_UNKNOWN && record_is_scheduled(write)))
		return SEND_NEVER;
	return next_trial_sends(
		&(struct plan_facts){.policy = &policy,
				     .operation = write,
				     .request = is_loaded ? request : &assumed,
				     .now_ms = is_running ? now_ms : MAX(now_ms, write->due_ms),
				     .assumes_key = !is_loaded},
		settled_ms);
}

static const struct rule_inquiry *probe_of(const struct policy *policy)
{
	static const struct rule_inquiry none;

	return policy->action ? &policy->action->probe : &none;
}

/* A retry starts a probe or resend of its own, so it need not sit out a long backoff. */
int64_t plan_time_left_ms(const struct policy *policy, const struct store_operation *operation,
			  int64_t now_ms)
{
	const struct rule_inquiry *probe = probe_of(policy);
	int64_t asked_ms = retry_after_read(operation->reason, now_ms).until_ms - now_ms;
	int64_t settle_ms =
		time_add(operation->updated_ms, background_settle_ms(policy->action, operation)) -
		now_ms;
	bool is_scheduled = record_is_scheduled(operation);
	int64_t next_ms =
		is_scheduled ? MIN(operation->due_ms - now_ms, PLAN_POLL_MAX_MS) : PLAN_RESEND_MS;
	bool is_taken = record_is_unconfirmed(operation);

	next_ms = asked_ms > 0 ? asked_ms : MAX(next_ms, 0);
	if (plan_relies_on_key(policy, operation, now_ms) && !is_taken &&
	    !operation->job.accepted_ms && (is_scheduled || operation->epoch > 1))
		return next_ms;
	if (!is_scheduled || !probe->get.len)
		return asked_ms > 0 ? next_ms : -1;
	if (is_taken || !action_can_prove_absence(policy->action))
		return settle_ms > 0 || asked_ms > 0 ? next_ms : -1;
	if (settle_ms > 0)
		return MAX(settle_ms, asked_ms);
	/* From then on, operators are notified that the probe stays inconclusive. */
	return asked_ms > 0 || -settle_ms < policy->settings->notify.unknown_after_ms ? next_ms
										      : -1;
}

/* Meanwhile, the operation is due at the end of the store's lease. */
bool plan_is_probing(const struct policy *policy, const struct store_operation *operation,
		     int64_t now_ms)
{
	const struct rule_inquiry *probe = probe_of(policy);
	int64_t running_ms = now_ms - (operation->due_ms - STORE_LEASE_MS);

	return probe->get.len && running_ms >= 0 && running_ms < probe->timeout_ms &&
	       now_ms - operation->updated_ms >= probe->settle_ms &&
	       retry_after_read(operation->reason, now_ms).until_ms <= now_ms;
}

bool plan_shared_key_has_expired(const struct policy *policy,
				 const struct store_operation *operation, int64_t now_ms)
{
	return profile_key_is_shared(operation) &&
	       time_add(operation->sent_ms, profile_key_usable_ms(policy)) <= now_ms;
}

bool plan_absence_counts(const struct plan_facts *facts, int64_t asked_ms, int64_t *out_from_ms)
{
	int64_t unknown_ms = time_add(facts->operation->updated_ms, facts->gained_ms);

	*out_from_ms = time_add(unknown_ms > facts->trusted_ms ? unknown_ms : facts->trusted_ms,
				background_settle_ms(facts->policy->action, facts->operation));
	return asked_ms >= *out_from_ms;
}

/* Tries to find out. */
struct rhythm {
	int64_t every_ms; /* the first pause between two of them */
	int64_t since_ms; /* from when on there were any, as far as that is known */
	int64_t end_ms;	  /* from when on there are no more */
};

/* Each sending makes it unknown anew: what is sent again is counted from the first one. */
static struct rhythm rhythm_of(const struct plan_facts *facts)
{
	int64_t unknown_ms = time_add(facts->operation->updated_ms, facts->gained_ms);
	int64_t sent_ms = facts->operation->sent_ms;
	const struct rule_inquiry *probe;

	if (!has_probe(facts))
		return (struct rhythm){PLAN_RESEND_MS, sent_ms, time_add(sent_ms, PLAN_GIVE_UP_MS)};
	probe = &facts->policy->action->probe;
	return (struct rhythm){
		.every_ms = probe->every_ms,
		.since_ms = plan_may_resend(facts) ? sent_ms : unknown_ms,
		.end_ms = time_add(unknown_ms, probe->give_up_ms),
	};
}

/* Tries that callers ask for count as well. So that they do not put the next one off for those who
 * do not ask, a pause is never longer than all the time before it, as if it had only doubled. */
static int64_t longest_pause_ms(const struct rhythm *rhythm, const struct plan_facts *facts)
{
	int64_t longest_ms = facts->now_ms - rhythm->since_ms;

	/* A declared write notices the end of an outage after a tenth of its length. */
	if (policy_is_declared_write(facts->policy) && longest_ms > PLAN_POLL_MAX_MS)
		longest_ms = MAX(longest_ms / 10, PLAN_POLL_MAX_MS);
	if (longest_ms > PLAN_PAUSE_MAX_MS)
		longest_ms = PLAN_PAUSE_MAX_MS;
	return longest_ms > rhythm->every_ms ? longest_ms : rhythm->every_ms;
}

int64_t plan_next_ms(const struct plan_facts *facts, uint32_t random)
{
	struct rhythm rhythm = rhythm_of(facts);
	int64_t next_ms, settled_ms;

	if (facts->now_ms >= rhythm.end_ms)
		return INT64_MAX;
	next_ms = time_add(facts->now_ms,
			   backoff_ms(rhythm.every_ms, longest_pause_ms(&rhythm, facts),
				      facts->operation->tries, random));
	if (policy_is_declared_write(facts->policy) && has_probe(facts) &&
	    !plan_absence_counts(facts, facts->now_ms, &settled_ms))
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
