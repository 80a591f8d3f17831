/* The rows of the settings table for MCP. */
#include "config/mcp.h"
#include "config/settings/table.h"

#define IN(member)	  offsetof(struct settings, member)
#define IN_SERVER(member) offsetof(struct settings_mcp_server, member)
#define IN_ACTION(member) offsetof(struct action_draft, member)

const struct setting setting_mcp_rows[] = {
	{.name = ACTION_PREFIX "tool",
	 .is_harmless = true,
	 .kind = KIND_TEXT,
	 .at = IN_ACTION(tool),
	 .example = "mail/send",
	 .help = "The MCP tool that the action matches, as SERVER/TOOL, in place of route. Its "
		 "arguments are the fields, unknown_fields defaults to keep, and pointers address "
		 "its result."},
	{.name = ACTION_PREFIX "errors",
	 .kind = KIND_CHOICE,
	 .at = IN_ACTION(action.errors),
	 .range = "final | unknown",
	 .example = "unknown",
	 .help = "What a tool result with isError means. `final` fails the operation; `unknown` "
		 "says that the write may have happened. Defaults to unknown with unique, lock, "
		 "budget or caps, else to final."},
	{.name = ACTION_PREFIX "probe.call",
	 .kind = KIND_TEXT,
	 .at = IN_ACTION(action.probe.call),
	 .example = "search_sent",
	 .help = "For an action with tool: a read-only tool of the same server, in place of "
		 "probe.get and the statuses."},
	{.name = ACTION_PREFIX "probe.with",
	 .kind = KIND_VALUE,
	 .at = IN_ACTION(action.probe.with),
	 .example = "{ref: \"{ref}\"}",
	 .help = "Arguments of probe.call, or the JSON body of probe.post. Strings can contain "
		 "{name} for a field and "
		 "{/json/pointer}."},
	{.name = ACTION_PREFIX "lookup.call",
	 .kind = KIND_TEXT,
	 .at = IN_ACTION(action.lookup.call),
	 .example = "search_sent",
	 .help = "Like probe.call, for the lookup."},
	{.name = ACTION_PREFIX "lookup.with",
	 .kind = KIND_VALUE,
	 .at = IN_ACTION(action.lookup.with),
	 .example = "{ref: \"{ref}\"}",
	 .help = "Like probe.with, for the lookup."},

	{.name = "mcp.wait",
	 .is_harmless = true,
	 .kind = KIND_DURATION,
	 .at = IN(mcp.wait_ms),
	 .default_value = "45s",
	 .range = "0s to 10m",
	 .help = "How long a tool call waits for its write before it returns `running`. Clients "
		 "commonly give up after 60s."},
	{.name = "mcp.timeout",
	 .kind = KIND_DURATION,
	 .at = IN(mcp.timeout_ms),
	 .default_value = "10m",
	 .range = "100ms to 24h",
	 .help = "How long a wrapped server may take for a write before its outcome is unknown."},
	{.name = "mcp.idle",
	 .is_harmless = true,
	 .kind = KIND_DURATION,
	 .at = IN(mcp.idle_ms),
	 .default_value = "60s",
	 .range = "1s to forever",
	 .help = "How long a background gateway keeps running without a client, a console "
		 "session, a pending approval or job, or a write that it will send by itself."},
	{.name = "mcp.origins",
	 .kind = KIND_STRINGS,
	 .at = IN(mcp.origins),
	 .default_value = "[]",
	 .example = "[\"https://app.example.com\"]",
	 .help = "Browser origins that may call the MCP endpoints, besides loopback."},
	{.name = "mcp.request",
	 .kind = KIND_STRINGS,
	 .at = IN(mcp.request),
	 .default_value = "[]",
	 .example = "[default]",
	 .help = "Upstreams to which agents may send any request with the counterfoil_request "
		 "tool."},
	{.name = "mcp.max_sessions",
	 .kind = KIND_COUNT,
	 .at = IN(mcp.max_sessions),
	 .default_value = "64",
	 .range = "1 to 4096",
	 .help = "Maximum number of server processes that the gateway starts for HTTP clients. "
		 "Other accounts share a reserve of half that number: 32 more by default."},
	{.name = "mcp.session_idle",
	 .kind = KIND_DURATION,
	 .at = IN(mcp.session_idle_ms),
	 .default_value = "30m",
	 .range = "1s to forever",
	 .help = "How long an unused HTTP session and its server process are kept."},
	{.name = "mcp.resource",
	 .kind = KIND_ENDPOINT,
	 .at = IN(mcp.resource),
	 .example = "https://gate.example.com/.counterfoil/mcp",
	 .help = "Public URL of the MCP endpoint. With accounts.from: jwt, the gateway publishes "
		 "it as OAuth protected resource metadata (RFC 9728)."},

	{.name = SERVER_PREFIX "upstream",
	 .kind = KIND_TEXT,
	 .at = IN_SERVER(upstream_name),
	 .example = "crm",
	 .help = "The upstream whose URL and credential reach this server over Streamable HTTP."},
	{.name = SERVER_PREFIX "command",
	 .kind = KIND_STRINGS,
	 .at = IN_SERVER(command),
	 .example = "[mail-server, --stdio]",
	 .help = "Program and arguments of a stdio server that the gateway starts on demand. With "
		 "neither command nor upstream, the entry only configures `counterfoil mcp "
		 "--name`."},
	{.name = SERVER_PREFIX "env",
	 .kind = KIND_ENVIRONMENT,
	 .at = IN_SERVER(env),
	 .example = "{MAIL_KEY: {secret: mail_key}}",
	 .help = "Environment variables for command. A value is a string, or {secret: NAME} for a "
		 "stored secret."},
	{.name = SERVER_PREFIX "profile",
	 .kind = KIND_TEXT,
	 .at = IN_SERVER(profile),
	 .example = "gitea=git.example.com",
	 .help = "A built-in profile for a wrapped server's own HTTP requests, as NAME or "
		 "NAME=HOST. Its writes that take a marker are protected per content."},
	{.name = SERVER_PREFIX "accounts",
	 .kind = KIND_ACCOUNTS,
	 .at = IN_SERVER(accounts),
	 .example = "[payroll]",
	 .help = "Like an upstream's accounts, for a server without `upstream`. It is required if "
		 "env has a stored secret."},
	{.name = SERVER_PREFIX "same_user",
	 .kind = KIND_BOOL,
	 .at = IN_SERVER(same_user),
	 .example = "true",
	 .help = "Like an upstream's same_user, for this server's credentials and for edits of "
		 "its installed entry."},
	{.name = SERVER_PREFIX "read",
	 .kind = KIND_STRINGS,
	 .at = IN_SERVER(read),
	 .example = "[\"search_*\"]",
	 .help = "Globs for tools that only read. Their calls are not recorded."},
	{.name = SERVER_PREFIX "annotations",
	 .is_harmless = true,
	 .kind = KIND_CHOICE,
	 .at = IN_SERVER(annotations),
	 .default_value = "trust",
	 .range = "trust | ignore",
	 .help = "With `trust`, a tool with readOnlyHint is a read. With `ignore`, the server's "
		 "hints do not count, and only `read` decides."},
	{.name = SERVER_PREFIX "timeout",
	 .kind = KIND_DURATION,
	 .at = IN_SERVER(timeout_ms),
	 .range = "100ms to 24h",
	 .example = "10m",
	 .help = "Overrides mcp.timeout for this server."},
};
const size_t setting_mcp_row_count = sizeof(setting_mcp_rows) / sizeof(setting_mcp_rows[0]);
