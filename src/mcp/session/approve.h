/* Calls that need approval because of the wrapper's --approve patterns. */
#ifndef MCP_WRITE_APPROVE_H
#define MCP_WRITE_APPROVE_H

#include "mcp/session/session.h"

/* Ignores case and surrounding spaces, as a server may. `tool` ends in a NUL. */
bool mcp_approve_matches(const struct attach_hello *hello, struct str tool);

/*
 * The action of a call: the declared one, or else a built-in one if a pattern matches; or NULL.
 * With *out_refusal the call must not run.
 */
const struct action *mcp_approve_action(struct mcp_call *call, const struct action *declared,
					const char **out_refusal);

#endif
