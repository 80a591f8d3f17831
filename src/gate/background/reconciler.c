/*
 * The reconciler: finds out what became of operations that are unknown. next_action() chooses each
 * step, and act() carries it out.
 *
 *   find ─► ask ─► found, or certainly absent ─► move (or resend, under `finish`) ─► end
 *     │      └─► doubt ─┬─► postpone ─► end
 *     └─────────────────┴─► resend ─► (an errand) ─► end
 *
 * One trial at a time an operation, whether it was due or somebody wished it; whoever wishes it
 * meanwhile is called when that trial ends. A trial begins with a look at the operation as it is,
 * and what it decides names the epoch it saw: where an operator, or an attempt that picked it up,
 * was faster, the store refuses the move and the trial ends without a word more. Nothing is sent
 * before the store has said that the operation is running, and running by us.
 *
 * Nothing here is remembered: whatever fails leaves the operation unknown, and due again once the
 * store's lease on it is over.
 */
#include "gate/background/reconciler_internal.h"

#include "base/err.h"
#include "core/probe/inquiry.h"
#include "core/rules/template.h"
#include "gate/background/late_probe.h"
#include "gate/peers_status.h"
#include "gate/policy/tap.h"
#include "gate/project/adoption.h"
#include "gate/project/project.h"

#include <stdlib.h>
#include <sys/param.h>

/* Waiting for the probe of another gateway. */
enum { LEASE_RETRY_MS = 200, LEASE_TRIES = 50 };

static void found(struct store_command *command);
static void begin(struct trial *trial);
static void judge(struct trial *trial);
static void act(struct trial *trial, enum probe_result probe);

/* A trial: first how it stands. */

static void find(struct loop_timer *timer)
{
	struct trial *trial = list_entry(timer, struct trial, pause);

	trial->found = gate_find_command(trial->id, &trial->mem, found, trial);
	trial->found.find.leases_probe = !trial->resolution;
	gate_ask(&trial->background->station, &trial->found);
}

void trial_start(struct trial *trial)
{
	struct background *background = trial->background;

	if (trial->lane)
		trial->lane->trying++;
	else
		background->finds++;
	list_append(&background->tries, &trial->link);
	trial->generation = background->generation;
	generation_hold(trial->generation);
	arena_init(&trial->mem, BACKGROUND_MEMORY);
	arena_init(&trial->ask_mem, BACKGROUND_ASK_MEMORY);
	memory_track(&background->gate->memory, &trial->mem, FAIR_GATEWAY);
	memory_track(&background->gate->memory, &trial->ask_mem, FAIR_GATEWAY);
	trial->ask = (struct ask){.policy = &trial->policy, .mem = &trial->ask_mem};
	loop_timer_init(&trial->pause, find);
	find(&trial->pause);
}

static void release(struct trial *trial)
{
	if (trial->lane)
		trial->lane->trying--;
	else
		trial->background->finds--;
	list_remove(&trial->link);
	ask_fini(&trial->ask);
	arena_fini(&trial->ask_mem);
	errand_fini(&trial->errand);
	arena_fini(&trial->mem);
	generation_drop(trial->generation);
	free(trial);
}

/* True: it has room in the lane of its upstream. */
static bool enter_lane(struct trial *trial)
{
	struct background *background = trial->background;
	struct lane *lane;

	if (trial->resolution)
		adopter_consider(background, &trial->found.operation, true);
	background_add_adopted(background);
	lane = lane_find(background, trial->found.operation.upstream);
	if (!lane || !lane->is_declared) {
		background_warn(background, &trial->found.operation,
				"its upstream is no longer declared");
		trial_end(trial);
		return false;
	}
	if (trial->lane)
		return true;
	if (lane->trying >= lane_asks_max(lane) && !trial->resolution) {
		enum wish_kind kind = trial->is_slow ? WISH_SLOW : WISH_RETRY;

		wish_wait_in(lane, &trial->found.operation,
			     (struct wish){.kind = trial->only_probes ? WISH_PROBE : kind});
		release(trial);
		reconciler_take_wishes(background);
		return false;
	}
	background->finds--;
	trial->lane = lane;
	lane->trying++;
	reconciler_take_wishes(background);
	return true;
}

static bool needs_trial(const struct store_operation *operation)
{
	return operation->state == STATE_UNKNOWN ||
	       (operation->state == STATE_RUNNING && operation->job.accepted_ms);
}

static void found(struct store_command *command)
{
	struct trial *trial = command->owner;

	if (command->result == STORE_LOCKED && trial->is_wished &&
	    !trial->background->is_draining && trial->lease_tries++ < LEASE_TRIES) {
		arena_fini(&trial->mem);
		loop_timer_start(&trial->background->station.loop, &trial->pause, LEASE_RETRY_MS);
		return;
	}
	if (command->result < 0 && trial->lane)
		lane_rest(trial->lane);
	if (command->result != 0 || !needs_trial(&command->operation) ||
	    (trial->resolution && command->operation.state != STATE_UNKNOWN) ||
	    trial->background->is_draining)
		trial_end(trial);
	else if (enter_lane(trial))
		begin(trial);
}

static enum next_trigger trigger_of(const struct trial *trial)
{
	if (trial->resolution)
		return TRIGGER_OPERATOR;
	if (trial->only_probes)
		return TRIGGER_PROBE_ONLY;
	return trial->is_wished ? TRIGGER_RETRY : TRIGGER_SCHEDULE;
}

static struct next_facts facts_of(const struct trial *trial)
{
	const struct store_operation *operation = &trial->found.operation;
	struct background *background = trial->background;
	int64_t skipped_ms =
		tap_skipped_ms(background->gate->tap, trial->policy.action, &trial->id);

	background_see_clock(background);
	return (struct next_facts){
		.policy = trial->policy,
		.operation = operation,
		.now_ms = background_wall_ms(background),
		.trigger = trigger_of(trial),
		.probed_ms = trial->asked_ms,
		.probe_age_ms = trial->ask.freshness.age_ms,
		.finish_end = trial->stop,
		.must_not_send = background->is_draining || trial->throttled_ms,
		.has_waiting_client = trial->has_waiting_client,
		.gained_ms = steps_since(&background->steps, operation->updated_ms) - skipped_ms,
		.trusted_ms = background->steps.trusted_ms - skipped_ms,
		.lost_ms = steps_lost_since(&background->steps, operation->sent_ms),
	};
}

bool trial_may_still_resend(const struct trial *trial)
{
	const struct next_facts facts = facts_of(trial);

	return next_may_resend(&facts) || next_may_resend_after_probe(&facts);
}

static bool has_command(const struct trial *trial)
{
	return trial->policy.action && trial->policy.action->probe.command;
}

int64_t trial_hand_over_ms(struct trial *trial)
{
	if (!trial->is_wished)
		trial->lane->handed_over_ms = trial->background->station.loop.now_ms +
					      PLAN_HAND_OVER_MS + BACKGROUND_SOON_MS;
	return background_wall_ms(trial->background) + PLAN_HAND_OVER_MS;
}

bool trial_yield_to_newer_file(struct trial *trial)
{
	const struct store_operation *operation = &trial->found.operation;

	if (!operation->is_version_2 || !operation->due_ms || operation->due_ms == INT64_MAX ||
	    !peers_status(trial->background->gate).is_outdated)
		return false;
	trial_postpone(trial, trial_hand_over_ms(trial));
	return true;
}

/* Its probe waits too, because an absence counts only directly before the send. */
static bool yield_while_dormant(struct trial *trial)
{
	if (!background_is_dormant(trial->background->gate) || trial->resolution ||
	    !(trial_may_still_resend(trial) ||
	      next_action_of(trial->policy.settings, &trial->found.operation,
			     background_wall_ms(trial->background))
		      .send))
		return false;
	trial_postpone(trial, trial_hand_over_ms(trial));
	return true;
}

/* An upstream may start over for each send, so a resend gets twice the time spent so far. */
static void extend_timeout(struct trial *trial)
{
	struct policy *policy = &trial->policy;
	int64_t age_ms = background_wall_ms(trial->background) - trial->found.operation.sent_ms;
	int64_t limit_ms =
		MIN(policy_upstream(policy)->timeout_ms, policy->downstream_key.for_ms / 2);

	if (!policy_has_timeout(policy))
		policy->timeout_ms =
			MAX(policy_timeout_ms(policy), MIN(2 * age_ms, limit_ms - age_ms));
}

static void begin(struct trial *trial)
{
	const struct store_operation *operation = &trial->found.operation;
	struct generation *own = background_probing_generation(trial->background,
							       trial->lane->generation, operation);
	struct generation *generation = own ? own : trial->lane->generation;
	const struct settings *settings = generation->settings;
	const struct action *action = operation_action(settings, operation);
	const struct settings_upstream *upstream =
		adoption_upstream(trial->background->gate, settings, operation->upstream);

	generation_hold(generation);
	generation_drop(trial->generation);
	trial->generation = generation;
	trial->has_other_environment = !own && !trial->resolution;
	if (!trial_begin_finishing(trial))
		return;
	if (!upstream || (operation->action.len && !action && !operation->job.accepted_ms)) {
		if (trial_yield_to_newer_file(trial))
			return;
		background_warn(trial->background, operation, "its action is no longer declared");
		trial_postpone(trial, background_wall_ms(trial->background) + PLAN_STRANDED_MS);
		return;
	}
	if (trial->resolution)
		trial->why = late_probe_find_action(settings, upstream, &trial->found, &action);
	trial->policy = policy_of(settings, action);
	policy_use_upstream(&trial->policy, (size_t)(upstream - settings->upstreams));
	trial->policy.account = operation->account;
	if (trial->is_slow)
		extend_timeout(trial);
	if (!operation->job.accepted_ms && yield_while_dormant(trial))
		return;
	if (!operation->job.accepted_ms && !trial->why &&
	    (trial->is_wished || next_keeps_late_probe(operation)))
		trial->why = late_probe_apply(&trial->policy, trial->background->gate->vault,
					      &trial->found, &trial->key_term);
	if (!operation->job.accepted_ms && trial->why && trial->resolution)
		trial_end(trial);
	else
		act(trial, PROBE_NOT_RUN);
}

/* Asking. */

/* A rate limit also holds for the account's other probes of the action. Returns when it ends. */
static int64_t throttle(struct trial *trial, int64_t until_ms)
{
	const struct store_operation *operation = &trial->found.operation;
	uint64_t who = fair_account(operation->account) + 31 * fair_account(operation->action);
	struct throttle *slot = &trial->lane->throttles[who % BACKGROUND_THROTTLES];

	if (until_ms)
		*slot = (struct throttle){who, until_ms};
	return slot->who == who && slot->until_ms > background_wall_ms(trial->background)
		       ? slot->until_ms
		       : 0;
}

static void asked(struct ask *ask)
{
	struct trial *trial = ask->owner;

	trial->throttled_ms =
		retry_after_end_ms(ask->retry_after_s, background_wall_ms(trial->background));
	if (ask->status == 429 || trial->resolution)
		throttle(trial, trial->throttled_ms);
	background_asked(trial->background, ask);
	if (ask_was_broken_off(ask))
		trial_postpone(trial,
			       background_wall_ms(trial->background)); /* the next gate asks */
	else
		judge(trial);
}

static const char *asked_in_vain(struct trial *trial)
{
	struct str text = arena_printf(&trial->ask_mem, "inconclusive probe: %s", trial->ask.why);

	return text.len ? text.at : "inconclusive probe";
}

void trial_postpone_in_vain(struct trial *trial, const char *why)
{
	const struct next_facts facts = facts_of(trial);

	trial->ask.facts =
		(struct response_facts){0}; /* a rejected hit says nothing about this job */
	if (trial->found.operation.job.accepted_ms) {
		trial_await_job(trial, why);
		return;
	}
	trial->outcome = OUTCOME_UNKNOWN;
	trial->why = why;
	trial_postpone(trial, plan_next_ms(&facts, background_random(trial->background)));
}

void trial_probe(struct trial *trial)
{
	const struct rule_inquiry *probe = &trial->policy.action->probe;
	struct str question, target;
	const char *obstacle = plan_question(&trial->policy, &trial->found.operation, &question);

	if (trial->has_other_environment)
		obstacle = "its command needs the environment of the write's run, a retry or op "
			   "resolve --probe";
	if (obstacle) {
		struct str why = arena_printf(&trial->ask_mem, "probe skipped: %s", obstacle);

		trial->why = why.at ? why.at : obstacle;
		act(trial, PROBE_INCONCLUSIVE);
		return;
	}
	trial->throttled_ms = throttle(trial, 0);
	if (trial->throttled_ms) {
		trial_postpone_in_vain(trial,
				       "probe skipped: the upstream's rate limit was reached");
		return;
	}
	if (template_finish(question, &trial->id, &trial->ask_mem, &target) != 0) {
		trial_postpone_in_vain(trial, "probe skipped: out of memory");
		return;
	}
	trial->asked_ms = background_wall_ms(trial->background);
	trial->ask = (struct ask){
		.inquiry = probe,
		.policy = &trial->policy,
		.target = target,
		.request = trial->found.find.request,
		.token = trial->found.operation.token,
		.operation = &trial->found.operation,
		.clock_lost_ms = facts_of(trial).lost_ms,
		.mem = &trial->ask_mem,
		.owner = trial,
		.done = asked,
	};
	background_ask(trial->background, trial->generation, &trial->ask);
}

/* Deciding. */

void trial_moved(struct store_command *command)
{
	struct trial *trial = command->owner;
	bool makes_due = command->makes_due;

	if (command->result == STORE_REUSED) {
		arena_fini(&trial->move_mem);
		trial->why = trial->ask.why = "the probe's result may belong to another operation";
		trial->ask.verdict = INQUIRY_DOUBT;
		act(trial, PROBE_INCONCLUSIVE);
		return;
	}
	if (command->result < 0 && trial->lane)
		lane_rest(trial->lane);
	if (command->result != 0)
		trial->outcome = 0; /* somebody else decided, or nothing is certain */
	arena_fini(&trial->move_mem);
	if (makes_due)
		background_look(trial->background);
	trial_end(trial);
}

/* A move of the operation as it was found; what the event says of it is the caller's to add. */
struct store_command *trial_command(struct trial *trial, enum store_kind kind, store_done done)
{
	const struct store_operation *operation = &trial->found.operation;

	arena_init(&trial->move_mem, BACKGROUND_MEMORY);
	trial->move = (struct store_command){
		.kind = kind,
		.mem = &trial->move_mem,
		.done = done,
		.owner = trial,
		.operation = {.id = operation->id, .epoch = operation->epoch},
		.attempt =
			{
				.at_ms = background_wall_ms(trial->background),
				.outcome = trial->outcome,
				.delivered = -1,
				.by = ACTOR_RECONCILER,
				.note = str_from(trial->why),
				.error_line = trial->why ? trial->ask.error_line : STR(""),
			},
	};
	if (kind == STORE_MOVE)
		trial->move.move = (struct store_move){
			.retention_ms = trial->policy.retention_ms,
			.plain_retention_ms = trial->policy.plain_retention_ms,
			.checks_reference = trial->is_hit_ambiguous,
			.checks_all_accounts = policy_is_declared_write(&trial->policy),
			.checks_search =
				has_command(trial) ? trial->is_hit_ambiguous : trial->is_hit_new,
			.checks_all_tenants = has_command(trial),
			.key_term = trial->is_hit_ambiguous ? trial->key_term : 0,
		};
	trial->move.finish.has_waiter =
		kind == STORE_MOVE && operation->is_version_2 &&
		background_waiter(trial->background, &operation->id) != NO_WAITER;
	trial->move.operation.job = operation->job;
	if (trial->ask.facts.job_state.len)
		trial->move.operation.job.state = trial->ask.facts.job_state;
	if (operation->job.accepted_ms) {
		trial->move.operation.reference = operation->reference;
		trial->move.operation.resource = operation->resource;
	}
	return &trial->move;
}

void trial_submit(struct trial *trial)
{
	struct gate_tap *tap = trial->background->gate->tap;

	if (tap && !trial->found.operation.job.accepted_ms)
		tap->after_probe(tap, &trial->ask, &trial->move);
	if (trial->resolution)
		trial_submit_resolution(trial);
	else
		gate_ask(&trial->background->station, &trial->move);
}

/* It is there; where the action says how one looks that failed, it may be one of those. */
static void move_found(struct trial *trial)
{
	struct store_command *command;

	trial->outcome = OUTCOME_CREATED;
	trial->why = trial->ask.facts.has_failed ? "the probe found a failed result (failed_when)"
						 : "the probe found the result";
	command = trial_command(trial, STORE_MOVE, trial_moved);
	command->move.event = trial->ask.facts.has_failed ? EVENT_FOUND_FAILED : EVENT_FOUND_DONE;
	ask_settlement(&trial->ask, trial->found.operation.account, command);
	command->operation.reason = str_from(trial->ask.why);
	command->operation.decider = DECIDER_PROBE;
	trial_submit(trial);
}

static void move_absent(struct trial *trial)
{
	struct store_command *command;

	trial->outcome = OUTCOME_NOT_SENT;
	trial->why = "the probe found nothing";
	command = trial_command(trial, STORE_MOVE, trial_moved);
	command->move.event = EVENT_FOUND_NOT_DONE;
	command->operation.reason = str_from(trial->ask.why);
	command->operation.decider = DECIDER_PROBE;
	command->move.schedule.next_ms = background_wall_ms(trial->background);
	trial_add_stop(trial, command);
	trial_submit(trial);
}

static bool is_known_hit(const struct trial *trial)
{
	struct str reference = trial->ask.facts.reference;

	return reference.len && str_equal(reference, trial->found.operation.reference);
}

static void accept_hit(struct trial *trial)
{
	const struct action *action = trial->policy.action;
	const struct response_facts *hit = &trial->ask.facts;

	trial->is_hit_new = !is_known_hit(trial) &&
			    !(trial->found.operation.job.accepted_ms && hit->job == JOB_PENDING);
	trial->is_hit_ambiguous = trial->is_hit_new && !trial->ask.is_own &&
				  (response_shows_failure(hit) || !action->is_natural);
	if (action->job.is_declared)
		trial_found_job(trial);
	else
		move_found(trial);
}

/* A probe by business values also finds the results of earlier operations. */
void trial_judge_hit(struct trial *trial)
{
	const struct store_operation *operation = &trial->found.operation;
	const struct response_facts *hit = &trial->ask.facts;
	bool is_own = trial->ask.is_own || is_known_hit(trial);

	if (!is_own && !operation->job.accepted_ms && response_shows_failure(hit))
		act(trial, PROBE_FOUND_FAILURE);
	else if (!is_own && operation->job.accepted_ms && hit->reference.len &&
		 operation->reference.len)
		trial_postpone_in_vain(trial, "the probe found a different job");
	else
		accept_hit(trial);
}

/* For the history. */
static const char *cause_text(struct trial *trial, enum next_cause cause, enum probe_result probe)
{
	switch (cause) {
	case CAUSE_NONE:
		break;
	case CAUSE_RETRY_AFTER:
		return "probe skipped: the upstream's Retry-After has not ended";
	case CAUSE_BEFORE_SETTLE:
		return probe == PROBE_EMPTY
			       ? "the probe found nothing, which only counts after probe.settle"
			       : "the probe found a failure, which only counts after probe.settle";
	case CAUSE_STALE_RESPONSE:
		return asked_in_vain(trial);
	case CAUSE_JOB_NOT_FOUND:
		return "the probe does not find the accepted job";
	case CAUSE_RESEND_REJECTED:
		return "the probe finds nothing, and the upstream rejected the retry";
	case CAUSE_OUT_OF_ATTEMPTS:
		return "the probe finds nothing, and the outbox ran out of attempts";
	}
	return trial->why;
}

static void wait_for(struct trial *trial, const struct next_facts *facts,
		     const struct next_action *next)
{
	int64_t next_ms = MIN(next->at_ms, time_add(facts->now_ms, PLAN_POLL_MAX_MS));

	if (next->cause == CAUSE_RETRY_AFTER) {
		trial_postpone(trial, next->at_ms);
	} else if (next->cause == CAUSE_BEFORE_SETTLE) { /* a hit may come sooner */
		int64_t backoff_ms =
			policy_is_declared_write(&facts->policy)
				? plan_next_ms(facts, background_random(trial->background))
				: next_ms;

		trial->outcome = OUTCOME_UNKNOWN;
		trial_postpone(trial, MIN(next_ms, backoff_ms));
	} else {
		trial_postpone_in_vain(trial, trial->why);
	}
}

/* Carries out next_action(). */
static void act(struct trial *trial, enum probe_result probe)
{
	struct next_facts facts;
	struct next_action next;

	trial->has_waiting_client =
		background_waiter(trial->background, &trial->id) == WAITER_FOR_RESEND;
	facts = facts_of(trial);
	facts.probe = probe;
	next = next_action(&facts);
	trial->is_hit_ambiguous = trial->is_hit_new = false;
	if (next.cause == CAUSE_STALE_RESPONSE)
		ask_doubt_age(&trial->ask);
	trial->why = cause_text(trial, next.cause, probe);
	switch (next.step) {
	case NEXT_POLL:
		trial_follow_job(trial);
		return;
	case NEXT_PROBE:
		trial_probe(trial);
		return;
	case NEXT_RESEND:
		trial_resend(trial);
		return;
	case NEXT_WAIT:
		wait_for(trial, &facts, &next);
		return;
	case NEXT_FINISH:
		trial_finish(trial);
		return;
	case NEXT_RECORD_ABSENCE:
		if (!trial->stop && next.cause == CAUSE_OUT_OF_ATTEMPTS)
			trial->stop = "the outbox ran out of attempts";
		move_absent(trial);
		return;
	case NEXT_RECORD_FAILURE:
		accept_hit(trial);
		return;
	case NEXT_OPERATOR:
		if (!trial_yield_to_newer_file(trial))
			trial_postpone(trial, INT64_MAX);
		return;
	default:
		impossible("no other step belongs to a reconciliation attempt");
	}
}

static void judge(struct trial *trial)
{
	switch (trial->ask.verdict) {
	case INQUIRY_FOUND:
		if (trial->found.operation.action.len)
			trial_judge_hit(trial);
		else
			trial_check_keyed_hit(trial);
		return;
	case INQUIRY_ABSENT:
		trial_find_stop(trial);
		act(trial, PROBE_EMPTY);
		return;
	case INQUIRY_DOUBT:
		trial->why = asked_in_vain(trial);
		act(trial, PROBE_INCONCLUSIVE);
		return;
	}
	impossible("an inquiry ends one of three ways");
}

/* Why a probe that began late enough decided nothing; otherwise empty. */
static struct str settled_doubt(const struct trial *trial)
{
	const struct next_facts facts = facts_of(trial);
	struct str why = str_from(trial->ask.why);

	if (!trial->asked_ms || trial->ask.verdict != INQUIRY_DOUBT || trial->ask.had_no_turn ||
	    trial->throttled_ms || trial->found.operation.job.accepted_ms ||
	    trial->asked_ms < next_doubt_counts_ms(&facts))
		return STR("");
	/* A doubt lets such a write be repeated, but the next probe may get through. */
	if (trial->found.operation.has_hold && trial->policy.action->is_implicit &&
	    (!trial->ask.status || trial->ask.status == 408 || trial->ask.status == 429 ||
	     trial->ask.status >= 500))
		return STR("");
	why.len -= str_ends_with(why, STR("."));
	return why;
}

void trial_postpone(struct trial *trial, int64_t next_ms)
{
	struct store_command *command = trial_command(trial, STORE_POSTPONE, trial_moved);

	command->postpone.next_ms = trial->throttled_ms && trial->is_wished
					    ? trial->throttled_ms
					    : MAX(next_ms, trial->throttled_ms);
	if (trial->throttled_ms || (trial->outcome && policy_is_declared_write(&trial->policy))) {
		const struct store_operation *found = &trial->found.operation;

		record_set_reason(&command->operation, found->reason_code,
				  found->reason.len || found->job.accepted_ms
					  ? found->reason
					  : STR("the outcome is unknown"));
		command->operation.retry_after =
			(struct retry_after){trial->throttled_ms, trial->throttled_ms != 0};
		command->operation.probe_doubt = settled_doubt(trial);
	}
	trial_add_stop(trial, command);
	trial_submit(trial);
}

/* The end of a trial, whatever came of it. */

static void log_try(const struct trial *trial)
{
	struct log_line line;

	if (!trial->outcome)
		return;
	background_line(&line, trial->background, "reconciled", &trial->found.operation);
	log_text(&line, "outcome", outcome_name(trial->outcome));
	log_int(&line, "tries", (int64_t)trial->found.operation.tries + 1);
	if (trial->why)
		log_text(&line, "why", trial->why);
	if (trial->errand.upstream_us)
		log_int(&line, "upstream_us", trial->errand.upstream_us);
	if (call_error(&trial->ask.call))
		log_text(&line, "ask_error", call_error(&trial->ask.call));
	if (trial->errand.forward.error)
		log_text(&line, "upstream_error", trial->errand.forward.error);
	log_end(&line);
}

void trial_end(struct trial *trial)
{
	struct background *background = trial->background;
	struct lane *lane = trial->lane;
	struct operation_id id = trial->id;
	bool is_routine_poll = !trial->is_wished && !trial->is_awaited &&
			       trial->move.kind == STORE_POSTPONE &&
			       trial->found.operation.state == STATE_RUNNING;

	if (trial->resolution)
		trial_end_resolution(trial);
	log_try(trial);
	if (lane && lane->backlog)
		wishes_end_turn(lane, trial->found.operation.account);
	release(trial);
	if (!is_routine_poll) /* it would end a status request's wait before the job ends */
		call_waiters(background, &id);
	reconciler_take_wishes(background);
	if (lane)
		reconciler_look(lane);
}
