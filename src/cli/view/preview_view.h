/* Prints the admin API's request and response previews for a terminal. */
#ifndef CLI_PREVIEW_VIEW_H
#define CLI_PREVIEW_VIEW_H

#include "json/json.h"

/* The operation's `request_preview` as a section of its page; nothing if it has none. */
void preview_view_request(const struct json_value *operation, struct arena *mem, struct buf *out);

/* The requests that the operation held; nothing if it held none. */
void preview_view_held(const struct json_value *operation, struct str options, struct arena *mem,
		       struct buf *out);

void preview_view_response(const struct json_value *response, struct arena *mem, struct buf *out);

#endif
