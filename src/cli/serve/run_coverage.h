/* Shows what a run's file left unprotected, so that a mistake does not look like protection. */
#ifndef CLI_RUN_COVERAGE_H
#define CLI_RUN_COVERAGE_H

#include "proxy/process/listener.h"

/*
 * Once the command has exited: adds the hosts and actions that matched nothing to the report, and
 * returns whether there are any. If the run had no requests, the summary line says enough, and the
 * hosts go to `out_brief` as sentences instead.
 */
bool run_coverage_report(struct proxy_listener *listener, struct buf *out_brief);

/* These append a line of the summary, or nothing. */
void run_coverage_write_routes(const struct run_coverage *coverage, struct buf *out);
void run_coverage_write_hosts(struct contacts *contacts, struct buf *out);

#endif
