/* The record of an agent run: an MCP connection, or a command under `counterfoil run`. */
#ifndef MCP_SESSION_RUN_H
#define MCP_SESSION_RUN_H

#include "base/env.h"
#include "core/caller.h"

struct mcp_hub;
struct mcp_run;

enum { MCP_RUN_ID_SIZE = 32, MCP_RUN_CLIENT_MAX = 128 };

struct mcp_run_facts {
	struct str id, client, version;
	struct str server; /* what the client talks to */
	const struct caller *caller;
	int64_t started_ms;
};

/* Ids sort by time. */
void mcp_run_write_id(const struct env *env, int64_t started_ms, char out[MCP_RUN_ID_SIZE]);

/* On the hub's worker. Copies the facts and records the start. NULL without memory. */
struct mcp_run *mcp_run_open(struct mcp_hub *hub, const struct mcp_run_facts *facts);

/* Records the end, and frees it. */
void mcp_run_close(struct mcp_run *run, int64_t ended_ms);

#endif
