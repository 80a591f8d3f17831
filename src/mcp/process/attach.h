/* A command's end of the control socket. Blocking, and for single-threaded callers. */
#ifndef MCP_ATTACH_H
#define MCP_ATTACH_H

#include "mcp/process/control.h"

struct mcp_attach {
	const char *data; /* an existing directory */
	bool may_start;	  /* a background gateway, with hello.config or else its last one */
	struct mcp_hello hello;
	const int *pipes; /* for a session */

	struct mcp_reply reply;
	int fd; /* after MCP_OK: the connection, which the caller closes */
};

/* Sends the hello to the directory's gateway, and returns reply.status. */
enum mcp_status mcp_attach(struct mcp_attach *attach);

/*
 * Reads the config and upstream of the directory's last background gateway. True if it ran at this
 * very path: a directory that was moved aside or restored on trial must not start by accident.
 */
bool mcp_background_config(const char *data, struct mcp_hello *out);

#endif
