/*
 * Everything around the gateway: clients, the upstream, the operator and the properties.
 *
 * They exchange only HTTP and JSON-RPC messages with it, and know nothing of its state.
 */
#ifndef SIMULATION_WORLD_H
#define SIMULATION_WORLD_H

#include "script.h"
#include "version_1/state.h"

#include "mcp/protocol/span.h"

#define UPSTREAM_HOST "upstream.invalid"
#define SECOND_HOST   "second.invalid"
#define REMOTE_PATH   "agents"

enum { COUNTERS_MAX = 192 };
enum { DOWNTIME_MS = 30 }; /* after a crash */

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

struct client_kind {
	const char *name;
	bool calls_tools, has_tasks, is_intercepted;
};

struct client {
	const struct client_kind *kind;
	const struct line *line;
	const char *name;
	int index, account, token, run;

	const struct line *step; /* NULL: it has finished */
	int tries;		 /* of this step, in this run */
	const struct line *attempt;
	bool is_waiting;

	struct socket *connection, *control; /* or NULL */
	int run_file;			     /* see run.c; or 0 */
	int call_id;			     /* of the latest JSON-RPC request */

	/* Only version_1/ uses the rest. */
	struct client *process; /* that is attached: itself, or the first thread of its job */
	bool has_task, is_in_step, repeats_own_key;
	struct write *write;
	int64_t run_began, step_began, sent;
	bool found_write_running; /* at the upstream, when its step began */
	int label;		  /* that the gateway records as the request's step */
	struct effect *deleting;  /* or NULL */
	bool is_querying;
	struct str head;      /* of the latest HTTP request */
	struct reply reply;   /* the latest */
	struct str permitted; /* the operations that the operator let this step repeat */
	struct false_success *false_successes; /* see report.c */

	/* remote_client.c */
	struct str call, session; /* the call waits for the handshake */
	int handshake_step;
	int64_t connected;
	struct socket *side_sockets[SIDE_SOCKETS_MAX]; /* cancellations and their calls */
	int side_count;
};

struct counters {
	struct counter {
		char name[128];
		uint64_t value;
	} list[COUNTERS_MAX];
};

extern struct world {
	const struct script *script;
	bool has_gateway, is_gateway_down;
	struct client clients[CLIENTS_MAX];
	int client_count;
	int64_t clock_offset_ms, clock_advanced, clock_set_back, crashed;
	int pending;	       /* clients, restarts and messages that the history waits for */
	const char *violation; /* the first; or NULL */
	struct counters *counters;

	/* Only version_1/ uses the rest. */
	bool is_job, names_writes;
	bool is_in_earlier_task; /* see AFTER_OTHER_TASK; it meets no faults */
	bool has_lost_receipts;	 /* in the last crash */
	struct step_state steps[LINES_MAX];
	struct write writes[LINES_MAX];
	struct effect effects[EFFECTS_MAX];
	struct str deletions; /* the labels of the executed DELETE requests, each in quotes */
	int write_count, effect_count;
	struct write *unreachable_for; /* the upstream refuses the next connection; or NULL */
	bool fails_handshake;	       /* the remote server, once */
	bool has_met[LIMIT_COUNT];
	struct sent_request *unnamed; /* see unnamed.c */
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
void run_attach(struct client *client);
void run_end(struct client *client);

#endif
