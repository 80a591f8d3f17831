/* Checks the option --version (see version_options.h). */
#include "cli/serve/version_options.h"

int version_option_check(const struct command_call *call)
{
	const char *value = command_value(call, "--version");

	if (!value || strcmp(value, "2") == 0)
		return EXIT_DONE;
	return command_misused(call->command, "--version can only be 2, not '%s'", value);
}
