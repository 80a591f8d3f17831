/* Recognises the name of a sign-in, whose resource ID may be a secret. Pure. */
#ifndef CORE_REDACT_SIGN_IN_NAME_H
#define CORE_REDACT_SIGN_IN_NAME_H

#include "base/str.h"

/* Does the end of this path name a token, a session or authentication? */
bool sign_in_is_path(struct str path);

#endif
