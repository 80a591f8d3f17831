/*
 * What a wrapped MCP server sends during a tool call, and whether the call can safely run again.
 *
 * The call's intercepted writes belong to a task, and its retry is another run of that task. The
 * store then replays what was created. A trace is the proof that the call did nothing else. It is
 * kept in memory only, and without it the retry is held. Everything runs on the first worker.
 */
#ifndef GATE_VERSION_1_CALL_TRACE_H
#define GATE_VERSION_1_CALL_TRACE_H

#include "base/buf.h"
#include "base/list.h"
#include "core/operation.h"
#include "core/task.h"
#include "gate/version_1/call_routes.h"
#include "store/call_writes.h"

struct exchange;
struct request;

/* Zero it, and initialise the lists. */
struct call_traces {
	struct list servers;
	struct list kept; /* of calls that ended in an error, oldest first */
	size_t kept_count;
};

struct traced_server {
	struct list link;
	uint64_t id;	       /* see proxy/server_link.h */
	int64_t scope;	       /* see mcp/process/scope.h */
	struct list calls;     /* the traces of the write calls that it is working on */
	int64_t busy_until_ms; /* monotonic; it may still work on a call that it did not answer */
	bool has_websocket;
	bool (*only_reads)(struct traced_server *server); /* it runs tool calls, and all read */
};

enum call_obstacle { CALL_UNOBSTRUCTED, CALL_WRITE_UNKNOWN, CALL_WRITE_HELD };

/* One attempt of a call. */
struct call_trace {
	struct list link; /* in server->calls or traces->kept */
	unsigned holders;
	struct operation_id id;
	char id_text[OPERATION_ID_TEXT + 1];
	struct task_run task;
	bool is_retry;
	int64_t confirmed_ms; /* see request_input */
	struct buf made;      /* IDs of the operations that its task has claimed */
	struct call_routes routes;
	uint64_t server;
	int64_t scope, rules; /* of that server */

	bool is_unproven;  /* it did, or may have done, something that a retry could repeat */
	bool has_effect;   /* a write of its task took effect, or may have */
	int64_t until_ms;  /* monotonic; the store may purge its writes after that */
	unsigned count;	   /* of its writes */
	struct list open;  /* those without a result */
	bool is_last_lost; /* the server did not get the last one's result, or it did not execute */
	int last_status;   /* that the server got for it; or 0 */

	struct operation_id shown[CALL_WRITES_MAX];
	size_t shown_count;
	enum call_obstacle obstacle; /* of the last write */
	struct operation_id obstacle_id;
};

/* Part of an intercepted write. */
struct traced_write {
	struct list link;	  /* in trace->open */
	struct call_trace *trace; /* NULL: it belongs to no call, or has its result */
	struct request *request;
	unsigned number;
};

/* The call */

/* Held once. `retried` is the previous attempt, or NULL. NULL without memory. */
struct call_trace *call_trace_new(const struct operation_id *id, struct str account,
				  const struct call_trace *retried);

/* `trace` may be NULL. */
void call_trace_drop(struct call_trace *trace);

/* The server gets the call, or one round of it. list_remove(&trace->link) ends that. */
void call_trace_enter(struct call_trace *trace, struct traced_server *server, int64_t now_ms);

/* The operations of its writes, as the store takes them; or empty. */
struct str call_trace_writes(struct call_trace *trace, struct arena *mem);

/* The call has ended in an error, and is no longer with its server. */
void call_traces_keep(struct call_traces *traces, struct call_trace *trace);

/* The trace of this call; or NULL. */
struct call_trace *call_traces_find(struct call_traces *traces, const struct operation_id *id);

bool call_trace_allows_retry(const struct call_trace *trace, int64_t now_ms);

/* Is a write running whose response has yet to show whether it is a creation? */
bool call_trace_is_undecided(const struct call_trace *trace);

/* The server with this ID has sent something that the gateway could not protect. */
void call_traces_doubt(struct call_traces *traces, uint64_t id);

/* An intercepted request. Unless a wrapped server sent it, only a DELETE matters. */

/* Is it a POST of a tool that reads? It may be an earlier call's, so traced_pass() applies. */
bool traced_pass_as_read(const struct exchange *exchange);

/* Before its first claim: gives it the call's task, and reports a changed path to the flow. */
void traced_write_begin(struct traced_write *write, struct request *request);

/* It has claimed or made its operation. */
void traced_write_claim(struct traced_write *write);

/* Its result is about to be sent. */
void traced_write_end(struct traced_write *write);

/* It passes through, and is a write or opens a WebSocket. */
void traced_pass(const struct exchange *exchange);

#endif
