/* The idempotency keys of an intercepted request, wherever its client put them. */
#ifndef GATE_VERSION_1_REQUEST_KEY_H
#define GATE_VERSION_1_REQUEST_KEY_H

#include "gate/flow/request.h"

/* `token` without the prefix that the request's action adds for `token.scope`. */
struct str request_key_unscoped(const struct request *request, struct str token);

/* A random UUID that is the key in the body or query, and occurs nowhere else in them; or empty. */
struct str request_key_in_field(const struct request *request);

/* A key in a header such as X-Idempotency-Key; or empty. */
struct str request_key_in_other_header(const struct request *request);

#endif
