/*
 * What a host's other files say about the entries in one file: which are turned off, and which the
 * host merges. Blocking. A file that is missing or invalid says nothing.
 */
#ifndef MCP_INSTALL_HOST_SETTINGS_H
#define MCP_INSTALL_HOST_SETTINGS_H

#include "base/arena.h"
#include "mcp/install/host_file.h"
#include "mcp/install/rewrite.h"

struct host_settings {
	struct host_place place; /* of the file with the entries */
	struct related_file *files;
	struct arena mem;
};

/* Call arena_fini() on out->mem afterwards. */
void host_settings_read(const char *path, struct host_settings *out);

bool host_settings_turn_off(const struct host_settings *settings,
			    const struct rewrite_entry *entry);

/* Codex merges a project's entry into the user's, key by key. Is this such a project's entry,
 * which has neither a command nor a URL? */
bool host_settings_only_adjust(const struct host_settings *settings,
			       const struct rewrite_entry *entry);

/* Why that merge would break the entry once it is wrapped, in `mem`; or NULL. */
const char *host_settings_conflict(const struct host_settings *settings,
				   const struct rewrite_entry *entry, struct arena *mem);

#endif
