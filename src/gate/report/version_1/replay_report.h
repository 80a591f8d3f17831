/*
 * Reports the writes that a task or --once answered without sending them, and warns where that may
 * be wrong. It changes no result. Everything runs on the report's worker.
 */
#ifndef GATE_REPORT_REPLAY_REPORT_H
#define GATE_REPORT_REPLAY_REPORT_H

#include "gate/report/later_writes.h"
#include "gate/report/undeclared.h"

enum history_index { BY_ID, BY_ROUTE, BY_CONTENT, HISTORY_INDEXES };
enum { HISTORY_CHAINS = 1021 }; /* a prime, because IDs advance in steps */

/* The writes that a task had when a run of it started, newest first. */
struct task_history {
	struct run_report *report;
	struct task_history *outer;   /* a nested run uses this one instead; or NULL */
	struct earlier_write *writes; /* the owner frees it */
	size_t count;
	size_t repeated_count; /* so many of the newest were repeated, or had no effect */
	size_t sent_position;  /* this run has sent a write that follows this one; or SIZE_MAX */
	uint16_t chains[HISTORY_INDEXES][HISTORY_CHAINS]; /* the oldest position + 1; or 0 */
	struct later_writes later;	     /* also without a task, and in version 2 */
	struct undeclared_writes undeclared; /* of this run, in version 2 */
};

/* Appends a page of the task's operations. False: it takes no more. */
bool task_history_add(struct task_history *history, const struct store_list *page);

/* Does the task remember a write with the same method, path and AWS operation? */
bool task_history_has_route(const struct task_history *history,
			    const struct store_operation *write);

/* For every write, once its result is final. `may_exempt`: --idempotent would apply to it. */
void replay_report(const struct request *request, const struct report_place *place, bool may_exempt,
		   struct task_history *history);

#endif
