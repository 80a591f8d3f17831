/*
 * Recognises a sign-in, which a restarted task sends again. Pure.
 *
 * Both its name and its response must show it, because a duplicate is worse than an old token.
 */
#ifndef CORE_VERSION_1_SIGN_IN_H
#define CORE_VERSION_1_SIGN_IN_H

#include "core/redact/sign_in_name.h"
#include "json/json.h"

/* Does the end of this request's path, or the operation in its query or body, name a sign-in? */
bool sign_in_is_request(struct str path, struct str query, struct str body, struct arena *mem);

/* For such a request: does `response` have a token that creation_has_credential() may miss? */
bool sign_in_has_token(const struct json_value *response, struct str path, struct str request_body);

#endif
