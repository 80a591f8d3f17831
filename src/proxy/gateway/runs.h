/* The gateway's side of `counterfoil run` (see proxy/protocol.h). It runs on the control loop. */
#ifndef PROXY_RUNS_H
#define PROXY_RUNS_H

#include "attach/listener.h"
#include "proxy/gateway/session.h"

struct proxy_runs {
	struct gate *gate;
	struct attach_listener *listener;
	struct attach_hub *hub;
	struct list list;
	struct loop_sweeper sweeper;
};

/* After attach_listener_start(). `runs` is in use until the process exits. */
void proxy_runs_start(struct proxy_runs *runs, struct attach_listener *listener);

#endif
