/* What `counterfoil run` prints when its command has exited. */
#ifndef CLI_RUN_SUMMARY_H
#define CLI_RUN_SUMMARY_H

#include "proxy/process/listener.h"

/*
 * Prints the summary line, the report and, if nothing was intercepted, the hosts. The first
 * `suggested_count` targets may get a profile suggested. `data` is the directory that other
 * commands have to be given; or NULL.
 */
void run_summary_print(struct proxy_listener *listener, size_t suggested_count, const char *data);

#endif
