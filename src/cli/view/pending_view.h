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

#endif
