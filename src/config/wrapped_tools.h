/* The warning about an MCP server that has actions, but that only a wrapper can start. */
#ifndef CONFIG_WRAPPED_TOOLS_H
#define CONFIG_WRAPPED_TOOLS_H

#include "config/mcp.h"

#define WRAPPED_TOOLS_WHAT                                                                         \
	"the records of the tools of %s stay on each agent's machine, so a retry on another one "  \
	"runs the tool again"
#define WRAPPED_TOOLS_FIX                                                                          \
	"give the server a `command`; see \"Share servers over HTTP\" in docs/guide/mcp.md"

static inline bool settings_needs_wrapper(const struct settings *settings,
					  const struct settings_mcp_server *server)
{
	return server->has_actions && !server->is_remote && !server->command.count;
}

#endif
