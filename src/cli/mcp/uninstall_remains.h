/* Says what `mcp uninstall` leaves behind: mcp-remote entries, records and pending calls. */
#ifndef CLI_MCP_UNINSTALL_REMAINS_H
#define CLI_MCP_UNINSTALL_REMAINS_H

#include "cli/serve/mcp_config.h"
#include "mcp/install/rewrite.h"

#include <limits.h>

enum { REMAINS_DIRECTORIES_MAX = 16 };

struct uninstall_remains {
	char directories[REMAINS_DIRECTORIES_MAX][PATH_MAX]; /* those that exist, each once */
	size_t count;
	struct mcp_config_last config;
};

/* Notes an unwrapped entry's data directory, and appends lines about the entry itself. */
void uninstall_remains_add(struct uninstall_remains *remains, const struct rewrite_entry *entry,
			   struct buf *listing);

/* Starts a stopped gateway only to list its pending calls, which sends none of them. */
void uninstall_remains_print(const struct uninstall_remains *remains);

#endif
