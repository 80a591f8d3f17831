/* Applies the holds of gate/stored_v1/holds.h to a write that would pass through. */
#ifndef GATE_HTTP_STORED_V1_PASS_HOLD_H
#define GATE_HTTP_STORED_V1_PASS_HOLD_H

#include "gate/stored_v1/holds.h"

/* True: it was refused, or returns to `route` once its caller and its body are known. */
bool pass_hold(struct worker *worker, struct exchange *exchange, const struct policy *policy,
	       void (*route)(struct worker *, struct exchange *));

#endif
