/*
 * The settings behind `counterfoil mcp --approve`, which no file declares: one built-in action, and
 * an entry for each server that uses it.
 */
#ifndef CONFIG_MCP_APPROVE_H
#define CONFIG_MCP_APPROVE_H

#include "config/mcp.h"

/* Always asks one approver. Operations store it as mcp:SERVER/TOOL. */
extern const struct action settings_approve_action;

/* No declared action has a colon in its name. */
static inline bool settings_is_approve_action(struct str name)
{
	return str_starts_with(name, STR(SETTINGS_MCP_PREFIX));
}

/*
 * The dispatcher serves only the servers in the settings. This adds to freshly loaded settings the
 * implicit servers of `old`, and `name` unless it is empty. 0, FAIL_MEMORY.
 */
int settings_add_implicit_servers(struct settings *settings, const struct settings *old,
				  struct str name);

#endif
