/* An operation's next action, as members of its JSON object. Nothing is decided here. */
#ifndef GATE_VIEW_PENDING_JSON_H
#define GATE_VIEW_PENDING_JSON_H

#include "gate/next/next_action.h"
#include "json/json.h"

/* needs_operator, will_send and what belongs to them, where they apply. */
void pending_members_json(struct json_writer *json, const struct store_operation *operation,
			  const struct next_action *next);

/* For its client: retry. */
void retry_member_json(struct json_writer *json, const struct next_action *next);

/* For an operator: next_action, remedies and stalled_by. */
void operator_members_json(struct json_writer *json, const struct store_operation *operation,
			   const struct next_action *next);

/* The text of stalled_by. It may be the operation's `reason`. */
struct str stall_text(const struct store_operation *operation, const struct next_action *next);

#endif
