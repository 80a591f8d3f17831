/* Loads a configuration as the background gateway will (see mcp_config.h). */
#include "cli/serve/mcp_config.h"

#include "cli/local_gateway.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <unistd.h>

static int load(const struct attach_hello *hello, struct settings **out_settings)
{
	const struct settings_override overrides = {
		.is_background = true, .upstream = hello->upstream[0] ? hello->upstream : NULL};
	struct settings_report report;
	int r;

	settings_report_init(&report);
	r = settings_load(hello->config[0] ? hello->config : NULL, &overrides, out_settings,
			  &report);
	if (r != 0)
		settings_report_print(&report, stderr);
	settings_report_fini(&report);
	return r == 0 ? EXIT_DONE : EXIT_USAGE;
}

/* Hosts start servers in arbitrary directories, so relative paths start at the file's directory. */
int mcp_config_load(const char *file, struct attach_hello *hello, struct settings **out_settings)
{
	char path[PATH_MAX];
	int here, status = -1;

	if (!file)
		return load(hello, out_settings);
	here = open(".", O_PATH | O_CLOEXEC);
	if (here >= 0 && realpath(file, hello->config)) {
		const char *directory = dirname(memcpy(path, hello->config, sizeof(path)));

		if (chdir(directory) == 0)
			status = load(hello, out_settings);
	}
	if (status < 0 || fchdir(here) != 0) {
		command_message("cannot read %s: %s", file, strerror(errno));
		status = EXIT_USAGE;
	}
	if (here >= 0)
		close(here);
	return status;
}

int mcp_config_read(const char *file, struct attach_hello *hello,
		    char out_data[MCP_CONFIG_DATA_SIZE])
{
	struct settings *settings = NULL;
	int status = mcp_config_load(file, hello, &settings);
	char path[PATH_MAX];

	if (status == EXIT_DONE && settings->data.at[0] == '/')
		snprintf(out_data, MCP_CONFIG_DATA_SIZE, "%s", settings->data.at);
	else if (status == EXIT_DONE)
		snprintf(out_data, MCP_CONFIG_DATA_SIZE, "%s/%s",
			 dirname(memcpy(path, hello->config, sizeof(path))), settings->data.at);
	settings_free(settings);
	return status;
}

static void notify(const char *text)
{
	command_message("%s", text);
}

int mcp_config_prepare(const struct command *command, const char *file,
		       struct attach_client *attach, char configured[MCP_CONFIG_DATA_SIZE])
{
	struct attach_hello *hello = &attach->hello;
	const char *key = getenv("COUNTERFOIL_KEY");

	attach->notify = notify;
	snprintf(hello->version, sizeof(hello->version), "%s", COUNTERFOIL_VERSION);
	snprintf(hello->key, sizeof(hello->key), "%s", key ? key : "");
	if ((file || hello->upstream[0]) && mcp_config_read(file, hello, configured) != EXIT_DONE)
		return EXIT_USAGE;
	if (!attach->data)
		attach->data = file ? configured : local_user_directory();
	if (!attach->data)
		return command_misused(command, "there is no home directory; pass --data DIR");
	return local_make_directory(attach->data) == EXIT_DONE ? EXIT_DONE : EXIT_NOT_SO;
}
