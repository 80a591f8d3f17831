/* The supervisor as a program, for servers that the gateway starts. */
#ifndef MCP_SUPERVISOR_H
#define MCP_SUPERVISOR_H

#define MCP_SUPERVISOR_NAME "counterfoil-supervisor" /* its argv[0] */

enum { MCP_SUPERVISOR_FD = 3 };

/* Runs `command` on the standard streams until it exits or MCP_SUPERVISOR_FD is closed. */
[[noreturn]] void mcp_supervisor_main(char *const *command);

#endif
