/*
 * Keeps the credentials with which clients authenticate to the gateway away from upstreams. Clients
 * often use them as the placeholder for an API's token. Bodies are not searched.
 */
#ifndef GATE_CALLER_OWN_CREDENTIAL_H
#define GATE_CALLER_OWN_CREDENTIAL_H

#include "gate/caller/caller.h"

/* The detail of a 403 if the target contains one; or NULL. */
const char *own_credential_check_url(const struct gate *gate, const struct settings *settings,
				     struct str target);

#endif
