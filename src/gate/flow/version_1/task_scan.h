/*
 * A task with a secret also uses the upstream as its memory. Its writes carry markers that a later
 * run can verify (core/rules/version_1/task_marker.h), and step_44_scan.c looks for those before a
 * claim. Everything here runs on the worker that serves the run.
 */
#ifndef GATE_FLOW_REPEAT_TASK_SCAN_H
#define GATE_FLOW_REPEAT_TASK_SCAN_H

#include "core/token.h"
#include "gate/flow/request.h"
#include "gate/run_report.h"

/* Of one run. */
struct task_scans {
	struct hash key; /* from the secret and the task's ID */
	struct arena mem;
	struct scanned_list *lists;
	struct run_report *report;
	uint64_t deletes; /* the number of its DELETE requests so far */
};

/* One list at the upstream, as one credential sees it and as far as it concerns one route. */
struct scanned_list {
	struct scanned_list *next;
	struct hash name;
	struct task_items items;
	bool is_scanned, is_complete;
	uint64_t deletes;  /* task_scans.deletes when the scan began */
	struct list queue; /* of task_scan; only the first scans or imports */
};

/* Of one write, in its memory. */
struct task_scan {
	struct request *request;
	struct task_scans *run;
	struct scanned_list *list;
	struct hash credential;	      /* the same on every machine */
	struct str question;	      /* of its probe */
	struct request_marker marker; /* with own.text as its value */
	struct task_marker own;

	/* step_44_scan */
	struct list link;
	enum { SCAN_DUE, SCAN_QUEUED, SCAN_READING, SCAN_IMPORTING } phase;
	bool is_checked;   /* the whole list was read */
	bool is_rewritten; /* its marker was in an item that does not resemble it */
	struct arena mem;  /* of one scan or import */
	struct ask ask;
	struct task_item *item;
	char token[sizeof(KEYLESS_KEY_PREFIX "listed-") + TASK_MARKER_LENGTH];
	struct store_task task;
	struct store_command import, settlement;
};

/*
 * While the first claim is being built: sets request->scan, unless no scan applies. `portable` has
 * the write's route and content as every data directory computes them. 0, FAIL_MEMORY.
 */
int task_scan_prepare(struct request *request, struct task_scans *run,
		      const struct store_task *portable);

/* Once the result of any write is final. `run` is NULL without a secret. */
void task_scan_end(const struct request *request, struct task_scans *run,
		   const struct report_place *place);

#endif
