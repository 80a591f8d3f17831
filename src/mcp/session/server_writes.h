/* What a tool call's result says about the HTTP writes that its server sent meanwhile. No I/O. */
#ifndef MCP_SERVER_WRITES_H
#define MCP_SERVER_WRITES_H

#include "mcp/session/session.h"

/* Once a claimed call has begun at its server: notes which unknown calls it repeats. */
void mcp_server_writes_begin(struct mcp_call *write);

/* Will its caller read that such a write of this very call is unknown? */
bool mcp_server_writes_tell(const struct mcp_call *call);

/* The call's result or JSON-RPC error, with any refusal and replay note. In the call's editor. */
struct str mcp_server_writes_present(struct mcp_call *call, bool is_rpc_error, struct str value);

#endif
