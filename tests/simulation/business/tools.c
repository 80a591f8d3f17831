/* Declared actions as the tools of a remote MCP server, which the gateway serves over HTTP. */
#include "business.h"

struct str tools_request(const struct sent *request)
{
	const char *name = request->action->route.name;
	struct str meta = text_of(MODERN_META ",\"traceparent\":\"00-%032d-0000000000000001-01\"",
				  request->number);
	struct str call = jsonrpc(text_of("\"id\":%d,\"method\":\"tools/call\",\"params\":"
					  "{\"name\":\"%s\",\"arguments\":%s,\"_meta\":{%s}}",
					  request->number, name, request->body.at, meta.at)
					  .at);

	return text_of("MCP-Protocol-Version: 2026-07-28\r\nMcp-Method: tools/call\r\n"
		       "Mcp-Name: %s\r\nAccept: application/json, text/event-stream\r\n"
		       "Content-Type: application/json\r\nContent-Length: %zu\r\n\r\n%s",
		       name, call.len, call.at);
}

int tools_read_response(struct sent *request, struct str body)
{
	struct str message = str_from_index(body, str_find(body, '{'));
	struct str result = SPAN_AT(message, "result");
	struct str operation = SPAN_AT(result, "_meta", "io.counterfoil/operation");

	request->operation = unquoted(SPAN_AT(operation, "id"));
	request->state = unquoted(SPAN_AT(operation, "state"));
	request->outcome = unquoted(SPAN_AT(operation, "outcome"));
	request->problem = unquoted(SPAN_AT(operation, "problem"));
	if (result.len && !str_equal(SPAN_AT(result, "isError"), STR("true")))
		return 200;
	return !operation.len || str_equal(request->problem, STR("store-unavailable")) ||
			       str_equal(request->problem, STR("clock-jumped")) ||
			       str_equal(request->outcome, STR("not_sent"))
		       ? 503
		       : 409;
}

static void send_member(struct socket *socket, struct str call, struct str member)
{
	upstream_send(
		socket, 200, "",
		jsonrpc(text_of("\"id\":%.*s,%s", STR_ARG(SPAN_AT(call, "id")), member.at).at).at);
}

bool tools_answer_handshake(struct socket *socket, struct str body)
{
	if (span_is(SPAN_AT(body, "method"), "tools/call"))
		return false;
	if (SPAN_AT(body, "id").len)
		send_member(socket, body, STR("\"result\":{\"tools\":[]}"));
	else
		upstream_send(socket, 202, "", "");
	return true;
}

void tools_respond(struct socket *socket, struct str call, int status, const char *body)
{
	if (status == 429 || status == 502)
		upstream_send(socket, status, "", body);
	else if (status == 403 || status >= 500 || status == 408)
		send_member(socket, call,
			    text_of("\"error\":{\"code\":%d,\"message\":\"failed\"}",
				    status == 403 ? -32602 : -32603));
	else
		send_member(socket, call,
			    text_of("\"result\":{\"content\":[],\"structuredContent\":%s,"
				    "\"isError\":%s}",
				    body, status == 201 ? "false" : "true"));
}
