/*
 * Streamable HTTP on the data listener.
 *
 * The worker that accepted a request authenticates and validates it, then hands it to the hub's
 * loop, where all sessions live. The hub posts the response back. It may read the request until it
 * has finished the response, but never writes to the exchange.
 */
#ifndef MCP_HTTP_H
#define MCP_HTTP_H

#include "mcp/session/session.h"

#define MCP_PATH	  "/.counterfoil/mcp"
#define MCP_METADATA_PATH "/.well-known/oauth-protected-resource"
#define MCP_SESSION_UNKNOWN                                                                        \
	"The session is unknown or has ended. Send initialize to start a new one."

struct mcp_http {
	/* constant after the handover */
	struct exchange *exchange;
	struct worker *worker;
	struct generation *generation;
	struct caller caller;
	struct str server; /* empty: own tools */
	struct mcp_message message;
	struct str session_id;	       /* as the client sent it */
	struct mcp_envelope *envelope; /* of an intercepted request, until its call holds it */
	bool is_modern, accepts_events;

	/* the accepting worker's */
	struct buf headers; /* of the response */
	unsigned references;
	bool is_handed_over;
	struct mcp_charge charge; /* for what the client has yet to read */
	size_t backlog;
	struct loop_timer keep_alive;
	struct loop_post received, gone;
	atomic_bool is_gone;

	/* the hub's */
	struct mcp_call *call;
	struct mcp_session *listens_to;
	char new_session_id[MCP_OWN_ID_SIZE];
	struct loop_post completion;
	struct loop_post *written; /* posted to the hub once the response has left; or NULL */
	int status;		   /* 0: abort */
	struct buf body;

	/* An intercepted server's own response, which replaces the gateway's. */
	struct {
		int status; /* 0: none */
		struct buf headers, body;
		bool is_broken; /* the connection was refused or lost */
	} relayed;
};

/* http_endpoint.c, on any worker. False: the request is not for MCP. */
bool mcp_http_serve(struct worker *worker, struct exchange *exchange);
void mcp_http_collected(struct exchange *exchange, const struct http_refusal *refusal);
bool mcp_http_accepts_events(const struct http_request *request);
/* The request's header lines whose names start with `prefix`. */
struct str mcp_http_lines(const struct mcp_http *http, struct editor *editor, struct str prefix);

/* http_access.c. False: the request has been rejected. */
[[nodiscard]] bool mcp_http_check_origin(struct mcp_http *http);
[[nodiscard]] bool mcp_http_authenticate(struct mcp_http *http);
bool mcp_http_has_metadata(const struct settings *settings);
void mcp_http_send_metadata(struct mcp_http *http);

/* http_response.c. New: NULL without memory. */
struct mcp_http *mcp_http_new(struct worker *worker, struct exchange *exchange);
/* An intercepted request is on the hub's loop already, and is not dispatched. */
void mcp_http_hand_over(struct mcp_http *http);
/* Starts the event stream; `line` may be empty. False: `http` is NULL or takes no events. */
bool mcp_http_event(struct mcp_http *http, struct str line);
/* Each of these finishes the response, before or after the handover. */
void mcp_http_finish(struct mcp_http *http, int status, struct str line);
void mcp_http_fail(struct mcp_http *http, int status, struct str error);
void mcp_http_reject(struct mcp_http *http, int status, int code, const char *why);
void mcp_http_acknowledge(struct mcp_http *http, bool is_forwarded);
/* Without a JSON-RPC response. */
void mcp_http_end(struct mcp_http *http);

/* http_session.c, on the hub's loop */
void mcp_http_dispatch(struct mcp_http *http);
void mcp_http_attach(struct mcp_http *http, struct mcp_call *call);
/* `error` is empty for a result. False: the client does not get it. */
bool mcp_http_respond(struct mcp_call *call, struct str line, struct str error);

#endif
