/*
 * Digests of a request that leave out what a client changes when an upstream asks for a retry: its
 * CSRF tokens, and whether a GraphQL document is sent as text or as a hash. Unlike the fingerprint,
 * they depend on neither the account nor the action. Pure.
 */
#ifndef CORE_INTENT_H
#define CORE_INTENT_H

#include "base/hash.h"

struct intent_request {
	struct str method;
	struct str target; /* path and query */
	struct str content_type, content_encoding;
	struct str body;
	size_t max_body;   /* bytes, once decoded */
	bool is_form_tree; /* the JSON stands for a form, where a token may be user[_token] */
};

/* Stored as it is, so it holds only bytes. */
struct intent {
	struct hash target;    /* path and query */
	struct hash content;   /* method, media type and body */
	struct hash bytes;     /* method and body as sent */
	struct hash csrf;      /* the CSRF tokens in the query and the body */
	uint8_t lacks_query;   /* a persisted GraphQL query comes without its text */
	uint8_t is_adjustable; /* it has a CSRF token or a persisted query */
};

/* A body that cannot be parsed counts by its bytes. 0; FAIL_MEMORY. */
[[nodiscard]] int intent_of(const struct intent_request *request, struct intent *out_intent);

/* A quick look at a target or an uncompressed body. False: it does not make a request adjustable.
 */
bool intent_may_be_adjustable(struct str text);

/* The `target` digest alone. */
void intent_of_target(struct str target, struct hash *out_hash);

#endif
