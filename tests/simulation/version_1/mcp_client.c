/* An MCP host with a wrapped server. It starts a new server whenever its session has ended. */
#include "version_1.h"

#include "attach/control.h"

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
		tool_read_reply(line_take(socket), &reply);
		if (is_awaited)
			client_receive(client, &reply);
		else if (reply.is_success && reply.effect)
			tool_ignore_result(client, reply.effect);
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

	if (world.is_in_earlier_task && client->line->option[AFTER_OTHER_SERVER])
		hello.scope = hello.directory = hello.server = 2;
	host->is_pipe = server->is_pipe = true;
	for (int i = 0; i < ATTACH_PIPES; i++)
		pipes[i] = socket_give_to_gateway(i < MCP_FROM_SERVER ? host : server);
	tools_serve_pipe(server->peer, client);
	if (client->has_task)
		run_attach(client->process); /* for its report */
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
		tools_serve_pipe(client->connection->peer, client);
	socket_write(client->connection, jsonrpc(INITIALIZE));
	socket_write(client->connection, jsonrpc(INITIALIZED));
}

static void send_call(struct client *client, struct str message)
{
	if (!client->connection)
		open_session(client);
	socket_write(client->connection, message);
}

static void leave(struct client *client)
{
	if (client->attempt->option[DISCONNECT])
		client_disconnect(client);
	else
		socket_write(client->connection, tool_cancellation(client));
}

const struct client_driver mcp_driver = {
	.send = tool_call,
	.send_call = send_call,
	.leave = leave,
	.confirm = tool_confirm,
};
