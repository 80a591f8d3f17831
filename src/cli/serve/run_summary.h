/* What `counterfoil run` prints when its command has exited. */
#ifndef CLI_RUN_SUMMARY_H
#define CLI_RUN_SUMMARY_H

#include "proxy/process/listener.h"
#include "proxy/process/wrappers.h"

/*
 * Prints the summary line, the report and, if nothing was intercepted, the hosts. `data` is the
 * directory that other commands have to be given; or NULL.
 */
void run_summary_print(struct proxy_listener *listener, struct run_wrappers *wrappers,
		       const char *data);

/* The same with --gateway, which it asks for the report. That ends the run there. */
void run_summary_print_remote(struct proxy_listener *listener, struct run_wrappers *wrappers);

/* Has the gateway look up the open writes once more. One that has stopped is not started. */
void run_summary_review(struct link *link);

/* Prints one line of the report while the command still runs. */
void run_summary_print_early(const struct report_item *item, const struct link *link,
			     const char *data);

/*
 * Instead of that, in a drill: appends to two files in the data directory. The first gets what
 * makes the drill's counts wrong, and the second the rejected writes and the other hosts.
 */
#define RUN_GAPS_FILE	   "gaps"
#define RUN_UNCOVERED_FILE "uncovered"
void run_summary_save_gaps(struct proxy_listener *listener);

#endif
