/*
 * A client of a remote MCP server, under `counterfoil run`. Each message is a POST of its own, so a
 * cancellation can arrive before its call or after the retry.
 */
#include "version_1.h"

#define DISCOVER "\"id\":0,\"method\":\"server/discover\",\"params\":{\"_meta\":{" MODERN_META "}}"

enum { STEP_INITIALIZE, STEP_INITIALIZED, STEP_LIST, STEP_CALL };

static void on_response(void *argument);

bool is_modern(const struct client *client)
{
	return client->kind == &remote_client && client->line->option[MODERN];
}

bool is_in_handshake(const struct client *client)
{
	return client->kind == &remote_client && client->handshake_step != STEP_CALL;
}

static const char *header(const char *name, struct str value)
{
	return value.len ? text_of("%s: %.*s\r\n", name, STR_ARG(value)).at : "";
}

static struct str protocol_headers(const struct client *client, struct str message)
{
	if (is_modern(client))
		return text_of("MCP-Protocol-Version: 2026-07-28\r\n%s%s",
			       header("Mcp-Method", unquoted(SPAN_AT(message, "method"))),
			       header("Mcp-Name", unquoted(SPAN_AT(message, "params", "name"))));
	if (client->handshake_step == STEP_INITIALIZE)
		return STR("");
	return text_of("MCP-Protocol-Version: 2025-06-18\r\n%s",
		       header("Mcp-Session-Id", client->session));
}

static struct str head_of(const struct client *client, struct str message)
{
	struct str headers = text_of("Accept: application/json, text/event-stream\r\n"
				     "Content-Type: application/json\r\nContent-Length: %zu\r\n%s",
				     message.len, protocol_headers(client, message).at);

	return http_head(client, "POST", REMOTE_PATH, headers.at);
}

static struct str next_message(const struct client *client)
{
	switch (client->handshake_step) {
	case STEP_INITIALIZE:
		return jsonrpc(INITIALIZE);
	case STEP_INITIALIZED:
		return jsonrpc(INITIALIZED);
	case STEP_LIST:
		return jsonrpc(text_of("\"id\":\"list\",\"method\":\"tools/"
				       "list\",\"params\":{\"_meta\":{%s}}",
				       is_modern(client) ? MODERN_META : "")
				       .at);
	default:
		return client->call;
	}
}

static void post_next(struct client *client)
{
	struct str message = next_message(client);

	if (!client->connection)
		client->connection = http_connect(client, on_response);
	client->head = head_of(client, message);
	socket_write(client->connection, client->head);
	if (client->handshake_step == STEP_CALL)
		http_send_body(client, message);
	else
		socket_write(client->connection, message);
}

static void send_call(struct client *client, struct str message)
{
	/* A restarted gateway knows a tool's idempotentHint only from the next list. */
	if (client->write->route->kind == IDEMPOTENT && client->connected <= world.crashed)
		client->handshake_step = STEP_INITIALIZE;
	if (client->handshake_step != STEP_CALL) {
		client->handshake_step = is_modern(client) ? STEP_LIST : STEP_INITIALIZE;
		client->connected = now();
	}
	client->call = message;
	post_next(client);
}

/* The JSON-RPC response in a stream, which need not have ended; or empty. */
static struct str streamed_response(struct str response)
{
	struct str rest = http_body(response), line;

	while (str_contains(rest, STR("\n")) && str_split(&rest, '\n', &line)) {
		struct str data = str_after(line, STR("data: "));

		if (SPAN_AT(data, "id").len)
			return data;
	}
	return STR("");
}

static void continue_handshake(struct client *client, struct str response)
{
	if (client->handshake_step == STEP_INITIALIZE)
		client->session = http_header(response, "Mcp-Session-Id");
	client->handshake_step++;
	post_next(client);
}

static void receive_status(struct client *client, struct str response)
{
	int status = http_status(response);

	count(text_of("remote: status %d", status).at);
	client_receive(client,
		       &(struct reply){.text = response, .status = text_of("%d", status).at});
	if (status == 401)
		client_change_token(client);
	if (status == 404)
		client->handshake_step = STEP_INITIALIZE;
}

static void receive(struct client *client, struct str response, struct str message)
{
	struct reply reply;

	if (http_status(response) >= 300) {
		receive_status(client, response);
	} else if (client->handshake_step != STEP_CALL) {
		continue_handshake(client, response);
	} else if (!message.len) {
		client_lose(client);
	} else if (number_after(message, "\"id\":") != client->call_id) {
		report_stuck(client);
	} else {
		tool_read_reply(message, &reply);
		client_receive(client, &reply);
	}
}

static void on_response(void *argument)
{
	struct socket *socket = argument;
	struct client *client = socket->owner;
	struct str input = socket->input;
	bool is_stream = str_contains(http_header(input, "Content-Type"), STR("event-stream"));
	struct str message = is_stream ? streamed_response(input) : http_body(input);
	bool is_complete;

	if (socket != client->connection)
		return;
	if (message.len && client->handshake_step == STEP_CALL &&
	    client->attempt->option[DISCARD]) {
		client_leave(client);
		return;
	}
	is_complete = http_take(socket).len;
	if (is_complete || (is_stream && message.len)) {
		socket_take(socket, SIZE_MAX);
		if (!is_complete || !client->line->option[KEEP_ALIVE] || socket->has_eof ||
		    socket->holders > 1)
			client_disconnect(client);
		receive(client, input, message);
	} else if (socket->has_eof) {
		client_lose(client);
	}
}

static void on_unwanted_response(void *argument)
{
	struct socket *socket = argument;
	struct str rest = socket->input;
	struct effect *effect = effect_next_in(&rest);

	if (effect && !str_contains(socket->input, STR("\"isError\":true")))
		tool_ignore_result(socket->owner, effect);
	if (effect)
		socket_take(socket, SIZE_MAX);
}

static void set_aside(struct client *client, struct socket *socket)
{
	struct socket **slot = &client->side_sockets[client->side_count++ % SIDE_SOCKETS_MAX];

	socket_close(*slot);
	*slot = socket;
	socket->on_ready = on_unwanted_response;
}

static void post_aside(struct client *client, struct str message)
{
	struct socket *socket = http_connect(client, NULL);

	socket_write(socket, text_of("%s%s", head_of(client, message).at, message.at));
	set_aside(client, socket);
}

void remote_introduce(struct client *client, int account)
{
	client->account = account;
	post_aside(client, jsonrpc(is_modern(client) ? DISCOVER : INITIALIZE));
}

static void leave(struct client *client)
{
	const int *option = client->attempt->option;
	bool cancels =
		client->handshake_step == STEP_CALL && !is_modern(client) && !option[DISCONNECT];

	if (cancels)
		post_aside(client, tool_cancellation(client));
	if (cancels && !option[ALSO_CLOSE])
		set_aside(client, client->connection);
	else
		socket_close(client->connection);
	client->connection = NULL;
}

void remote_end(struct client *client)
{
	for (int i = 0; i < SIDE_SOCKETS_MAX; i++) {
		socket_close(client->side_sockets[i]);
		client->side_sockets[i] = NULL;
	}
	client->handshake_step = STEP_INITIALIZE;
}

const struct client_driver remote_driver = {
	.send = tool_call,
	.send_call = send_call,
	.leave = leave,
	.confirm = tool_confirm,
};
