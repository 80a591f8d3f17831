/*
 * The HTTP headers that mirror a modern request's body. No I/O.
 *
 * The checks take header lines, and return what does not match, or NULL.
 */
#ifndef MCP_HEADERS_H
#define MCP_HEADERS_H

#include "mcp/protocol/message.h"

#define MCP_HEADER_VERSION "MCP-Protocol-Version"
#define MCP_HEADER_SESSION "Mcp-Session-Id"
#define MCP_HEADER_PARAM   "Mcp-Param-"
#define MCP_HEADER_KEYWORD "x-mcp-header"

/* MCP-Protocol-Version, Mcp-Method and Mcp-Name. */
const char *mcp_headers_check(struct editor *editor, const struct mcp_message *request,
			      struct str lines);
void mcp_headers_write(struct editor *editor, const struct mcp_message *request, struct buf *out);

/* Mcp-Param-*, for the arguments that the tool's input schema marks. */
const char *mcp_params_check(struct editor *editor, struct str schema, struct str arguments,
			     struct str lines);
void mcp_params_write(struct editor *editor, struct str schema, struct str arguments,
		      struct buf *out);

#endif
