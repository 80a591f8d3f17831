/* The host, its server and the forge (see server.h). */
#include "server.h"

#include "attach/control.h"
#include "base/env.h"

#include <stdio.h>

#define FILE_TEXT                                                                                  \
	"version: 2\nundeclared: record\nlog: {level: warning}\nmcp_servers: {git: {}}\n"          \
	"upstreams: {default: {url: 'http://" SECOND_HOST "'}}\n"

enum { DEADLINE_S = 590, FORBIDDEN_SEARCH = 2 };

static const char repeated[] = "53. A server's write is repeated only after its model was told";
static const char undecided[] = "54. A write that a probe can decide is never left to the model";
static const char stuck[] = "55. A repeated call finishes, and is never sent to an operator";

static const struct endpoint routes[] = {{"comment", "POST", .has_marker = true},
					 {"command", "POST"}};

static struct {
	struct client *host;
	struct socket *pipe, *request; /* the server's */
	struct str call_id, comments;
	int server_tries;
	int writes;  /* that the forge has made or will make */
	int excuses; /* refusals that the model has read, and crashes that may have hidden one */
	int64_t last_crash;
	bool was_forbidden;
	bool has_success; /* the server has had one */
	bool has_refusal; /* it has had possible-repeat during the open call */
} state;

static void call(void *unused);

const struct endpoint *server_route_named(struct str name)
{
	for (int i = 0; i < COUNT_OF(routes); i++) {
		if (str_equal(name, str_from(routes[i].name)))
			return &routes[i];
	}
	return NULL;
}

bool script_is_server(const struct script *script)
{
	return script->lines[1].route == &routes[0] || script->lines[1].route == &routes[1];
}

void server_generate(uint64_t seed, struct script *out)
{
	struct str outline = STR("client mcp tools=0|1; step comment|command");

	for (int left = 1 + random_below(&seed, 3); left > 0; left--)
		outline = text_of("%s; attempt latency=0|300|15000 resends=0|0|2 backoff=0|0|5000 "
				  "lose_request|lose_response|fail_before|fail_after|"
				  "fail_early=40000 bad_search=0|0|0|1|2 crash=0|0|0|0|40|4000 "
				  "slow_commit=0|0|400 timeout=0|0|0|200",
				  outline.at);
	script_from_outline(outline.at, &seed, out);
}

static int option(enum option which)
{
	return state.host->attempt->option[which];
}

/* The forge */

struct arrival {
	struct socket *socket;
	struct str text; /* as JSON */
	const int *option;
};

static void commit(void *argument)
{
	const struct arrival *arrival = argument;
	char at[25];

	time_format(env_wall_ms(&env_machine), at);
	trace("forge", "EXECUTES a write");
	state.comments = text_of("%s%s{\"id\":%d,\"body\":%s,\"created_at\":\"%s\"}",
				 state.comments.at, state.comments.len ? "," : "",
				 (int)state.comments.len + 1, arrival->text.at, at);
}

static void respond(void *argument)
{
	struct arrival *arrival = argument;
	const int *fault = arrival->option;

	if (fault[FAIL_EARLY])
		event_after((int64_t)fault[FAIL_EARLY] * MS, commit, arrival);
	else if (!fault[LOSE_REQUEST] && !fault[FAIL_BEFORE])
		commit(arrival);
	if (fault[LOSE_REQUEST] || fault[LOSE_RESPONSE])
		socket_close(arrival->socket);
	else if (fault[FAIL_BEFORE] || fault[FAIL_AFTER] || fault[FAIL_EARLY])
		upstream_send(arrival->socket, 504, "", "{}");
	else
		upstream_send(arrival->socket, 201, "", "{\"id\":0}");
}

static void count_crash(void)
{
	state.excuses += world.crashed > state.last_crash;
	state.last_crash = world.crashed;
}

static void receive_write(struct socket *socket, struct str request)
{
	struct arrival *arrival = scratch(sizeof(*arrival));
	struct str text = SPAN_AT(http_body(request), "body");

	*arrival = (struct arrival){socket, text_of("%.*s", STR_ARG(text)),
				    state.host->attempt->option};
	count_crash();
	if (state.writes > state.excuses)
		violate(repeated, STR("the forge gets the write again"));
	if (state.has_success && !world.crashed)
		violate(repeated, STR("a write that is known to have succeeded is repeated"));
	if (state.writes)
		count("server: a write is repeated");
	state.writes += !option(LOSE_REQUEST) && !option(FAIL_BEFORE);
	event_after((int64_t)option(LATENCY) * MS, respond, arrival);
}

static void serve_forge(void *argument)
{
	struct socket *socket = argument;
	struct str request = http_take(socket);

	if (str_starts_with(request, STR("POST "))) {
		receive_write(socket, request);
	} else if (request.len && option(BAD_SEARCH) == FORBIDDEN_SEARCH) {
		state.was_forbidden = true;
		upstream_send(socket, 403, "", "{}");
	} else if (request.len && option(BAD_SEARCH)) {
		upstream_send(socket, 503, "", "{}");
	} else if (request.len) {
		upstream_send(socket, 200, "", text_of("[%s]", state.comments.at).at);
	}
}

static bool accept_at_forge(struct socket *socket)
{
	socket->on_ready = serve_forge;
	return true;
}

/* The server */

static void on_response(void *argument);

static void post(void)
{
	const char *body = state.host->step->route->has_marker ? "{\"body\":\"Looks good.\"}"
							       : "{\"body\":\"/approve\"}";

	socket_close(state.request);
	state.request = socket_pair(on_response, NULL);
	run_hand_over(state.host, UPSTREAM_HOST, state.request->peer);
	socket_write(state.request,
		     text_of("POST /api/v1/repos/o/r/issues/1/comments HTTP/1.1\r\n"
			     "Host: " UPSTREAM_HOST "\r\nContent-Type: application/json\r\n"
			     "Content-Length: %zu\r\n\r\n%s",
			     strlen(body), body));
}

static void reply(const char *result)
{
	socket_write(state.pipe,
		     jsonrpc(text_of("\"id\":%s,\"result\":%s", state.call_id.at, result).at));
}

/* It reports only the status, and so leaves the rest to the gateway. */
static void on_response(void *argument)
{
	struct socket *socket = argument;
	struct str response = http_take(socket);
	int status = http_status(response);

	if (socket != state.request || (!response.len && !socket->has_eof))
		return;
	trace("server", "gets %d", status);
	socket_close(socket);
	state.request = NULL;
	state.has_success |= status == 201;
	if (str_contains(response, STR("possible-repeat")) && state.host->step->route->has_marker &&
	    !state.was_forbidden)
		violate(undecided, STR("a marked write is refused as a possible repeat"));
	if (state.pipe->has_eof || !state.call_id.len)
		return;
	state.has_refusal |= str_contains(response, STR("possible-repeat"));
	if (status != 201 && gateway_is_ready() && state.server_tries++ < option(RESENDS))
		post();
	else
		reply(text_of("{\"isError\":%s,\"content\":[{\"type\":\"text\",\"text\":\"%d\"}]}",
			      status == 201 ? "false" : "true", status)
			      .at);
}

static void serve_pipe(void *argument)
{
	for (struct str line; argument == state.pipe && (line = line_take(state.pipe)).len;) {
		if (str_contains(line, STR("notifications/cancelled")))
			state.call_id = STR(""); /* its request goes on, but it does not reply */
		if (!SPAN_AT(line, "id").len || state.pipe->has_eof)
			continue;
		state.call_id = text_of("%.*s", STR_ARG(SPAN_AT(line, "id")));
		state.server_tries = 0;
		if (str_contains(line, STR("tools/call")))
			post();
		else
			reply("{\"protocolVersion\":\"2025-06-18\",\"tools\":[]}");
	}
}

/* The host */

static void miss_deadline(void *unused)
{
	violate(stuck, STR("the job has not finished"));
}

static void press_stop(void *unused)
{
	struct client *host = state.host;

	count("server: the user stops a call");
	host->is_waiting = false;
	state.excuses += state.has_refusal; /* the refusal and the cancellation have crossed */
	socket_write(host->connection,
		     jsonrpc(text_of("\"method\":\"notifications/cancelled\","
				     "\"params\":{\"requestId\":%d,\"reason\":\"user\"}",
				     host->call_id)
				     .at));
	event_after((int64_t)option(BACKOFF) * MS + 100 * MS, call, NULL);
}

static void read_result(struct str line)
{
	static const char *const notes[] = {"possible-repeat", "outcome-unknown", "An equal item",
					    "A write of this call was not sent"};
	struct str content = SPAN_AT(line, "result", "content");

	for (int i = 0; i < COUNT_OF(notes); i++) {
		if (str_contains(content, str_from(notes[i])))
			count(text_of("server: the model reads %s", notes[i]).at);
	}
	state.excuses += str_contains(content, STR("possible-repeat"));
	if (str_contains(content, STR("operator")))
		violate(stuck, STR("the model is sent to an operator"));
	if (str_contains(content, STR("An equal item")) && !state.comments.len)
		violate(undecided, STR("the refusal quotes an item that does not exist"));
}

static void on_result(void *argument)
{
	struct client *host = state.host;
	struct str line = line_take(argument);

	while (line.len && number_after(line, "\"id\":") != host->call_id)
		line = line_take(argument);
	if (argument != host->connection || !host->is_waiting ||
	    (!line.len && !host->connection->has_eof))
		return;
	host->is_waiting = false;
	event_cancel(press_stop, NULL);
	read_result(line);
	if (str_equal(SPAN_AT(line, "result", "isError"), STR("false"))) {
		trace(host->name, "gets a result");
		if (!state.comments.len)
			violate(repeated, STR("a success has no effect"));
		event_cancel(miss_deadline, NULL);
		world.pending--;
		return;
	}
	event_after((int64_t)option(BACKOFF) * MS + 100 * MS, call, NULL);
}

static void wrap_server(struct client *host)
{
	struct attach_hello hello = {.purpose = ATTACH_WRAP, .name = "git", .is_installed = true};
	int pipes[ATTACH_PIPES];

	client_disconnect(host);
	run_attach(host);
	snprintf(hello.own_run, sizeof(hello.own_run), "%s", run_id(host).at);
	host->connection = socket_pair(on_result, host);
	state.pipe = socket_pair(serve_pipe, NULL);
	host->connection->peer->is_pipe = state.pipe->peer->is_pipe = true;
	for (int i = 0; i < ATTACH_PIPES; i++)
		pipes[i] = socket_give_to_gateway(i < MCP_FROM_SERVER ? host->connection->peer
								      : state.pipe->peer);
	gateway_attach(&hello, pipes, ATTACH_PIPES);
	socket_write(host->connection, jsonrpc(INITIALIZE));
	socket_write(host->connection, jsonrpc(INITIALIZED));
}

static void call(void *unused)
{
	struct client *host = state.host;

	if (!gateway_is_ready()) {
		event_after(10 * MS, call, NULL);
		return;
	}
	host->attempt += host->attempt->level != LEVEL_END;
	if (!host->connection || host->connection->has_eof)
		wrap_server(host);
	trace(host->name, "calls the tool");
	host->is_waiting = true;
	socket_write(host->connection,
		     jsonrpc(text_of("\"id\":%d,\"method\":\"tools/call\",\"params\":"
				     "{\"name\":\"comment\",\"arguments\":{}}",
				     ++host->call_id)
				     .at));
	state.has_refusal = false;
	if (option(TIMEOUT))
		event_after((int64_t)option(TIMEOUT) * MS, press_stop, NULL);
	history_inject_at_gateway(host->attempt->option);
}

void server_start(void)
{
	const struct line *lines = world.script->lines;
	const struct gateway_setup setup = {lines->option[TOOLS] ? FILE_TEXT
						    "actions: {comment: {tool: git/comment, "
						    "unique: {per: content, hold: 0s}}}\n"
								 : FILE_TEXT,
					    accept_at_forge};

	memset(&state, 0, sizeof(state));
	state.comments = STR("");
	state.host = client_add(lines);
	state.host->step = state.host->attempt = lines + 1;
	gateway_set_up(&setup);
	gateway_start();
	world.pending++;
	event_after((int64_t)DEADLINE_S * SECOND, miss_deadline, NULL);
	event_after(MS, call, NULL);
}
