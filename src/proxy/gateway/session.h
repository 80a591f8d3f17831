/*
 * A run on the first worker: its record, its certificate and its connections. The control thread
 * calls these functions, and each takes effect on the worker, in order.
 */
#ifndef PROXY_SESSION_H
#define PROXY_SESSION_H

#include "attach/hub.h"
#include "gate/flow/request.h"
#include "proxy/protocol.h"

struct run_session;

/* Takes the mapping of `shared`, unless it returns NULL for lack of memory. */
struct run_session *run_session_start(struct attach_hub *hub, struct run_shared *shared,
				      struct project *project, const struct caller *caller,
				      const struct attach_hello *hello);

struct run_connection;

/* NULL without memory. */
struct run_connection *run_connection_new(struct run_session *session,
					  const struct run_handover *handover);

/* Takes the connection and the client's socket. With -1, it only frees the connection. */
void run_connection_serve(struct run_connection *connection, int fd);

/* Takes a socket, and closes it once the report's open writes have been looked up. Once only. */
void run_session_review(struct run_session *session, int fd);

/* Connections that are open stay so, and their writes finish. */
void run_session_end(struct run_session *session);

#endif
