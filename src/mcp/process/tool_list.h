/* Starts a stdio server to list its tools, without a gateway. Blocking, and single-threaded. */
#ifndef MCP_PROCESS_TOOL_LIST_H
#define MCP_PROCESS_TOOL_LIST_H

#include "base/buf.h"

/* Appends each definition to `out` as one line, and stops the server. NULL, or what went wrong. */
const char *mcp_tool_list(char *const *command, struct buf *out);

#endif
