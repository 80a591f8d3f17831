/* The report of a remote client, who has no options for rules and may use several gateways. */
#ifndef GATE_REPORT_REMOTE_REPORT_H
#define GATE_REPORT_REMOTE_REPORT_H

#include "gate/run_report.h"
#include "json/json.h"

/* Whether such a line stays true, whatever the run did on other gateways. */
bool remote_report_is_final(enum report_kind kind);

/*
 * Writes an object like a run's `attention`, with at most `max` of the lines or replays of `shown`.
 * Those that a text report omits have the member `redundant`.
 */
void remote_report_json(struct json_writer *json, const struct run_report *report,
			const struct report_lines *shown, bool of_replays, size_t max);

#endif
