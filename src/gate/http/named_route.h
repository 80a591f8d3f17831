/* Finds the operations that an intercepted request names, for the tap of a drill. */
#ifndef GATE_HTTP_NAMED_ROUTE_H
#define GATE_HTTP_NAMED_ROUTE_H

#include "gate/interception.h"
#include "gate/reads.h"

/*
 * Sets exchange->operations under a tap. False: that needs its
 * body, and `route` is called again once the body is known.
 */
bool named_route_match(struct worker *worker, struct exchange *exchange,
		       void (*route)(struct worker *, struct exchange *));

#endif
