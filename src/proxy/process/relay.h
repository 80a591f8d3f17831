/* Copies bytes both ways between a client and a host that is not intercepted. Blocks. */
#ifndef PROXY_RELAY_H
#define PROXY_RELAY_H

#include "proxy/process/request.h"

#include <curl/curl.h>

/*
 * Returns when both sides have ended. `server` is connected with CURLOPT_CONNECT_ONLY, and the
 * head of `request` has been taken from `client`. Unless that is CONNECT, it is sent first
 * (see proxy_request_forward()), and no later request on the connection is. `flags_fd` is the
 * file of the wrapped server that `client` belongs to, or -1.
 */
void relay_run(int client, CURL *server, const struct proxy_request *request,
	       const char *proxy_lines, int flags_fd);

#endif
