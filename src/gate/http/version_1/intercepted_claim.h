/* What a run adds to the claim of an intercepted write. Other requests are unaffected. */
#ifndef GATE_HTTP_INTERCEPTED_CLAIM_H
#define GATE_HTTP_INTERCEPTED_CLAIM_H

#include "gate/interception.h"

struct request;

/* After tenant_identify(): makes the host part of the request's identity, and scopes its task. */
void intercepted_identify(struct request *request);

/*
 * Names its server, so that another server can have the same idempotency key, and the lost writes
 * that it may retry. 0, FAIL_MEMORY.
 */
int intercepted_before_claim(struct request *request);

#endif
