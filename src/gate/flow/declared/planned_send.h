/* Tells the client of an unknown write that the gateway will send it by itself. */
#ifndef GATE_FLOW_DECLARED_PLANNED_SEND_H
#define GATE_FLOW_DECLARED_PLANNED_SEND_H

#include "gate/flow/request.h"
#include "gate/next/next_action.h"

/* next_action.send of the request's write. */
enum next_send planned_send_of(const struct request *request);

/* Whether the answer is about an unknown write that the gateway is going to send. */
bool planned_send_exists(const struct request *request);

/* The next action of a write under the request's action. A drill may have skipped some time. */
struct next_action request_next_action(const struct request *request, struct store_operation write);

/* Whether the gateway finishes the request's write, so that the request need not wait for it. */
bool planned_send_finishes(const struct request *request);

/*
 * Words request->result, if that is a problem about such a write. True: the client must get this
 * problem, and not the upstream's error.
 */
bool planned_send_explain(struct request *request);

/* Does a write's probe hold this retry beyond `hold`? Each retry also gets a probe of its own. */
bool probe_holds_retry(const struct request *request, const struct store_operation *write);

#endif
