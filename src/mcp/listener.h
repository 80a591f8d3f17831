/* The gateway's end of the control socket. It runs on the control loop. */
#ifndef MCP_LISTENER_H
#define MCP_LISTENER_H

#include "admin/admin.h"
#include "mcp/write/dispatch.h"

enum { MCP_SESSIONS_MAX = 256 };

struct mcp_listener {
	struct admin *admin;
	const char *version;
	struct mcp_hub hub;
	struct mcp_dispatch dispatch;
	int directory_fd, fd;
	uv_poll_t poll;
	struct loop_sweeper sweeper;
	int64_t active_ms; /* monotonic: when the gateway was last in use */
	bool has_tried;	   /* to open the socket */
	bool is_stopping;

	/* Answers an MCP_RUN hello. It copies what it keeps of `greeted` and `fd`. */
	void (*admit_run)(void *run_owner, const struct mcp_session *greeted, int fd,
			  struct mcp_reply *reply);
	void *run_owner;
};

/* Before gate_start(), because the workers serve MCP over HTTP. */
void mcp_listener_init(struct mcp_listener *listener, struct gate *gate);
/* 0, or FAIL_IO with `why`. Sessions use the listener until the process exits. */
int mcp_listener_start(struct mcp_listener *listener, struct admin *admin, const char *version,
		       char *why, size_t why_size);
/* After a successful start, and before gate_close(). */
void mcp_listener_stop(struct mcp_listener *listener);

/* admission.c. True: a session has taken the connection. */
bool mcp_admit(struct mcp_listener *listener, int fd);

/* idle.c: on every sweep. */
void mcp_idle_check(struct mcp_listener *listener, int64_t now_ms);

#endif
