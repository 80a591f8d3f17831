/* What the names in a signed AWS request say about it. */
#ifndef GATE_VERSION_1_AWS_REQUEST_H
#define GATE_VERSION_1_AWS_REQUEST_H

#include "gate/caller/sigv4.h"

/* For a POST: does it name an AWS operation that is a read? `body` may be empty. */
bool sigv4_is_read(const struct http_request *request, struct str body);

/* Is it signed, with a parameter by which AWS executes it only once? Needs the whole body. */
bool sigv4_has_client_token(const struct exchange *exchange, const struct policy *policy);

#endif
