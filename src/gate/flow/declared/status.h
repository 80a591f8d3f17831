/* Status queries for writes by business key, or by an idempotency key that was replayed.
 */
#ifndef GATE_FLOW_DECLARED_STATUS_H
#define GATE_FLOW_DECLARED_STATUS_H

#include "gate/flow/status_query.h"

/* Names an idempotency key within an account's action. The result is stored, so it never changes.
 */
struct hash declared_replayed_key(struct str account, struct str action, struct str token);

/* Lets the query's list find writes by those keys. 0, FAIL_MEMORY. */
[[nodiscard]] int declared_status_add_filters(struct status_query *query);

/* Removes other tenants' writes from a list by business key. Is one left that may have happened? */
bool declared_status_select(struct status_query *query);

/* Would rule 5 refuse the caller's own request, because of this holder of its business key? */
bool declared_status_is_others(const struct status_query *query,
			       const struct store_operation *holder);

#endif
