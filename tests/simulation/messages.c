/* Reads and writes the well-formed HTTP and JSON-RPC messages of the simulated parties. */
#include "world.h"

#include <stdlib.h>
#include <sys/param.h>

struct str http_take(struct socket *socket)
{
	struct str input = socket->input;
	struct str head = str_of(input.at, str_index(input, STR("\r\n\r\n")));
	size_t len = head.len + 4 + (size_t)number_after(head, "\nContent-Length: ");

	if (str_contains(head, STR("\nTransfer-Encoding: chunked")))
		len = str_index(input, STR("\r\n0\r\n\r\n")) + 7;
	return socket_take(socket, len <= input.len ? len : 0);
}

struct str http_header(struct str message, const char *name)
{
	struct str rest = str_after(message, text_of("\n%s: ", name));

	return str_of(rest.at, str_find(rest, '\r'));
}

struct str http_body(struct str message)
{
	struct str rest = str_after(message, STR("\r\n\r\n")), body = STR("");

	if (!http_header(message, "Transfer-Encoding").len)
		return rest;
	while (str_contains(rest, STR("\r\n"))) {
		size_t size = strtoul(rest.at, NULL, 16);

		rest = str_after(rest, STR("\r\n"));
		body = text_of("%s%.*s", body.at, (int)MIN(size, rest.len), rest.at);
		rest = str_from_index(rest, size + 2);
	}
	return body;
}

int http_status(struct str response)
{
	return number_after(response, "HTTP/1.1 ");
}

struct str line_take(struct socket *socket)
{
	size_t end = str_find(socket->input, '\n');

	return socket_take(socket, end < socket->input.len ? end + 1 : 0);
}

struct str unquoted(struct str value)
{
	return span_opens(value, '"') ? str_of(value.at + 1, value.len - 2) : STR("");
}

int number_after(struct str text, const char *prefix)
{
	struct str rest = str_after(text, str_from(prefix));
	uint64_t number = 0;

	str_to_u64(str_of(rest.at, str_span(rest, "0123456789")), INT32_MAX, &number);
	return (int)number;
}

void upstream_send(struct socket *socket, int status, const char *headers, const char *body)
{
	socket_write(socket, text_of("HTTP/1.1 %d Simulated\r\nContent-Type: "
				     "application/json\r\nContent-Length: %zu\r\n%s\r\n%s",
				     status, strlen(body), headers, body));
}

struct str jsonrpc(const char *members)
{
	return text_of("{\"jsonrpc\":\"2.0\",%s}\n", members);
}

struct str tool_cancellation(const struct client *client)
{
	return jsonrpc(text_of("\"method\":\"notifications/cancelled\","
			       "\"params\":{\"requestId\":%d,\"reason\":\"timed out\"}",
			       client->call_id)
			       .at);
}

struct socket *admin_request(const char *api_key, struct str path, struct str body,
			     event_fn *on_ready, void *owner)
{
	struct socket *connection = socket_pair(on_ready, owner);

	gateway_accept_admin(connection->peer);
	socket_write(connection,
		     text_of("%s /api%s HTTP/1.1\r\nHost: 127.0.0.1:8081\r\n"
			     "Authorization: Bearer %s\r\nContent-Type: application/json\r\n"
			     "Content-Length: %zu\r\n\r\n%s",
			     body.len ? "POST" : "GET", path.at, api_key, body.len, body.at));
	return connection;
}
