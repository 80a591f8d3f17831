/* The JSON-RPC messages of an MCP client, whichever transport carries them. */
#include "version_1.h"

void tool_read_reply(struct str line, struct reply *out)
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

void tool_ignore_result(const struct client *client, struct effect *effect)
{
	struct write *write = effect->write;

	effect->cancelled = write->left;
	if (write->route->kind == IDEMPOTENT || (client->run && route_is_creation(write->route)))
		note_incident(write, RESULT_DISCARDED);
}

static void call_tool(struct client *client, struct str tool, struct str arguments, struct str key)
{
	struct str meta =
		text_of("\"note\":\"%s\",\"io.counterfoil/step\":\"%d\"%s",
			client_request_id(client), client->label,
			key.len ? text_of(",\"io.counterfoil/token\":\"%s\"", key.at).at : "");
	struct str params =
		text_of("\"name\":\"%.*s\",\"arguments\":{%s},\"_meta\":{%s%s}", STR_ARG(tool),
			arguments.at, is_modern(client) ? MODERN_META "," : "", meta.at);

	driver_of(client)->send_call(
		client, jsonrpc(text_of("\"id\":%d,\"method\":\"tools/call\",\"params\":{%s}",
					++client->call_id, params.at)
					.at));
}

void tool_call(struct client *client)
{
	struct str arguments = text_of("\"item\":%d", client->write->item);
	struct str key = client_key(client);

	if (world.names_writes || client->line->option[REWORDS])
		arguments = named_fields(client);
	if (client->line->option[NEW_KEYS])
		arguments = text_of("%s,\"idempotency_key\":\"try-%d\"", arguments.at,
				    client->write->attempts);
	if (key.len && world.is_job && client->write->item % 2) {
		arguments = text_of("%s,\"idempotency_key\":\"%s\"", arguments.at, key.at);
		key = STR("");
	}
	call_tool(client, str_from(client->write->route->name), arguments, key);
}

bool tool_confirm(struct client *client)
{
	struct str tool = str_after(client->reply.text, STR("call the tool "));

	tool.len = str_find(tool, ' ');
	if (!tool.len)
		return false;
	call_tool(client, tool, text_of("\"operation\":\"%.*s\"", STR_ARG(client->reply.operation)),
		  STR(""));
	return true;
}
