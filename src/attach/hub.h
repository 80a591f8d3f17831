/* What the runs and MCP sessions of a gateway share. They all run on its first worker. */
#ifndef ATTACH_HUB_H
#define ATTACH_HUB_H

#include <limits.h>
#include <stdatomic.h>
#include <stdbool.h>

struct attach_hub {
	struct worker *worker;
	char data[PATH_MAX];	   /* the canonical data directory */
	atomic_uint session_count; /* of runs and stdio clients */

	/* record.c, on the worker */
	unsigned run_count;
	unsigned run_updates; /* that wait for the store */
	bool is_listing_runs;
};

#endif
