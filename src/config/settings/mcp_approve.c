/* The built-in approval action and its servers (see mcp_approve.h). */
#include "config/mcp_approve.h"

#include "base/err.h"
#include "core/rules/tool_call.h"

#define TEXT(literal)                                                                              \
	{                                                                                          \
		literal, sizeof(literal) - 1                                                       \
	}

enum { EXPIRES_MS = 30 * 60 * 1000, SERVERS_MAX = 1024 };

static const struct str parameters[] = {TEXT("server"), TEXT("tool")};
static const struct str no_literals[] = {TEXT(""), TEXT("")};
static const struct route_segment segments[] = {
	{TEXT("server"), true, 1, (struct str *)no_literals, 0},
	{TEXT("tool"), true, 1, (struct str *)no_literals, 0},
};

const struct action settings_approve_action = {
	.name = TEXT(SETTINGS_MCP_PREFIX),
	.summary = TEXT("Call {tool} on {server}"),
	.method = TEXT(TOOL_CALL_METHOD),
	.route = {.pattern = TEXT("/{server}/{tool}"),
		  .segments = (struct route_segment *)segments,
		  .count = 2,
		  .parameters = (struct str *)parameters,
		  .parameter_count = 2},
	.tool = TEXT("*"),
	.has_fields = true,
	.keeps_unknown = true,
	.has_rules = true,
	.approval = {.is_declared = true,
		     .is_always = true,
		     .approvers = 1,
		     .by_role = {[ROLE_APPROVER] = true, [ROLE_OPERATOR] = true},
		     .expires_ms = EXPIRES_MS},
};

static int add_server(struct settings *settings, struct str name)
{
	struct settings_mcp_server *server = &settings->mcp.servers[settings->mcp.server_count];

	if (!name.len || settings->mcp.server_count >= SERVERS_MAX ||
	    settings_mcp_server(settings, name))
		return 0;
	*server = (struct settings_mcp_server){
		.name = arena_str(&settings->mem, name),
		.is_implicit = true,
		.timeout_ms = settings->mcp.timeout_ms,
		.repeat_window_ms = settings->mcp.repeat_window_ms,
	};
	if (!server->name.at)
		return fail(FAIL_MEMORY);
	settings->mcp.server_count++;
	return 0;
}

int settings_add_implicit_servers(struct settings *settings, const struct settings *old,
				  struct str name)
{
	size_t listed = settings->mcp.server_count;
	struct settings_mcp_server *all =
		arena_alloc(&settings->mem, (listed + old->mcp.server_count + 1) * sizeof(*all));
	int r;

	if (!all)
		return fail(FAIL_MEMORY);
	for (size_t i = 0; i < listed; i++)
		all[i] = settings->mcp.servers[i];
	settings->mcp.servers = all;
	r = add_server(settings, name);
	for (size_t i = 0; r == 0 && i < old->mcp.server_count; i++) {
		if (old->mcp.servers[i].is_implicit)
			r = add_server(settings, old->mcp.servers[i].name);
	}
	return r == 0 && settings->mcp.server_count > listed ? append_mcp_upstreams(settings) : r;
}
