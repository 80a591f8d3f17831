/*
 * Tells a host why its MCP server does not start. Hosts hide a server's stderr, so the messages are
 * also the error that answers its first requests. For a single-threaded process.
 */
#ifndef MCP_PROCESS_REFUSAL_H
#define MCP_PROCESS_REFUSAL_H

struct mcp_messages {
	int stderr_fd, copy_fd; /* -1: they could not be opened, so nothing is collected */
};

/* Holds back what this process writes to stderr. Release it before any fork. */
struct mcp_messages mcp_messages_hold(void);

/* Prints it after all. With `is_refusal`, it also answers the requests on stdin, up to
 * `initialize`, for which it waits a few seconds at most. */
void mcp_messages_release(struct mcp_messages held, bool is_refusal);

#endif
