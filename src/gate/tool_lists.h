/*
 * Remembers the tools that each declared MCP server last listed, to find misspelt actions.
 *
 * It keeps names and not results, so the answer follows a reload and outlasts the session. It is
 * only in memory. Any thread.
 */
#ifndef GATE_TOOL_LISTS_H
#define GATE_TOOL_LISTS_H

#include "config/settings.h"
#include "core/nearest.h"

enum { TOOL_LIST_SIZE = 64 * 1024 };

struct tool_lists;

/* NULL: out of memory. */
struct tool_lists *tool_lists_new(void);
void tool_lists_free(struct tool_lists *lists);

/* `names` has a newline after each. They are copied, or dropped if memory runs out. */
void tool_lists_put(struct tool_lists *lists, const struct settings *settings, struct str server,
		    struct str names);

bool tool_lists_have(struct tool_lists *lists, const struct settings *settings, struct str server);

/* Whether its server has listed tools, but not this action's. `out_nearest` may become empty. */
bool tool_lists_lack(struct tool_lists *lists, const struct settings *settings,
		     const struct action *action, char out_nearest[NEAREST_LENGTH_MAX + 1]);

#endif
