/* Tables of unknown writes, by business key, upstream status and time. */
#ifndef CLI_UNKNOWN_VIEW_H
#define CLI_UNKNOWN_VIEW_H

#include "cli/view/op_view.h"

/* The results of op resolve --probe. */
void unknown_view_probed(const struct json_value *results, struct arena *mem, struct buf *out);

#endif
