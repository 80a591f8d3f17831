/* The MCP server for the gateway's own tools. It keeps no state between requests. */
#include "mcp/tools/tools.h"

#include "mcp/session/named.h"

#include <stdlib.h>

enum { STORE_MEMORY = 4 * 1024 * 1024, NAME_SHOWN_MAX = 64 };

static const char offer[] =
	"{\"capabilities\":{\"tools\":{}},\"instructions\":\"" MCP_ONLY_NAMED "\"}";

void mcp_tools_refuse(struct mcp_call *call, enum problem problem, const char *detail)
{
	const struct request_result result = {
		.problem = {.problem = problem, .detail = detail, .after_s = -1}};

	metrics_add(&call->session->hub->worker->metrics.problems[problem], 1);
	mcp_result_send(call, &result);
	mcp_call_free(call);
}

const char *mcp_tools_check_names(struct mcp_call *call, struct str arguments,
				  const char *const *names)
{
	struct span_cursor member = {.rest = arguments};

	while (span_next(&member)) {
		const char *const *name = names;

		while (*name && !span_is(member.name, *name))
			name++;
		if (!*name) {
			struct str why =
				arena_printf(&call->editor.mem, "Unknown argument %.*s.",
					     STR_ARG(str_cut(member.name, NAME_SHOWN_MAX)));

			return why.at ? why.at : "Unknown argument.";
		}
	}
	return NULL;
}

bool mcp_read_seconds(struct editor *editor, struct str value, int64_t *out_ms)
{
	char *end;
	double ms = 1000 * strtod(editor_copy(editor, value).at, &end);

	if (*end || ms < 0)
		return false;
	*out_ms = ms < INT32_MAX ? (int64_t)ms : INT32_MAX;
	return true;
}

static void call_tool(struct mcp_call *call)
{
	const struct settings *settings = mcp_settings(call->session);
	const struct action *action = mcp_tools_action(call);
	const char *why = mcp_tools_check_caller(call);
	bool is_request = str_equal(call->tool, STR(MCP_TOOL_REQUEST)) &&
			  mcp_tools_has_request(call->session);

	arena_init(&call->request_mem, policy_largest_response(settings) * 4 +
					       settings->limits.request_memory + STORE_MEMORY);
	if (why) {
		mcp_tools_refuse(call, PROBLEM_UNAUTHENTICATED, why);
	} else if (!role_may(call->caller.role, POWER_CALL)) {
		mcp_tools_refuse(call, PROBLEM_FORBIDDEN, "Use an API key with the agent role.");
	} else if (call->session->hub->worker->is_draining && !call->http) {
		mcp_tools_refuse(call, PROBLEM_OVERLOADED, "The gateway is stopping.");
	} else if (str_equal(call->tool, STR(MCP_TOOL_STATUS))) {
		mcp_status_begin(call);
	} else if (str_equal(call->tool, STR(MCP_TOOL_CANCEL))) {
		mcp_cancel_begin(call);
	} else if (!action && !is_request) {
		mcp_call_reject(call, RPC_INVALID_PARAMS, "Unknown tool. See tools/list.");
	} else if (mcp_request_build(call, action)) {
		(call->own->is_read || call->own->is_passed ? mcp_read_begin
							    : mcp_write_begin)(call);
	}
}

static struct str server_info(struct mcp_call *call)
{
	return span_put(
		&call->editor, STR("{\"name\":\"counterfoil\"}"), SPAN_PATH("version"),
		span_quote(&call->editor, str_from(atomic_load(&call->session->hub->version))));
}

static struct str initialize(struct mcp_call *call)
{
	struct str asked = SPAN_AT(call->message.params, "protocolVersion");
	struct str result =
		span_put(&call->editor, str_from(offer), SPAN_PATH("protocolVersion"),
			 span_is(asked, "2025-06-18") ? asked : STR("\"" MCP_LEGACY "\""));

	return span_put(&call->editor, result, SPAN_PATH("serverInfo"), server_info(call));
}

/* The tools depend on the caller, and a reload may change them at any time. */
static struct str add_caching(struct editor *editor, struct str result)
{
	result = span_put(editor, result, SPAN_PATH("ttlMs"), STR("0"));
	return span_put(editor, result, SPAN_PATH("cacheScope"), STR("\"private\""));
}

/* Empty if there is no such method. */
static struct str result_of(struct mcp_call *call, bool is_modern)
{
	struct editor *editor = &call->editor;
	struct str method = call->message.method, result;

	if (span_is(method, "tools/list")) {
		result = mcp_tools_list(call);
		mcp_named_check_tools(call->session, editor, result);
		return is_modern ? add_caching(editor, result) : result;
	}
	if (span_is(method, "server/discover")) {
		result = span_put(editor, str_from(offer), SPAN_PATH("supportedVersions"),
				  STR(MCP_VERSIONS));
		return span_put(editor, add_caching(editor, result),
				SPAN_PATH("_meta", "io.modelcontextprotocol/serverInfo"),
				server_info(call));
	}
	if (!is_modern && span_is(method, "initialize"))
		return initialize(call);
	return !is_modern && span_is(method, "ping") ? STR("{}") : STR("");
}

static struct str check_modern(struct editor *editor, struct str meta)
{
	struct str version = SPAN_AT(meta, MCP_META_VERSION);

	if (!span_opens(version, '"') || !span_opens(SPAN_AT(meta, MCP_META_CAPABILITIES), '{'))
		return mcp_error(editor, RPC_INVALID_PARAMS,
				 "_meta needs " MCP_META_VERSION " and " MCP_META_CAPABILITIES ".");
	for (struct span_cursor known = {.rest = STR(MCP_VERSIONS)}; span_next(&known);) {
		if (str_equal(known.value, mcp_id_key(editor, version)))
			return STR("");
	}
	return mcp_version_error(editor, version);
}

void mcp_tools_begin(struct mcp_call *call)
{
	struct str params = call->message.params, meta = SPAN_AT(params, "_meta"), result;
	bool is_modern = SPAN_AT(meta, MCP_META_VERSION).len ||
			 SPAN_AT(meta, MCP_META_CAPABILITIES).len ||
			 span_is(call->message.method, "server/discover");
	struct str error = is_modern ? check_modern(&call->editor, meta) : STR("");

	if (error.len) {
		mcp_call_respond(call, "error", error);
		mcp_call_free(call);
		return;
	}
	if (span_is(call->message.method, "tools/call")) {
		call_tool(call);
		return;
	}
	result = result_of(call, is_modern);
	if (result.len) {
		mcp_result_respond(call, result);
		mcp_call_free(call);
	} else {
		mcp_call_reject(call, RPC_METHOD_NOT_FOUND, "Method not found.");
	}
}
