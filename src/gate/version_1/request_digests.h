/* What makes two HTTP writes without an idempotency key the same, and what comes between them. */
#ifndef GATE_VERSION_1_REQUEST_DIGESTS_H
#define GATE_VERSION_1_REQUEST_DIGESTS_H

#include "gate/flow/request.h"

/* Fills everything but the digests of the request. */
void request_digests_of_upstream(const struct policy *policy, const struct exchange *exchange,
				 struct str account, struct store_digests *digests);

/*
 * Then adds those, once the request's headers are digested. Unless `field_key` is empty, they also
 * match a request with another key in its place. 0, FAIL_MEMORY.
 */
int request_digests_add(const struct request *request, struct str field_key,
			struct store_digests *digests);

/* The exact one of those: as its action reads the request, or else as it was sent. */
const struct hash *request_digests_exact(const struct store_digests *digests);

/* For an intercepted request: the parts of its digests that say where it goes. */
void request_digests_add_tenant(const struct request *request, struct hasher *hasher);
void request_digests_add_host(const struct request *request, struct hasher *hasher);

/* The rest of its exact digest, without the account and any credential. 0, FAIL_MEMORY. */
int request_digests_of_task(const struct request *request, struct str field_key, struct hash *out);

/* Makes an alias of that name lie beside the others of the request's job. */
void request_digests_group(const struct exchange *exchange, struct hash *digest);

#endif
