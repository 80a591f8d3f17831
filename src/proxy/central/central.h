/*
 * The proxy listener of `serve`, for agents on other machines.
 *
 *   listener.c ─► admission.c ─┬─► sessions.c   an upstream's host, on a worker
 *        │                     └─► tunnels.c    a host in proxy.tunnel, on its own thread
 *        └────────────────────────► endpoint.c   /.counterfoil/…, with run_end.c
 *
 * A client chooses only its key, attempt, task, name and host. All else comes from the gateway's
 * settings. Unless its header says otherwise, each part runs on the control thread.
 */
#ifndef PROXY_CENTRAL_CENTRAL_H
#define PROXY_CENTRAL_CENTRAL_H

#include "proxy/central/authority.h"
#include "proxy/central/listener.h"
#include "proxy/central/tunnels.h"

struct central_agent;

struct central {
	struct gate *gate; /* NULL: there is no listener */
	char address[64];  /* as it is bound */
	uint16_t admin_port;
	struct central_listener listener;
	struct central_slots slots; /* of the intercepted connections */
	struct authority authority;
	struct central_tunnels tunnels;
	struct central_worker *workers; /* one for each of the gateway's */
	struct service service;		/* of the endpoint */
	struct server server;
	unsigned ending_count; /* of the runs that wait for their reports */
	struct loop_sweeper sweeper;
};

/*
 * Does nothing without proxy.listen. `central` starts zeroed, and is in use until the process
 * exits. 0, or a failure with `why`.
 */
[[nodiscard]] int central_start(struct central *central, struct gate *gate,
				const char *admin_address, char *why, size_t why_size);

/* Before gate_close(), also after a failure. */
void central_stop(struct central *central);

/* Opens central->server, which takes the requests for the listener's own resources. */
void central_endpoint_open(struct central *central);
void central_endpoint_serve(struct central *central, int fd);

/* Responds to one of them; with 503 if `body` is empty or spoiled. */
void central_respond_json(struct exchange *exchange, const struct buf *body);

void central_end_run(struct central *central, struct exchange *exchange,
		     const struct central_agent *agent);

#endif
