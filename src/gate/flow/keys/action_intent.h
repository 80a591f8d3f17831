/*
 * A request's intent digests as its action reads it. They recognise a retry that has another CSRF
 * token, or a persisted query's hash for its text.
 */
#ifndef GATE_FLOW_REPEAT_ACTION_INTENT_H
#define GATE_FLOW_REPEAT_ACTION_INTENT_H

#include "gate/flow/request.h"

enum { ACTION_INTENT_NONE = 1 };

/*
 * What the fingerprint covers, without those parts and the account. `query` replaces the request's.
 *   0                   *out_digest is set
 *   ACTION_INTENT_NONE  the request has no such part, so its fingerprint will do
 *   FAIL_MEMORY
 */
[[nodiscard]] int action_intent_digest(const struct request *request, struct str query,
				       struct hash *out_digest);

#endif
