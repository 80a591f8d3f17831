/* Which of a session's tools have actions, and whether the others are recorded. */
#ifndef MCP_SESSION_NAMED_H
#define MCP_SESSION_NAMED_H

#include "mcp/session/session.h"

/* Stored with a declared call's request: "1", or "key" for a business key of version 1. */
#define MCP_NAMED_HEADER "Counterfoil-Named"

static inline bool mcp_named_lines_have_key(struct str lines)
{
	return str_equal(http_line_value(lines, STR(MCP_NAMED_HEADER)), STR("key"));
}

/* Are the session's undeclared calls only recorded? */
bool mcp_only_records(const struct mcp_session *session);

/* For each page of tools/list. After the last, the wrapper prints the actions without a tool. */
void mcp_named_check_tools(struct mcp_session *session, struct editor *editor, struct str result);

#endif
