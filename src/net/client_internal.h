/*
 * What the parts of the client share.
 *
 *   client.c       the life of clients and calls
 *   client_http.c  one request and its response, on a connection
 *   client_pool.c  the connections, and which of them a call may use
 */
#ifndef NET_CLIENT_INTERNAL_H
#define NET_CLIENT_INTERNAL_H

#include "net/client.h"

#include "net/call_filter.h"
#include "net/client_channel.h"

enum {
	CALL_METHOD_MAX = 64,	     /* bytes */
	CALL_TARGET_MAX = 16 * 1024, /* the same, with the upstream's own path */
};

struct pool_connection {
	struct list link; /* in client.opening or client.idle */
	struct client *client;
	struct channel *channel;
	struct call *call; /* NULL: idle, or opening for a call that has got another since */
	bool is_open;
	int64_t last_used_ms;  /* when it last received something; monotonic */
	uint64_t reserved_for; /* the client connection in whose handshake it is; or 0 */
	uint64_t route;	       /* it serves only calls with this addresses_digest() */
};

struct client {
	struct loop *loop;
	struct client_settings settings; /* its strings are not kept, except base_path */
	struct dialer *dialer;

	/* calls: each is in one of four lists */
	struct list held;	/* until somebody releases them */
	struct list waiting;	/* for a connection, oldest first */
	struct list calls;	/* launched */
	struct list failed;	/* cancelled, or never begun: not told yet */
	struct fair_pool slots; /* decides which waiting call gets a connection */
	struct loop_task fail;	/* tells of the failed ones */
	uv_idle_t lifetime;	/* never started; closing it frees the client after this turn */
	bool has_given_up;	/* no call begins any more */
	bool is_released, is_closing;

	/* client_pool.c */
	size_t connection_count, opening_count;
	struct list unconnected; /* calls, oldest first */
	struct loop_task assign; /* finds connections for them */
	struct list opening;	 /* connections */
	struct list idle;	 /* connections, oldest first */
	struct loop_timer expiry;
	struct loop_timer file_retry; /* runs while calls wait for a free file */
};

/* The result of a step of a launched call. Any other than CALL_OK ends the call. */
enum call_result {
	CALL_OK,
	CALL_CLOSED, /* by the upstream, before the response was complete */
	CALL_BROKEN, /* an error of the socket or of TLS */
	CALL_CUT,    /* the response ended with the connection, and may be incomplete */
	CALL_TIMED_OUT,
	CALL_INVALID, /* the response is not HTTP */
	CALL_HEAD_TOO_LARGE,
	CALL_BODY_FAILED, /* the streamed request body broke off */
	CALL_NOT_PERMITTED,
	CALL_NO_MEMORY,
	CALL_FILTER_FAILED,
};

void pool_init(struct client *client);
/* Give the call an idle connection, or call_run() it later when it has one. */
void pool_take(struct call *call);
/* Keep or close the call's connection, if it has one. */
void pool_give_back(struct call *call, bool is_reusable);
/* Close all connections. The client has no calls. */
void pool_close(struct client *client);

/* Start or resume a launched call. Runs events. */
void call_run(struct call *call, bool is_readable);
void call_set_timer(struct call *call);
/* Give up the call's connection and buffers. */
void call_drop_transfer(struct call *call);

/* End a launched call and run its `done` event. */
void call_finish(struct call *call, enum call_result result);
void call_fail_to_connect(struct call *call, const struct channel_failure *failure,
			  const char *error);
/* The call has waited for its turn until now, which does not count against its timeout. */
void call_end_wait(struct call *call);
/* What is left of a total timeout, or the longest silence allowed. At least 1. */
int64_t call_time_left_ms(const struct call *call);
/* What goes before the call's target. */
struct str call_base_path(const struct call *call);

/* How long the call may wait for a connection, and then how long it may take. */
static inline int64_t call_timeout_ms(const struct call *call)
{
	return call->timeout_ms ? call->timeout_ms : call->client->settings.timeout_ms;
}

#endif
