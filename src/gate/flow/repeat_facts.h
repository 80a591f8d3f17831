/* Reads the facts of repeat.h from the operation that a request's claim has met. No I/O. */
#ifndef GATE_FLOW_REPEAT_FACTS_H
#define GATE_FLOW_REPEAT_FACTS_H

#include "gate/flow/request.h"

/* How the operation relates to the request. Valid only when the store matched it by content. */
unsigned repeat_match_facts(const struct request *request);

/* Its state and its client. Reads request->repeat.match_facts. */
unsigned repeat_state_facts(const struct request *request);

#endif
