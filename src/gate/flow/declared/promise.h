/* Tells the client of an unknown write that the gateway will send it by itself. */
#ifndef GATE_FLOW_DECLARED_PROMISE_H
#define GATE_FLOW_DECLARED_PROMISE_H

#include "gate/flow/request.h"

/* Whether the gateway finishes the request's write, so that the request need not wait for it. */
bool promise_is_due(const struct request *request);

/*
 * Words request->result, if that is a problem about such a write. True: the client must get this
 * problem, and not the upstream's error.
 */
bool promise_add_to_answer(struct request *request);

#endif
