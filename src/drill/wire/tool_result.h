/* Translates MCP responses into the statuses that the drill's cases judge. No I/O. */
#ifndef DRILL_TOOL_RESULT_H
#define DRILL_TOOL_RESULT_H

#include "drill/wire/target.h"
#include "mcp/protocol/message.h"

/* The response to `id` among newline-separated messages; empty if there is none. */
struct str tool_result_find(struct str lines, uint64_t id);

/* The messages in a JSON or event-stream body, one per line. */
struct str tool_result_lines(struct editor *editor, const struct target_answer *response);

/* Sets the status, label and body. The body is the result without what a gateway added to it. */
void tool_result_read(struct editor *editor, struct str message, struct target_answer *response);

#endif
