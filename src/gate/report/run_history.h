/* What a run remembers for its report. Zero it. Only the report's worker uses it. */
#ifndef GATE_REPORT_RUN_HISTORY_H
#define GATE_REPORT_RUN_HISTORY_H

#include "gate/report/later_writes.h"
#include "gate/report/undeclared.h"

struct run_history {
	struct later_writes later;
	struct undeclared_writes undeclared;
};

#endif
