/* Recognises the name of a sign-in, whose resource ID may be a secret. Pure. */
#ifndef CORE_REDACT_SIGN_IN_NAME_H
#define CORE_REDACT_SIGN_IN_NAME_H

#include "base/str.h"

/* Does this path segment or operation name a token, a session or authentication? */
bool sign_in_is_name(struct str name);

/* Does the end of this path? */
bool sign_in_is_path(struct str path);

#endif
