/*
 * Lets a drill watch the requests of its own gateway, and inject faults.
 *
 * Only the process that a drill or `init` forks has a tap. No request, setting, option or variable
 * installs one.
 */
#ifndef GATE_TAP_H
#define GATE_TAP_H

#include "gate/gate.h"
#include "gate/policy.h"

struct mcp_message;
struct mcp_rpc;
struct mcp_session;
struct request;

/* A client's request that is about to go to its upstream. Probes and lookups are not tapped. */
struct tapped_call {
	struct call *call; /* the tap may replace its events */
	struct str headers;
	struct loop *loop;
	struct policy policy;
	enum access access;
	struct exchange *exchange; /* of its client, unless `request` has that; or NULL */
	struct request *request;   /* of a protected HTTP write that a client waits for; or NULL */
	struct mcp_session *session; /* of a protected tool call; or NULL */
};

struct gate_tap {
	void (*before_call)(struct gate_tap *tap, const struct tapped_call *tapped); /* any loop */
	void (*before_step)(struct gate_tap *tap, struct request *request);
	/* A request to a server on pipes, and its response. False: the tap finishes the request. */
	bool (*before_tool)(struct mcp_rpc *rpc, struct str line);
	bool (*after_tool)(struct mcp_rpc *rpc, const struct mcp_message *response);
};

#endif
