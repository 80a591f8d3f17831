/* Finds out whether a named port's server speaks first, as those of SMTP, FTP and SSH do. */
#ifndef PROXY_GREETING_H
#define PROXY_GREETING_H

#include "proxy/egress.h"

enum { GREETING_AFTER_MS = 1000 }; /* of a client's silence; an HTTP client speaks at once */

#define GREETING_REFUSAL                                                                           \
	"%s is not HTTP, so it cannot be protected. Remove that port from the upstreams or --host"

/*
 * Connects to the host on a thread, and sends nothing. Returns a descriptor for greeting_refuse(),
 * or -1 if there is no check. Closing it ends the check. `running` counts the threads, and it and
 * `egress` must outlive them.
 */
[[nodiscard]] int greeting_check(const struct host *host, const struct egress *egress,
				 atomic_uint *running);

/* If the server has spoken first, tells the client so and returns true. Never blocks. */
bool greeting_refuse(int check, int client, const struct host *host);

#endif
