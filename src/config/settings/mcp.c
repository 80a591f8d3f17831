/* Reads and checks `mcp` and `mcp_servers`, and adds the settings behind --approve. */
#include "config/mcp.h"

#include "base/err.h"
#include "config/hosts.h"
#include "config/profiles.h"
#include "config/settings/table.h"
#include "core/rules/tool_call.h"
#include "core/secret.h"

#include <stdlib.h>

enum { SERVER_NAME_MAX = 64, SERVER_CALLS_MAX = 256, PROFILE_SUGGESTION_SIZE = 256 };

static bool is_word(struct str text, const char *punctuation)
{
	return text.len > 0 && str_is_word(text, punctuation);
}

bool settings_is_server_name(struct str name)
{
	return is_word(name, "_-.") && name.at[0] != '.' && name.len <= SERVER_NAME_MAX;
}

const struct settings_mcp_server *settings_mcp_server(const struct settings *settings,
						      struct str name)
{
	for (size_t i = 0; i < settings->mcp.server_count; i++) {
		if (str_equal(settings->mcp.servers[i].name, name))
			return &settings->mcp.servers[i];
	}
	return NULL;
}

const char *settings_server_profile(const struct settings *settings, const char *name)
{
	const struct settings_mcp_server *server = settings_mcp_server(settings, str_from(name));

	return server && server->profile.len ? server->profile.at : "";
}

const struct settings_mcp_server *settings_remote_server(const struct settings *settings,
							 size_t upstream)
{
	for (size_t i = 0; i < settings->mcp.server_count; i++) {
		if (settings->mcp.servers[i].is_remote &&
		    settings->mcp.servers[i].upstream == upstream)
			return &settings->mcp.servers[i];
	}
	return NULL;
}

static bool is_string(const struct node *node)
{
	return node->kind == NODE_SCALAR && node->text.len <= SETTINGS_TEXT_MAX &&
	       str_find(node->text, '\0') == node->text.len;
}

int read_strings(struct reading *reading, const struct setting *setting, struct text_list *member,
		 const struct node *list)
{
	struct arena *mem = &reading->settings->mem;

	*member = (struct text_list){arena_alloc(mem, (list->count + 1) * sizeof(struct str)), 0};
	if (!member->texts)
		return fail(FAIL_MEMORY);
	for (const struct node *item = list->first; item; item = item->next) {
		if (!read_is_item(reading, setting, item))
			continue;
		if (!is_string(item))
			value_report(reading, setting, item->place,
				     "use at most 4096 bytes, without NUL", "has an invalid item");
		member->texts[member->count] = arena_str(mem, item->text);
		if (!member->texts[member->count++].at)
			return fail(FAIL_MEMORY);
	}
	return 0;
}

int read_environment(struct reading *reading, const struct setting *setting,
		     struct settings_environment *member, const struct node *map)
{
	struct arena *mem = &reading->settings->mem;

	member->variables = arena_alloc(mem, (map->count + 1) * sizeof(*member->variables));
	if (!member->variables)
		return fail(FAIL_MEMORY);
	for (const struct node *key = map->first; key; key = key->next) {
		struct settings_variable *variable = &member->variables[member->count];
		const struct node *secret;

		if (key->is_refused || read_is_duplicate(reading, map, key))
			continue;
		secret = key->value->count == 1 ? node_at(key->value, "secret") : NULL;
		if (!is_word(key->text, "_") ||
		    !(secret ? secret_name_is_fine(secret->text) : is_string(key->value)))
			value_report(reading, setting, key->place,
				     "write NAME: value or NAME: {secret: secret_name}",
				     "has an invalid entry `%s`", QUOTE(key->text));
		variable->name = arena_str(mem, key->text);
		variable->value = arena_str(mem, secret ? STR("") : key->value->text);
		variable->secret = arena_str(mem, secret ? secret->text : STR(""));
		if (!variable->name.at || !variable->value.at || !variable->secret.at)
			return fail(FAIL_MEMORY);
		member->count++;
	}
	return 0;
}

static void check_profile(struct reading *reading, const struct settings_mcp_server *server,
			  struct place place)
{
	struct str name = str_before(server->profile, '=');
	struct str host = str_from_index(server->profile, name.len + 1);
	char fix[PROFILE_SUGGESTION_SIZE];
	struct profile profile;

	profile_suggest(name, fix, sizeof(fix));
	if (server->upstream_name.len || server->command.count)
		report_add(reading->report, place,
			   "remove it, or start the server with `counterfoil mcp --wrap`",
			   "profile applies only to a wrapped server, and %s has %s",
			   server->name.at, server->command.count ? "command" : "upstream");
	else if (!profile_find(name, &profile))
		report_add(reading->report, place, fix, "unknown profile `%s`", QUOTE(name));
	else if (host.len ? !host_read_origin(host, &(struct host){0})
			  : !profile_host(&profile).len)
		report_add(reading->report, place,
			   "write NAME=HOST or NAME=HOST:PORT, without a path",
			   "the profile %s needs a valid host", QUOTE(name));
}

static void check_server(struct reading *reading, struct settings_mcp_server *server,
			 const struct node *map)
{
	const struct node *command = node_at(map, "command"), *env = node_at(map, "env");
	const struct settings_upstream *upstream = NULL;

	if (server->upstream_name.len)
		upstream = need_upstream(reading, server->upstream_name,
					 node_at(map, "upstream")->place);
	server->is_remote = upstream != NULL;
	if (upstream) {
		const struct node *url = node_at(
			node_at(node_at(reading->root, "upstreams"), upstream->name.at), "url");
		bool has_slash = url && url->text.len && url->text.at[url->text.len - 1] == '/';

		server->upstream = (size_t)(upstream - reading->settings->upstreams);
		server->target = has_slash || !upstream->url.base_path.len ? STR("/") : STR("");
	}
	if (command && server->upstream_name.len)
		report_add(reading->report, command->place, "remove one of them",
			   "the server %s has both upstream and command", server->name.at);
	else if (command && !command->is_refused &&
		 (!server->command.count || !server->command.texts[0].len))
		report_add(reading->report, command->place, "list the program and its arguments",
			   "command is empty");
	if (upstream && server->accounts.is_given)
		report_add(reading->report, node_at(map, "accounts")->place,
			   "move `accounts` to that upstream",
			   "the server %s has the accounts of its upstream", server->name.at);
	if (server->profile.len)
		check_profile(reading, server, node_at(map, "profile")->place);
	if (env && !command)
		report_add(reading->report, env->place,
			   "add command, or set the variables in the host's configuration",
			   "env has no effect without command");
}

static int read_server(struct reading *reading, struct node *key)
{
	struct settings *settings = reading->settings;
	struct settings_mcp_server *server = &settings->mcp.servers[settings->mcp.server_count++];
	int r;

	server->name = arena_str(&settings->mem, key->text);
	if (!server->name.at)
		return fail(FAIL_MEMORY);
	server->timeout_ms = settings->mcp.timeout_ms;
	if (!settings_is_server_name(key->text)) {
		report_add(reading->report, key->place,
			   "use 1 to 64 letters, digits, `.`, `-` or `_`, with no leading `.`",
			   "invalid server name `%s`", QUOTE(key->text));
		return 0;
	}
	if ((is_string(key->value) && !key->value->text.len) ||
	    !read_is_mapping(reading, server->name.at, "timeout: 10m", key->value))
		return 0;
	r = read_map(reading, "mcp_servers.*", server, key->value);
	if (r == 0)
		check_server(reading, server, key->value);
	return r;
}

/* Rules, approvals and background work address a server as they do an upstream. */
int append_mcp_upstreams(struct settings *settings)
{
	size_t count = settings->mcp.server_count;
	struct settings_upstream *all =
		arena_zalloc(&settings->mem, (settings->upstream_count + count + 1) * sizeof(*all));

	if (!all)
		return fail(FAIL_MEMORY);
	for (size_t i = 0; i < settings->upstream_count; i++)
		all[i] = settings->upstreams[i];
	settings->upstreams = all;
	for (size_t i = 0; i < count; i++) {
		const struct settings_mcp_server *server = &settings->mcp.servers[i];
		struct settings_upstream *entry = &all[settings->upstream_count + i];

		entry->name =
			arena_printf(&settings->mem, SETTINGS_MCP_PREFIX "%s", server->name.at);
		entry->url.text = server->is_remote ? all[server->upstream].url.text : entry->name;
		entry->service = entry->name;
		if (server->is_remote)
			entry->service =
				arena_printf(&settings->mem, "%.*s#%.*s", STR_ARG(entry->url.text),
					     STR_ARG(all[server->upstream].credential.secret));
		if (!entry->name.at || !entry->service.at)
			return fail(FAIL_MEMORY);
		entry->same_user = server->same_user;
		if (server->is_remote && all[server->upstream].same_user > server->same_user)
			entry->same_user = all[server->upstream].same_user;
		entry->accounts =
			server->is_remote ? all[server->upstream].accounts : server->accounts;
		entry->timeout_ms = server->timeout_ms;
		entry->has_timeout = true;
		entry->max_connections = SERVER_CALLS_MAX;
	}
	return 0;
}

int read_mcp_servers(struct reading *reading)
{
	const struct node *map = node_at(reading->root, "mcp_servers");
	struct settings *settings = reading->settings;
	int r = 0;

	if (!map || map->kind != NODE_MAP)
		return 0;
	if (map->count > SETTINGS_UPSTREAMS_MAX) {
		report_add(reading->report, map->place, "declare at most 256", "too many servers");
		return 0;
	}
	settings->mcp.servers =
		arena_zalloc(&settings->mem, (map->count + 1) * sizeof(*settings->mcp.servers));
	if (!settings->mcp.servers)
		return fail(FAIL_MEMORY);
	for (struct node *key = map->first; r == 0 && key; key = key->next) {
		if (!key->is_refused && !read_is_duplicate(reading, map, key))
			r = read_server(reading, key);
	}
	return r == 0 ? append_mcp_upstreams(settings) : r;
}

bool reading_uses_mcp(const struct reading *reading)
{
	return node_at(reading->root, "mcp") || node_at(reading->root, "mcp_servers");
}

static int by_tool_name(const void *a, const void *b)
{
	const struct action *left = *(struct action *const *)a, *right = *(struct action *const *)b;
	int order = str_compare(left->own_tool, right->own_tool);

	return order ? order : (left > right) - (left < right);
}

static int find_collisions(struct settings *settings)
{
	struct action **sorted =
		arena_alloc(&settings->mem, (settings->action_count + 1) * sizeof(struct action *));
	size_t count = 0;

	if (!sorted)
		return fail(FAIL_MEMORY);
	for (size_t i = 0; i < settings->action_count; i++) {
		if (settings->actions[i].own_tool.len)
			sorted[count++] = &settings->actions[i];
	}
	qsort(sorted, count, sizeof(struct action *), by_tool_name);
	for (size_t i = 0; i < count; i++) {
		struct str name = sorted[i]->own_tool;

		if (str_equal(name, STR("counterfoil_request")) ||
		    str_equal(name, STR("counterfoil_status")) ||
		    str_equal(name, STR("counterfoil_cancel")))
			sorted[i]->collides_with = "a built-in tool";
		if (i > 0 && str_equal(name, sorted[i - 1]->own_tool)) {
			sorted[i]->collides_with = sorted[i - 1]->name.at;
			sorted[i - 1]->collides_with = sorted[i]->name.at;
		}
	}
	return 0;
}

static bool is_origin(struct str text)
{
	struct str rest = str_from_index(text, str_find(text, ':'));

	return rest.len < text.len && str_starts_with(rest, STR("://")) &&
	       is_word(str_from_index(rest, 3), "_-.:[]");
}

static void check_request_upstream(struct reading *reading, struct str name)
{
	const struct settings *settings = reading->settings;
	struct place place = check_place(reading, "mcp.request");

	if (!need_upstream(reading, name, place))
		return;
	for (size_t i = 0; i < settings->mcp.server_count; i++) {
		if (str_equal(settings->mcp.servers[i].upstream_name, name))
			report_add(
				reading->report, place, "remove it from the list",
				"mcp.request lists %s, which would let agents bypass the rules of "
				"that MCP server",
				name.at);
	}
}

int check_mcp(struct reading *reading)
{
	int r = find_collisions(reading->settings);
	const struct settings *settings = reading->settings;

	for (size_t i = 0; i < settings->mcp.request.count; i++)
		check_request_upstream(reading, settings->mcp.request.texts[i]);
	for (size_t i = 0; i < settings->mcp.origins.count; i++) {
		if (!is_origin(settings->mcp.origins.texts[i]))
			report_add(reading->report, check_place(reading, "mcp.origins"),
				   "use a scheme and host without a path, such as "
				   "https://app.example.com",
				   "mcp.origins lists `%s`, which is not an origin",
				   QUOTE(settings->mcp.origins.texts[i]));
	}
	for (size_t i = 0; reading_uses_mcp(reading) && i < settings->action_count; i++) {
		const struct action *action = &settings->actions[i];
		const char *other = action->collides_with;

		if (other)
			report_add(reading->report, reading->drafts[i].key->place,
				   "rename the action", "%s and %s would both be the MCP tool %s",
				   action->name.at, other, action->own_tool.at);
	}
	return r;
}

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

const struct action *settings_approve_action(void)
{
	static const struct action action = {
		.contract = CONTRACT_IDEMPOTENCY_KEY,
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

	return &action;
}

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
