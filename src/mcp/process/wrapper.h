/* The process that a host starts in place of its MCP server. */
#ifndef MCP_WRAPPER_H
#define MCP_WRAPPER_H

#include "attach/client.h"

/*
 * Attaches, starts `command` unless it is NULL, and copies bytes between the host and the gateway.
 * Exits with 0 when the host is done. Returns only on failure, which attach->reply explains; the
 * caller then exits.
 */
enum attach_status mcp_wrap(struct attach_client *attach, char *const *command);

/*
 * supervisor.c, in a forked process: runs `command` on the two pipes until it exits or the gateway
 * closes `control_fd`.
 */
_Noreturn void mcp_supervise(char *const *command, int in_fd, int out_fd, int control_fd);

#endif
