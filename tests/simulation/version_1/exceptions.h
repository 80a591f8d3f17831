/*
 * The exceptions to the properties. Each is a limit that the manual documents.
 *
 * A fault of the gateway could hide behind one, so each has a cap on the share of histories that
 * need it, and a script in exceptions/ that shows it.
 */
#ifndef SIMULATION_EXCEPTIONS_H
#define SIMULATION_EXCEPTIONS_H

#include <stdbool.h>
#include <stdint.h>

enum limit {
	LIMIT_NONE,
	LIMIT_LATE_RETRY,
	LIMIT_OVERTAKEN,
	LIMIT_NEW_ACCOUNT,
	LIMIT_DISCARDED,
	LIMIT_UNDELIVERED,
	LIMIT_LOST_RECEIPT,
	LIMIT_CLOSED_AT_ONCE,
	LIMIT_SHARED_PERMIT,
	LIMIT_BOTH_LOST,
	LIMIT_CLOCK_BOTH_WAYS,
	LIMIT_CANCELLED_CONFIRMATION,
	LIMIT_TOOL_ERROR,
	LIMIT_RESOLVED,
	LIMIT_TWO_TOKENS,
	LIMIT_LOST_CANCELLATION,
	LIMIT_LOST_RESET,
	LIMIT_IDEMPOTENT_UNKNOWN,
	LIMIT_IDEMPOTENT_UNCLEAR,
	LIMIT_IDEMPOTENT_JOINED,
	LIMIT_IDEMPOTENT_PASSED,
	LIMIT_IDEMPOTENT_UNSEEN,
	LIMIT_IDEMPOTENT_CLOCK,
	LIMIT_IDEMPOTENT_FOLLOWED,
	LIMIT_JOB_AFTER_DELETE,
	LIMIT_JOB_LATE_RETRY,
	LIMIT_JOB_USER_WAITS,
	LIMIT_KEY_UNKNOWN,
	LIMIT_KEY_OF_OTHER_RUN,
	LIMIT_REPORTED_OTHER_USER,
	LIMIT_REPORTED_REPLAY,
	LIMIT_COUNT
};

struct counters;

/* Counts the current history as one that needs the exception. */
void allow(enum limit limit);
/* Makes it a violation, so that a search stops at it and shrinks its history. */
void exceptions_forbid(const char *name);
void exceptions_print(void);
/* Prints those that so many seeds needed more often than chance explains. True: there is none. */
bool exceptions_keep_caps(const struct counters *total, uint64_t seeds);

#endif
