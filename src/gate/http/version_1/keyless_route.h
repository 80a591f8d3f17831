/* Sends a request without an idempotency key to the flow or to the pass-through. */
#ifndef GATE_HTTP_KEYLESS_ROUTE_H
#define GATE_HTTP_KEYLESS_ROUTE_H

#include "gate/version_1/keyless.h"

/*
 * Starts a request that has no idempotency key header, if without_token affects it. False: route
 * it as usual. `route` is called again once a part of the body is known.
 */
bool keyless_route(struct worker *worker, struct exchange *exchange, const struct action *action,
		   enum access access, void (*route)(struct worker *, struct exchange *));

/* The same for a run's request with a key and no action, if it may be too large to protect. */
bool keyless_route_oversized(struct worker *worker, struct exchange *exchange, enum access access,
			     void (*route)(struct worker *, struct exchange *));

/* The same for a request that `undeclared: record` leaves alone, with or without a key. */
bool keyless_route_recorded(struct worker *worker, struct exchange *exchange,
			    const struct action *action, enum access access,
			    void (*route)(struct worker *, struct exchange *));

#endif
