/* Tells the store which results have reached a client, without making a request wait for it. */
#ifndef GATE_FLOW_DELIVERY_H
#define GATE_FLOW_DELIVERY_H

#include "gate/gate.h"

/* Copies the receipt and submits it. */
void delivery_store(struct worker *worker, const struct store_receipt *receipt,
		    const struct operation_id *id);

/*
 * Is a task's receipt for this operation still on its way? On PostgreSQL, a later claim overtakes a
 * receipt that waits for a lock. One worker serves all requests of a run.
 */
bool delivery_is_pending(const struct worker *worker, const struct operation_id *id);

#endif
