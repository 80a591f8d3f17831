/* Accepts the proxy's connections, and keeps each until it is known where it belongs. */
#ifndef PROXY_CENTRAL_LISTENER_H
#define PROXY_CENTRAL_LISTENER_H

#include "gate/caller/issuer.h"

/* Oldest first. When it is full, the oldest gives way, so silent clients lock nobody out. */
struct connection_queue {
	struct list list;
	size_t count;
};

struct central_listener {
	int fd;		   /* -1: closed */
	bool is_inherited; /* its socket stays open during a restart */
	uv_poll_t poll;
	struct connection_queue strangers; /* without a valid key, so far or for good */
	struct connection_queue admitted;  /* after CONNECT, until their first byte */
	struct issuer_waiter jwks_waiter;  /* for all strangers; its loop is NULL unless it waits */
};

/* It must be part of a `struct central`. Returns NULL, or why it failed. Close it either way. */
const char *central_listener_open(struct central_listener *listener, struct str address,
				  char out_bound[64]);
void central_listener_close(struct central_listener *listener);

/* Stops accepting, and shortens the wait for silent connections. Call it until the gateway ends. */
void central_listener_drain(struct central_listener *listener);

/* Ends the connections whose time or key is over. */
void central_listener_sweep(struct central_listener *listener, int64_t now_ms);

#endif
