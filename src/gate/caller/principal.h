/*
 * Whom a credential claims to name. Nothing is verified: the result may block a retry, never grant
 * access.
 */
#ifndef GATE_PRINCIPAL_H
#define GATE_PRINCIPAL_H

#include "base/hash.h"
#include "config/settings.h"
#include "http/http.h"

/*
 * Digest the principal of an Authorization value or a bare secret. *out_is_password: it is a short
 * Basic password, which says nothing when two Basic credentials share it. 0, FAIL_MEMORY.
 */
[[nodiscard]] int principal_of(struct str credential, struct hash *out_principal,
			       bool *out_is_password);

/*
 * A digest of the key that signed this Authorization value, with its region and service if it names
 * them. 0: the value is no signature.
 */
uint64_t principal_signer(struct str credential);

/* A digest of the user that Basic authentication or a JWT's subject names; or 0. Unverified. */
uint64_t principal_user(struct str credential);

/* The same for all of its credentials and cookies, as version 1 stored it. */
int64_t principal_request_user(const struct settings *settings, const struct http_request *http);

#endif
