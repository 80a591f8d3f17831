/* Recognise a retry whose fingerprint was changed by the configuration. */
#ifndef GATE_RECOGNISE_H
#define GATE_RECOGNISE_H

#include "gate/flow/request.h"

/*
 * After a claim met the key's operation: whether the request is that operation's, sent before
 * fields became server_assigned. It then has the stored fingerprint and must claim again.
 */
bool recognise_adopt_fingerprint(struct request *request);

/* The fingerprint that it would have with this body. Returns as fingerprint_of() does. */
[[nodiscard]] int recognise_with_body(struct request *request, struct str body, struct hash *out);

/* Would the request have the operation's fingerprint under its account and declaration? */
bool recognise_has_content_of(struct request *request, const struct store_operation *operation);

/*
 * Replaces `content`, a request_unscoped_fingerprint(), by one without the labels that only link a
 * multipart body's parts. 0; positive if it has none; FAIL_MEMORY.
 */
[[nodiscard]] int recognise_linked_parts(struct request *request, struct str query,
					 struct hash *content);

#endif
