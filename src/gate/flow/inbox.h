/*
 * How the flow treats inbound webhooks differently from other writes.
 */
#ifndef GATE_INBOX_H
#define GATE_INBOX_H

#include "gate/flow/request.h"

/* NULL, or why the signature is rejected. */
const char *inbox_verify(const struct request *request);

/* Make the delivery's id the idempotency key. NULL, or why there is none. */
const char *inbox_read_id(struct request *request);

/* The key under which releases before 0.3.0 stored this delivery, if it differs; else empty. */
struct str inbox_former_id(const struct request *request);

/*
 * The id alone identifies an event, so a redelivery with other content takes the fingerprint of
 * the operation that its claim found. True if it did: claim again.
 */
bool inbox_adopt_fingerprint(struct request *request);

/* Senders retry anything but 2xx and disable the endpoint on 410: adjust the result for them. */
void inbox_acknowledge(struct request *request);

#endif
