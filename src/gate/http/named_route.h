/* Finds the HTTP requests that an --only pattern names, and those that could evade one. */
#ifndef GATE_HTTP_NAMED_ROUTE_H
#define GATE_HTTP_NAMED_ROUTE_H

#include "gate/interception.h"
#include "gate/reads.h"

/*
 * Sets exchange->operations and exchange->named for an intercepted request. False: that needs its
 * body, and `route` is called again once the body is known.
 */
bool named_route_match(struct worker *worker, struct exchange *exchange,
		       void (*route)(struct worker *, struct exchange *));

/* Starts or rejects a request that has exchange->named. */
void named_route_begin(struct worker *worker, struct exchange *exchange,
		       const struct action *action);

#endif
