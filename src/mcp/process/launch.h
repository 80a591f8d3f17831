/*
 * Records how a wrapper started its server, so that `init` can start it again for a search.
 *
 * A record has the server's environment, so only a trial's temporary directory gets one.
 */
#ifndef MCP_PROCESS_LAUNCH_H
#define MCP_PROCESS_LAUNCH_H

#include "base/arena.h"

enum { MCP_LAUNCH_MAX = 4 * 1024 * 1024 };

/* In the wrapper. On failure there is no record. */
void mcp_launch_save(const char *data, int64_t scope, char *const *command);

/* Empty if there is none. */
struct str mcp_launch_load(const char *data, int64_t scope, struct arena *mem);

/* Gives this process the record's directory and environment. Returns its command, or NULL. */
char *const *mcp_launch_enter(struct str record, struct arena *mem);

#endif
