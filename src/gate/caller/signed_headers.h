/* Which headers a request's signature covers. The gateway never verifies a signature. */
#ifndef GATE_CALLER_SIGNED_HEADERS_H
#define GATE_CALLER_SIGNED_HEADERS_H

#include "http/http.h"

/*
 * Does a signature list this header? Reads SigV4 and similar schemes, in Authorization or a
 * presigned URL, and HTTP Signatures (RFC 9421 and its drafts).
 */
bool signed_headers_cover(const struct http_request *request, struct str name);

#endif
