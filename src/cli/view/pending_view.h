/* The commands that end a pending operation. Each of them ends in `options`. */
#ifndef CLI_PENDING_VIEW_H
#define CLI_PENDING_VIEW_H

#include "cli/view/op_view.h"

/* Nothing for an operation that has ended, or that has a request in flight. */
void pending_view(const struct json_value *operation, struct str options, struct buf *out);

/* The same in fewer lines. */
void pending_view_next(const struct json_value *operation, struct str options, struct buf *out);

/* Its warning, if the operation awaits approval after an equal unknown write. */
void pending_view_earlier(const struct json_value *operation, struct buf *out);

/* pending_view_next() for a list, in which the first unknown operation stands for all of them. */
void pending_view_list(const struct json_value *operations, struct str options, struct buf *out);

/* Whether the gateway sends it at once after op resolve --did-not. */
bool pending_is_sent_if_not_executed(const struct json_value *operation);

/* Whether it is unknown, and a retry was or may have been sent anyway. */
bool pending_may_be_repeated(const struct json_value *operation);

/* Says from when `hold` lets its retry be sent, if it does. */
void pending_view_hold(const struct json_value *operation, struct buf *out);

/* Whether its retry gets 410 after op resolve --happened without a response. */
bool pending_needs_response(const struct json_value *operation);

/* Whether it is completed, and lacks a response or has one that an operator supplied. */
bool pending_takes_response(const struct json_value *operation);

/* The command that adds or replaces its response. */
void pending_view_response(const struct json_value *operation, struct str options, struct buf *out);
/* Only its command. */
void pending_view_response_command(const struct json_value *operation, struct str options,
				   struct buf *out);

#endif
