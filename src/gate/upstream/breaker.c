/* The circuit breaker (see breaker.h). A full table drops a scope, so it errs towards sending. */
#include "gate/upstream/breaker.h"

#include <sys/param.h>

static bool covers(const struct breaker_scope *scope, int64_t route, int64_t caller)
{
	return (!scope->route || scope->route == route) &&
	       (!scope->caller || scope->caller == caller);
}

/* A path may name an account, so failures at one path say nothing about the route's others. */
static bool spares_path(const struct breaker_scope *scope, int64_t path)
{
	for (size_t i = 1; i < MIN(scope->failure_count, BREAKER_FAILURES_KEPT); i++) {
		if (scope->failures[i].path != scope->failures[0].path)
			return false;
	}
	return scope->route && path != scope->failures[0].path;
}

static bool pauses(const struct breaker_scope *scope, const struct breaker_write *write)
{
	return scope->is_paused && covers(scope, write->route, write->caller) &&
	       !spares_path(scope, write->path);
}

static bool has_failed(const struct breaker_scope *scope, const struct breaker_write *write)
{
	for (size_t i = 0; i < BREAKER_FAILURES_KEPT; i++) {
		if (scope->failures[i].job == write->job)
			return true;
	}
	return false;
}

bool breaker_is_paused(const struct breaker *breaker, const struct breaker_write *write)
{
	for (size_t i = 0; i < breaker->count; i++) {
		if (pauses(&breaker->scopes[i], write))
			return true;
	}
	return false;
}

static enum breaker_verdict verdict_of(const struct breaker_scope *scope,
				       const struct breaker_backoff *backoff,
				       enum breaker_health health, int64_t now_ms)
{
	if (scope->trial && now_ms - scope->trial_ms < BREAKER_WAIT_MAX_MS)
		return now_ms - scope->trial_ms < BREAKER_PENDING_MS ? BREAKER_PENDING
								     : BREAKER_REFUSE;
	if (now_ms >= backoff->forced_ms)
		return BREAKER_SEND;
	if (now_ms + BREAKER_PENDING_MS <= backoff->due_ms || health == HEALTH_FAILING)
		return BREAKER_REFUSE;
	return health == HEALTH_PASSING && now_ms >= backoff->due_ms ? BREAKER_SEND
								     : BREAKER_PENDING;
}

enum breaker_verdict breaker_admit(struct breaker *breaker, struct breaker_write *write,
				   int64_t now_ms, int64_t *out_retry_ms)
{
	enum breaker_verdict verdict = BREAKER_SEND;

	*out_retry_ms = 0;
	for (size_t i = 0; i < breaker->count; i++) {
		const struct breaker_scope *scope = &breaker->scopes[i];
		const struct breaker_backoff *backoff = &scope->backoffs[has_failed(scope, write)];

		if (!pauses(scope, write))
			continue;
		verdict = MAX(verdict, verdict_of(scope, backoff, breaker->health, now_ms));
		*out_retry_ms = MAX(*out_retry_ms, backoff->due_ms - now_ms);
	}
	breaker->trials++;
	for (size_t i = 0; verdict == BREAKER_SEND && i < breaker->count; i++) {
		struct breaker_scope *scope = &breaker->scopes[i];

		if (!pauses(scope, write))
			continue;
		scope->trial = write->trial = breaker->trials;
		scope->trial_ms = scope->active_ms = now_ms;
	}
	return verdict;
}

static void drop(struct breaker *breaker, size_t index)
{
	breaker->paused_count -= breaker->scopes[index].is_paused;
	breaker->scopes[index] = breaker->scopes[--breaker->count];
}

void breaker_expire(struct breaker *breaker, int64_t now_ms)
{
	for (size_t i = breaker->count; i-- > 0;) {
		if (breaker->scopes[i].active_ms <= now_ms - BREAKER_FORGET_MS)
			drop(breaker, i);
	}
}

static struct breaker_scope *scope_of(struct breaker *breaker, int64_t route, int64_t caller)
{
	struct breaker_scope *scopes = breaker->scopes;
	size_t oldest = 0;

	for (size_t i = 0; i < breaker->count; i++) {
		if (scopes[i].route == route && scopes[i].caller == caller)
			return &scopes[i];
		if (scopes[i].active_ms + scopes[i].is_paused * (int64_t)BREAKER_WAIT_MAX_MS <
		    scopes[oldest].active_ms +
			    scopes[oldest].is_paused * (int64_t)BREAKER_WAIT_MAX_MS)
			oldest = i;
	}
	if (breaker->count == BREAKER_SCOPES_MAX)
		drop(breaker, oldest);
	scopes[breaker->count] = (struct breaker_scope){.route = route, .caller = caller};
	return &scopes[breaker->count++];
}

/* A wide scope needs more than one failing route or caller and a stray error beside it. */
static bool shows_outage(const struct breaker_scope *scope)
{
	size_t count = MIN(scope->failure_count, BREAKER_FAILURES_KEPT);

	for (size_t i = 0; i < count; i++) {
		size_t other_routes = 0, other_callers = 0;

		for (size_t j = 0; j < count; j++) {
			other_routes += scope->failures[j].route != scope->failures[i].route;
			other_callers += scope->failures[j].caller != scope->failures[i].caller;
		}
		if ((!scope->route && other_routes < 2) || (!scope->caller && other_callers < 2))
			return false;
	}
	return count >= BREAKER_FAILURES;
}

static void count_failure(struct breaker *breaker, struct breaker_scope *scope,
			  const struct breaker_write *write, int64_t now_ms)
{
	bool is_known = has_failed(scope, write);
	struct breaker_backoff *backoff = &scope->backoffs[is_known];
	int64_t first_ms =
		write->is_resendable ? BREAKER_WAIT_RESENDABLE_MS : BREAKER_WAIT_FIRST_MS;

	scope->active_ms = now_ms;
	if (!is_known)
		scope->failures[scope->failure_count++ % BREAKER_FAILURES_KEPT] = *write;
	if (write->trial && scope->trial == write->trial) {
		if (breaker->health == HEALTH_PASSING)
			backoff->wait_ms =
				MIN(MAX(2 * backoff->wait_ms, first_ms), BREAKER_WAIT_MAX_MS);
		backoff->forced_ms = scope->trial_ms + BREAKER_WAIT_MAX_MS;
		backoff->due_ms = MIN(now_ms + backoff->wait_ms, backoff->forced_ms);
	} else if (!scope->is_paused && shows_outage(scope)) {
		scope->is_paused = true;
		scope->backoffs[0].forced_ms = now_ms + BREAKER_WAIT_MAX_MS;
		scope->backoffs[1] = scope->backoffs[0];
		if (!breaker->paused_count++)
			breaker->health = HEALTH_UNKNOWN;
	}
}

/* The outage of a paused scope also explains the failures of the scopes within it. */
static void resume(struct breaker *breaker, const struct breaker_write *write)
{
	for (size_t i = 0; i < breaker->count; i++) {
		struct breaker_scope *scope = &breaker->scopes[i];

		if (!covers(scope, write->route, write->caller) ||
		    (scope->is_paused && !pauses(scope, write)))
			continue;
		scope->active_ms = INT64_MIN;
		for (size_t j = 0; scope->is_paused && j < breaker->count; j++) {
			if (covers(scope, breaker->scopes[j].route, breaker->scopes[j].caller))
				breaker->scopes[j].active_ms = INT64_MIN;
		}
	}
}

void breaker_record(struct breaker *breaker, struct breaker_write *write,
		    enum breaker_result result, int64_t now_ms)
{
	if (result == BREAKER_ANSWERED)
		resume(breaker, write);
	breaker_expire(breaker, now_ms);
	for (int i = 0; result == BREAKER_FAILED && i < 4; i++)
		count_failure(
			breaker,
			scope_of(breaker, i & 1 ? write->route : 0, i & 2 ? write->caller : 0),
			write, now_ms);
	for (size_t i = 0; i < breaker->count; i++) {
		if (breaker->scopes[i].trial == write->trial)
			breaker->scopes[i].trial = 0;
	}
	write->trial = 0;
}
