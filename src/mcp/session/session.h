/*
 * A session joins a client, on stdio or HTTP, to one server. Writes go through the request flow;
 * all other messages are relayed. Every session runs on the first worker's loop.
 */
#ifndef MCP_SESSION_H
#define MCP_SESSION_H

#include "attach/control.h"
#include "attach/hub.h"
#include "gate/flow/request.h"
#include "gate/project/project.h"
#include "mcp/process/scope.h"
#include "mcp/session/buffers.h"
#include "mcp/session/kind.h"
#include "mcp/session/server.h"

enum { MCP_RUN_BUCKETS = 1021 };

/* What the sessions share. The control thread sets it up, then uses only the atomics. */
struct mcp_hub {
	struct worker *worker;
	struct attach_hub *attach;
	struct list sessions;
	struct list by_run[MCP_RUN_BUCKETS]; /* the intercepted ones */
	struct list writes;		     /* calls in the flow, oldest first */
	unsigned child_count;		     /* including those that are stopping */
	unsigned report_count;		     /* of ended_calls.c, that the store has not answered */
	struct fair_pool remote_streams;
	_Atomic(const char *) console, version; /* its URL, and the release; NULL during start-up */
	atomic_bool has_given_up;		/* limits.drain_timeout has passed */
};

enum mcp_catalog_state { CATALOG_STALE, CATALOG_LOADING, CATALOG_OVERDUE, CATALOG_READY };

enum { MCP_CATALOG_BUCKETS = 1024 };

struct mcp_catalog {
	enum mcp_catalog_state state;
	struct buf tools;
	uint16_t buckets[MCP_CATALOG_BUCKETS]; /* by name: a position in `tools`, from 1; or 0 */
	struct buf schemas;		       /* of the tools that mirror arguments in headers */
	struct buf names;   /* of the tools in any list so far, for gate/project/tool_lists.h */
	struct buf request; /* tools/list, without id and cursor */
	struct mcp_envelope *envelope; /* of the call that needed the list; or NULL */
	struct mcp_rpc rpc;
	unsigned pages;
	int64_t expires_ms; /* monotonic */
	struct loop_timer timeout;
};

enum { MCP_CLIENTS_MAX = 64 };

/* One credential that was used with an intercepted server. */
struct mcp_client {
	int64_t scope;
	int64_t since_ms;	     /* Unix time at which it was first seen */
	struct mcp_envelope *latest; /* for approved calls and probes; NULL unless it is declared */
};

struct mcp_session {
	/* filled by the listener or the pool */
	enum mcp_server_kind kind;
	struct mcp_hub *hub;
	struct attach_hello hello;
	int pipes[ATTACH_PIPES];
	int control_fd; /* to the server's supervisor: closing it stops the server */
	struct arena mem;
	struct caller caller;
	struct project *project; /* NULL: it has the gateway's settings */

	/* filled by the pool */
	bool is_pooled;		  /* it has no stdio client */
	bool is_central;	  /* of a client of the proxy listener; from mmap() */
	bool is_shared;		  /* by all of the account's requests that name no session */
	char id[MCP_OWN_ID_SIZE]; /* Mcp-Session-Id; or empty */
	struct hash configuration;

	struct list link;
	struct loop *loop;
	struct loop_post start;
	struct loop_task review;
	struct loop_sweeper sweeper;
	struct mcp_channel client, server;
	struct mcp_charge charge;
	struct mcp_catalog catalog;
	struct list calls;
	struct mcp_run *runs;
	uint64_t matched_actions; /* see mcp_tool_matches() */
	size_t call_count, call_bytes;
	char version[MCP_VERSION_SIZE]; /* negotiated by initialize; or empty */
	bool is_ready, is_modern;	/* the server takes calls; they need the _meta fields */
	bool is_ended;			/* it takes no more requests */
	bool has_sent;			/* anything to the stdio client */
	int64_t answer_until_ms;	/* monotonic; 0 until that client has closed its input */
	bool is_output_ended;		/* since then, all its requests were answered */
	int64_t used_ms;		/* monotonic */
	struct mcp_http *stream;	/* the client's GET */
	struct buf unsent;		/* lines that wait for an event stream to the client */

	/* the server side */
	struct list rpcs;
	bool has_batches;    /* so it may respond with one */
	struct buf open_ids; /* of its requests that the client has yet to answer, one per line */
	struct mcp_rpc handshake;	   /* the gateway's own */
	unsigned junk_lines, recent_lines; /* the latter since the last sweep */
	bool is_silent;			   /* nothing has arrived since a request timed out */
	pid_t supervisor;
	struct buf secrets; /* that a child was started with, one per line */
	int errors_fd;
	struct mcp_channel errors; /* a child's stderr */
	struct list fetches;
	unsigned unacknowledged; /* notifications and responses among them */
	struct mcp_fetch *remote_stream;
	struct str remote_id;
	bool is_lost; /* the remote server no longer knows remote_id */

	/* an intercepted server; see intercepted.h */
	struct interception *run; /* a connection of its run, which it holds; otherwise NULL */
	struct list run_link;
	int64_t url;	/* digest */
	bool has_rules; /* tool actions, or undeclared: deny */
	bool has_old_transport;
	struct mcp_client clients[MCP_CLIENTS_MAX]; /* a ring */
	unsigned client_count;
	struct list deletes; /* envelopes that wait for the writes of their MCP sessions */
};

enum mcp_call_state {
	CALL_HELD,    /* until the catalog says whether it writes */
	CALL_RELAYED, /* awaits the server's response */
	CALL_IN_FLOW,
	CALL_SENT,   /* in the flow, and awaits the server's response */
	CALL_ASKING, /* in the flow, and awaits the client's continuation */
};

/* One request of the client. */
struct mcp_call {
	struct list link;
	struct mcp_session *session;
	enum mcp_call_state state;
	struct editor editor;
	struct mcp_message message;
	struct str id_key, tool;
	int64_t began_us;
	size_t size;
	struct caller caller;
	struct mcp_rpc rpc;
	void (*on_gone)(struct mcp_call *call); /* optional */
	bool is_closed; /* answered, cancelled or disconnected: the client gets nothing more */
	bool may_be_cancelled; /* until it is answered or cancelled; a disconnect can come first */
	uint64_t ended_call;   /* enclosing_call.number, once its server has responded; or 0 */
	bool is_stopped;       /* by the user */
	bool may_be_abandoned; /* its client closed its input, or may have cancelled it */

	struct str run, client_name;
	struct recording *recording; /* see record.h; or NULL */
	bool is_counted_in_run;	     /* as a recorded write of the run that encloses it */

	/* own tools only */
	struct mcp_request *own;
	void *tool_state;

	/* HTTP clients only */
	struct mcp_http *http; /* NULL once the call is closed */
	bool has_header_key;
	struct str header_key; /* empty: malformed */
	struct str header_task, header_step, header_attempt, header_call, header_call_entry;
	struct str credential_lines;   /* own tools: the caller's credential for the upstream */
	struct str param_headers;      /* Mcp-Param-* lines */
	struct mcp_envelope *envelope; /* NULL unless it was intercepted */

	/* continuation.c */
	uint32_t round, answers_round; /* questions asked; the one that this call answers, or 0 */
	struct str question, server_state;
	struct operation_id continued; /* the operation whose question it answers */
	bool has_continued;
	bool was_asked; /* its response was a question */

	/* writes only */
	struct list write_link;
	struct request *request;
	struct arena request_mem;
	enum tool_flag tool_flags;
	char id[MCP_OWN_ID_SIZE]; /* the request id of its attempt */
	struct str outgoing, response;
	const char *response_kind; /* "result" or "error" if the server responded to it */
	int64_t sent_us;
	struct loop_timer wait, timeout;
	bool has_fixed_wait;	   /* the client chose it, so nothing extends it */
	struct str progress_token; /* the client's */
	struct loop_task finish;
	struct loop_post written; /* see mcp_http */
	enum delivery delivery;
};

/* session.c. Start takes a session from calloc(), on the control thread. */
void mcp_session_start(struct mcp_session *session);
/* The same on the hub's loop. */
void mcp_session_open(struct mcp_session *session);
/* Pending requests still get their responses, unless `has_client_left`. */
void mcp_session_end(struct mcp_session *session, bool has_client_left);
/* These take `http`, which is NULL on stdio. A request is left to the caller if it gets an error.
 */
struct str mcp_session_request(struct mcp_session *session, struct editor *editor,
			       const struct mcp_message *message, struct mcp_http *http);
void mcp_session_notify(struct mcp_session *session, struct editor *editor,
			const struct mcp_message *message, struct mcp_http *http);
/* To the stdio client. False: it has gone. */
bool mcp_session_send(struct mcp_session *session, const struct editor *editor, struct str line);
/* A JSON string that no client uses as an id. */
void mcp_session_new_id(const struct mcp_session *session, char out[MCP_OWN_ID_SIZE]);
/* Sends the call's only response. False: the client does not get it. */
bool mcp_call_respond(struct mcp_call *call, const char *kind, struct str value);
/* Responds with an error and frees a call that is not in the flow. */
void mcp_call_reject(struct mcp_call *call, int code, const char *why);
void mcp_call_free(struct mcp_call *call);
/* The client no longer waits. A write continues; anything else is freed later. */
void mcp_call_abandon(struct mcp_call *call);

/* pool.c: sessions of configured servers, and of own tools if `server` is empty. */
/* An empty `id` finds the account's shared session. NULL: there is none. */
struct mcp_session *mcp_pool_find(struct mcp_hub *hub, struct str server, struct str account,
				  struct str id);
/* NULL with *out_why on failure. */
struct mcp_session *mcp_pool_open(struct mcp_hub *hub, struct str server,
				  const struct caller *caller, const char **out_why);
/* For a client of the proxy listener. NULL if the gateway is stopping or out of memory. */
struct mcp_session *mcp_pool_open_central(struct mcp_hub *hub, const struct caller *caller);
void mcp_pool_free(struct mcp_session *session);
/* NULL if a reload has removed the session's server or changed how it is reached. */
const struct settings_mcp_server *mcp_pool_server(const struct mcp_session *session);
void mcp_pool_sweep(struct mcp_session *session, int64_t now_ms);
/* False: out of memory. */
[[nodiscard]] bool mcp_caller_copy(const struct caller *caller, struct arena *mem,
				   struct caller *out);

/* continuation.c */
/* Before the flow. False: the call has a requestState that was not issued to its account. */
[[nodiscard]] bool mcp_continuation_read(struct mcp_call *call);
/* Whether the gateway issued the call's requestState, rather than the server. */
bool mcp_continuation_is_own(const struct mcp_call *call);
/* The server has responded to a write with input_required. */
void mcp_continuation_ask(struct mcp_call *write, struct str result);
/* The call has met a running operation. If that awaits input, continues it or asks again. */
void mcp_continuation_meet(struct mcp_call *call);

/* waiters.c */
/* Whether `rpc` is an attempt of the call's operation, and whether the client still waits for it.
 */
bool mcp_call_is_for(const struct mcp_call *call, const struct mcp_rpc *rpc);
bool mcp_call_awaits(const struct mcp_call *call, const struct mcp_rpc *rpc);
bool mcp_rpc_is_awaited(const struct mcp_rpc *rpc);
/* Sends a progress notification to the call's client, under `token`. */
void mcp_call_send_progress(struct mcp_call *call, struct str notification, struct str token);
void mcp_waiters_send_progress(const struct mcp_rpc *rpc, struct str notification);
/* The callback of mcp_rpc.question. */
void mcp_waiters_hold(struct loop_timer *question);

/* stop.c: the client has cancelled a call that was not relayed, and the call is now closed. */
void mcp_write_cancel(struct mcp_call *call, struct editor *editor,
		      const struct mcp_message *cancellation);

/* tools.c: responds to any request for the own tools, and frees the call. */
void mcp_tools_begin(struct mcp_call *call);

/* run.c. Observe fills the run and client name of every request. */
void mcp_run_observe(struct mcp_call *call);
void mcp_run_end(struct mcp_session *session);

/* catalog.c */
void mcp_catalog_init(struct mcp_catalog *catalog);
void mcp_catalog_fini(struct mcp_catalog *catalog);
/* Lists the server's tools if needed. `params` are those of the call that needs them. */
void mcp_catalog_load(struct mcp_session *session, struct editor *editor, struct str params);
/* For an intercepted call, whose client may have listed the tools through another gateway. */
void mcp_catalog_load_missing(struct mcp_call *call);
/* Adds the tools of one tools/list result. */
void mcp_catalog_learn(struct mcp_session *session, struct editor *editor, struct str result);
void mcp_catalog_invalidate(struct mcp_session *session, struct editor *editor);
unsigned mcp_catalog_flags(const struct mcp_session *session, struct str tool);
/* The input schema of a tool that mirrors arguments in headers; or empty. */
struct str mcp_catalog_schema(const struct mcp_session *session, struct str tool);
/* Empty unless the tool has an outputSchema . */
struct str mcp_catalog_output_schema(const struct mcp_session *session, struct str tool);
/* Whether the current settings protect a tool with those flags. */
bool mcp_tool_is_protected(const struct mcp_call *call, struct str name, unsigned flags);

/* negotiate.c */
/* The error for a request of a newer protocol revision; or empty. */
struct str mcp_check_version(struct editor *editor, struct str params);
struct str mcp_adapt_request(struct editor *editor, const struct mcp_message *request);
struct str mcp_adapt_error(struct mcp_call *call, struct str error);
struct str mcp_adapt_tools(struct mcp_call *call, struct str result); /* of tools/list */
struct str mcp_adapt_result(struct mcp_call *call, struct str result);

/* input.c: whether the call has an idempotency key, or continues an operation. */
bool mcp_write_is_identified(const struct mcp_call *call);
/* The idempotency key that its client gave, outside the arguments; or empty. */
struct str mcp_write_given_key(struct mcp_call *call);

/* sender.c: fills input.sender and the newest credential, once the policy is known. */
void mcp_sender_read(struct mcp_call *call);
struct str mcp_task_of(struct mcp_call *call); /* or empty */

/* face.c */
void mcp_write_begin(struct mcp_call *call);
/* Whether its client has left, or may ignore its response. */
bool mcp_call_is_abandoned(const struct mcp_call *call);
/* Tells the client that the call's operation is still open. The write continues. */
void mcp_write_stop_waiting(struct mcp_call *call);

/* result.c. False: the client does not get it. */
bool mcp_result_send(struct mcp_call *call, const struct request_result *result);

/* transport.c */
extern const struct transport mcp_transport;
void mcp_classify(struct forward *forward);
/* Reports the head and the whole body. False: out of memory. */
[[nodiscard]] bool mcp_forward_response(struct forward *forward, const struct mcp_rpc *rpc,
					int status, struct str body);
/* MCP_STORED_*, and the body to store. A request for input counts as a tool error. */
[[nodiscard]] int mcp_response_status(struct editor *editor, const struct mcp_message *response,
				      struct str *out_body);
/* Sends one round of a write through the session of `client`. */
void mcp_transport_send(struct mcp_call *write, struct mcp_call *client, struct str line);
/* Fails a write that awaits input. */
void mcp_transport_expire(struct mcp_call *write);

#define MCP_VERSIONS "[\"" MCP_MODERN "\",\"" MCP_LEGACY "\",\"2025-06-18\"]"

/* stop.c: mcp.wait, or less if the host would time out first. */
int64_t mcp_wait_ms(const struct mcp_session *session);

static inline struct generation *mcp_generation(const struct mcp_session *session)
{
	return project_generation(session->hub->worker, session->project);
}

static inline const struct settings *mcp_settings(const struct mcp_session *session)
{
	return mcp_generation(session)->settings;
}

/* The ID of a wrapper's run; or empty.  */
static inline struct str mcp_enclosing_run(const struct mcp_session *session)
{
	const struct attach_hello *hello = &session->hello;

	return str_from(hello->task.run[0] ? hello->task.run : hello->enclosing_run);
}

/* A pooled session without a run is the data listener's. */
static inline bool mcp_protects_keyed(const struct mcp_session *session)
{
	return settings_protects_keyed(mcp_settings(session),
				       !session->is_pooled || session->is_central || session->run);
}

static inline bool mcp_passes_extensions(const struct mcp_session *session)
{
	return session->run && (!session->has_rules ||
				mcp_settings(session)->undeclared == SETTINGS_UNDECLARED_RECORD);
}

/* The data directory, for the commands in an error. NULL: a remote client must not learn it. */
static inline const char *mcp_shown_data(const struct mcp_session *session)
{
	return session->is_central ? NULL : session->hub->attach->data;
}

static inline bool mcp_is_given(struct str value)
{
	return value.len && !str_equal(value, STR("null"));
}

/* mask.c: `text` with [redacted] in place of the gateway's credential for that upstream. */
enum mcp_mask_scope { MASK_ANYWHERE, MASK_JSON_STRINGS };

struct str mcp_mask(struct editor *editor, const struct generation *generation, size_t upstream,
		    struct str text, enum mcp_mask_scope scope);
/* The same for the secrets in the environment of the session's child. */
struct str mcp_mask_child(struct editor *editor, const struct mcp_session *session, struct str text,
			  enum mcp_mask_scope scope);

/* negotiate.c */
/* Removes the revisions that the gateway does not know from a response to server/discover. */
struct str mcp_hide_newer_versions(struct mcp_call *call, struct str response);
struct str mcp_version_error(struct editor *editor, struct str requested);

/* catalog.c: NULL, or why the caller is no longer authenticated. */
const char *mcp_tools_check_caller(const struct mcp_call *call);
/* Does its _meta name a task that its API key may not? */
bool mcp_call_names_other_task(const struct mcp_call *call);

#endif
