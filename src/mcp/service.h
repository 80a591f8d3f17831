/* Connects MCP to the gateway: to its workers for HTTP, and to the control socket for stdio. */
#ifndef MCP_SERVICE_H
#define MCP_SERVICE_H

#include "attach/listener.h"
#include "mcp/write/dispatch.h"

struct mcp_service {
	struct mcp_hub hub;
	struct mcp_dispatch dispatch;
	struct loop_sweeper sweeper;
};

/* Before gate_start(). Sessions use the service until the process exits. */
void mcp_service_init(struct mcp_service *service, struct attach_listener *listener);
/* After attach_listener_start(). */
void mcp_service_start(struct mcp_service *service, const struct attach_listener *listener);

#endif
