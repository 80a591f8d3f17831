/* Puts the earlier writes that a refusal lists into words for a model. */
#ifndef GATE_FLOW_LISTED_WRITE_H
#define GATE_FLOW_LISTED_WRITE_H

#include "gate/flow/retry/scan.h"

/*
 * One line about a write that was made or may be, in the request's memory. `scan` may be NULL.
 * Without `is_own`, it has only the action and the state.
 */
struct str listed_write_line(struct request *request, const struct store_operation *write,
			     bool is_own, const struct write_scan *scan);

#endif
