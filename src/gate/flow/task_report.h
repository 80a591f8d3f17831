/* What a run's report says about a write that another run of its task has decided. */
#ifndef GATE_FLOW_TASK_REPORT_H
#define GATE_FLOW_TASK_REPORT_H

#include "gate/flow/request.h"
#include "gate/run_report.h"

/* Once its result is final, on the report's worker. Adds nothing for any other write. */
void task_report(const struct request *request, const struct report_place *place,
		 struct run_report *report);

#endif
