/* A pair of non-blocking pipes that carries lines to and from one peer. */
#ifndef MCP_CHANNEL_H
#define MCP_CHANNEL_H

#include "base/lease.h"
#include "mcp/protocol/message.h"
#include "net/loop.h"

struct mcp_pipe {
	uv_poll_t poll;
	int fd;
	bool is_open;
	bool has_handle; /* libuv still uses `poll` */
};

/* Follows one line. It must stay in place until the line has left or is withdrawn. */
struct mcp_ticket {
	struct permit permit;	 /* the line is dropped if this expires before its first byte */
	struct mcp_line *queued; /* while none of the line is written */
	bool has_left;		 /* the peer may have some of it */
};

struct mcp_channel {
	struct loop *loop;
	struct loop_task
		*changed; /* scheduled when a pipe closes, a line is dropped or none is left */
	struct mcp_framer framer;
	struct mcp_pipe in, out;
	struct list lines; /* that are not completely written, oldest first */
	size_t backlog;	   /* the memory that they hold */
	bool is_paused;
	bool watches_reader;
};

/* Takes both descriptors; -1 is closed. Set loop, changed and the framer's callback first. */
void mcp_channel_open(struct mcp_channel *channel, int in_fd, int out_fd);
/* False: the peer has gone or its backlog is full. `ticket` may be NULL. */
bool mcp_channel_send(struct mcp_channel *channel, struct str text, struct mcp_ticket *ticket);
/* Drops the ticket's line if none of it is written yet. */
void mcp_channel_withdraw(struct mcp_channel *channel, struct mcp_ticket *ticket);
void mcp_channel_pause(struct mcp_channel *channel, bool is_paused);
/* From now on, `out` closes as soon as its reader has gone, without waiting for a write to fail. */
void mcp_channel_watch_reader(struct mcp_channel *channel);
bool mcp_channel_has_input(const struct mcp_channel *channel);
/* May be repeated. True once the channel's memory can be freed. Not from a line callback. */
bool mcp_channel_close(struct mcp_channel *channel);
/* Gives up on a peer that cannot be sent what it must get. */
void mcp_channel_abort(struct mcp_channel *channel);

#endif
