/*
 * Requests signed with AWS Signature Version 4. The gateway never verifies a signature.
 */
#ifndef GATE_GUESS_SIGV4_H
#define GATE_GUESS_SIGV4_H

#include "gate/policy.h"
#include "net/server.h"

/* The service in the credential scope ("s3"); empty if the request is not signed. */
struct str sigv4_service(const struct http_request *request);

/* For a POST: does it name an AWS operation that is a read? `body` may be empty. */
bool sigv4_is_read(const struct http_request *request, struct str body);

/* Is it signed, with a parameter by which AWS executes it only once? Needs the whole body. */
bool sigv4_has_client_token(const struct exchange *exchange, const struct policy *policy);

/*
 * Explains why forwarding the request with the headers `forwarded` would invalidate its
 * signature. NULL if it would not, or if the upstream is not known to check signatures.
 */
const char *sigv4_conflict(const struct exchange *exchange, const struct policy *policy,
			   struct str forwarded, bool is_protected);

#endif
