/* The table of exceptions, and the test of their rates (see exceptions.h). */
#include "version_1.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

enum { CAP_SEEDS = 100000 };

/* That a search of any length fails an exception whose true rate is its cap. */
static const double false_alarm_chance = 1e-5;

static const struct {
	const char *name;
	int cap; /* histories among CAP_SEEDS of the kind that needs it most */
	const char *text;
} limits[LIMIT_COUNT] = {
	[LIMIT_LATE_RETRY] = {"late-retry", 50, "a late retry (version-1/README.md)"},
	[LIMIT_OVERTAKEN] = {"overtaken", 300,
			     "a repeat after a delivered response (version-1/README.md)"},
	[LIMIT_NEW_ACCOUNT] = {"new-account", 550,
			       "a retry from another account (without-keys.md)"},
	[LIMIT_DISCARDED] = {"discarded", 400,
			     "the client fails just after receiving (without-keys.md)"},
	[LIMIT_UNDELIVERED] = {"undelivered", 60,
			       "a result that no client got is replayed (without-keys.md)"},
	[LIMIT_LOST_RECEIPT] = {"lost-receipt", 120,
				"a crash just after a response (version-1/README.md)"},
	[LIMIT_CLOSED_AT_ONCE] =
		{"closed-at-once", 20,
		 "a client closes at once, then changes its token (repeat-rule.md)"},
	[LIMIT_SHARED_PERMIT] = {"shared-permit", 30,
				 "a permit names no credential (repeat-rule.md)"},
	[LIMIT_BOTH_LOST] = {"both-lost", 15, "two clients lose equal writes (repeat-rule.md)"},
	[LIMIT_CLOCK_BOTH_WAYS] = {"clock-both-ways", 10,
				   "the clock is set both ways (repeat-rule.md)"},
	[LIMIT_CANCELLED_CONFIRMATION] = {"cancelled-confirmation", 10,
					  "a cancelled confirmation runs (version-1/mcp.md)"},
	[LIMIT_TOOL_ERROR] = {"tool-error", 20,
			      "a task does not remember a tool's error (tasks.md)"},
	[LIMIT_RESOLVED] = {"resolved", 120, "a task cannot replay a resolved creation (tasks.md)"},
	[LIMIT_TWO_TOKENS] = {"two-tokens", 200,
			      "a task matches by credential once it has two (tasks.md)"},
	[LIMIT_LOST_CANCELLATION] = {"lost-cancellation", 20,
				     "a restart forgets a late cancellation (version-1/mcp.md)"},
	[LIMIT_LOST_RESET] = {"lost-reset", 10, "unread result, restart, new token (mcp-calls.md)"},
	[LIMIT_IDEMPOTENT_UNKNOWN] = {"idempotent-unknown", 850,
				      "idempotent, unknown outcome (without-keys.md)"},
	[LIMIT_IDEMPOTENT_UNCLEAR] = {"idempotent-unclear", 1600,
				      "idempotent, unclear delivery (without-keys.md)"},
	[LIMIT_IDEMPOTENT_JOINED] = {"idempotent-joined", 10,
				     "idempotent, a restart joins its write (repeat-rule.md)"},
	[LIMIT_IDEMPOTENT_PASSED] = {"idempotent-passed", 5,
				     "idempotent, another call passes its claim (repeat-rule.md)"},
	[LIMIT_IDEMPOTENT_UNSEEN] = {"idempotent-unseen", 5,
				     "idempotent, an unseen write followed (repeat-rule.md)"},
	[LIMIT_IDEMPOTENT_CLOCK] = {"idempotent-clock", 40,
				    "idempotent, the clock is set back (repeat-rule.md)"},
	[LIMIT_IDEMPOTENT_FOLLOWED] = {"idempotent-followed", 4000,
				       "idempotent, another write followed (without-keys.md)"},
	[LIMIT_JOB_AFTER_DELETE] = {"job-after-delete", 80,
				    "a killed run's write arrives after a DELETE (tasks.md)"},
	[LIMIT_JOB_LATE_RETRY] = {"job-late-retry", 100, "a late retry (version-1/README.md)"},
	[LIMIT_JOB_USER_WAITS] = {"job-user-waits", 120,
				  "two users wait for one running write (tasks.md)"},
	[LIMIT_KEY_UNKNOWN] = {"key-unknown", 10000,
			       "a business key with an unknown outcome (named-writes.md)"},
	[LIMIT_KEY_OF_OTHER_RUN] = {"key-of-other-run", 13000,
				    "a business key of another run's credential (named-writes.md)"},
	[LIMIT_REPORTED_OTHER_USER] = {"reported-other-user", 1300,
				       "a second user gets the first one's result (tasks.md)"},
	[LIMIT_REPORTED_REPLAY] = {"reported-replay", 120,
				   "a restart gets one result twice (tasks.md)"},
};

static enum limit forbidden;

static const char *label_of(enum limit limit)
{
	return text_of("limit %s: %s", limits[limit].name, limits[limit].text).at;
}

void allow(enum limit limit)
{
	trace("allowed", "%s", label_of(limit));
	if (limit == forbidden)
		violate("0. No history needs the forbidden exception",
			str_from(limits[limit].name));
	if (!world.has_met[limit])
		count(label_of(limit));
	world.has_met[limit] = true;
}

void exceptions_forbid(const char *name)
{
	for (forbidden = LIMIT_NONE + 1; forbidden < LIMIT_COUNT; forbidden++) {
		if (strcmp(limits[forbidden].name, name) == 0)
			return;
	}
	die("'%s' is no exception; --exceptions lists them", name);
}

void exceptions_print(void)
{
	for (enum limit limit = LIMIT_NONE + 1; limit < LIMIT_COUNT; limit++)
		printf("%-24s %5d in %d  %s\n", limits[limit].name, limits[limit].cap, CAP_SEEDS,
		       limits[limit].text);
}

/* Seeds are independent, so the Chernoff bound holds for any number of them. */
static bool exceeds(double seen, double expected)
{
	return seen > expected &&
	       seen - expected - seen * log(seen / expected) < log(false_alarm_chance);
}

bool exceptions_keep_caps(const struct counters *total, uint64_t seeds)
{
	bool is_kept = true;

	for (enum limit limit = LIMIT_NONE + 1; limit < LIMIT_COUNT; limit++) {
		const struct counter *met = total->list;

		while (met->value && strcmp(met->name, label_of(limit)) != 0)
			met++;
		if (!exceeds((double)met->value, (double)seeds * limits[limit].cap / CAP_SEEDS))
			continue;
		printf("%" PRIu64 " of %" PRIu64
		       " seeds exceed the cap of %d in %d; see one with --forbid %s\n",
		       met->value, seeds, limits[limit].cap, CAP_SEEDS, limits[limit].name);
		is_kept = false;
	}
	return is_kept;
}
