/*
 * Serves the proxy's intercepted connections on the workers.
 *
 * A session is what one worker knows of a run: the connections with the same key, task and attempt.
 * A run has one on each gateway that a balancer picks, perhaps a second for its MCP servers, and a
 * new one after a pause. So whatever keeps a write from running twice is in the store.
 */
#ifndef PROXY_CENTRAL_SESSIONS_H
#define PROXY_CENTRAL_SESSIONS_H

#include "gate/interception.h"
#include "proxy/central/admission.h"

struct central_handover {
	struct central_agent agent;
	struct destination destination;
	bool is_tunnel; /* after CONNECT; otherwise a single request in absolute form */
};

/* Sets central->workers. False: out of memory. */
bool central_sessions_start(struct central *central);

/* Takes the socket to a worker. */
void central_sessions_serve(struct central *central, const struct central_handover *handover,
			    int fd);

#endif
