/* Prepares a wrapped server's run in the wrapper, and serves it in the supervisor. */
#include "cli/mcp/server_proxy.h"

#include "attach/remembered.h"
#include "cli/serve/mcp_config.h"
#include "cli/serve/version_options.h"
#include "proxy/process/enclosing.h"

#include <stdlib.h>
#include <unistd.h>

static const char *base_name(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash ? slash + 1 : path;
}

static bool starts_run(char *const *command)
{
	return command[1] && strcmp(command[1], "run") == 0 &&
	       (strcmp(base_name(command[0]), "counterfoil") == 0 ||
		mcp_is_same_file(command[0], "/proc/self/exe"));
}

static bool disagree(const struct command_call *a, const struct command_call *b, const char *option)
{
	const char *first = command_value(a, option), *second = command_value(b, option);

	return first && second && !mcp_is_same_file(first, second);
}

/* A `run` with another gateway or configuration stays the server's command. */
static int read_nested_run(struct server_proxy *proxy, const struct command_call *call)
{
	struct command_call *run = &proxy->call;

	if (command_parse(&command_run_agent, call->program + 2, run) != EXIT_DONE)
		return EXIT_USAGE;
	if (!run->program || !run->program[0])
		return command_misused(run->command, "give the command to run after --");
	if (command_value(run, "--gateway"))
		return command_misused(
			call->command,
			"a wrapped server cannot have its own --gateway; start the agent "
			"or this wrapper under `counterfoil run --gateway`");
	proxy->is_wanted = !disagree(call, run, "--data") && !disagree(call, run, "--config");
	if (proxy->is_wanted)
		return EXIT_DONE;
	command_message(
		"mcp and run have different --data or --config, so a retry of a failed call "
		"is held; give these options once");
	*run = (struct command_call){.command = &command_run_agent, .program = call->program};
	return EXIT_DONE;
}

/* No tool has a name such as `POST /issues`. */
static bool is_for_run(const char *option, const char *value)
{
	bool is_pattern = strcmp(option, "--guard") == 0 || strcmp(option, "--read") == 0 ||
			  strcmp(option, "--repeatable") == 0 ||
			  strcmp(option, "--idempotent") == 0;

	return is_pattern ? strchr(value, ' ') ||
				    str_starts_with(str_from(value), STR(PATTERN_OPERATION))
			  : strcmp(option, "--host") == 0 || strcmp(option, "--profile") == 0;
}

static int copy_options(const struct command_call *call, struct command_call *run)
{
	static const char *const places[] = {"--data", "--config"};
	int status = EXIT_DONE;

	for (size_t i = 0; i < call->value_count && status == EXIT_DONE; i++) {
		const char *option = call->command->options[call->values[i].option].name;

		if (is_for_run(option, call->values[i].value))
			status = command_add_value(run, option, call->values[i].value);
	}
	for (size_t i = 0; i < sizeof(places) / sizeof(places[0]) && status == EXIT_DONE; i++) {
		if (command_value(call, places[i]) && !command_value(run, places[i]))
			status = command_add_value(run, places[i], command_value(call, places[i]));
	}
	return status;
}

/* Such a server may still be reached in some set-ups, so this is no error. */
static void warn_if_elsewhere(char *const *command)
{
	const char *name = base_name(command[0]);
	bool is_remote = strcmp(name, "ssh") == 0;

	for (char *const *word = command; *word; word++)
		is_remote |= str_starts_with(str_from(base_name(*word)), STR("mcp-remote"));
	if (is_remote)
		command_message("--profile and --host do not apply to a remote server, which calls "
				"its API from another machine; its tool calls are still protected");
	else if (strcmp(name, "docker") == 0 || strcmp(name, "podman") == 0)
		command_message(
			"--profile and --host do not reach into a container; its tool calls "
			"are still protected");
}

int server_proxy_read(struct server_proxy *proxy, const struct command_call *call)
{
	struct command_call *run = &proxy->call;
	bool has_hosts = command_value(call, "--host") || command_value(call, "--profile");

	*run = (struct command_call){.command = &command_run_agent, .program = call->program};
	if (starts_run(call->program) && read_nested_run(proxy, call) != EXIT_DONE)
		return EXIT_USAGE;
	if (copy_options(call, run) != EXIT_DONE)
		return EXIT_USAGE;
	proxy->is_wanted |= has_hosts;
	proxy->command = run->program;
	proxy->data = command_value(run, "--data");
	proxy->config = command_value(run, "--config");
	if (version_options_check(run, proxy->config) != EXIT_DONE)
		return EXIT_USAGE;
	run->command = call->command; /* for the usage line of an error */
	if (proxy->is_wanted)
		warn_if_elsewhere(proxy->command);
	return EXIT_DONE;
}

/* The directory's last configuration may use variables that the host did not pass on. */
static bool can_use_directory(const char *data)
{
	struct attach_hello last = {0}, loaded = {0};
	char unused[MCP_CONFIG_DATA_SIZE];

	attach_default_config(data, &last);
	return !last.config[0] || mcp_config_read(last.config, &loaded, unused) == EXIT_DONE;
}

/* A server that started without the run's gateway must still start. */
bool server_proxy_join_run(const struct server_proxy *proxy)
{
	bool has_directory = proxy->data || proxy->config || getenv("COUNTERFOIL_DATA");
	enum enclosing_result result = enclosing_restore(proxy->command);
	const char *data = getenv("COUNTERFOIL_DATA");

	if (result == ENCLOSING_UNCHANGED || !data ||
	    (result == ENCLOSING_RESTORED && (has_directory || can_use_directory(data))))
		return true;
	command_message("the host did not pass on %s, so this server's tool calls are not part of "
			"the enclosing run; set %s in the server's entry",
			result == ENCLOSING_LACKS_KEY ? "COUNTERFOIL_KEY"
						      : "the variables of the run's configuration",
			result == ENCLOSING_LACKS_KEY ? "it" : "them");
	if (!has_directory)
		unsetenv("COUNTERFOIL_DATA");
	return false;
}

static struct supervision *run_of(struct mcp_companion *companion)
{
	return &list_entry(companion, struct server_proxy, companion)->run;
}

static void leave(struct mcp_companion *companion)
{
	supervision_leave(run_of(companion));
}

static bool prepare(struct mcp_companion *companion)
{
	struct supervision *run = run_of(companion);

	if (supervision_build_environment(run, getpid()) != EXIT_DONE) {
		supervision_end(run);
		return false;
	}
	companion->command = environment_adapt_command(&run->environment, companion->command);
	companion->variables = run->environment.variables;
	return true;
}

static bool start(struct mcp_companion *companion)
{
	return supervision_start(run_of(companion)) == EXIT_DONE;
}

static void end(struct mcp_companion *companion)
{
	supervision_report(run_of(companion));
	supervision_end(run_of(companion));
}

int server_proxy_attach(struct server_proxy *proxy, struct attach_client *wrapper)
{
	struct attach_client *attach = &proxy->run.link.attach;
	int status = supervision_read(&proxy->run, &proxy->call);

	if (status != EXIT_DONE)
		return status;
	mcp_config_share(wrapper, attach);
	attach->hello.command = wrapper->hello.command;
	memcpy(attach->hello.only_patterns, wrapper->hello.only_patterns, MCP_PATTERNS_SIZE);
	if (attach->hello.only_patterns[0])
		attach_require(attach, ATTACH_PROTOCOL_4, "--only");
	if (!attach->hello.task.id[0])
		attach->hello.task = wrapper->hello.task;
	attach->hello.task.key = wrapper->hello.task.key;
	memcpy(wrapper->hello.own_run, proxy->run.link.shared->id, RUN_ID_SIZE);
	wrapper->hello.task = attach->hello.task;
	proxy->companion = (struct mcp_companion){.leave = leave,
						  .prepare = prepare,
						  .start = start,
						  .end = end,
						  .command = proxy->command};
	return supervision_attach(&proxy->run);
}
