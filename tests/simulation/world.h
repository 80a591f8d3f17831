/*
 * Everything around the gateway: clients, the upstream, the operator and the properties.
 *
 * They exchange only HTTP and JSON-RPC messages with it, and know nothing of its state.
 */
#ifndef SIMULATION_WORLD_H
#define SIMULATION_WORLD_H

#include "script.h"
#include "version_1/exceptions.h"

#include "mcp/protocol/span.h"

#define UPSTREAM_HOST "upstream.invalid"
#define SECOND_HOST   "second.invalid"
#define REMOTE_PATH   "agents"

enum { EFFECTS_MAX = 256, EXCUSES_MAX = 16, COUNTERS_MAX = 192, SIDE_SOCKETS_MAX = 8 };
enum { REPEAT_WINDOW_MS = 600000, UPSTREAM_TIMEOUT_MS = 1000 }; /* as configured in routes.c */
enum { DOWNTIME_MS = 30 };					/* after a crash */

struct client;

enum route_kind { READ, IDEMPOTENT, REPEATABLE, GUARDED, ONCE };

struct endpoint {
	const char *name; /* also its path, or the tool's name */
	enum route_kind kind;
	const char *method; /* NULL: it is an MCP tool */
	bool has_timestamp; /* in the body, which therefore changes between attempts */
	bool deduplicates;  /* the upstream honours Idempotency-Key */
	bool has_probe, has_marker;
	bool has_pattern; /* an option of `run` gives it its kind */
	bool is_named;	  /* under --only, by its item */
	int status;	  /* of a success; 0: the usual one */
	/* Of routes that differ in only one of these or the method; or NULL. */
	const char *target, *header, *host;
};

/* The equal steps of one client, and all that was seen of them. Times are 0 until then. */
struct write {
	struct client *client;
	const struct endpoint *route;
	int item;
	const char *name;
	int account;
	int intended; /* effects that the client has asked for so far */
	int effects, attempts;
	int rejected;		   /* requests that a fault of the upstream kept from executing */
	bool has_key;		   /* in some step, which makes even a read a write */
	const struct line *faults; /* for the next request that reaches the upstream; or NULL */
	int uploads, at_upstream;  /* requests in progress */
	int64_t arrived, answered; /* the latest request at the upstream */
	int64_t left;		   /* the latest attempt that its client abandoned */
	int64_t confirmed;	   /* its client's latest confirmation */
	int64_t last_active;	   /* at the client or the upstream */
	struct effect *last_effect;

	/* properties.c */
	int excused, resent;		 /* duplicates that a limit allows */
	enum limit task_gap;		 /* that keeps its task from replaying an effect */
	enum limit excuses[EXCUSES_MAX]; /* each allows one duplicate */
	int excuse_count;
	bool has_lost_outcome, has_discarded;
	int64_t left_confirmation;     /* when the latest abandoned one was sent */
	bool has_permit;	       /* `op repeat` has named one of its operations */
	const struct line *first_step; /* these three: of its first attempt in the latest run */
	int64_t first_sent;
	int first_token;
	bool had_two_tokens; /* that run, or an earlier one, made it again with another token */
	int64_t overlapped;  /* when it last ran beside an equal write; or 0 */
	int64_t token_changed, permit_shared; /* the latest such incident; or 0 */
	int64_t closed_at_once[EXCUSES_MAX];  /* when each such request was sent */
	int closed_count;
	const struct write *permit_for; /* what that permit was meant for */
	bool has_spare_permit;		/* which that write may not have needed */

	/* named.c */
	int64_t began;
};

/* One execution at the upstream. */
struct effect {
	int id;
	struct write *write;
	struct str key;	     /* the upstream idempotency key; or empty */
	int64_t requested;   /* when its client sent the request */
	int key_number;	     /* of the client's idempotency key; or 0 */
	int64_t arrived;     /* at the upstream */
	int64_t overwritten; /* an idempotent write's, by another value */
	const struct client *overwritten_by;
	bool was_misattributed;	      /* an operator gave it to an operation with a later key */
	bool was_overlapped;	      /* that value was requested before this one arrived */
	const struct line *result_of; /* the step that the client finished with it; or NULL */
	int token;		      /* of its request */
	int run, ordinal;	      /* of the client and the step, at that time */
	int64_t delivered;	      /* as a success, and not only quoted or looked up; or 0 */
	int64_t cancelled;	      /* or reset, after its result was sent; or 0 */
	bool has_lost_receipt;	      /* a crash came before its last delivery was recorded */
	const char *fields;	      /* that a scan needs, each after a comma */
	int label;		      /* of its request */
	int64_t deleted;	      /* or 0 */
	bool is_of_earlier_task;
};

/* A response, in terms that HTTP and MCP share. */
struct reply {
	struct str text;
	const char *status; /* for the history */
	bool is_success;
	struct effect *effect; /* that it returns or quotes; or NULL */
	/* The gateway's additions; or empty. */
	struct str outcome, problem, advice, operation, state;
	int after_s;
};

struct client_kind {
	const char *name;
	bool calls_tools, has_tasks, is_intercepted;
};

struct client {
	const struct client_kind *kind;
	const struct line *line;
	const char *name;
	int index, account, token, run;
	struct client *process; /* that is attached: itself, or the first thread of its job */
	bool has_task, is_in_step, repeats_own_key;

	const struct line *step; /* NULL: it has finished */
	struct write *write;
	int64_t run_began, step_began, sent;
	bool found_write_running; /* at the upstream, when its step began */
	int label;		  /* that the gateway records as the request's step */
	struct effect *deleting;  /* or NULL */
	int tries;		  /* of this step, in this run */
	const struct line *attempt;
	bool is_waiting, is_querying;
	struct str head;      /* of the latest HTTP request */
	struct reply reply;   /* the latest */
	struct str permitted; /* the operations that the operator let this step repeat */

	struct socket *connection, *control;   /* or NULL */
	int run_file;			       /* see run.c; or 0 */
	struct false_success *false_successes; /* see report.c */
	int call_id;			       /* of the latest JSON-RPC request */

	/* remote_client.c */
	struct str call, session; /* the call waits for the handshake */
	int handshake_step;
	int64_t connected;
	struct socket *side_sockets[SIDE_SOCKETS_MAX]; /* cancellations and their calls */
	int side_count;
};

/* What a step keeps when its task restarts. */
struct step_state {
	struct write *write; /* NULL before it begins */
	int ordinal;	     /* write->intended when it began */
	int attempts, key_version;
};

struct counters {
	struct counter {
		char name[128];
		uint64_t value;
	} list[COUNTERS_MAX];
};

extern struct world {
	const struct script *script;
	bool is_job, names_writes, has_gateway, is_gateway_down;
	bool is_in_earlier_task; /* see AFTER_OTHER_TASK; it meets no faults */
	bool has_lost_receipts;	 /* in the last crash */
	struct client clients[CLIENTS_MAX];
	struct step_state steps[LINES_MAX];
	struct write writes[LINES_MAX];
	struct effect effects[EFFECTS_MAX];
	struct str deletions; /* the labels of the executed DELETE requests, each in quotes */
	int client_count, write_count, effect_count;
	struct write *unreachable_for; /* the upstream refuses the next connection; or NULL */

	bool fails_handshake; /* the remote server, once */
	int64_t clock_offset_ms, clock_advanced, clock_set_back, crashed;
	int pending;	       /* clients, restarts and messages that the history waits for */
	const char *violation; /* the first; or NULL */
	bool has_met[LIMIT_COUNT];
	struct sent_request *unnamed; /* see unnamed.c */
	struct counters *counters;
} world;

static inline int step_number(const struct line *step)
{
	return (int)(step - world.script->lines);
}

/* history.c */

/* Returns the property that was violated, or NULL. `counters` may be NULL. */
const char *history_run(const struct script *script, uint64_t seed, enum verbosity verbosity,
			struct counters *counters);
/* Removes every line and option that the violation does not need. Returns a seed that shows it. */
uint64_t history_shrink(struct script *script, uint64_t seed);
/* Runs the script once. Only version 1 also runs it without the gateway. */
void history_play(const struct script *script, uint64_t seed, bool has_gateway,
		  struct counters *counters);
void violate(const char *property, struct str detail);
void history_inject_at_gateway(const int *option);
void history_step_clock(int step_ms);
void count(const char *name);
void counters_add(struct counters *counters, const char *name, uint64_t value);

/* messages.c. Whatever is missing or incomplete is empty, or 0. */

struct str http_take(struct socket *socket);
struct str http_header(struct str message, const char *name);
struct str http_body(struct str message);
int http_status(struct str response);
struct str line_take(struct socket *socket);
struct str unquoted(struct str value);
int number_after(struct str text, const char *prefix);
void upstream_send(struct socket *socket, int status, const char *headers, const char *body);
struct str jsonrpc(const char *members);
struct str tool_cancellation(const struct client *client);
/* Sends a POST to the admin API or, without a body, a GET. `path` is below /api. */
struct socket *admin_request(const char *api_key, struct str path, struct str body,
			     event_fn *on_ready, void *owner);

#define INITIALIZE                                                                                 \
	"\"id\":0,\"method\":\"initialize\",\"params\":{\"capabilities\":{},"                      \
	"\"protocolVersion\":\"2025-06-18\",\"clientInfo\":{\"name\":\"host\"}}"
#define INITIALIZED "\"method\":\"notifications/initialized\""
#define MODERN_META                                                                                \
	"\"io.modelcontextprotocol/protocolVersion\":\"2026-07-28\","                              \
	"\"io.modelcontextprotocol/clientCapabilities\":{}"

/* clients.c */

extern const struct client_kind http_client, run_client, mcp_client, remote_client;
struct client *client_add(const struct line *line);
void client_disconnect(struct client *client);
struct str key_numbered(int number);

/* run.c */

struct str run_id(const struct client *client);
void run_hand_over(struct client *client, const char *host, struct socket *socket);
/* Unless it is attached. */
/* empty, except for a WORKER */
void run_attach(struct client *client);
const char *run_task_headers(const struct client *client);
void run_end(struct client *client);

#endif
