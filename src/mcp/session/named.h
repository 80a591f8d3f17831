/* Which of a session's tool calls are named writes (see config/named.h), and which are recorded. */
#ifndef MCP_SESSION_NAMED_H
#define MCP_SESSION_NAMED_H

#include "core/rules/response.h"
#include "mcp/session/session.h"

/* Stored with a named call's request: "key" if it has one, which its response repeats, or "1". */
#define MCP_NAMED_HEADER "Counterfoil-Named"

static inline bool mcp_named_lines_have_key(struct str lines)
{
	return str_equal(http_line_value(lines, STR(MCP_NAMED_HEADER)), STR("key"));
}

/* The pattern for a tool that writes: its own, or that of an intercepted server's URL. Or NULL. */
const struct named_pattern *mcp_named_pattern(const struct mcp_session *session, struct str tool,
					      enum pattern_fit *out_fit);

/* Does that pattern or the tool's action give it a named business key? */
bool mcp_named_has_key(const struct mcp_session *session, struct str tool);

/* Are the session's unnamed calls only recorded? */
bool mcp_only_records(const struct mcp_session *session);

/* For each page of tools/list. After the last, the wrapper prints the patterns without a tool. */
void mcp_named_check_tools(struct mcp_session *session, struct editor *editor, struct str result);

/* As response_denial(), of a tool result's structured content or its only text. */
enum response_error mcp_result_denial(struct str result);

/* write/version_1/named.c */
/* Applies the rules for named writes to the input of call->request, once its kind is known. */
void mcp_named_read(struct mcp_call *call);
/* Lets the probe of an unknown call with its key use this call's credential. */
void mcp_named_before_claim(struct mcp_call *call);

/* Does --guard or --once match its tool or route? */
bool mcp_has_guard(const struct mcp_call *call);

#endif
