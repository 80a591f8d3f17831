/* Reads the options, the file and the secrets as `run` would (see drill_setup.h). */
#include "cli/drill/drill_setup.h"

#include "cli/data_place.h"
#include "cli/serve/mcp_config.h"
#include "config/mcp.h"
#include "config/project.h"
#include "config/settings/values.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <unistd.h>

enum { DEFAULT_TIMEOUT_MS = 5 * 60 * 1000, TASK_KEPT = 200, ANSWER_SIZE = 64, LOOPBACK_NET = 127 };

static void add_option(struct drill_run *drill, const struct command_option *option,
		       const char *value, bool has_own_task, struct arena *mem)
{
	unsigned long long random;

	if (has_own_task && strcmp(option->name, "--task") == 0) {
		env_random(&env_machine, &random, sizeof(random));
		value = arena_printf(mem, "%.*s-drill-%016llx",
				     STR_ARG(str_cut(str_from(value), TASK_KEPT)), random)
				.at;
	}
	drill_run_add_option(drill, option->name, option->value ? value : NULL);
}

static bool needs_task(const struct drill_setup *setup)
{
	return setup->settings && settings_need_task(setup->settings) &&
	       !command_value(setup->call, "--task");
}

static void add_options(const struct drill_setup *setup, bool has_own_task, struct drill_run *drill)
{
	const struct command_call *call = setup->call;

	for (size_t i = 0; i < command_run_agent.option_count; i++) {
		const struct command_option *option = &command_run_agent.options[i];
		const char *value = command_value(call, option->name);

		if (strcmp(option->name, "--task") == 0 && needs_task(setup))
			value = "task";
		if (value && !option->is_list)
			add_option(drill, option, value, has_own_task, setup->mem);
		for (size_t j = 0; option->is_list && j < call->value_count; j++) {
			if (strcmp(call->command->options[call->values[j].option].name,
				   option->name) == 0)
				add_option(drill, option, call->values[j].value, has_own_task,
					   setup->mem);
		}
	}
}

struct drill_run drill_setup_run(const struct drill_setup *setup, bool is_baseline)
{
	struct drill_run drill = {
		.command = setup->call->program,
		.file = setup->file,
		.credentials = &setup->credentials,
		.kind = is_baseline ? DRILL_RUN_BASELINE : DRILL_RUN_CASE,
		.timeout_ms = setup->timeout_ms,
	};

	add_options(setup, true, &drill);
	return drill;
}

static bool needs_credentials(const struct settings *settings)
{
	bool needs = getenv("COUNTERFOIL_KEY");

	for (size_t i = 0; i < settings->upstream_count; i++)
		needs |= settings->upstreams[i].credential.secret.len &&
			 !settings->upstreams[i].credential.file.len;
	return needs;
}

/* A fleet's keys for single tasks are too many to copy into every drill run. */
static bool needs_key(const struct store_document *key, struct arena *scratch)
{
	struct key_record record;
	struct hash own;

	key_digest(str_from(getenv("COUNTERFOIL_KEY")), &own);
	return key_record_read(key->name, key->value, scratch, &record) != 0 || !record.task.len ||
	       hash_equal(&record.digest, &own);
}

static int read_credentials(struct drill_setup *setup, const char *data)
{
	struct stored_credentials *credentials = &setup->credentials;
	struct data_place place = {.data = data, .settings = setup->settings};
	int status;

	*credentials = (struct stored_credentials){
		.directory = data, .mem = setup->mem, .needs_key = needs_key};
	snprintf(place.keys, sizeof(place.keys), "%.4000s/keys", data);
	place.master = setup->settings->master_key;
	status = data_place_database(&place, &credentials->url);
	if (status == EXIT_DONE)
		status = data_place_vault(&place, &credentials->vault);
	if (status != EXIT_DONE)
		return EXIT_USAGE;
	if (credentials->vault && stored_credentials_read(credentials) == 0)
		return EXIT_DONE;
	return command_rejected(
		"cannot read the secrets and API keys in %s: %s; store them there, or pass "
		"the --data directory that has them",
		data, credentials->vault ? credentials->why.at : "it has none");
}

static int read_file(struct drill_setup *setup)
{
	static struct attach_hello hello; /* too large for the stack */
	const char *data = command_value(setup->call, "--data");
	char configured[MCP_CONFIG_DATA_SIZE];

	if (mcp_config_read(command_value(setup->call, "--config"), &hello, configured) !=
	    EXIT_DONE)
		return EXIT_USAGE;
	setup->file = arena_str(setup->mem, str_from(hello.config)).at;
	if (!setup->file || mcp_config_load(setup->file, &hello, &setup->settings) != EXIT_DONE)
		return EXIT_USAGE;
	return needs_credentials(setup->settings)
		       ? read_credentials(setup, data ? data : configured)
		       : EXIT_DONE;
}

static void add_host(struct drill_setup *setup, struct host host)
{
	char text[HOST_TEXT_SIZE];
	uint8_t address[4];

	setup->has_remote_host |=
		strcmp(host.name, "localhost") != 0 &&
		!str_ends_with(str_from(host.name), STR(".localhost")) &&
		strcmp(host.name, "::1") != 0 &&
		!(inet_pton(AF_INET, host.name, address) == 1 && address[0] == LOOPBACK_NET);
	if (str_contains(arena_printf(setup->mem, " %.*s,", STR_ARG(setup->hosts)),
			 arena_printf(setup->mem, " %s,", host_write(&host, 443, text))))
		return;
	setup->hosts = arena_printf(setup->mem, "%.*s%s%s", STR_ARG(setup->hosts),
				    setup->hosts.len ? ", " : "", text);
}

/* Nothing shows where such a server writes, so a terminal's user is asked. */
static void add_local_servers(struct drill_setup *setup, const struct settings *settings)
{
	for (size_t i = 0; i < settings->mcp.server_count; i++) {
		const struct settings_mcp_server *server = &settings->mcp.servers[i];

		if (server->is_remote)
			continue;
		setup->has_remote_host |= isatty(STDIN_FILENO);
		setup->hosts =
			arena_printf(setup->mem, "%.*s%sthe MCP server %.*s", STR_ARG(setup->hosts),
				     setup->hosts.len ? ", " : "", STR_ARG(server->name));
	}
}

int drill_setup_read(struct drill_setup *setup)
{
	const struct command *command = setup->call->command;
	const char *timeout = command_value(setup->call, "--timeout");
	const struct run_shared *run;
	struct drill_run given = {0};

	setup->timeout_ms = DEFAULT_TIMEOUT_MS;
	if (timeout && (!value_duration(str_from(timeout), &setup->timeout_ms) ||
			setup->timeout_ms < 1000 || setup->timeout_ms >= SETTINGS_FOREVER_MS))
		return command_misused(
			command, "give --timeout a duration of 1s or more, such as 90s or 10m");
	add_options(setup, false, &given);
	run = drill_run_check(&given, setup->call);
	if (!run || read_file(setup) != EXIT_DONE)
		return EXIT_USAGE;
	if (needs_task(setup))
		command_message("each case gets a task of its own; for `per: task`, a real run "
				"needs --task ID or the Counterfoil-Task header");
	for (size_t i = 0; i < run->target_count; i++)
		add_host(setup, run->targets[i].host);
	for (size_t i = 0; i < setup->settings->upstream_count; i++) {
		if (upstream_has_hosts(&setup->settings->upstreams[i]))
			add_host(setup, host_of_url(&setup->settings->upstreams[i].url));
	}
	add_local_servers(setup, setup->settings);
	return setup->hosts.len
		       ? EXIT_DONE
		       : command_misused(command,
					 "no host is intercepted; add an upstream or a local MCP "
					 "server to the file, or pass --host NAME");
}

void drill_setup_fini(struct drill_setup *setup)
{
	vault_close(setup->credentials.vault);
	settings_free(setup->settings);
}

bool drill_setup_confirm(const struct drill_setup *setup, struct str runs)
{
	char answer[ANSWER_SIZE] = "";

	if (!setup->has_remote_host)
		return true;
	command_message("the drill makes real writes to %s, some of them twice, in %s",
			setup->hosts.at, runs.at);
	if (command_value(setup->call, "--yes"))
		return true;
	if (isatty(STDIN_FILENO)) {
		fputs("Is this a test environment, and may it go on? [y/N] ", stderr);
		if (fgets(answer, sizeof(answer), stdin) && ascii_lower(answer[0]) == 'y')
			return true;
	}
	command_message("nothing was sent; if this is a test environment, pass --yes");
	return false;
}
