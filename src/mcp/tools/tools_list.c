/* Which of the gateway's own tools a caller is offered, and their definitions. */
#include "config/access.h"
#include "mcp/tools/tools.h"

#define JSON(...) #__VA_ARGS__

/* clang-format off */
static const char request_tool[] = JSON({
	"name": "counterfoil_request",
	"description": "",
	"inputSchema": {
		"type": "object",
		"properties": {
			"upstream": {"type": "string", "description": "Which API to call."},
			"method": {"type": "string", "description": "Such as GET or POST."},
			"path": {"type": "string", "description": "Encoded, with any query."},
			"headers": {
				"type": "object",
				"additionalProperties": {"type": "string"},
				"description": "Omit credentials: the gateway adds them."},
			"body": {"description": "A string is sent as is, anything else as JSON."}},
		"required": ["method", "path"],
		"additionalProperties": false}});

static const char status_tool[] = JSON({
	"name": "counterfoil_status",
	"description": "Shows one of your writes with its result, or lists the newest 20.",
	"annotations": {"readOnlyHint": true},
	"inputSchema": {
		"type": "object",
		"properties": {
			"operation": {"type": "string", "description": "Its operation id."},
			"token": {"type": "string", "description": "Or its idempotency key."},
			"wait": {"type": "number", "description": "Seconds to wait for its end."},
			"business_key": {"type": "string", "description":
			"Or its business key, such as an invoice ID. Join parts by commas."}},
		"additionalProperties": false}});

static const char cancel_tool[] = JSON({
	"name": "counterfoil_cancel",
	"description": "Cancels one of your writes that is queued or awaits approval.",
	"inputSchema": {
		"type": "object",
		"properties": {"operation": {"type": "string", "description": "Its operation id."}},
		"required": ["operation"],
		"additionalProperties": false}});
/* clang-format on */

static bool is_offered(const struct mcp_call *call, const struct action *action)
{
	return action->own_tool.len &&
	       !mcp_settings(call->session)->upstreams[action->upstream].is_implicit &&
	       role_may(call->caller.role, POWER_CALL) &&
	       caller_may_call(&call->caller, action->name) && !action->collides_with;
}

const struct action *mcp_tools_action(const struct mcp_call *call)
{
	const struct settings *settings = mcp_settings(call->session);

	for (size_t i = 0; i < settings->action_count; i++) {
		const struct action *action = &settings->actions[i];

		if (str_equal(action->own_tool, call->tool) && is_offered(call, action))
			return action;
	}
	return NULL;
}

bool mcp_tools_may_request(const struct mcp_session *session, struct str upstream)
{
	const struct text_list *listed = &mcp_settings(session)->mcp.request;

	for (size_t i = 0; i < listed->count; i++) {
		if (str_equal(listed->texts[i], upstream))
			return true;
	}
	return session->hello.upstream[0] && str_equal(upstream, STR("default"));
}

bool mcp_tools_has_request(const struct mcp_session *session)
{
	return mcp_settings(session)->mcp.request.count || session->hello.upstream[0];
}

static struct str without_item(struct editor *editor, struct str array, const char *text)
{
	struct span_cursor item = {.rest = array};
	struct str rest = STR("");

	while (span_next(&item)) {
		if (!span_is(item.value, text))
			rest = span_push(editor, rest, item.value);
	}
	return rest;
}

/* The gateway supplies the idempotency key, so the model is not asked for it. */
static struct str hide_key(struct editor *editor, struct str schema, const char *const *path)
{
	struct str inner = SPAN_AT(schema, "properties", path[0]);

	if (path[1])
		return span_put(editor, schema, SPAN_PATH("properties", path[0]),
				hide_key(editor, inner, path + 1));
	schema = span_put(editor, schema, SPAN_PATH("properties", path[0]), STR(""));
	return span_put(editor, schema, SPAN_PATH("required"),
			without_item(editor, SPAN_AT(schema, "required"), path[0]));
}

static struct str add_parameter(struct editor *editor, struct str schema, struct str name)
{
	struct str required = without_item(editor, SPAN_AT(schema, "required"), name.at);

	if (!SPAN_AT(schema, "properties", name.at).len)
		schema = span_put(editor, schema, SPAN_PATH("properties", name.at),
				  STR("{\"type\":\"string\"}"));
	return span_put(editor, schema, SPAN_PATH("required"),
			span_push(editor, required, span_quote(editor, name)));
}

static struct str schema_of(struct editor *editor, const struct action *action)
{
	const char *const *key = mcp_key_path(editor, action);
	struct json_writer json;
	struct str schema;
	struct buf out;

	buf_init(&out, MCP_MESSAGE_MAX);
	json_writer_init(&json, &out);
	command_schema(&json, action);
	/* Without it, clients apply the dialect that they support. */
	schema = span_put(editor, editor_take(editor, &out), SPAN_PATH("$schema"), STR(""));
	schema = span_put(editor, schema, SPAN_PATH("type"), STR("\"object\""));
	if (key)
		schema = hide_key(editor, schema, key);
	for (size_t i = 0; i < action->route.parameter_count; i++)
		schema = add_parameter(editor, schema,
				       editor_copy(editor, action->route.parameters[i]));
	return schema;
}

static struct str description_of(struct editor *editor, const struct action *action)
{
	struct buf out;

	buf_init(&out, MCP_MESSAGE_MAX);
	buf_append_str(&out, action->summary.len ? action->summary : action->name);
	buf_printf(&out, " (%.*s %.*s).", STR_ARG(action->method), STR_ARG(action->route.pattern));
	if (!action->has_fields)
		buf_printf(&out, " Further arguments are sent as the JSON body.");
	if (action->approval.is_declared)
		buf_printf(&out, " It may need a person's approval.");
	return span_quote(editor, editor_take(editor, &out));
}

static void write_action(struct json_writer *json, const struct action *action)
{
	[[gnu::cleanup(editor_fini)]] struct editor editor = EDITOR_EMPTY;
	struct str tool;

	tool = span_put(&editor, STR(""), SPAN_PATH("name"), span_quote(&editor, action->own_tool));
	tool = span_put(&editor, tool, SPAN_PATH("description"), description_of(&editor, action));
	tool = span_put(&editor, tool, SPAN_PATH("inputSchema"), schema_of(&editor, action));
	json_raw(json, tool);
	json->out->is_spoiled |= editor.has_failed;
}

static struct str request_definition(struct mcp_call *call)
{
	const struct settings *settings = mcp_settings(call->session);
	struct editor *editor = &call->editor;
	struct str names = STR(""), tool = str_from(request_tool);

	tool = span_put(editor, tool, SPAN_PATH("description"),
			STR("\"Sends an HTTP request to the API. " MCP_ONLY_NAMED "\""));
	for (size_t i = 0; i < settings->upstream_count; i++) {
		if (mcp_tools_may_request(call->session, settings->upstreams[i].name) &&
		    account_list_allows(&settings->upstreams[i].accounts, call->caller.account))
			names = span_push(editor, names,
					  span_quote(editor, settings->upstreams[i].name));
	}
	if (!names.len)
		return names;
	return span_put(editor, tool, SPAN_PATH("inputSchema", "properties", "upstream", "enum"),
			names);
}

struct str mcp_tools_list(struct mcp_call *call)
{
	const struct settings *settings = mcp_settings(call->session);
	struct str request = request_definition(call);
	struct json_writer json;
	struct buf out;

	if (mcp_tools_check_caller(call))
		return STR("{\"tools\":[]}");
	json_begin_object(&json, &out, MCP_MESSAGE_MAX);
	json_put_array(&json, "tools");
	for (size_t i = 0; i < settings->action_count; i++) {
		if (is_offered(call, &settings->actions[i]) &&
		    account_list_allows(
			    &settings->upstreams[settings->actions[i].upstream].accounts,
			    call->caller.account))
			write_action(&json, &settings->actions[i]);
	}
	if (request.len)
		json_raw(&json, request);
	json_raw(&json, str_from(status_tool));
	json_raw(&json, str_from(cancel_tool));
	json_close_array(&json);
	json_close_object(&json);
	return editor_take(&call->editor, &out);
}
