/* An MCP host with a wrapped server. It starts a new server whenever its session has ended. */
#include "world.h"

#include "attach/control.h"

static void send_message(struct client *client, const char *members)
{
	socket_write(client->connection, text_of("{\"jsonrpc\":\"2.0\",%s}\n", members));
}

static void read_reply(struct str line, struct reply *out)
{
	struct str result = SPAN_AT(line, "result"), rest = line;
	struct str operation = SPAN_AT(result, "_meta", "io.counterfoil/operation");
	bool is_success = result.len && !str_equal(SPAN_AT(result, "isError"), STR("true"));

	*out = (struct reply){
		.text = line,
		.status = is_success ? "a result" : "an error",
		.is_success = is_success,
		.effect = effect_next_in(&rest),
		.outcome = unquoted(SPAN_AT(operation, "outcome")),
		.problem = unquoted(SPAN_AT(operation, "problem")),
	};
	reply_read_advice(operation, out);
}

/* It has crossed the call's cancellation. */
static void ignore_result(const struct client *client, struct effect *effect)
{
	struct write *write = effect->write;

	effect->cancelled = write->left;
	if (write->route->kind == IDEMPOTENT || (client->run && route_is_creation(write->route)))
		note_incident(write, RESULT_DISCARDED);
}

static void on_lines(void *argument)
{
	struct socket *socket = argument;
	struct client *client = socket->owner;
	struct reply reply;

	while (socket->holders && socket->input.len) {
		bool is_awaited = client->is_waiting &&
				  number_after(socket->input, "\"id\":") == client->call_id;

		if (is_awaited && client->attempt->option[DISCARD]) {
			client_leave(client);
			continue;
		}
		read_reply(line_take(socket), &reply);
		if (is_awaited)
			client_receive(client, &reply);
		else if (reply.is_success && reply.effect)
			ignore_result(client, reply.effect);
	}
	if (socket->holders && socket->has_eof)
		client_lose(client);
}

static void wrap_server(struct client *client)
{
	struct attach_hello hello = {
		.purpose = ATTACH_WRAP, .name = "tracker", .scope = 1, .directory = 1, .server = 1};
	struct socket *host = client->connection->peer, *server = socket_pair(NULL, NULL);
	int pipes[ATTACH_PIPES];

	host->is_pipe = server->is_pipe = true;
	for (int i = 0; i < ATTACH_PIPES; i++)
		pipes[i] = socket_give_to_gateway(i < MCP_FROM_SERVER ? host : server);
	upstream_serve_tools(server->peer, client);
	run_describe_task(client, &hello);
	if (client->account)
		gateway_create_key(client->name, hello.key);
	gateway_attach(&hello, pipes, ATTACH_PIPES);
}

static void open_session(struct client *client)
{
	client->connection = socket_pair(on_lines, client);
	if (world.has_gateway)
		wrap_server(client);
	else
		upstream_serve_tools(client->connection->peer, client);
	send_message(client,
		     "\"id\":0,\"method\":\"initialize\",\"params\":{\"capabilities\":{},"
		     "\"protocolVersion\":\"2025-06-18\",\"clientInfo\":{\"name\":\"host\"}}");
	send_message(client, "\"method\":\"notifications/initialized\"");
}

static void call_tool(struct client *client, struct str tool, struct str arguments, struct str key)
{
	struct str meta =
		text_of("\"note\":\"%s\",\"io.counterfoil/step\":\"%d\"%s",
			client_request_id(client), step_number(client->step),
			key.len ? text_of(",\"io.counterfoil/token\":\"%s\"", key.at).at : "");
	struct str params = text_of("\"name\":\"%.*s\",\"arguments\":{%s},\"_meta\":{%s}",
				    STR_ARG(tool), arguments.at, meta.at);

	if (!client->connection)
		open_session(client);
	send_message(client, text_of("\"id\":%d,\"method\":\"tools/call\",\"params\":{%s}",
				     ++client->call_id, params.at)
				     .at);
}

static void send_call(struct client *client)
{
	call_tool(client, str_from(client->write->route->name),
		  text_of("\"item\":%d", client->write->item), client_key(client));
}

static bool confirm(struct client *client)
{
	struct str tool = str_after(client->reply.text, STR("call the tool "));

	tool.len = str_find(tool, ' ');
	if (!tool.len)
		return false;
	call_tool(client, tool, text_of("\"operation\":\"%.*s\"", STR_ARG(client->reply.operation)),
		  STR(""));
	return true;
}

static void leave(struct client *client)
{
	if (client->attempt->option[DISCONNECT])
		client_disconnect(client);
	else
		send_message(client,
			     text_of("\"method\":\"notifications/cancelled\","
				     "\"params\":{\"requestId\":%d,\"reason\":\"timed out\"}",
				     client->call_id)
				     .at);
}

const struct client_kind mcp_client = {
	.name = "mcp",
	.calls_tools = true,
	.has_tasks = true,
	.send = send_call,
	.leave = leave,
	.confirm = confirm,
};
