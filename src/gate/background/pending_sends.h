/* The stored writes that the gateway is going to send without their clients' retries. */
#ifndef GATE_BACKGROUND_PENDING_SENDS_H
#define GATE_BACKGROUND_PENDING_SENDS_H

#include "gate/gate.h"

/* `settings` declare its upstream. True ends the search. */
typedef bool pending_send_visit(void *context, const struct settings *settings,
				const struct store_operation *write);

/*
 * Control thread; waits for the store. Visits those that can be sent with the loaded files and the
 * connected MCP servers, among the newest `limit` of each state.
 * True: `visit` ended the search, or the store failed, so that one may have been missed.
 */
bool pending_sends_find(struct gate *gate, size_t limit, pending_send_visit *visit, void *context);

#endif
