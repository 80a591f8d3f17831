/*
 * Whether a wrapper could intercept a server's HTTP requests.
 *
 * No tool is called, so no request can be watched. The server is instead started with a harmless
 * value in the variables that load the hooks, and its process shows what became of them.
 */
#ifndef CLI_MCP_INIT_REACH_H
#define CLI_MCP_INIT_REACH_H

#include "base/arena.h"
#include "base/str.h"

enum reach {
	REACH_UNKNOWN,
	REACH_BY_HOOK,
	REACH_BY_PROXY,	      /* if it obeys the proxy variables */
	REACH_NOT_LOOPBACK,   /* likewise, but Go and Ruby skip the proxy for this machine */
	REACH_LOST_VARIABLES, /* its command clears or overwrites them */
	REACH_ELSEWHERE,      /* it runs in a container, or on another machine */
	REACH_COUNT
};

/* A record of mcp/process/launch.h, with those values. Empty without memory. */
struct str reach_mark_launch(struct str record, struct arena *mem);

/* Of the one server that this process has started from such a record, while it runs. */
enum reach reach_inspect(void);

#endif
