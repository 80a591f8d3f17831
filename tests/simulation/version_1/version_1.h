/* The clients, upstream, operator and properties of the histories under version 1's settings. */
#ifndef SIMULATION_VERSION_1_H
#define SIMULATION_VERSION_1_H

#include "world.h"

/* How a kind of client sends its messages. */
struct client_driver {
	/* Sends the current attempt. client_receive() or client_lose() follows. */
	void (*send)(struct client *client);
	void (*send_call)(struct client *client, struct str message); /* for tool_calls.c */
	/* Stops waiting for it. */
	void (*leave)(struct client *client);
	/* Optional. They follow the advice of client->reply, and otherwise the operator does. */
	void (*query)(struct client *client);
	bool (*confirm)(struct client *client);
};

/* history.c */

/* As history_run(). */
const char *version_1_run(const struct script *script, uint64_t seed, enum verbosity verbosity,
			  struct counters *counters);
void version_1_start(void);
/* Sets up the faults of the attempt that the client is about to send. */
void history_inject(struct client *client);
/* These do nothing in other histories. */
void version_1_note_crash(void);
void version_1_note_clock_step(void);
void version_1_check_end(void);
void version_1_end_client(struct client *client);

/* script.c */

void version_1_generate(uint64_t seed, struct script *out);
/* The generator that this command-line option selects; or NULL. */
generate_fn *version_1_generator(const char *option);
/* Exits if the line is invalid. */
void version_1_check_line(const char *path, const struct script *script, const struct line *line);
/* Whether the properties apply to this smaller form of the current script. */
bool version_1_supports(const struct script *script);

/* routes.c */

enum { CLIENT_ROUTES = 12 }; /* the others are for jobs */
extern const struct endpoint routes[];
extern const int route_count;
extern const char gateway_configuration[];
const struct endpoint *route_named(struct str name);
const struct endpoint *route_of_request(struct str request);
const char *route_target(const struct endpoint *route);
const char *route_host(const struct endpoint *route);
int route_status(const struct endpoint *route);
/* docs/version-1/tasks.md, "What a task remembers". A restarted task asks for the others anew. */
bool route_is_creation(const struct endpoint *route);

/* upstream.c */

/* A request in progress at the upstream. */
struct work {
	struct socket *socket;
	struct write *write;
	const int *fault;
	struct str request, key, call_id;
	struct effect *effect;
	void (*respond)(const struct work *work, bool is_error);
};

bool upstream_is_idle(void);
bool upstream_accept(struct socket *socket);
struct work *upstream_begin(struct socket *socket, int account, struct str route,
			    struct str request);
/* The status with which a fault refuses to execute the request; or 0. */
int upstream_refusal(const struct work *work);
/* Advances `text` past the next effect that it mentions. NULL: there is none. */
struct effect *effect_next_in(struct str *text);

/* tool_server.c */

void tools_serve_pipe(struct socket *socket, struct client *host);
void tools_serve_post(struct socket *socket, struct str request);

/* client.c */

void reply_read_advice(struct str object, struct reply *reply);
const struct client_driver *driver_of(const struct client *client);
void client_start(const struct line *line);
bool client_can_use(const struct client_kind *kind, const struct endpoint *route);
/* Tells the upstream which attempt it has got. The gateway does not compare request IDs. */
const char *client_request_id(const struct client *client);
/* A random UUID; empty if the step has no key. */
struct str client_key(const struct client *client);
void client_send(void *argument);
void client_receive(struct client *client, const struct reply *reply);
void client_lose(struct client *client);
void client_leave(void *argument);
void client_retry(struct client *client, int64_t delay);
void client_finish_step(struct client *client, struct effect *effect);
void client_skip_step(struct client *client);
/* Whether the effect can be the result of the current step, and is not that of an earlier one. */
bool client_lacks(const struct client *client, const struct effect *effect);
void client_kill(struct client *client);
void client_change_token(struct client *client);

/* tool_calls.c */

void tool_call(struct client *client);
bool tool_confirm(struct client *client);
void tool_read_reply(struct str line, struct reply *out);
/* The result has crossed the call's cancellation. */
void tool_ignore_result(const struct client *client, struct effect *effect);

/* http_client.c, mcp_client.c, remote_client.c and tasks.c */

extern const struct client_driver http_driver, run_driver, mcp_driver, remote_driver;
struct socket *http_connect(struct client *client, event_fn *on_ready);
struct str http_head(const struct client *client, const char *method, const char *path,
		     const char *headers);
void http_send_body(struct client *client, struct str body);
bool is_modern(const struct client *client);
bool is_in_handshake(const struct client *client);
/* Connects with a credential, which shows the gateway that it is not a renewed token. */
void remote_introduce(struct client *client, int account);
void remote_end(struct client *client);
struct str run_task_id(const struct client *client);
/* Empty, except for a WORKER. */
const char *run_task_headers(const struct client *client);
void run_describe_task(const struct client *client, struct attach_hello *hello);
/* Adds a run's task and options. */
void version_1_describe_run(const struct client *client, struct attach_hello *hello);

/* report.c */

/* The current step got a success without its effect, so its run's report must name the write. */
void report_expect(const struct client *client, enum limit cause);
/* When the run ends. */
void report_check(struct client *process);

/* named.c */

void named_generate(uint64_t seed, struct script *out);
/* Adds the patterns of --only. */
void named_describe(struct attach_hello *hello);
/* The members of the current attempt's body or arguments. */
struct str named_fields(const struct client *client);

void named_check_effect(const struct effect *effect);
void named_receive(struct client *client, const struct reply *reply);

/* unnamed.c. The first three ignore all but the unnamed writes under --only. */

void unnamed_note_request(const struct client *client, struct str body);
void unnamed_check_arrival(const struct work *work);
void unnamed_check_end(void);
void unnamed_check_reply(const struct client *client, const struct reply *reply);
void unnamed_note_crash(void);
void unnamed_note_kill(const struct client *client);
void unnamed_note_refusal(void);

/* operator.c */

/* The same with the admin token, below /api/operations. */
struct socket *operator_request(struct str path, struct str body, event_fn *on_ready, void *owner);
/* Looks into client->reply. Ends with client_retry() or client_finish_step(). */
void operator_call(struct client *client);
void operator_dismiss(struct client *client);

/* properties.c */

/* What happened to a write, as far as a documented limit depends on it. */
enum incident {
	RESULT_DISCARDED,
	CLIENT_LEFT,
	REQUEST_UNREAD, /* when its client left, so the retry can overtake it */

	OUTCOME_LOST,
	ERROR_AFTER_EFFECT,
	RESOLVED,      /* as executed, by the operator */
	PERMIT_SHARED, /* the operator allowed a repeat of another client's equal write */

	TOKEN_CHANGED,
	WINDOW_PASSED,
	GATEWAY_FAILED
};
void note_incident(struct write *write, enum incident incident);
void note_lost_receipts(int64_t since);
void note_arrival(struct write *write);
void note_attempt(const struct client *client);
void check_effect(const struct effect *effect);
void check_session(const struct work *work);
bool is_refused_as_repeat(const struct client *client, const struct reply *reply);
void check_reply(const struct client *client, const struct reply *reply);
/* The client takes one effect for two. If an earlier run made it, the report must say so. */
void excuse_second_delivery(const struct client *client, const struct effect *effect,
			    enum limit limit);
/* False: the effect does not finish the step. */
bool check_success(const struct client *client, struct effect *effect);
void check_against_direct(const struct write *write, const struct write *direct);
void report_stuck(const struct client *client);

#endif
