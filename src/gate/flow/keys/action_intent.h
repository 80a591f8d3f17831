/*
 * A request's intent digests as its action reads it. They recognise a retry that has another CSRF
 * token, or a persisted query's hash for its text.
 */
#ifndef GATE_FLOW_REPEAT_ACTION_INTENT_H
#define GATE_FLOW_REPEAT_ACTION_INTENT_H

#include "core/fingerprint/intent.h"
#include "gate/flow/request.h"

enum { ACTION_INTENT_NONE = 1 };

/*
 * What the fingerprint covers, without those parts and the account. `query` replaces the request's.
 *   0                   *out_digest is set
 *   ACTION_INTENT_NONE  the request has no such part, so its fingerprint will do
 *   FAIL_MEMORY
 */
int action_intent_digest(const struct request *request, struct str query, struct hash *out_digest);

/* The input of intent_of() for the request, with `target` in place of its own. */
struct intent_request request_as_sent(const struct request *request, struct str target);

/* Does its action compare the request by its fields, and not by its body? */
bool action_intent_uses_fields(const struct request *request);

/* intent_of(), with those fields in place of the body if so. */
int action_intent_of(const struct request *request, struct intent_request sent,
		     struct intent *out_intent);

/* Adds the headers that the action selects, if `hasher` is given. True: one is a CSRF token. */
bool action_intent_add_headers(const struct request *request, struct hasher *hasher);

#endif
