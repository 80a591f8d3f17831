/* The run's background thread: it keeps the files in place, and looks for direct connections. */
#ifndef PROXY_MONITOR_H
#define PROXY_MONITOR_H

#include "proxy/process/environment.h"
#include "proxy/process/sampler.h"

struct monitor {
	pthread_mutex_t lock;		 /* of the rest, and of the environment's files */
	struct environment *environment; /* NULL once it has stopped */
	struct bypass bypass;
	struct sampler *sampler; /* NULL without named hosts, and after the command */
	int watched[2];		 /* the hooks' directory and the run's */
	int64_t check_at_us;
	unsigned failed_checks; /* in a row */
};

/* Every thread must have CHILD_FILE_SIGNAL blocked. 0, or an errno value. */
[[nodiscard]] int monitor_start(struct monitor *monitor, struct environment *environment,
				struct proxy_listener *listener);

/* Once the command has exited. Completes the report, and ends the run for the hooks. */
void monitor_end_command(struct monitor *monitor);

/* After it returns, the environment is no longer used. */
void monitor_stop(struct monitor *monitor);

#endif
