/* The transport for tool calls that have no client: queued or approved writes, probes, lookups. */
#ifndef MCP_DISPATCH_H
#define MCP_DISPATCH_H

#include "gate/upstream/transport.h"
#include "mcp/session/session.h"

enum { MCP_ATTACHED_MAX = 256 };

struct mcp_attached {
	size_t count;
	char names[MCP_ATTACHED_MAX][MCP_NAME_MAX + 1];
};

struct mcp_dispatch {
	struct transport transport;
	struct mcp_hub *hub;
	struct loop_post start;
	struct loop_sweeper sweeper;
	pthread_mutex_t lock;
	struct mcp_attached attached; /* servers with a client that brought them; under the lock */
};

/* Makes it the gateway's tool_transport, until the process exits. */
void mcp_dispatch_init(struct mcp_dispatch *dispatch, struct mcp_hub *hub, struct gate *gate);
/* Once the workers run. */
void mcp_dispatch_start(struct mcp_dispatch *dispatch);

#endif
