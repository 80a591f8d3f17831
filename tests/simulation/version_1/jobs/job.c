/* Runs, kills and restarts a job (see job.h). */
#include "job.h"

#include <sys/param.h>

enum { RUNS_MAX = 120, STARTUP_MS = 5, CONNECT_MS = 10, RETRY_MS = 50 };
enum { DELIVERIES = 6, REDELIVERY_MS = REPEAT_WINDOW_MS * 2 / 5 };

/* A task is kept for 31 days. */
enum { KEPT_DAYS = 29, EXPIRED_DAYS = 32, UNATTENDED_RESTARTS = 3 };

static struct job_state {
	struct job_run copies[2];
	int runs, requests, successes, failures;
	bool has_users, has_stopped, has_permit;
	bool has_begun[LINES_MAX]; /* in any run */
	struct write *redo;	   /* the write to ask for once more; or NULL */
	struct str redo_operation;
	struct str holder; /* the operation that the latest hold named; or empty */
} job;

static void begin_step(void *argument);
static void start_run(void *argument);
static void start_threads(void *argument);
static void kill_run(void *argument);

static struct job_run *run_of(const struct client *thread)
{
	return &job.copies[thread->process != job.copies[0].threads];
}

static int thread_count(void)
{
	return MIN(MAX(job_option(THREADS), 1), THREADS_MAX);
}

static struct write *write_of(const struct line *step)
{
	int item = step->option[ITEM], user = step->option[USER];
	struct write *write = world.writes;

	for (; write < world.writes + world.write_count; write++) {
		if (write->account == user && write->route == step->route && write->item == item)
			return write;
	}
	world.write_count++;
	*write =
		(struct write){job.copies[0].threads, step->route, item,
			       text_of("user %d's %s(%d)", user, step->route->name, item).at, user};
	return write;
}

void job_start(void)
{
	job = (struct job_state){0};
	job_checks_reset();
	for (const struct line *step = world.script->lines + 1; step->level;
	     step = line_skip(step)) {
		struct write *write = write_of(step);

		world.steps[step_number(step)].write = write;
		if (step->route->kind == ONCE)
			write->intended = 1;
		else if (!step->option[IN_VAIN] && !step->option[ADDED])
			write->intended += step->option[DELETE] ? -1 : 1;
		job.has_users |= write->account != 0;
		if (step->option[REDO])
			job.redo = write;
	}
	world.is_in_earlier_task = job_follows_other(world.script->lines->option);
	world.pending++;
	job_restart();
}

static void schedule_run(struct job_run *run)
{
	run->is_on_new_runner = job_option(FRESH_RUNNERS) && gateway_is_ready() && jitter() % 3;
	if (run->is_on_new_runner) {
		trace("fault", "the runner is lost with its store");
		count("job: starts with an empty store");
		gateway_crash();
		database_restore();
		job_note_lost_store();
		gateway_start();
	}
	run->busy_threads = thread_count();
	event_after(STARTUP_MS * MS + jitter(), start_run, run);
}

void job_restart(void)
{
	if (job.runs && (job_option(QUEUE) || job_option(LATE_RESTARTS)))
		history_step_clock(job_option(QUEUE) ? REDELIVERY_MS : 2 * REPEAT_WINDOW_MS);
	for (int i = 0; i < (job_option(TWO_COPIES) ? 2 : 1); i++)
		schedule_run(&job.copies[i]);
}

static void close_run(struct job_run *run)
{
	event_cancel(start_run, run);
	event_cancel(start_threads, run);
	event_cancel(kill_run, run);
	for (int i = 0; i < THREADS_MAX; i++) {
		event_cancel(begin_step, &run->threads[i]);
		client_kill(&run->threads[i]);
	}
}

void job_stop(void)
{
	for (int i = 0; i < COUNT_OF(job.copies); i++)
		close_run(&job.copies[i]);
	recovery_cancel();
	world.pending -= !job.has_stopped;
	job.has_stopped = true;
}

void job_end(void)
{
	if (!job.has_stopped && !world.violation)
		job_report_stuck();
	job_stop();
}

/* The job wants every effect again, under idempotency keys of its own. */
static void leave_earlier_task(void)
{
	count("job: follows another task");
	world.is_in_earlier_task = false;
	for (int i = 0; i < world.effect_count; i++) {
		world.effects[i].is_of_earlier_task = true;
		world.effects[i].write->effects = 0;
		world.effects[i].write->last_effect = NULL;
	}
	for (int i = 0; i < LINES_MAX; i++) {
		world.steps[i].key_version++;
		job.has_begun[i] = false;
	}
	job.redo_operation = STR("");
	job_checks_reset();
	recovery_wait(job_option(AFTER_EXPIRY) ? EXPIRED_DAYS : 1);
}

static int days_between_runs(void)
{
	return job_option(UNATTENDED) ? KEPT_DAYS / (UNATTENDED_RESTARTS + 1) : KEPT_DAYS;
}

/* A job that has finished runs once more, which must make only the writes that were added. */
static void run_once_more(void)
{
	for (const struct line *line = world.script->lines; line->level; line++) {
		if (line->option[ADDED])
			write_of(line)->intended++;
	}
	if (job_option(DAYS_LATER))
		recovery_wait(days_between_runs());
	else
		job_restart();
}

int job_wording(const struct client *thread)
{
	return job.has_permit && job_option(ONE_PERMIT) == 2 ? 1 : thread->run;
}

/* The permit is for one other wording. It must repeat neither the first nor any later one. */
static void permit_rewording(void)
{
	job.has_permit = true;
	job.successes = 0;
	if (job_option(ONE_PERMIT) == 1)
		job_note_permit(world.writes);
	recovery_allow_repeat(job.holder);
}

static void recover(void)
{
	if (job_option(ONE_PERMIT) && job.holder.len && !job.has_permit) {
		permit_rewording();
	} else if (job_option(UNATTENDED) && job.failures++ == UNATTENDED_RESTARTS) {
		count("job: stays held without an operator");
		job_stop();
	} else if (job_option(UNATTENDED) && job_option(DAYS_LATER)) {
		recovery_wait(days_between_runs());
	} else {
		recovery_resolve();
	}
}

static void finish(void)
{
	job_check_finished();
	if (world.is_in_earlier_task) {
		leave_earlier_task();
	} else if (job.redo && job.redo_operation.len) {
		job_note_permit(job.redo);
		job.redo = NULL;
		recovery_allow_repeat(job.redo_operation);
	} else if (!job.successes++) {
		run_once_more();
	} else {
		count("job: finishes");
		job_stop();
	}
}

static void end_run(struct job_run *run)
{
	trace(run->threads->name, "exits with %d", run->has_failed);
	close_run(run);
	run->busy_threads = 0;
	if (job.copies[0].busy_threads || job.copies[1].busy_threads)
		return;
	if (job_has_met_limit() || (job_option(QUEUE) && job.runs >= DELIVERIES))
		job_stop();
	else if (job_option(QUEUE) || job.copies[0].has_failed || job.copies[1].has_failed)
		recover();
	else
		finish();
}

/* Nobody waits for the requests that it leaves in flight. */
static void kill_run(void *argument)
{
	struct job_run *run = argument;

	trace(run->threads->name, "is killed");
	count("job: is killed");
	job_note_kill(run);
	close_run(run);
	if (job_has_met_limit())
		job_stop();
	else
		schedule_run(run);
}

static struct effect *previous_result(const struct job_run *run, const struct line *step)
{
	do
		step--;
	while (step->level == LEVEL_ATTEMPT);
	return run->results[step_number(step)];
}

static bool is_due(const struct client *thread, const struct line *step)
{
	const struct job_run *run = run_of(thread);
	int share = step->option[ITEM] + (step->route->method ? step->option[USER] : 0);

	return share % thread_count() == thread - run->threads && !run->skips[step_number(step)] &&
	       (!step->option[DELETE] || previous_result(run, step));
}

static void go_to(struct client *thread, const struct line *step)
{
	while (step->level && !is_due(thread, step))
		step = line_skip(step);
	thread->step = step;
	if (step->level) /* each run has other pauses, so its threads overtake each other */
		event_after(jitter() % 2 * step->option[PAUSE] * MS + jitter(), begin_step, thread);
	else if (!--run_of(thread)->busy_threads)
		end_run(run_of(thread));
}

static void start_threads(void *argument)
{
	struct job_run *run = argument;

	for (int i = 0; i < thread_count(); i++)
		go_to(&run->threads[i], world.script->lines + 1);
}

static void start_run(void *argument)
{
	struct job_run *run = argument;
	const struct line *line = world.script->lines;

	if (!gateway_is_ready() || (run->is_on_new_runner && !upstream_is_idle())) {
		event_after(STARTUP_MS * MS, start_run, run);
		return;
	}
	if (++job.runs > RUNS_MAX)
		job_report_stuck();
	*run = (struct job_run){.busy_threads = thread_count()};
	for (const struct line *step = line + 1; step->level; step = line_skip(step))
		run->skips[step_number(step)] =
			(job_option(SKIPS_EXISTING) && write_of(step)->effects) ||
			(step->option[ADDED] && !job.successes);
	for (int i = 0; i < thread_count(); i++) {
		run->threads[i] = (struct client){
			.kind = line->kind,
			.line = line,
			.name = text_of("run %d.%d", job.runs, i).at,
			.token = job_option(SAME_TOKEN) ? 0 : job.runs,
			.run = job.runs,
			.run_began = now(),
			.process = run->threads,
			.has_task = job_option(TASK),
		};
	}
	for (int user = 0; line->kind == &remote_client && job.has_users && user < USERS_MAX;
	     user++)
		remote_introduce(run->threads, user);
	event_after(run->threads->side_count * CONNECT_MS * MS, start_threads, run);
}

static void send_after(struct client *thread, int64_t delay)
{
	thread->label = ++job.requests;
	event_after(delay, client_send, thread);
}

static void begin_step(void *argument)
{
	struct client *thread = argument;
	struct job_run *run = run_of(thread);
	const struct line *step = thread->step;

	thread->write = write_of(step);
	thread->write->client = thread;
	if (thread->account != thread->write->account)
		remote_end(thread);
	if (thread->account != thread->write->account && job_option(FLEET))
		client_disconnect(thread);
	thread->account = thread->write->account;
	thread->deleting = step->option[DELETE] ? previous_result(run, step) : NULL;
	thread->step_began = now();
	thread->tries = 0;
	if (step->option[RESTART] && !world.is_in_earlier_task && !job.has_begun[step_number(step)])
		event_after(step->option[RESTART] * MS, kill_run, run);
	job.has_begun[step_number(step)] = true;
	trace(thread->name, "%s %s", thread->deleting ? "deletes" : "wants", thread->write->name);
	send_after(thread, 0);
}

void job_fail_attempt(struct client *thread)
{
	struct job_run *run = run_of(thread);

	if (thread->write->attempts <= thread->step->option[REFUSALS]) {
		send_after(thread, 0);
		return;
	}
	job_check_failure(thread);
	if (job_option(RETRIES) && thread->tries == 1) {
		/* The store may hold this retry even if a crash keeps that from its client. */
		if (thread->write == job.redo && job.redo->route->kind == REPEATABLE &&
		    job.redo->effects && world.crashed)
			job.redo = NULL;
		send_after(thread, RETRY_MS * MS);
		return;
	}
	run->has_failed = true;
	if (job_option(CARRIES_ON))
		go_to(thread, line_skip(thread->step));
	else
		end_run(run);
}

void job_receive(struct client *thread, const struct reply *reply)
{
	struct job_run *run = run_of(thread);

	job_check_reply(run, thread, reply);
	if (job_option(STOPS_IF_HELD) && str_equal(reply->problem, STR("possible-repeat"))) {
		job_check_finished();
		job_stop();
		return;
	}
	/* The next permit would be for the write that was held, and not for a replay. */
	if ((!job_option(EXACT) ||
	     (thread->write == job.redo &&
	      (job_option(WORKER) || thread->write->route->kind == REPEATABLE))) &&
	    str_equal(reply->problem, STR("possible-repeat")))
		job.redo = NULL;
	if (str_equal(reply->problem, STR("possible-repeat")))
		job.holder = reply->operation;
	if (!reply->is_success) {
		job_fail_attempt(thread);
		return;
	}
	if (thread->write == job.redo)
		job.redo_operation = thread->kind->calls_tools
					     ? reply->operation
					     : http_header(reply->text, "Operation-Id");
	if (!thread->deleting)
		run->results[step_number(thread->step)] = reply->effect;
	go_to(thread, line_skip(thread->step));
}
