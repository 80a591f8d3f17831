/*
 * Stored responses that the first client asked to have compressed.
 *
 * The gateway asks for an uncompressed response unless Accept-Encoding is signed. The bytes are
 * stored as they came, because checksums may cover them, and are decoded for a later client that
 * does not accept their encoding.
 */
#ifndef GATE_UPSTREAM_STORED_ENCODING_H
#define GATE_UPSTREAM_STORED_ENCODING_H

#include "base/arena.h"
#include "base/buf.h"
#include "http/http.h"

/* Adds Vary to the headers of a compressed response to `request_lines`, which marks it as such. */
void stored_encoding_mark(struct str request_lines, struct buf *headers);

/*
 * Replaces *headers and *body with their decoded form in `mem`, unless the client that sent
 * `request` (or NULL) accepts the encoding. Leaves them if the body cannot be decoded within `max`.
 */
void stored_encoding_adapt(const struct http_request *request, size_t max, struct arena *mem,
			   struct str *headers, struct str *body);

/* Whether this header is a checksum of the body as it is encoded. */
bool stored_encoding_is_digest(struct str name);

#endif
