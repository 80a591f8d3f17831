/* counterfoil console: prints a sign-in link for the web console. */
#include "cli/command.h"
#include "cli/data_place.h"
#include "cli/local_gateway.h"

enum { OPTION_DATA, OPTION_CONFIG };

static const struct command_option options[] = {
	{"--data", "DIR", "data directory (default: see counterfoil help status)"},
	{"--config", "FILE", "use the data directory of this configuration"},
};

static int print_link(const char *data, const char *config)
{
	struct attach_client attach = {.data = data, .hello.purpose = ATTACH_CONSOLE_LINK};
	const char *user = local_named_directory() ? NULL : local_user_directory();
	int status = EXIT_DONE;

	if (!attach.data && user) {
		command_message("no gateway was found, so this starts an empty one in %s; select "
				"another with --data DIR or COUNTERFOIL_DATA",
				user);
		local_list_projects();
		attach.data = user;
		status = local_make_directory(user);
	}
	if (!attach.data)
		attach.data = LOCAL_DIRECTORY;
	/* Never open the directory of a stopped `serve`: its settings are unknown. */
	attach.may_start = attach.data == user;
	if (status == EXIT_DONE)
		status = local_gateway_ask(&attach, config);
	if (status == EXIT_DONE)
		puts(attach.reply.text);
	return status;
}

static int run(const struct command_call *call)
{
	const char *config = call->options[OPTION_CONFIG], *data = call->options[OPTION_DATA];
	[[gnu::cleanup(data_place_fini)]] struct data_place place = {};
	int status;

	if (!config && !data)
		data = local_gateway_directory(&config);
	if (!config)
		return print_link(data, NULL);
	status = data_place_find(config, data, &place);
	return status == EXIT_DONE ? print_link(place.data, config) : status;
}

const struct command command_console = {
	.name = "console",
	.summary = "prints a single-use sign-in link for the web console",
	.usage = "[--data DIR] [--config FILE]",
	.text = "The link signs you in as an operator, within an hour. The background gateway of\n"
		"run and mcp is started if needed.\n",
	.options = options,
	.option_count = sizeof(options) / sizeof(options[0]),
	.run = run,
};
