/* The process that a host starts in place of its MCP server. */
#ifndef MCP_WRAPPER_H
#define MCP_WRAPPER_H

#include "attach/client.h"
#include "base/buf.h"

/* Work that a server's supervisor does beside supervising. Each step reports its own failure. */
struct mcp_companion {
	void (*leave)(struct mcp_companion *companion);	  /* in the wrapper, after the fork */
	bool (*prepare)(struct mcp_companion *companion); /* before the server starts */
	bool (*start)(struct mcp_companion *companion);	  /* after that; it may start threads */
	void (*end)(struct mcp_companion *companion);	  /* once the server has gone */
	char *const *command;				  /* the server's, after prepare() */
	char **variables;
};

/* Sets the wrapper's signal handlers, and identifies the server. Call it before mcp_wrap(). */
void mcp_wrap_prepare(struct attach_client *attach, char *const *command);

/*
 * Attaches, starts `command` unless it is NULL, and copies bytes between the host and the gateway.
 * Exits with 0 when the host is done. Returns only on failure, which attach->reply explains; the
 * caller then exits. `companion` may be NULL.
 */
enum attach_status mcp_wrap(struct attach_client *attach, char *const *command,
			    struct mcp_companion *companion);

/* Waits for a message of the gateway, and prints it. False: the connection has ended. */
bool mcp_print_notice(int control_fd);

/*
 * supervisor.c, in a forked process: runs `command` on the two pipes until it exits or the gateway
 * closes `control_fd`. With a companion, other descriptors stay open.
 */
[[noreturn]] void mcp_supervise(char *const *command, int in_fd, int out_fd, int control_fd,
				struct mcp_companion *companion);

/*
 * bridge_hook.c: gives an mcp-remote that this process starts its hook, the host's proxy and the
 * sign-in of the server hello->name, and sets hello->bridge_key. It changes the environment, so
 * call it after mcp_wrap_prepare(). False without memory.
 */
[[nodiscard]] bool mcp_bridge_prepare(struct attach_hello *hello);

/* Appends what mcp-remote needs beside `environment`. Both are NAME=value, each with a NUL. */
void mcp_bridge_write_variables(struct str environment, struct str name, struct buf *out);

#endif
