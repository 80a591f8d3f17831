/* A tool call as version 1 identified it, to find the business keys from before a move. */
#ifndef MCP_WRITE_STORED_V1_IDENTITY_H
#define MCP_WRITE_STORED_V1_IDENTITY_H

#include "mcp/session/session.h"

/* Fills input.named of call->request. */
void mcp_identify_as_version_1(struct mcp_call *call);

#endif
