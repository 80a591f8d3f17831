/* Recognise a retry that has another CSRF token, or a persisted query's hash for its text. */
#ifndef GATE_LASTING_DIGEST_H
#define GATE_LASTING_DIGEST_H

#include "gate/flow/request.h"

enum { LASTING_DIGEST_NONE = 1 };

/*
 * What the fingerprint covers, without those parts and the account. `query` replaces the request's.
 *   0                    *out_digest is set
 *   LASTING_DIGEST_NONE  the request has no such part, so its fingerprint will do
 *   FAIL_MEMORY
 */
int lasting_digest_of(const struct request *request, struct str query, struct hash *out_digest);

#endif
