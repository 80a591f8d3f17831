/* Lists the replays and refusals of version 2 writes in a run's report, for HTTP and MCP. */
#ifndef GATE_REPORT_DECLARED_REPORT_H
#define GATE_REPORT_DECLARED_REPORT_H

#include "gate/flow/request.h"
#include "gate/run_report.h"

/* The note of an unknown write with request.recovers_itself. */
#define RETRY_ADVICE "A later retry finds out, and gets its result or sends it"

/* Once the request has its result, on the report's worker. */
void declared_report(const struct request *request, const struct report_place *place,
		     struct run_report *report);

/* Likewise, in both versions: names a write that was sent again because its probe found nothing. */
void resend_report(const struct request *request, const struct report_place *place,
		   struct run_report *report);

#endif
