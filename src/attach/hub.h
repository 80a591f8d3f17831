/* What the runs and MCP sessions of a gateway share. They all run on its first worker. */
#ifndef ATTACH_HUB_H
#define ATTACH_HUB_H

#include "base/list.h"
#include "base/str.h"

#include <limits.h>
#include <stdatomic.h>

/* The report of a live run, to which the wrappers in its task add. */
struct hub_report {
	struct list link;
	struct str run;
	struct str profile; /* the first that it has; or empty */
	struct run_report *report;
	struct run_counters *counters;
	struct run_history *history;
};

struct attach_hub {
	struct worker *worker;
	char data[PATH_MAX];	   /* the canonical data directory */
	atomic_uint session_count; /* of runs and stdio clients */
	struct list reports;	   /* on the worker */
	struct list calls;	   /* likewise: struct enclosing_call */

	/* record.c, on the worker */
	unsigned run_count;
	atomic_uint run_updates; /* that wait for the worker or the store; any thread */
	bool is_listing_runs;
};

#endif
