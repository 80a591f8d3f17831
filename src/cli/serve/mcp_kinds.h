/* The output of `counterfoil mcp tools`. */
#ifndef CLI_SERVE_MCP_KINDS_H
#define CLI_SERVE_MCP_KINDS_H

#include "attach/control.h"
#include "config/settings.h"

/* Starts the server and prints each tool's kind with the reason. Returns the exit status. */
int mcp_kinds_print(const struct settings *settings, const struct attach_hello *hello,
		    char *const *command);

#endif
