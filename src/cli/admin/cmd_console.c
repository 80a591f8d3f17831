/* counterfoil console: prints a sign-in link for the web console. */
#include "cli/command.h"
#include "cli/local_gateway.h"

#include <unistd.h>

enum { OPTION_DATA };

static const struct command_option options[] = {
	{"--data", "DIR",
	 "data directory (default ./counterfoil-data if it exists,\n"
	 "else ~/.local/state/counterfoil/gate)"},
};

static int run(const struct command_call *call)
{
	struct mcp_attach attach = {.data = "counterfoil-data", .hello.purpose = MCP_CONSOLE_LINK};
	const char *user = local_user_directory();
	int status = EXIT_DONE;

	if (call->options[OPTION_DATA]) {
		attach.data = call->options[OPTION_DATA];
	} else if (user && access(attach.data, F_OK) != 0) {
		attach.data = user;
		attach.may_start = true;
		status = local_make_directory(user);
	}
	/* Never open the directory of a stopped `serve`: its settings are unknown. */
	attach.may_start |= mcp_background_config(attach.data, &attach.hello);
	if (status == EXIT_DONE)
		status = local_gateway_ask(&attach);
	if (status == EXIT_DONE)
		puts(attach.reply.text);
	return status;
}

const struct command command_console = {
	.name = "console",
	.summary = "prints a single-use sign-in link for the web console",
	.usage = "[--data DIR]",
	.text = "The link signs you in as an operator. It is valid for one hour, or until the\n"
		"gateway stops. The background gateway of counterfoil mcp is started if needed.\n",
	.options = options,
	.option_count = sizeof(options) / sizeof(options[0]),
	.run = run,
};
