/*
 * Recognise idempotency keys that only one sender can know. Pure.
 */
#ifndef GATE_CALLER_RANDOM_KEY_H
#define GATE_CALLER_RANDOM_KEY_H

#include "http/http.h"

struct keyed_request {
	struct str key;
	struct str key_header; /* the header that carries it; empty: the body does */
	struct str target;
	const struct http_field *fields;
	size_t field_count;
	struct str body; /* decoded */
};

/* Is the key a random (version 4 or 7) UUID, alone or after a known SDK's prefix? */
bool key_is_uuid(struct str key);

/* The same, or a ULID. */
bool key_is_generated(struct str key);

/* Is it 32 hexadecimal digits? One MD5 digest in 32 looks like a random UUID without hyphens. */
bool key_is_hex(struct str key);

/* Is it written like a UUID, whatever its version? */
bool key_has_uuid_form(struct str key);

/* Stripe's SDKs, except Node's, draw a bare UUID, which looks like one that their caller passes. */
bool key_may_be_automatic(struct str key, struct str user_agent);

/* Is it a random UUID after the prefix of an SDK, which draws one for each call? */
bool key_is_automatic(struct str key);

/*
 * Does key_is_generated() hold, and is the ID found nowhere else in the request? One that also
 * names an order or an event may be shared by several senders.
 */
bool key_is_random(const struct keyed_request *request);

/* Does the key contain a random UUID anywhere, with or without hyphens? */
bool key_has_random_uuid(struct str key);

/* Is one of its words a ULID? */
bool key_has_ulid(struct str key);

#define AWS_TOKEN_FIELDS                                                                           \
	"ClientToken clientToken ClientRequestToken clientRequestToken "                           \
	"IdempotencyToken idempotencyToken"

#endif
