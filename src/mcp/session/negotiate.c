/*
 * Edits what client and server offer each other. Tasks and unknown protocol revisions are removed,
 * because a write could complete outside its response.
 */
#include "mcp/session/named.h"

struct str mcp_version_error(struct editor *editor, struct str requested)
{
	struct str error =
		mcp_error(editor, RPC_UNSUPPORTED_VERSION, "Unsupported protocol version");

	error = span_put(editor, error, SPAN_PATH("data", "requested"), requested);
	return span_put(editor, error, SPAN_PATH("data", "supported"), STR(MCP_VERSIONS));
}

struct str mcp_check_version(struct editor *editor, struct str params)
{
	struct str version = SPAN_AT(params, "_meta", MCP_META_VERSION);

	return mcp_is_too_new(editor, version) ? mcp_version_error(editor, version) : STR("");
}

static struct str remove_tasks(struct editor *editor, struct str object, const char *const *path)
{
	struct str offer = span_at(object, path);

	if (!offer.len)
		return object;
	offer = span_put(editor, offer, SPAN_PATH("tasks"), STR(""));
	offer = span_put(editor, offer, SPAN_PATH("extensions", "io.modelcontextprotocol/tasks"),
			 STR(""));
	return span_put(editor, object, path, offer);
}

struct str mcp_adapt_request(struct editor *editor, const struct mcp_message *request)
{
	struct str text = request->text;

	if (!span_is(request->method, "initialize"))
		return remove_tasks(editor, text,
				    SPAN_PATH("params", "_meta", MCP_META_CAPABILITIES));
	if (mcp_is_too_new(editor, SPAN_AT(request->params, "protocolVersion")))
		text = span_put(editor, text, SPAN_PATH("params", "protocolVersion"),
				STR("\"" MCP_LEGACY "\""));
	return remove_tasks(editor, text, SPAN_PATH("params", "capabilities"));
}

static struct str adapt_version(struct mcp_call *call, struct str version)
{
	return mcp_is_too_new(&call->editor, version) ? STR("") : version;
}

static struct str adapt_tool(struct mcp_call *call, struct str tool)
{
	if (span_is(SPAN_AT(tool, "execution", "taskSupport"), "required"))
		return mcp_passes_extensions(call->session) ? tool : STR("");
	return tool;
}

/* Maps the items of an array member, and drops those that become empty. */
static struct str adapt_items(struct mcp_call *call, struct str result, const char *name,
			      struct str (*adapt)(struct mcp_call *call, struct str item))
{
	struct span_cursor item = {.rest = SPAN_AT(result, name)};
	struct json_writer json;
	struct buf out;

	if (!span_opens(item.rest, '['))
		return result;
	buf_init(&out, MCP_MESSAGE_MAX);
	json_writer_init(&json, &out);
	json_open_array(&json);
	while (!out.is_spoiled && span_next(&item)) {
		struct str adapted = adapt(call, item.value);

		if (adapted.len)
			json_raw(&json, adapted);
	}
	json_close_array(&json);
	return span_put(&call->editor, result, SPAN_PATH(name), editor_take(&call->editor, &out));
}

struct str mcp_adapt_tools(struct mcp_call *call, struct str result)
{
	mcp_named_check_tools(call->session, &call->editor, result);
	return adapt_items(call, result, "tools", adapt_tool);
}

struct str mcp_adapt_result(struct mcp_call *call, struct str result)
{
	struct str method = call->message.method;

	if (span_is(method, "tools/list"))
		return mcp_adapt_tools(call, result);
	if (!span_is(method, "initialize") && !span_is(method, "server/discover"))
		return result;
	result = adapt_items(call, result, "supportedVersions", adapt_version);
	return remove_tasks(&call->editor, result, SPAN_PATH("capabilities"));
}

static struct str adapt_version_error(struct mcp_call *call, struct str error)
{
	if (mcp_error_code(&call->editor, error) != RPC_UNSUPPORTED_VERSION)
		return error;
	return span_put(&call->editor, error, SPAN_PATH("data"),
			adapt_items(call, SPAN_AT(error, "data"), "supported", adapt_version));
}

struct str mcp_hide_newer_versions(struct mcp_call *call, struct str response)
{
	struct str result = SPAN_AT(response, "result"), error = SPAN_AT(response, "error");

	if (result.len)
		return span_put(&call->editor, response, SPAN_PATH("result"),
				adapt_items(call, result, "supportedVersions", adapt_version));
	return error.len ? span_put(&call->editor, response, SPAN_PATH("error"),
				    adapt_version_error(call, error))
			 : response;
}

struct str mcp_adapt_error(struct mcp_call *call, struct str error)
{
	return mcp_passes_extensions(call->session) ? error : adapt_version_error(call, error);
}
