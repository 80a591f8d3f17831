/* A reload on behalf of an MCP wrapper. */
#ifndef GATE_RELOAD_H
#define GATE_RELOAD_H

#include "gate/gate.h"

/*
 * Like gate_reload(), and adds an implicit server (config/mcp_approve.h) unless `server` is empty.
 * With a server, it also works without a configuration file.
 */
bool gate_reload_with_server(struct gate *gate, struct str server);

#endif
