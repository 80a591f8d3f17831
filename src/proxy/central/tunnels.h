/* Relays connections to the hosts in proxy.tunnel, each on a thread, as `counterfoil run` does. */
#ifndef PROXY_CENTRAL_TUNNELS_H
#define PROXY_CENTRAL_TUNNELS_H

#include "proxy/central/slots.h"
#include "proxy/egress.h"
#include "proxy/process/request.h"

enum { CENTRAL_TUNNELS_MAX = 4096 };

struct central_tunnels {
	struct gate *gate;
	struct egress egress; /* the gateway's own proxy variables */
	struct list list;
	struct central_slots slots;
	atomic_uint greeting_checks;
	pthread_mutex_t lock; /* of each tunnel's sockets */
};

void central_tunnels_init(struct central_tunnels *tunnels, struct gate *gate);
void central_tunnels_close(struct central_tunnels *tunnels);

/* Takes the slot, and a socket whose unread input starts with the head that was admitted. */
void central_tunnels_serve(struct central_tunnels *tunnels, struct central_slot *slot,
			   size_t head_len, int fd);

/* Ends those whose key or host is no longer allowed. */
void central_tunnels_sweep(struct central_tunnels *tunnels);

/* Ends those that are idle. True: none is left. */
bool central_tunnels_drain(struct central_tunnels *tunnels);

#endif
