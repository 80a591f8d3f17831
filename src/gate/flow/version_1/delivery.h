/* Tells the store which results have reached a client, without making a request wait for it. */
#ifndef GATE_FLOW_REPEAT_DELIVERY_H
#define GATE_FLOW_REPEAT_DELIVERY_H

#include "gate/gate.h"

/* Copies the receipt and submits it, again if the store fails. */
void delivery_store(struct worker *worker, const struct store_receipt *receipt,
		    const struct operation_id *id);

/*
 * Has this worker yet to store that the result was read or, without `is_read`, that it was not? A
 * later claim can overtake such a receipt. One worker serves a whole run or MCP session.
 */
bool delivery_is_pending(const struct worker *worker, const struct operation_id *id, bool is_read);

#endif
