/* The kind of an HTTP write without an idempotency key, for the table in gate/flow/repeat.c. */
#ifndef GATE_HTTP_REQUEST_KIND_H
#define GATE_HTTP_REQUEST_KIND_H

#include "core/request_pattern.h"
#include "gate/flow/repeat.h"

struct exchange;
struct request;

/*
 * REPEAT_GUARDED, REPEAT_FREE or REPEAT_IDEMPOTENT. The first of these decides: a --guard pattern,
 * the action, a --repeatable pattern, the method. Business keys are ignored. Call it once the body
 * is collected.
 */
enum repeat_kind request_kind_of(const struct request *request);

/* Does a --guard pattern of its run match it? */
bool request_kind_is_pinned(const struct request *request);

/* The kind of its run's pattern that matches. Always PATTERN_NONE outside `counterfoil run`. */
enum pattern_kind request_kind_pattern(struct exchange *exchange);

#endif
