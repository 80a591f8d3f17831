/* The sender of an HTTP write. After this, no rule asks where the write came in. */
#ifndef GATE_HTTP_HTTP_SENDER_H
#define GATE_HTTP_HTTP_SENDER_H

#include "gate/flow/request.h"
#include "net/server.h"

/* For an authenticated caller: fills input.sender and the labels of its task. 0, FAIL_MEMORY. */
[[nodiscard]] int http_sender_read(struct request *request, const struct exchange *exchange);

#endif
