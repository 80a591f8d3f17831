/* Rejects the options that a version 2 file replaces (see version_options.h). */
#include "cli/serve/version_options.h"

#include "attach/client.h"
#include "config/version.h"

#include <stdlib.h>

int version_options_check(const struct command_call *call, const char *file)
{
	for (size_t i = 0; file && i < call->command->option_count; i++) {
		const char *name = call->command->options[i].name;
		const char *replacement = call->options[i] ? version_replacement(name) : NULL;
		bool is_drills = getenv(ATTACH_DRILL_VARIABLE) && strcmp(name, "--observe") == 0;

		if (replacement && !is_drills && file_is_version_2(file, NULL)) {
			command_message("%s cannot be used with %s, which is a version 2 file; %s",
					name, file, replacement);
			return EXIT_USAGE;
		}
	}
	return EXIT_DONE;
}

int version_option_check(const struct command_call *call)
{
	const char *value = command_value(call, "--version");

	if (!value || strcmp(value, "2") == 0)
		return EXIT_DONE;
	return command_misused(call->command, "--version can only be 2, not '%s'", value);
}
