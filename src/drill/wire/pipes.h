/* JSON-RPC over the standard input and output of an MCP server that the drill started. */
#ifndef DRILL_PIPES_H
#define DRILL_PIPES_H

#include "drill/wire/shell.h"
#include "mcp/protocol/message.h"

/* Zero-initialize it. */
struct drill_pipes {
	bool is_open;
	int to_server, from_server;
	struct mcp_framer framer;
	struct buf unsent;
	struct buf responses; /* one per line; they outlive the server, and the owner frees them */
};

/* As shell_start(). */
[[nodiscard]] int drill_pipes_open(struct drill_pipes *pipes, struct str command,
				   struct shell_child *out_child, char why[SHELL_WHY_MAX]);
void drill_pipes_close(struct drill_pipes *pipes);

/* Whether the whole message was written in time. */
[[nodiscard]] bool drill_pipes_send(struct drill_pipes *pipes, struct str message,
				    int64_t timeout_ms);

/* Empty after the timeout or EOF. The text is valid until the next call. */
struct str drill_pipes_receive(struct drill_pipes *pipes, uint64_t id, int64_t timeout_ms);

#endif
