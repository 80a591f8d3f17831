/*
 * Without --config, a run takes the file of `serve` on its data directory, or else found_file().
 *
 * A file brings its own data directory. So that file never takes a run away from the records that
 * protected it before: those of `serve`, of an enclosing run or of a remembered version 1 file.
 */
#include "cli/serve/run_file.h"

#include "attach/remembered.h"
#include "cli/local_gateway.h"
#include "config/version.h"

#include <stdlib.h>

static int take_found_file(const char *file, struct attach_client *attach, struct chosen_file *out)
{
	const char *enclosing = getenv(RUN_CONFIG_VARIABLE);

	if (getenv(ATTACH_DRILL_VARIABLE))
		attach->data = getenv(ATTACH_DRILL_VARIABLE);
	if (!attach->data && enclosing && local_is_same_path(enclosing, file))
		attach->data = local_named_directory();
	if (found_file_confirm(file, attach->data, false) != EXIT_DONE)
		return EXIT_USAGE;
	command_message("using %s", file);
	attach->hello.is_found = true;
	out->path = file;
	return EXIT_DONE;
}

/* A nested run would take the profile's host from the file of the run around it. */
static int check_options(const struct command_call *call)
{
	bool has_profile = command_value(call, "--profile");

	if (command_value(call, "--task"))
		return command_needs_config("--task");
	if (has_profile && getenv(RUN_CONFIG_VARIABLE)) {
		command_message("--profile would replace the rules of the enclosing run; add the "
				"profile to that run, or give this one --config");
		return EXIT_USAGE;
	}
	return !has_profile && command_value(call, "--host") ? command_needs_config("--host")
							     : EXIT_DONE;
}

int run_file_choose(const struct command_call *call, struct attach_client *attach,
		    struct chosen_file *out)
{
	const char *data = attach->data ? attach->data : local_user_directory();
	bool is_under_init = getenv(ATTACH_DRILL_VARIABLE) && !getenv(RUN_CONFIG_VARIABLE);
	char old_file[PATH_MAX];
	const char *file = found_file();

	*out = (struct chosen_file){.path = command_value(call, "--config")};
	if (out->path || is_under_init)
		return EXIT_DONE;
	if (attach_choose_serve(attach, data)) {
		if (file)
			command_message("using the file of the gateway that serves %s", data);
		return EXIT_DONE;
	}
	if (data && !getenv(ATTACH_DRILL_VARIABLE) && attach_remembers_old_file(data, old_file))
		return EXIT_DONE; /* mcp_config_prepare() refuses the run */
	if (file)
		return take_found_file(file, attach, out);
	out->has_no_rules = true;
	return check_options(call);
}
