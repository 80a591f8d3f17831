/*
 * The digests under which release 0.3.0 stored a write without an idempotency key. They cover the
 * names of its upstream and action. They are only looked up, and must never change.
 */
#ifndef GATE_VERSION_1_FORMER_DIGESTS_H
#define GATE_VERSION_1_FORMER_DIGESTS_H

#include "core/fingerprint/intent.h"
#include "gate/flow/request.h"

struct former_digests {
	struct hash exact, variant; /* under the present settings */
	struct hash undeclared; /* exact, before an action or profile was added; or `exact` again */
};

struct hash former_upstream_digest(struct str upstream_name, const struct exchange *exchange,
				   struct str account);

/* `sent` describes the request as it was sent. 0, FAIL_MEMORY. */
int former_digests_of(const struct request *request, const struct intent *sent,
		      struct former_digests *out_digests);

#endif
