/*
 * Masks a stored credential that the upstream echoes, before anything reads or stores the response.
 *
 * Headers, body and trailers keep their length. A body that cannot be searched is never passed on.
 */
#ifndef GATE_CREDENTIAL_ECHO_H
#define GATE_CREDENTIAL_ECHO_H

#include "core/redact/redactor.h"
#include "gate/credential/credential.h"

/*
 * Sets the call's filter, and rewrites its headers to ask for a response that can be searched.
 * `sent` is the secret or token that is about to be added to them. False: out of memory.
 */
[[nodiscard]] bool echo_start(struct credential_use *use, struct str sent);

/* Frees the filter of a call that has one and is over. */
void echo_end(struct call *call);

/* Adds every form of the credential, its previous value and recent access tokens. Any thread. */
void echo_add_secrets(struct redactor *redactor, const struct credential *credential);

#endif
