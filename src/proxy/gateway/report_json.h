/* A run's report as GET /api/runs shows it. */
#ifndef PROXY_REPORT_JSON_H
#define PROXY_REPORT_JSON_H

#include "gate/run_report.h"

/* Leaves a buffer empty if there is nothing to report. Failures show in its is_spoiled. */
void run_report_json(const struct run_report *report, struct str run, bool has_ended,
		     struct buf *out_attention, struct buf *out_replays);

#endif
