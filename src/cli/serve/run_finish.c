/*
 * Waits for the writes that the gateway is finishing (see run_finish.h).
 *
 * The run's report says which those are, and outlives a gateway that stops. The gateway ends each
 * by its deadline. The run has a later one of its own, in case no gateway answers.
 */
#include "cli/serve/run_finish.h"

#include "cli/command.h"
#include "cli/serve/run_summary.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
	CHECK_MS = 200,
	CLAIM_MS = 2000,      /* later writes are those of processes that the command left behind */
	GRACE_MS = 120 * 1000 /* for a resend that is in flight at the deadline */
};

static void announce(const struct report_finishing *open)
{
	command_message("waiting for %zu write%s that the gateway is finishing, until %s at the "
			"latest; a signal ends the wait",
			open->count, open->count == 1 ? "" : "s", FORMAT_TIME(open->until_ms));
}

/* A drill waits for such writes itself, with a shorter `settle`, and judges what was made. */
static bool is_drilled(void)
{
	return getenv(ATTACH_DRILL_VARIABLE) != NULL;
}

/* A recount moves writes from the report's count to the other, so that is read on both sides. */
static struct report_finishing count_finishing(const struct run_shared *shared, int64_t before_ms)
{
	size_t unlisted = shared->unlisted.finishing;
	struct report_finishing open = run_report_finishing(&shared->report, before_ms);

	open.count += MAX(unlisted, shared->unlisted.finishing);
	open.until_ms = MAX(open.until_ms, shared->unlisted.until_ms);
	return open;
}

static void await_gateway(struct link *link, struct child *child, int64_t ended_ms)
{
	int64_t now_ms = env_wall_ms(&env_machine);
	struct report_finishing open;

	/* A write that is listed as queued or approved may have become unknown since. */
	run_summary_review(link);
	open = count_finishing(link->shared, ended_ms + CLAIM_MS);
	for (int round = 0; open.count && !child->end_signals && child->channel >= 0 &&
			    now_ms < time_add(MAX(open.until_ms, ended_ms), GRACE_MS);
	     round++) {
		if (round == 1)
			announce(&open);
		(void)child_await_second_signal(child, round ? CHECK_MS : 0);
		(void)link_ask(link, &(struct run_handover){0}, RUN_ASK_REPORT);
		open = count_finishing(link->shared, ended_ms + CLAIM_MS);
		now_ms = env_wall_ms(&env_machine);
	}
}

/* Under --gateway, a run does not wait. */
static size_t count_local(const struct run_wrappers *wrappers)
{
	return wrappers->data ? wrappers->count : 0;
}

void run_finish_await(struct link *link, struct run_wrappers *wrappers, struct child *child)
{
	int64_t ended_ms = env_wall_ms(&env_machine);

	if (is_drilled())
		return;
	await_gateway(link, child, ended_ms);
	for (size_t i = 0; i < count_local(wrappers); i++)
		await_gateway(&wrappers->gateways[i].link, child, ended_ms);
}

static size_t count_unmade(const struct run_shared *shared)
{
	size_t count = count_finishing(shared, INT64_MAX).count;

	return count + shared->unlisted.unmade +
	       run_report_count(&shared->report, REPORT_UNFINISHED);
}

int run_finish_status(const struct link *link, const struct run_wrappers *wrappers, int status)
{
	size_t count = count_unmade(link->shared);

	for (size_t i = 0; i < count_local(wrappers); i++)
		count += count_unmade(wrappers->gateways[i].link.shared);
	if (status != 0 || !count || is_drilled())
		return status;
	command_message("the command exited 0, but the run fails: %zu write%s with `finish` %s not "
			"known to have been made",
			count, count == 1 ? "" : "s", count == 1 ? "is" : "are");
	return EXIT_NOT_SO << 8; /* a wait status; musl has no W_EXITCODE() */
}
