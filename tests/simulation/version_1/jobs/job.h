/*
 * A job is a program that knows nothing of the gateway, and so follows no advice. Anything but a
 * success fails its run. It is then started again from its first step, until a run succeeds.
 *
 * Each of its threads is a `struct client`. Identical steps belong to one thread.
 */
#ifndef SIMULATION_JOB_H
#define SIMULATION_JOB_H

#include "version_1/version_1.h"

enum { THREADS_MAX = 6, USERS_MAX = 3 };

struct job_run {
	struct client threads[THREADS_MAX];
	int busy_threads; /* 0: it has ended */
	bool is_on_new_runner, has_failed;
	const char *proxy_keys[USERS_MAX]; /* or NULL */
	bool skips[LINES_MAX];
	struct effect *results[LINES_MAX]; /* of each step; or NULL */
};

static inline int job_option(enum option option)
{
	return world.script->lines->option[option];
}

static inline bool job_follows_other(const int *has)
{
	return has[AFTER_OTHER_TASK] || has[AFTER_OTHER_ACCOUNT] || has[AFTER_EXPIRY] ||
	       has[AFTER_OTHER_SERVER];
}

/* generate.c */

void job_generate(uint64_t seed, struct script *out);
void job_generate_worker(uint64_t seed, struct script *out);
void job_generate_fleet(uint64_t seed, struct script *out);
/* Whether the manual promises that such a job finishes with each effect exactly once. */
bool job_is_supported(const struct script *script);

/* fleet.c */

const char *fleet_configuration(void);
/* `front` becomes the balancer's end of the thread's connection. */
void fleet_connect(const struct client *thread, const char *host, struct socket *front);

/* job.c */

void job_start(void);
void job_restart(void);
/* Numbers the wordings of a job that REWORDS. */
int job_wording(const struct client *thread);
void job_receive(struct client *thread, const struct reply *reply);
void job_fail_attempt(struct client *thread);
/* Also ends a job early, when a documented limit has made its result unpredictable. */
void job_stop(void);
void job_end(void);

/* recovery.c. The first three end with job_restart(). */

void recovery_resolve(void);
void recovery_allow_repeat(struct str operation);
/* Lets days pass with the gateway stopped, and resolves nothing. */
void recovery_wait(int days);
void recovery_cancel(void);

/* checks.c */

void job_checks_reset(void);
void job_note_attempt(const struct client *thread);
/* Nothing is in flight, and no outcome is unknown. */
void job_note_recovery(void);
void job_note_lost_store(void);
void job_note_kill(const struct job_run *run);
void job_note_permit(struct write *write);
void job_check_effect(const struct effect *effect);
bool job_has_met_limit(void);
void job_check_reply(const struct job_run *run, const struct client *thread,
		     const struct reply *reply);
void job_check_failure(const struct client *thread);
void job_check_finished(void);
void job_report_stuck(void);

#endif
