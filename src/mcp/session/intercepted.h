/*
 * A remote server whose traffic `counterfoil run` intercepts.
 *
 * Clients keep their own connections, credentials and MCP sessions, and most of their messages pass
 * as plain HTTP. Only the calls of write tools enter the gateway's session, of which there is one
 * for each run, URL and account. Intercepted connections are served on the hub's loop.
 *
 * On the proxy listener, each attempt of an agent is a run. Its next request may reach another
 * gateway, so no guarantee depends on what its session remembers.
 */
#ifndef MCP_INTERCEPTED_H
#define MCP_INTERCEPTED_H

#include "gate/project/interception.h"
#include "mcp/session/http.h"

/* The HTTP request around a client's message. A write needs it after that request has ended. */
struct mcp_envelope {
	unsigned holders;
	struct arena mem;
	struct str upstream; /* its name */
	struct str target, headers;
	const char *addresses; /* see call.addresses */
	struct str session_id; /* the client's; or empty */
	struct task_attempt job;
	int64_t scope;	    /* digest of its credential and other compared headers */
	int64_t first_url;  /* digest of its URL, as it was before moved_from */
	int64_t tenant;	    /* digest of its URL and tenant headers */
	int64_t arrived_ms; /* Unix time */
	bool is_modern;
	bool needs_no_client; /* the gateway's own session would send the same request */
	bool is_signed;	      /* so it is valid for no other body */
	struct list link;     /* in session->deletes */
	struct {
		int64_t credential, user;
	} named; /* see request_input; the same whether or not the server is declared */
};

/* envelope.c. New: NULL without memory. Hold and drop accept NULL. */
struct mcp_envelope *mcp_envelope_new(struct mcp_session *session, struct exchange *exchange);
struct mcp_envelope *mcp_envelope_hold(struct mcp_envelope *envelope);
void mcp_envelope_drop(struct mcp_envelope *envelope);
/* For another message than the client's: leaves out the headers that mirror the body. */
void mcp_envelope_write_common(const struct mcp_envelope *envelope, struct buf *out);
/* Of the request's URL, without a final slash or a credential in the query. */
int64_t mcp_url_digest(const struct settings *settings, struct exchange *exchange);
/* Like caller_identify(), but no Mcp-* header passes for a credential. */
[[nodiscard]] enum problem mcp_identify(struct worker *worker, struct exchange *exchange,
					struct caller *out_caller,
					struct problem_facts *out_refusal);

/* intercepted.c */
/* A `url` of 0 and an empty `account` match any. NULL: the run has no such session. */
struct mcp_session *mcp_intercepted_find(struct mcp_hub *hub, const struct interception *run,
					 int64_t url, struct str account);
/* `declared` is its entry in mcp_servers, or NULL. Returns NULL at the limit of sessions. */
struct mcp_session *mcp_intercepted_open(struct mcp_hub *hub, struct exchange *exchange,
					 int64_t url, const struct settings_mcp_server *declared,
					 const struct caller *caller);
/* NULL if the session does not know this credential. */
struct mcp_client *mcp_intercepted_client(struct mcp_session *session, int64_t scope);
/* For each handshake, and every message to a declared server. */
void mcp_intercepted_note_client(const struct mcp_call *request);
/* Each of these returns true if the server must not get the client's request now. */
bool mcp_intercepted_cancel(struct mcp_call *cancellation);
bool mcp_intercepted_delete(struct mcp_session *session, struct mcp_envelope *delete);
/* Has the client of that request ended its MCP session, or does it now wait in another one? */
bool mcp_intercepted_has_left(const struct mcp_rpc *rpc);
/* The client has sent its response to a request of the server. */
void mcp_intercepted_note_response(struct mcp_call *response);
/* A request or notification on the response stream of `origin`. */
void mcp_intercepted_relay(struct mcp_rpc *origin, const struct mcp_message *message);
/* The head of the response to a client's own POST. */
void mcp_intercepted_head(struct mcp_http *http, const struct settings *settings,
			  const struct http_answer *head);
/* Whether that response, which is complete, shows that the tool did not run. */
bool mcp_intercepted_is_refusal(bool has_session, int status, struct str body);
void mcp_intercepted_review(struct mcp_session *session);

/* intercept.c: gate.intercept_mcp. `is_classified`: by the `reads` or `graphql` settings. */
bool mcp_intercept(struct worker *worker, struct exchange *exchange, bool is_classified,
		   void (*route)(struct worker *, struct exchange *));

/* What happens to a tools/list result. An extended one also loses the tools that need MCP tasks. */
enum mcp_list_use {
	MCP_LIST_IGNORED,
	MCP_LIST_LEARNED,
	MCP_LIST_EXTENDED,
	MCP_LIST_VERSIONS, /* not of tools: it loses the revisions that the gateway does not know */
};

/* intercept_response.c. NULL if there is nothing to watch, or no memory. */
struct pass_filter *mcp_watch_response(const struct mcp_call *request, struct exchange *exchange,
				       enum mcp_list_use list);

/* intercept_record.c: records the undeclared calls in `body`. Takes `inner`, which may be NULL. */
struct pass_filter *mcp_record_response(struct mcp_call *request, struct exchange *exchange,
					struct str body, struct pass_filter *inner);

/* report.c: the run that a wrapper inherited its task from; or NULL. */
const struct hub_report *mcp_task_find_run(const struct mcp_session *session);

/* report.c: where a report shows a tool of any server. */
struct report_place mcp_report_place(const struct mcp_session *session, struct str tool);

/* report.c: the run's report. These ignore the calls of other servers. */
void mcp_report_claim(struct mcp_call *call);
/* Before the response is sent, because the run may end as soon as its client has that. */
void mcp_report_declared(struct mcp_call *call);
/* When any call enters the flow, and before each of its steps. */
void mcp_report_begin(const struct mcp_call *call);
void mcp_report_step(const struct mcp_call *call);
/* For face.review. */
bool mcp_report_review(struct request *request);
/* See declared_error_advice(). */
struct str mcp_result_error_advice(const struct mcp_call *call);
void mcp_report_unprotected(const struct mcp_session *session, struct str tool);

static inline bool mcp_is_handshake(const struct mcp_message *message)
{
	return span_is(message->method, "initialize") ||
	       span_is(message->method, "server/discover");
}

/* Whether a remote client's request stays open for the server's notifications. */
static inline bool mcp_listens(const struct mcp_call *call, const struct exchange *exchange)
{
	return call->session->is_central && (str_equal(exchange->request.method, STR("GET")) ||
					     span_is(call->message.method, "subscriptions/listen"));
}

static inline int64_t mcp_call_scope(const struct mcp_call *call)
{
	return call->envelope ? call->envelope->scope : call->session->hello.scope;
}

/* Selects the session that sends its approved call, probes and lookups. */
static inline int64_t mcp_sender_scope(const struct mcp_call *call)
{
	return call->envelope && call->envelope->needs_no_client ? MCP_SCOPE_GATEWAY
								 : mcp_call_scope(call);
}

#endif
