/*
 * Whom a credential claims to name. Nothing is verified: the result may block a retry, never grant
 * access.
 */
#ifndef GATE_PRINCIPAL_H
#define GATE_PRINCIPAL_H

#include "base/hash.h"

/*
 * Digest the principal of an Authorization value or a bare secret. *out_is_password: it is a short
 * Basic password, which says nothing when two Basic credentials share it. 0, FAIL_MEMORY.
 */
int principal_of(struct str credential, struct hash *out_principal, bool *out_is_password);

#endif
