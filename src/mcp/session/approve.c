/*
 * Gives a call the built-in approval action (see approve.h). From there on, it is handled like a
 * call with a declared action. A matching call never runs without approval.
 */
#include "mcp/session/approve.h"

#include "config/mcp.h"
#include "core/rules/tool_call.h"

#include <fnmatch.h>
#include <stdio.h>

enum { PADDED_NAME_SIZE = 1024, NAME_CUT = 60 /* an action's name has at most 64 bytes */ };

bool mcp_approve_matches(const struct attach_hello *hello, struct str tool)
{
	char trimmed[PADDED_NAME_SIZE];

	if (!hello->approve_patterns[0])
		return false;
	snprintf(trimmed, sizeof(trimmed), "%.*s", STR_ARG(str_trim(tool)));
	for (const char *at = hello->approve_patterns; *at; at += strlen(at) + 1) {
		if (fnmatch(at, tool.at, 0) == 0 || fnmatch(at, trimmed, FNM_CASEFOLD) == 0)
			return true;
	}
	return false;
}

const struct action *mcp_approve_action(struct mcp_call *call, const struct action *declared,
					const char **out_refusal)
{
	const struct settings *settings = mcp_settings(call->session);
	const char *name = call->session->hello.name;
	const struct settings_mcp_server *server = settings_mcp_server(settings, str_from(name));
	struct action *action;

	*out_refusal = NULL;
	if (!mcp_approve_matches(&call->session->hello, call->tool))
		return declared;
	if (declared) {
		if (!declared->approval.is_always)
			*out_refusal = "The tool matches --approve, but its action does not always "
				       "require approval. Give it approval: {when: always}.";
		return declared;
	}
	action = server ? arena_alloc(&call->editor.mem, sizeof(*action)) : NULL;
	if (action) {
		struct str path = tool_call_path(server->name, call->tool, &call->editor.mem);

		*action = settings_approve_action;
		action->name = arena_printf(&call->editor.mem, SETTINGS_MCP_PREFIX "%.*s",
					    STR_ARG(str_cut(str_from_index(path, 1), NAME_CUT)));
	}
	if (!action || !action->name.at) {
		*out_refusal = "The gateway cannot request approval. Restart the MCP server.";
		return NULL;
	}
	action->server = server->name;
	action->tool = call->tool;
	action->upstream = settings->upstream_count + (size_t)(server - settings->mcp.servers);
	return action;
}
