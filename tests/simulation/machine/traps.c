/* Faults inside the gateway. A script sets a trap, which then springs at most once. */
#include "machine.h"

#include <sys/param.h>

enum { SPRINGS_MAX = 96 }; /* of one trap: once for each line of a script */

static const char *const descriptions[TRAP_COUNT] = {
	[TRAP_SLOW_COMMIT] = "a commit is slow",
	[TRAP_FAILED_COMMIT] = "a commit fails",
	[TRAP_UNCERTAIN_COMMIT] = "a commit succeeds, but is not confirmed",
	[TRAP_LOCKED_COMMAND] = "a store command waits for a lock",
	[TRAP_STALL_BEFORE_READ] = "a thread stalls before it reads",
	[TRAP_STALL_AFTER_WRITE] = "a thread stalls after writing a response",
};

static struct {
	int duration_ms, passes_to_skip;
	int64_t ends; /* the last time */
	int64_t springs[SPRINGS_MAX];
	int spring_count;
} traps[TRAP_COUNT];
static int64_t active_until;

void traps_reset(void)
{
	memset(traps, 0, sizeof(traps));
	active_until = INT32_MIN;
}

void trap_set(enum trap trap, int duration_ms, int passes_to_skip)
{
	traps[trap].duration_ms = duration_ms;
	traps[trap].passes_to_skip = passes_to_skip;
}

int64_t trap_spring(enum trap trap)
{
	int64_t duration = (int64_t)traps[trap].duration_ms * MS;

	if (!duration || traps[trap].passes_to_skip-- > 0)
		return 0;
	trace("fault", "%s (%d ms)", descriptions[trap], traps[trap].duration_ms);
	traps[trap].duration_ms = 0;
	traps[trap].ends = now() + duration;
	require(traps[trap].spring_count < SPRINGS_MAX);
	traps[trap].springs[traps[trap].spring_count++] = now();
	active_until = MAX(active_until, now() + duration);
	return duration;
}

bool trap_sprang_between(enum trap trap, int64_t from, int64_t until)
{
	for (int i = 0; i < traps[trap].spring_count; i++) {
		if (from <= traps[trap].springs[i] && traps[trap].springs[i] <= until)
			return true;
	}
	return false;
}

int64_t trap_active_until(enum trap trap)
{
	return traps[trap].ends;
}

int64_t traps_active_until(void)
{
	return active_until;
}
