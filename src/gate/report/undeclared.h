/*
 * Finds the undeclared writes that a run sent again unchanged. It changes no result.
 * Everything runs on the report's worker.
 */
#ifndef GATE_REPORT_UNDECLARED_H
#define GATE_REPORT_UNDECLARED_H

#include "gate/report/recorder.h"

enum { UNDECLARED_REMEMBERED = 4096 };

/* Digests of a run's newest undeclared writes, and of its `per: content` successes. Zero it. */
struct undeclared_writes {
	int64_t digests[UNDECLARED_REMEMBERED];
	size_t count; /* of all writes so far */
};

/*
 * Remembers a write that has a payload, and returns its digest; or 0 without memory. If it repeats
 * an earlier one, `line` gets its kind and the action to declare.
 */
int64_t undeclared_add(struct undeclared_writes *sent, const struct recorded_write *write,
		       struct report_item *line);

/* For a digest that the caller has made. It must be odd. */
void undeclared_remember(struct undeclared_writes *sent, int64_t digest);
bool undeclared_has(struct undeclared_writes *sent, int64_t digest);

/* For a write that had no effect, whose retry is no duplicate. */
void undeclared_remove(struct undeclared_writes *sent, int64_t digest);

#endif
