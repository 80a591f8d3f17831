/*
 * Look for credentials in a request body.
 */
#ifndef GATE_CALLER_BODY_FIELDS_H
#define GATE_CALLER_BODY_FIELDS_H

#include "base/str.h"

/*
 * Does the decoded `body` have a field named like a credential, other than `except`? When in doubt
 * it has, which only keeps a response out of the status API.
 */
bool body_has_credential(struct str body, struct str except);

#endif
