/* The upstream's MCP server: a local one on a pipe, or a remote one over Streamable HTTP. */
#include "version_1.h"

static const char *list_tools(void)
{
	const char *list = "";

	for (const struct endpoint *route = routes; route < routes + route_count; route++) {
		if (!route->method)
			list = text_of("%s,{\"name\":\"%s\",\"inputSchema\":{\"type\":\"object\"},"
				       "\"annotations\":{\"idempotentHint\":%s}}",
				       list, route->name,
				       route->kind == IDEMPOTENT ? "true" : "false")
				       .at;
	}
	return text_of("{\"tools\":[%s]}", list + 1).at;
}

static struct str response_to(struct str id, const char *result)
{
	return jsonrpc(text_of("\"id\":%.*s,\"result\":%s", STR_ARG(id), result).at);
}

/* Empty for a notification. */
static struct str handshake_response(struct str message)
{
	struct str method = SPAN_AT(message, "method"), id = SPAN_AT(message, "id");

	if (span_is(method, "initialize"))
		return response_to(
			id, "{\"protocolVersion\":\"2025-06-18\",\"capabilities\":{\"tools\":{}}}");
	return span_is(method, "tools/list") ? response_to(id, list_tools()) : STR("");
}

static struct str call_response(const struct work *work, bool is_error)
{
	if (is_error)
		return response_to(work->call_id, "{\"isError\":true,\"content\":[]}");
	return response_to(work->call_id,
			   text_of("{\"content\":[{\"type\":\"text\",\"text\":\"effect-%d\"}]}",
				   work->effect->id)
				   .at);
}

/* NULL: the message is no tool call. */
static struct work *begin_call(struct socket *socket, int account, struct str message,
			       struct str request)
{
	struct work *work;

	if (!span_is(SPAN_AT(message, "method"), "tools/call"))
		return NULL;
	work = upstream_begin(socket, account, unquoted(SPAN_AT(message, "params", "name")),
			      request);
	work->call_id = SPAN_AT(message, "id");
	return work;
}

static void respond_on_pipe(const struct work *work, bool is_error)
{
	if (work->socket->holders)
		socket_write(work->socket, call_response(work, is_error));
}

static void on_lines(void *argument)
{
	struct socket *socket = argument;
	const struct client *host = socket->owner;

	for (struct str line = line_take(socket); line.len; line = line_take(socket)) {
		struct work *work = begin_call(socket, host->account, line, line);
		struct str response = handshake_response(line);

		if (work)
			work->respond = respond_on_pipe;
		else if (response.len)
			socket_write(socket, response);
	}
}

void tools_serve_pipe(struct socket *socket, struct client *host)
{
	socket->on_ready = on_lines;
	socket->owner = host;
}

static void send_event(struct socket *socket, struct str message)
{
	struct str event = text_of("event: message\ndata: %s\n", message.at);

	socket_write(socket, text_of("%zx\r\n%s\r\n", event.len, event.at));
}

static void open_stream(struct socket *socket, const char *headers)
{
	socket_write(socket, text_of("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n"
				     "Transfer-Encoding: chunked\r\n%s\r\n",
				     headers));
	send_event(socket, jsonrpc("\"method\":\"notifications/message\","
				   "\"params\":{\"level\":\"info\",\"data\":\"working\"}"));
}

static void end_stream(void *socket)
{
	socket_write(socket, STR("0\r\n\r\n"));
}

static void respond_on_stream(const struct work *work, bool is_error)
{
	if (is_error && work->fault[HTTP_ERROR])
		count("remote: a stream ends without a result");
	else
		send_event(work->socket, call_response(work, is_error));
	event_after(jitter(), end_stream, work->socket);
}

static void respond_with_json(const struct work *work, bool is_error)
{
	if (upstream_refusal(work))
		upstream_send(work->socket, upstream_refusal(work), "", "{}");
	else if (is_error && work->fault[HTTP_ERROR])
		upstream_send(work->socket, 502, "", "{}");
	else
		upstream_send(work->socket, 200, "", call_response(work, is_error).at);
}

static void serve_handshake(struct socket *socket, int account, struct str message)
{
	const int *option = world.script->lines->option;
	struct str response = handshake_response(message);
	const char *headers = "";

	if (option[SESSIONS] && span_is(SPAN_AT(message, "method"), "initialize"))
		headers =
			text_of("Mcp-Session-Id: session-of-%d-at-%d\r\n", account, (int)now()).at;
	if (response.len && world.fails_handshake) {
		world.fails_handshake = false;
		/* With the gateway, this fault can meet another client. */
		for (int i = 0; i < world.client_count && !world.has_gateway; i++) {
			if (world.clients[i].write && world.clients[i].write->account == account)
				world.clients[i].write->rejected++;
		}
		upstream_send(socket, 503, "", "{}");
	} else if (response.len && option[STREAMS]) {
		open_stream(socket, headers);
		send_event(socket, response);
		end_stream(socket);
	} else {
		upstream_send(socket, response.len ? 200 : 202, headers, response.at);
	}
}

void tools_serve_post(struct socket *socket, struct str request)
{
	int account = number_after(request, "Bearer account-");
	struct work *work = begin_call(socket, account, http_body(request), request);

	if (!work) {
		serve_handshake(socket, account, http_body(request));
		return;
	}
	check_session(work);
	if (world.script->lines->option[STREAMS] && !upstream_refusal(work)) {
		open_stream(socket, "");
		work->respond = respond_on_stream;
	} else {
		work->respond = respond_with_json;
	}
}
