/* Applies the holds of gate/stored_v1/holds.h to the tool calls that need no claim. */
#ifndef MCP_SESSION_STORED_V1_CALL_HOLD_H
#define MCP_SESSION_STORED_V1_CALL_HOLD_H

#include "gate/stored_v1/holds.h"
#include "mcp/session/session.h"

/* As holds_check(), for a call of a server's tool. A call without a message may be any. */
struct hold_refusal mcp_call_hold(const struct mcp_call *call, struct str tool, struct arena *mem);

/* The same, without the detail. */
bool mcp_call_is_held(const struct mcp_call *call, struct str tool);

#endif
