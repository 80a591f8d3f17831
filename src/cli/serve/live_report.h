/* Prints the lines of a run's report while its command runs, because a worker never exits. */
#ifndef CLI_LIVE_REPORT_H
#define CLI_LIVE_REPORT_H

#include "proxy/process/listener.h"

struct live_line {
	struct report_item item;
	uint64_t first_check; /* that found it */
	bool is_printed;
};

/* Its thread uses it until the process exits. */
struct live_report {
	pthread_mutex_t lock;	 /* of the rest */
	const struct link *link; /* NULL once it has stopped */
	const char *data;
	uint64_t checks;
	uint64_t quiet_until[REPORT_KINDS];	  /* as a number of checks */
	struct live_line lines[REPORT_LINES_MAX]; /* of the last check */
};

/*
 * Does nothing if stderr is a terminal, which the command may be drawing on. `data` is as for
 * run_summary_print(). Returns 0 or an errno value.
 */
[[nodiscard]] int live_report_start(struct live_report *live, const struct link *link,
				    const char *data);

/* No line is printed after it returns. */
void live_report_stop(struct live_report *live);

#endif
