/*
 * The properties of a job, judged from what it and the upstream saw.
 *
 * Each exception is a limit that the manual documents. It ends the history, because a job that has
 * taken a wrong result cannot correct it. A run whose report must name that result goes on to its
 * end.
 */
#include "job.h"

#include <sys/param.h>

static const char exactly_once[] = "5. A restarted job has each effect exactly once";
static const char right_result[] = "6. Each step of a job gets a result of its own";
static const char finishes[] = "7. A job finishes once its faults are resolved";
static const char window[] = "8. Retries prolong the hold of a guarded write, and of no other";

enum { LABELS_MAX = 1024 };

static struct job_checks {
	int64_t disturbed, recovered; /* the latest fault, and the latest recovery */
	bool has_met_limit;
	const struct write *labelled[LABELS_MAX]; /* the write of each request */
	struct write_checks {
		const struct effect *replaced; /* after `op repeat`; or NULL */
		int64_t second_user;	       /* when it succeeded for two in one run; or 0 */
		int64_t known_user; /* when it was refused in a run that served another; or 0 */
		int64_t held_ms;    /* its latest refusal, by the wall clock */
		int64_t tried_ms,
			blocked_ms; /* its latest attempt; the latest that was not refused */
	} writes[LINES_MAX];
} checks;

static struct write_checks *checks_of(const struct write *write)
{
	return &checks.writes[write - world.writes];
}

static int64_t wall_ms(void)
{
	return world.clock_offset_ms + now() / MS;
}

static void stop_at(enum limit limit)
{
	allow(limit);
	checks.has_met_limit = true;
	job_stop();
}

void job_checks_reset(void)
{
	checks = (struct job_checks){.recovered = 1};
}

void job_note_attempt(const struct client *thread)
{
	struct write_checks *own = checks_of(thread->write);

	checks.labelled[thread->label % LABELS_MAX] = thread->write;
	own->blocked_ms = own->tried_ms;
	own->tried_ms = wall_ms();
	for (int i = 0; i < OPTION_COUNT; i++) {
		if (thread->attempt->option[i] > (i == LATENCY ? UPSTREAM_TIMEOUT_MS / 2 : 0))
			checks.disturbed = now();
	}
}

void job_note_recovery(void)
{
	checks.recovered = now();
	for (int i = 0; i < world.write_count; i++)
		world.writes[i].faults = NULL;
}

/* Markers show only the users whose writes have executed. */
void job_note_lost_store(void)
{
	for (int i = 0; i < world.write_count; i++) {
		if (!world.writes[i].effects)
			checks.writes[i].second_user = checks.writes[i].known_user = 0;
	}
}

static bool have_same_content(const struct write *a, const struct write *b)
{
	return a->route == b->route && a->item == b->item;
}

/* Until it has succeeded, another user's identical write may be its retry with a new token. */
static bool may_hold_other_user(const struct write *write)
{
	for (int i = 0; i < world.write_count && !job_option(FLEET); i++) {
		if (&world.writes[i] != write && have_same_content(&world.writes[i], write))
			return true;
	}
	return false;
}

/* The server of a wrapper dies with its job, and a DELETE in flight leaves its item in doubt. */
void job_note_kill(const struct job_run *run)
{
	for (const struct client *thread = run->threads; thread < run->threads + THREADS_MAX;
	     thread++) {
		if (thread->is_waiting && (thread->kind == &mcp_client || thread->deleting ||
					   may_hold_other_user(thread->write)))
			checks.disturbed = now();
	}
}

void job_note_permit(struct write *write)
{
	write->intended++;
	checks_of(write)->replaced = write->last_effect;
}

static int live_effects(const struct write *write)
{
	int live = 0;

	for (int i = 0; i < world.effect_count; i++)
		live += world.effects[i].write == write && !world.effects[i].deleted &&
			!world.effects[i].is_of_earlier_task;
	return live;
}

static bool is_ever_deleted(const struct write *write)
{
	for (const struct line *line = world.script->lines; line->level; line++) {
		if (line->option[DELETE] && !line->option[IN_VAIN] &&
		    world.steps[step_number(line)].write == write)
			return true;
	}
	return false;
}

/* After a crash, a retry waits a second for the lost receipt. Did the clock pass the window then?
 */
static bool became_late(const struct effect *effect)
{
	return effect->write->last_effect->requested < world.crashed &&
	       world.crashed < effect->requested && effect->requested < world.clock_advanced;
}

/* A queue's unguarded write runs on each delivery. Deleted items are counted at the end. */
void job_check_effect(const struct effect *effect)
{
	const struct write *write = effect->write;
	enum route_kind kind = write->route->kind;
	bool has_window = job_option(QUEUE) && kind != ONCE;

	if (write->effects == 1)
		checks_of(write)->held_ms = wall_ms();
	else if (write->last_effect->deleted && effect->requested < write->last_effect->requested)
		stop_at(LIMIT_JOB_AFTER_DELETE);
	if (checks.has_met_limit || kind <= IDEMPOTENT || (has_window && kind == REPEATABLE) ||
	    is_ever_deleted(write) || write->effects <= write->intended)
		return;
	if (has_window ? wall_ms() - checks_of(write)->held_ms >= REPEAT_WINDOW_MS
		       : became_late(effect))
		stop_at(LIMIT_JOB_LATE_RETRY);
	else
		violate(has_window ? window : exactly_once,
			text_of("%s has %d effects, but the job wants %d", write->name,
				write->effects, write->intended));
}

void job_check_finished(void)
{
	for (const struct write *write = world.writes; write < world.writes + world.write_count;
	     write++) {
		if (write->route->kind >= REPEATABLE && live_effects(write) != write->intended)
			violate(exactly_once,
				text_of("%s ends with %d effects, but the job wants %d",
					write->name, live_effects(write), write->intended));
	}
}

static void note_users(const struct job_run *run, const struct write *write)
{
	bool has_several = false;

	for (int i = 0; i < LINES_MAX; i++)
		has_several |= run->results[i] && run->results[i]->write != write &&
			       have_same_content(run->results[i]->write, write);
	for (int i = 0; has_several && i < world.write_count; i++) {
		if (have_same_content(&world.writes[i], write) && !checks.writes[i].second_user)
			checks.writes[i].second_user = now();
	}
	if (has_several)
		count("job: a write succeeds for several users");
}

static void note_refused_user(const struct job_run *run, const struct write *write)
{
	for (int i = 0; i < LINES_MAX && !checks_of(write)->known_user; i++) {
		const struct effect *result = run->results[i];

		if (result && result->write != write && have_same_content(result->write, write))
			checks_of(write)->known_user = now();
	}
}

static bool has_result(const struct job_run *run, const struct effect *effect)
{
	for (int i = 0; i < LINES_MAX; i++) {
		if (run->results[i] == effect)
			return true;
	}
	return false;
}

static void check_result(const struct job_run *run, const struct client *thread,
			 struct effect *effect)
{
	const struct write *write = thread->write;

	if (write->route->kind <= IDEMPOTENT) {
		if (effect->overwritten && effect->overwritten < thread->step_began)
			violate(right_result,
				STR("that value was overwritten before the step began"));
	} else if (effect->deleted && effect->deleted < thread->step_began) {
		violate(right_result, STR("that item was deleted before the step began"));
	} else if (job_option(OTHER_HEADER) &&
		   effect->key_number % LINES_MAX != step_number(thread->step)) {
		violate(right_result, STR("that is the result of another idempotency key"));
	} else if (effect == checks_of(write)->replaced) {
		violate(right_result, STR("the operator asked for a new result"));
	} else if (write->route->kind != ONCE && has_result(run, effect)) {
		if (effect->has_lost_receipt)
			excuse_second_delivery(thread, effect, LIMIT_LOST_RECEIPT);
		else
			violate(right_result, STR("that is the result of an earlier step"));
		checks.has_met_limit = true;
	}
	effect->delivered = now();
	effect->has_lost_receipt |= world.is_gateway_down && world.has_lost_receipts;
	note_users(run, write);
}

static void check_redelivery(const struct client *thread, const struct reply *reply)
{
	const struct write *write = thread->write;
	struct write_checks *own = checks_of(write);

	if (!is_refused_as_repeat(thread, reply))
		return;
	count("job: a redelivery is refused");
	own->held_ms = wall_ms();
	own->tried_ms = own->blocked_ms;
	if (write->route->kind == REPEATABLE && wall_ms() - own->blocked_ms > REPEAT_WINDOW_MS)
		violate(window, text_of("%s is refused after its window", write->name));
	if (write->route->kind == ONCE && write->last_effect && write->last_effect->delivered)
		violate(right_result, text_of("%s is refused, and not replayed", write->name));
}

/* Until a run has used both, a second user's opaque token looks like the first user's new one. */
static void check_other_user(const struct client *thread, const struct reply *reply)
{
	const struct write_checks *own = checks_of(thread->write);
	bool is_known = (own->second_user && own->second_user <= thread->sent) ||
			(own->known_user && own->known_user <= thread->sent);

	/* The gateway has resent this user's request with the other's token, before it knew both.
	 */
	if (thread->write->route->deduplicates &&
	    checks.labelled[reply->effect->label % LABELS_MAX] == thread->write &&
	    (!own->second_user || reply->effect->arrived < own->second_user))
		is_known = false;
	if (!job_option(TASK) || job_option(FLEET) || job_option(NAMED_USERS) ||
	    (is_known && !checks.has_met_limit) ||
	    !have_same_content(reply->effect->write, thread->write))
		violate(right_result,
			text_of("that is the result of %s", reply->effect->write->name));
	else if (reply->is_success)
		report_expect(thread, LIMIT_REPORTED_OTHER_USER);
	checks.has_met_limit = true;
}

/* For the same reason, two users can wait for one write of a parallel run. One is then refused. */
static bool waits_for_other_user(const struct write *write, const struct reply *reply)
{
	return str_equal(reply->problem, STR("operation-running")) && job_option(TASK) &&
	       job_option(TWO_COPIES) && job_option(THREADS) && !job_option(NAMED_USERS) &&
	       may_hold_other_user(write) && !checks_of(write)->second_user;
}

bool job_has_met_limit(void)
{
	return checks.has_met_limit;
}

void job_check_reply(const struct job_run *run, const struct client *thread,
		     const struct reply *reply)
{
	const struct write *write = thread->write;
	struct effect *effect = reply->effect;

	if (thread->deleting || write->route->kind <= IDEMPOTENT) {
		if (is_refused_as_repeat(thread, reply))
			violate(finishes,
				text_of("%s is idempotent, but was refused", write->name));
	} else if (job_option(QUEUE)) {
		check_redelivery(thread, reply);
	}
	if (waits_for_other_user(write, reply)) {
		allow(LIMIT_JOB_USER_WAITS);
		checks.disturbed = now();
	}
	if (strcmp(reply->status, "429") == 0)
		note_refused_user(run, write);
	if (effect && effect->is_of_earlier_task) {
		violate(right_result, STR("that is the result of another task"));
	} else if (effect && thread->kind == &http_client && !thread->deleting &&
		   (effect->write->account != write->account || effect->token != thread->token)) {
		violate(right_result, STR("that is the result of another account"));
	} else if (effect && effect->write->account != write->account) {
		check_other_user(thread, reply);
	} else if (reply->is_success && (!effect || effect->write != write)) {
		violate(right_result, text_of("that is no result of %s", write->name));
	} else if (reply->is_success && !thread->deleting && !checks.has_met_limit) {
		check_result(run, thread, effect);
	}
}

void job_check_failure(const struct client *thread)
{
	if (!job_option(QUEUE) && !job_option(UNATTENDED) && !checks.has_met_limit &&
	    checks.recovered > MAX(checks.disturbed, MAX(world.crashed, traps_active_until())))
		violate(finishes, text_of("%s fails without a fault", thread->write->name));
}

void job_report_stuck(void)
{
	violate(finishes, STR("the job makes no progress"));
}
