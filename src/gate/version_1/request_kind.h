/* The kind of an HTTP request without an idempotency key: a read, or which kind of write. */
#ifndef GATE_VERSION_1_REQUEST_KIND_H
#define GATE_VERSION_1_REQUEST_KIND_H

#include "core/request_pattern.h"
#include "gate/reads.h"
#include "store/logic/version_1/rule.h"

struct request;

/*
 * REPEAT_GUARDED, REPEAT_FREE or REPEAT_IDEMPOTENT. The first of these decides: --once or --guard,
 * the action, `creates`, --idempotent, --repeatable, `edits`, the method and path. Business keys
 * are ignored. Call it once the body is collected.
 */
enum repeat_kind request_kind_of(const struct request *request);

/* Does a --guard or --once pattern of its run match it? */
bool request_kind_matches_guard(const struct request *request);

/* In a run: is it a named write that neither --guard nor --once gives other rules? */
bool request_kind_is_exact(const struct request *request);

/* Does a --once pattern of its run match it? */
bool request_kind_matches_once(const struct request *request);

/* Does an --idempotent pattern of its run match it? Like `edits`, that never makes it a write. */
bool request_kind_matches_idempotent(struct exchange *exchange);

/* Does such a pattern make it an edit, and does it have an idempotency key? */
bool request_kind_is_keyed_edit(const struct request *request);

/* The kind of any other pattern that matches. Always PATTERN_NONE outside `counterfoil run`. */
enum pattern_kind request_kind_pattern(struct exchange *exchange);

/*
 * Is an undeclared request a read, by its pattern or else by name? ACCESS_READ, ACCESS_NEEDS_BODY,
 * or another value if it is not.
 */
enum access request_kind_access(const struct settings *settings, struct exchange *exchange,
				enum pattern_kind pattern);

/* Would an undeclared request be a read if it had no idempotency key? */
bool request_kind_is_read(const struct request *request);

/* Do its method, path and headers fit a request to a model? */
bool request_kind_may_be_inference(const struct exchange *exchange);

/* For a read by name: would a 201 show that it was a write? Not for a sign-in. */
bool request_kind_may_create(const struct exchange *exchange);

#endif
