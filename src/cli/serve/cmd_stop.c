/* counterfoil stop: stops the background gateway, so that its data directory can be copied. */
#include "cli/command.h"
#include "cli/local_gateway.h"
#include "cli/serve/mcp_config.h"

enum { OPTION_DATA, OPTION_CONFIG };

static const struct command_option options[] = {
	{"--data", "DIR", "data directory (default: that of counterfoil run)"},
	{"--config", "FILE", "use the data directory of this configuration"},
};

static int run(const struct command_call *call)
{
	struct attach_client attach = {.data = call->options[OPTION_DATA]};
	const char *config = call->options[OPTION_CONFIG];
	char configured[MCP_CONFIG_DATA_SIZE];

	if (config && mcp_config_read(config, &(struct attach_hello){0}, configured) != EXIT_DONE)
		return EXIT_USAGE;
	if (!attach.data && !config && !local_named_directory())
		local_name_unused_file("");
	if (!attach.data)
		attach.data = config ? configured : local_user_directory();
	if (!attach.data)
		return command_misused(call->command,
				       "there is no home directory; pass --data DIR");
	if (attach_stop(&attach) != ATTACH_OK)
		command_message("%s", attach.reply.text);
	return (int)attach.reply.status;
}

const struct command command_stop = {
	.name = "stop",
	.summary = "stops the background gateway of run and mcp",
	.usage = "[--data DIR] [--config FILE]",
	.text = "Use it before you copy or cache the data directory. It waits up to 40 seconds\n"
		"for runs, MCP servers and writes in flight. It also exits 0 if no gateway is\n"
		"running. It never stops counterfoil serve.\n",
	.options = options,
	.option_count = sizeof(options) / sizeof(options[0]),
	.run = run,
};
