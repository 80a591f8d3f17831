/* Keeps a local run open while its gateway finishes the command's writes (`finish`). */
#ifndef CLI_SERVE_RUN_FINISH_H
#define CLI_SERVE_RUN_FINISH_H

#include "proxy/process/child.h"
#include "proxy/process/wrappers.h"

/* Once the command has exited. A signal ends the wait, also one that the command has had. */
void run_finish_await(struct link *link, struct run_wrappers *wrappers, struct child *child);

/* After the report. Returns the run's wait status, given the command's. */
[[nodiscard]] int run_finish_status(const struct link *link, const struct run_wrappers *wrappers,
				    int status);

#endif
