/* What ties the business key of a run's or wrapper's write to earlier and later settings. */
#ifndef GATE_FLOW_KEYS_KEY_HISTORY_H
#define GATE_FLOW_KEYS_KEY_HISTORY_H

#include "gate/flow/request.h"

/* Adds the terms of gate/stored_v1/key_declaration.h, and store_named.former. 0, FAIL_MEMORY. */
int key_history_add(struct request *request, struct store_claim *claim);

#endif
