/* Stores the results of a server's HTTP writes as given, once their tool call's result is. */
#ifndef MCP_ENDED_CALLS_H
#define MCP_ENDED_CALLS_H

#include "mcp/session/session.h"

/* The server no longer has the request. `response` may be NULL. Only the first call counts. */
void mcp_ended_call_add(struct mcp_rpc *rpc, const struct mcp_message *response);

/* A response has been written to the call's client, which is still waiting for it. */
void mcp_ended_call_deliver(const struct mcp_call *call);

/* A cancellation has found no open call, so it may have crossed the response. */
void mcp_ended_call_cancel(struct mcp_session *session, struct str id_key);

/* Must the session wait for the store before it starts a tool call, or closes? */
bool mcp_ended_calls_are_pending(const struct mcp_session *session);

#endif
