/* The host and its server (see server.h). */
#include "server.h"
#include "forge.h"

#include "attach/control.h"
#include "base/env.h"

#include <stdio.h>

enum { SERVER_CRASHES = 2, LATE_COMMIT_S = 60, HOST_TIMEOUT_MS = 12000 };

static const char repeated[] = "53. Each repeat of a server's write needs a refusal of its own";
static const char undecided[] = "54. A write that a probe can decide is never left to the model";
static const char refused_twice[] = "60. One refusal counts for a call and for its write";
static const char stuck[] = "55. A repeated call finishes, and is never sent to an operator";
static const char stopped[] = "70. A Stop reaches the server, and its host's timeout does not";

static const struct endpoint routes[] = {{"comment", "POST", .has_marker = true},
					 {"review", "POST", .has_marker = true},
					 {"command", "POST"},
					 {"email", "POST", .deduplicates = true},
					 {"keyed_email", "POST", .deduplicates = true}};

static struct {
	struct client *host;
	struct socket *pipe, *request; /* the server's */
	struct str call_id;
	int server_tries, status;
	int wanted_writes; /* once the host calls again on purpose; or 0 */
	bool may_repeat;   /* the model has read a refusal, which no write has used up */
	bool has_repeated; /* with that: it has called again since */
	int wording;	   /* of the call's arguments */
	int64_t last_crash;
	bool has_replied;	     /* the server, to the open call */
	bool has_crossed;	     /* a cancellation and a result may have */
	bool is_refused;	     /* the model has read a refusal, and has left no call since */
	bool has_success;	     /* the server has had one */
	bool has_call;		     /* the server has the host's latest call */
	bool must_stop, must_finish; /* that call, after its cancellation */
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
	const struct endpoint *route = script->lines[1].route;

	return route && route == server_route_named(str_from(route->name));
}

const char *server_profile(void)
{
	return world.script->lines[1].route->deduplicates ? "resend" : "gitea";
}

static void generate_runs(uint64_t seed, struct script *out)
{
	struct str outline = STR("client run queue=2|3; step comment pause=0|0|100|400");

	for (int left = 2 + random_below(&seed, 5); left > 0; left--)
		outline = text_of("%s; attempt latency=0|300|300|2000 backoff=0|0|400 "
				  "skip=0|skip=0|lose_request|lose_response|fail_before|fail_after|"
				  "fail_early=40000 crash=0|0|0|0|0|0|40|4000 slow_commit=0|0|400 "
				  "timeout=0|0|200|500 new_run=0|0|1",
				  outline.at);
	script_from_outline(outline.at, &seed, out);
}

void server_generate(uint64_t seed, struct script *out)
{
	int host_timeout_ms = seed % 4 == 1 ? HOST_TIMEOUT_MS : 0;
	struct str outline = text_of("client mcp tools=0|1 ok_false=0|0|1 host_timeout=%d; step "
				     "comment|review|command|email|keyed_email",
				     host_timeout_ms);

	if (seed % 4 == 0) {
		generate_runs(seed, out);
		return;
	}
	if (host_timeout_ms && !random_below(&seed, 4))
		outline = text_of("%s; attempt latency=15000 timeout=600|%d backoff=0|5000",
				  outline.at, host_timeout_ms);
	for (int left = 1 + random_below(&seed, 3); left > 0; left--)
		outline = text_of("%s; attempt latency=0|300|15000 resends=0|0|2 backoff=0|0|5000 "
				  "skip=0|skip=0|lose_request|lose_response|fail_before|fail_after|"
				  "fail_early=40000 bad_search=0|0|0|1|2 crash=0|0|0|0|40|4000 "
				  "slow_commit=0|0|400 timeout=0|0|200|%d disconnect=0|1|2 "
				  "hesitate=0|500 cancel=0|0|0|1",
				  outline.at, host_timeout_ms ? host_timeout_ms : 600);
	script_from_outline(outline.at, &seed, out);
}

static int option(enum option which)
{
	return state.host->attempt->option[which];
}

/* A crash can lose a withdrawal, or the outcome of a tool that has an action. */
static bool crash_excuses(void)
{
	return world.crashed && (state.has_crossed || world.script->lines->option[TOOLS]);
}

static const int *check_write(struct str unused)
{
	const int *fault = state.host->attempt->option;

	state.may_repeat |= crash_excuses() && world.crashed > state.last_crash;
	state.last_crash = world.crashed;
	state.is_refused = false;
	if (forge.writes && !state.may_repeat && !state.wanted_writes)
		violate(repeated, STR("the forge gets the write again"));
	state.may_repeat &= fault[LOSE_REQUEST] || fault[FAIL_BEFORE];
	if (state.has_success && !crash_excuses() && !state.wanted_writes)
		violate(repeated, STR("a write that is known to have succeeded is repeated"));
	if (forge.writes)
		count("server: a write is repeated");
	return fault;
}

/* The server */

static void on_response(void *argument);

static void post(void)
{
	socket_close(state.request);
	state.request = forge_post(state.host, on_response);
}

static void reply(const char *result)
{
	socket_write(state.pipe,
		     jsonrpc(text_of("\"id\":%s,\"result\":%s", state.call_id.at, result).at));
}

/* It reports a failed request without `isError`. */
static bool hides_errors(void)
{
	return world.script->lines->option[OK_FALSE];
}

static void reply_with_status(void *unused)
{
	state.has_replied = true;
	state.must_stop = false;
	reply(text_of("{\"isError\":%s,\"content\":[{\"type\":\"text\",\"text\":\"%d\"}]}",
		      state.status / 100 == 2 || hides_errors() ? "false" : "true", state.status)
		      .at);
}

static void check_refusal(const struct endpoint *route)
{
	int64_t age_us = env_monotonic_us(&env_machine) - forge.first_write_us;

	if (route->deduplicates || forge_proves_absence())
		violate(undecided, STR("a recoverable write is refused as a possible repeat"));
	if (route->has_marker && age_us < (int64_t)LATE_COMMIT_S * 1000000)
		violate(undecided, STR("a marked write is left to the model within a minute"));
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
	state.has_success |= status / 100 == 2;
	if (str_contains(response, STR("possible-repeat")))
		check_refusal(state.host->step->route);
	if (state.pipe->has_eof || !state.call_id.len)
		return;
	state.status = status;
	if (status / 100 != 2 && gateway_is_ready() && state.server_tries++ < option(RESENDS))
		post();
	else
		event_after((int64_t)option(HESITATE) * MS, reply_with_status, NULL);
}

static void serve_pipe(void *argument)
{
	for (struct str line; argument == state.pipe && (line = line_take(state.pipe)).len;) {
		if (str_contains(line, STR("notifications/cancelled"))) {
			if (state.must_finish)
				violate(stopped, STR("a timeout cancels a declared write"));
			state.must_stop = false;
			state.call_id = STR(""); /* its request goes on, but it does not reply */
			event_cancel(reply_with_status, NULL);
		}
		if (!SPAN_AT(line, "id").len || state.pipe->has_eof)
			continue;
		state.call_id = text_of("%.*s", STR_ARG(SPAN_AT(line, "id")));
		state.server_tries = 0;
		state.has_call |= str_contains(line, STR("tools/call"));
		if (str_contains(line, STR("tools/call")))
			post();
		else
			reply("{\"protocolVersion\":\"2025-06-18\",\"tools\":[]}");
	}
}

static void end_server(void)
{
	event_cancel(reply_with_status, NULL);
	socket_close(state.request);
	socket_close(state.pipe);
	state.request = NULL;
}

/* The host */

static void miss_deadline(void *unused)
{
	violate(stuck, STR("the job has not finished"));
}

static int host_timeout_ms(void)
{
	return world.script->lines->option[HOST_TIMEOUT];
}

static void cancel_call(bool is_timeout)
{
	struct client *host = state.host;
	bool is_open = state.has_call && !state.has_replied && world.script->lines->option[TOOLS];

	count(is_timeout ? "server: its host times out" : "server: the user stops a call");
	state.must_stop = is_open && !is_timeout;
	state.must_finish = is_open && is_timeout;
	state.is_refused = false;
	host->is_waiting = false;
	state.has_crossed |= state.has_replied;
	socket_write(host->connection,
		     jsonrpc(text_of("\"method\":\"notifications/cancelled\","
				     "\"params\":{\"requestId\":%d%s}",
				     host->call_id, host_timeout_ms() ? "" : ",\"reason\":\"user\"")
				     .at));
	event_after((int64_t)option(BACKOFF) * MS + 100 * MS, call, NULL);
}

static void interrupt(void *unused)
{
	struct client *host = state.host;

	state.is_refused = false;
	if (!option(DISCONNECT) || host->connection->input.len) {
		cancel_call(host_timeout_ms() && option(TIMEOUT) >= host_timeout_ms());
		return;
	}
	count(option(DISCONNECT) == SERVER_CRASHES ? "server: it crashes"
						   : "server: its host goes");
	if (option(DISCONNECT) == SERVER_CRASHES) {
		end_server();
		return;
	}
	host->is_waiting = false;
	client_disconnect(host);
	event_after((int64_t)option(BACKOFF) * MS + 100 * MS, call, NULL);
}

/* Returns whether the host calls again. */
static bool wants_another(void)
{
	if (forge.writes < state.wanted_writes)
		violate(stuck, STR("a second write that the model wants is not made"));
	if (state.wanted_writes || world.crashed || world.script->lines->option[TOOLS] ||
	    state.host->attempt->level != LEVEL_END)
		return false;
	count("server: a second write is wanted");
	state.wanted_writes = forge.writes + 1;
	call(NULL);
	return true;
}

static void read_result(struct str line)
{
	static const char *const notes[] = {"possible-repeat", "outcome-unknown", "An equal item",
					    "made once, by an earlier call"};
	struct str content = SPAN_AT(line, "result", "content");
	bool is_refusal = str_contains(content, STR("possible-repeat"));

	for (int i = 0; i < COUNT_OF(notes); i++) {
		if (str_contains(content, str_from(notes[i])))
			count(text_of("server: the model reads %s", notes[i]).at);
	}
	if (state.is_refused && is_refusal && !world.crashed)
		violate(refused_twice, STR("the model is refused again"));
	/* A host may drop the result of a server that has stopped, so that one does not count. */
	state.is_refused |= is_refusal && state.pipe->holders;
	/* After that promise, the next call may not make the write on a doubt. */
	state.is_refused &=
		!str_contains(content, STR("makes the write only if it proves missing"));
	/* The call that followed the refusal was sent, so it may be repeated too. */
	state.is_refused &= !(state.has_replied && str_contains(content, STR("operation-running")));
	state.may_repeat |= is_refusal;
	state.has_repeated &= !is_refusal;
	if (str_contains(content, STR("operator")))
		violate(stuck, STR("the model is sent to an operator"));
	if (state.wording && str_contains(content, STR("Still in progress")))
		violate(stuck, STR("a stopped call holds up a different one"));
	if (str_contains(content, STR("An equal item")) && !forge.comments.len)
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
	event_cancel(interrupt, NULL);
	if (line.len && option(CANCEL) && !world.script->lines->option[TOOLS]) {
		cancel_call(false);
		return;
	}
	read_result(line);
	if (str_equal(SPAN_AT(line, "result", "isError"), STR("false")) &&
	    str_contains(line, STR("\"text\":\"20"))) {
		trace(host->name, "gets a result");
		if (!forge.comments.len)
			violate(repeated, STR("a success has no effect"));
		if (wants_another())
			return;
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

	hello.host_timeout_ms = host_timeout_ms();
	client_disconnect(host);
	end_server();
	if (world.script->lines->option[TOOLS]) { /* each session confirms for itself */
		state.may_repeat &= state.has_repeated;
		state.is_refused = false;
	}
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
	if (state.must_stop && !world.crashed)
		violate(stopped, STR("the server goes on after a Stop"));
	state.has_call = state.must_stop = state.must_finish = false;
	host->attempt += host->attempt->level != LEVEL_END;
	state.wording += option(REWORD);
	if (!host->connection || host->connection->has_eof || !state.pipe->holders)
		wrap_server(host);
	trace(host->name, "calls the tool");
	state.has_repeated = state.may_repeat;
	host->is_waiting = true;
	/* Its own wait keeps the call open until the host's timeout, as progress would. */
	socket_write(
		host->connection,
		jsonrpc(text_of("\"id\":%d,\"method\":\"tools/call\",\"params\":"
				"{\"name\":\"comment\",\"arguments\":{\"wording\":%d}%s}",
				++host->call_id, state.wording,
				host_timeout_ms() ? ",\"_meta\":{\"io.counterfoil/wait\":45}" : "")
				.at));
	state.has_replied = false;
	if (option(TIMEOUT))
		event_after((int64_t)option(TIMEOUT) * MS, interrupt, NULL);
	history_inject_at_gateway(host->attempt->option);
}

void server_start(void)
{
	const struct line *lines = world.script->lines;
	const char *tool =
		"actions: {comment: {tool: git/comment, unique: {per: content, hold: 0s}}}\n";
	/* The machine caches settings by their file, so that names the profile too. */
	const struct gateway_setup setup = {
		text_of(FILE_TEXT "%s# %s\n", lines->option[TOOLS] ? tool : "", server_profile())
			.at,
		forge_accept};

	if (lines->kind == &run_client) {
		runs_start();
		return;
	}
	memset(&state, 0, sizeof(state));
	forge = (struct forge){check_write, STR("")};
	state.host = client_add(lines);
	state.host->step = state.host->attempt = lines + 1;
	gateway_set_up(&setup);
	gateway_start();
	world.pending++;
	event_after((int64_t)DEADLINE_S * SECOND, miss_deadline, NULL);
	event_after(MS, call, NULL);
}
