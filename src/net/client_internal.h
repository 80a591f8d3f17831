/*
 * What the parts of the client share.
 *
 *   client.c        the life of clients and calls
 *   client_watch.c  libcurl's sockets and its timer, on the loop
 *   client_easy.c   easy handles: what a call sends with one, and gets from it
 *   client_pool.c   whether a pooled connection is safe to send on
 *   client_roots.c  caching of trusted CA certificates
 *   client_direct.c plain HTTP on connections taken over from libcurl
 */
#ifndef NET_CLIENT_INTERNAL_H
#define NET_CLIENT_INTERNAL_H

#include "net/client.h"

#include <curl/curl.h>

enum { CLIENT_SPARE_HANDLES = 64 }; /* easy handles kept for the next calls */

enum {
	CALL_METHOD_MAX = 64,	     /* bytes, with a NUL */
	CALL_TARGET_MAX = 16 * 1024, /* the same, with the upstream's own path */
};

struct watch;

/* One open connection. Part of its socket's watch. */
struct pool_connection {
	struct list link;
	int socket;
	int local_port; /* 0: not looked up yet */
	char peer[INET6_ADDRSTRLEN];
	uint64_t last_used_ms;		/* libuv's clock; 0: never used */
	struct call_transfer *transfer; /* its current user, or NULL */
};

/* The libcurl side of a call. */
struct call_transfer {
	CURL *easy;			    /* NULL once the call has ended */
	struct pool_connection *connection; /* NULL: none yet, or closed */
	bool is_connection_stale;	    /* aborted before the first byte */
	bool has_reconnected; /* restarted on a new connection, which happens once at most */
	bool is_certificate_rejected; /* the upstream aborted the TLS handshake */
	char error[CURL_ERROR_SIZE];
	struct curl_slist lines[]; /* the request headers, followed by their text */
};

struct client {
	struct loop *loop;
	struct client_settings settings;
	char *url, *ca_file, *certificate, *key, *proxy;
	CURLM *multi;

	/* calls: each is in one of four lists */
	struct list held;	/* until somebody releases them */
	struct list waiting;	/* for a connection, oldest first */
	struct list calls;	/* launched */
	struct list failed;	/* cancelled, or never begun: not told yet */
	struct fair_pool slots; /* decides which waiting call gets a connection */
	struct loop_task reap;	/* looks for ended calls */
	struct loop_task fail;	/* tells of the failed ones */
	bool has_given_up;	/* no call begins any more */
	bool is_released, is_closing;

	/* client_watch.c */
	uv_timer_t timer;
	struct watch **watches; /* by socket; NULL: not watched */
	size_t watch_room;

	/* client_pool.c */
	struct list connections;

	/* client_direct.c */
	struct str direct_host; /* the Host header, inside `url`; empty: libcurl sends all calls */
	struct list idle;	/* connections, oldest first */

	/* client_easy.c */
	CURL *spare[CLIENT_SPARE_HANDLES];
	size_t spare_count;
};

/* Have the loop watch what the multi handle wants watched. Both are there. */
void client_watch_init(struct client *client);
/* For easy handles, whose `owner` is the client: the socket's watch comes and goes with it. */
curl_socket_t client_socket_open(void *owner, curlsocktype purpose, struct curl_sockaddr *address);
int client_socket_closed(void *owner, curl_socket_t socket);

/* Track a zeroed connection from the opening of its socket to the close. */
void pool_add(struct client *client, struct pool_connection *connection, int socket,
	      const struct sockaddr *peer);
void pool_remove(struct pool_connection *connection);
/* The call is about to use this connection. False: it is closed or idle for too long. */
bool pool_attach(struct call *call, const char *peer, int local_port);
void pool_detach(struct call_transfer *transfer);
/* Restart the idle time of the call's connection. */
void pool_touch(const struct call *call);

/* Is this used connection closed, or idle for too long? */
bool pool_is_stale(const struct client *client, const struct pool_connection *connection);

/* The value for client.direct_host. */
struct str direct_authority(const struct client *client);
/* Set call->direct to an idle connection. False: there is none. */
bool direct_reuse(struct call *call);
/* Set call->direct to a duplicate of a new socket; it stays NULL if that fails. */
void direct_adopt(struct call *call, int socket);
/* Start or resume a call that has a direct connection. Runs events. */
void direct_run(struct call *call);
void direct_set_timer(struct call *call);
/* Pool or close the call's connection, if it has one. */
void direct_release(struct call *call);
void direct_close_idle(struct client *client);

/* Call immediately before the first byte is written. False: do not write it. */
bool call_may_send(struct call *call);
/* End a launched call and run its `done` event. */
void call_finish(struct call *call, CURLcode code);
/* What is left of a total timeout, or the longest silence allowed. At least 1. */
int64_t call_time_left_ms(const struct call *call);
/* What goes before the call's target. */
struct str call_base_path(const struct call *call);

/* Call on a new handle, after curl_setup_apply(). False: no memory. */
bool client_cache_roots(CURL *easy, const struct client *client);

/* Keep an easy handle for a later call; free those that are kept. */
void client_put_handle(struct client *client, CURL *easy);
void client_drop_handles(struct client *client);

/* Give the call a transfer and a handle. False: no memory. */
bool call_set_request(struct call *call);
/* Limit the whole call to what is left of its timeout, or each silence to all of it. */
void call_set_times(struct call *call);

/* NULL before the call is launched and after it has ended. */
static inline CURL *call_handle(const struct call *call)
{
	return call->transfer ? call->transfer->easy : NULL;
}

/* How long the call may wait for a connection, and then how long it may take. */
static inline int64_t call_timeout_ms(const struct call *call)
{
	return call->timeout_ms ? call->timeout_ms : call->client->settings.timeout_ms;
}

#endif
