/* Loads a configuration as the background gateway will (see mcp_config.h). */
#include "cli/serve/mcp_config.h"

#include "attach/remembered.h"
#include "cli/local_gateway.h"
#include "config/mcp.h"
#include "config/store_variables.h"
#include "config/version.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <libgen.h>
#include <stdlib.h>
#include <unistd.h>

static bool add_variables(struct attach_hello *hello, struct str entries)
{
	if (entries.len > sizeof(hello->environment) - hello->environment_len)
		return false;
	if (entries.len)
		memcpy(hello->environment + hello->environment_len, entries.at, entries.len);
	hello->environment_len += (uint32_t)entries.len;
	return true;
}

/* The variables that the file uses, then as many others as fit, which an edit may come to use. */
static int pass_environment(struct attach_hello *hello, const struct buf *used)
{
	hello->environment_len = 0;
	if (used->is_spoiled || !add_variables(hello, buf_str(used)))
		return command_rejected("the environment variables that %s uses exceed 32 KiB",
					hello->config);
	for (char **variable = environ; hello->config[0] && *variable; variable++) {
		if (!str_starts_with(str_from(*variable), STR("COUNTERFOIL_KEY=")))
			add_variables(hello, str_of(*variable, strlen(*variable) + 1));
	}
	return EXIT_DONE;
}

static int load(struct attach_hello *hello, const char *data, struct settings **out_settings)
{
	struct buf used;
	const struct settings_override overrides = {
		.used_variables = &used,
		.is_background = true,
		.trust = {hello->is_found ? FILE_FOUND : FILE_NAMED, data},
		.upstream = hello->upstream[0] ? hello->upstream : NULL};
	[[gnu::cleanup(settings_report_fini)]] struct settings_report report = {};
	int r;

	buf_init(&used, sizeof(hello->environment));
	r = settings_load(hello->config[0] ? hello->config : NULL, &overrides, out_settings,
			  &report);
	if (r != 0)
		settings_report_print(&report, stderr);
	r = r == 0 ? pass_environment(hello, &used) : EXIT_USAGE;
	buf_fini_wiped(&used);
	return r;
}

/* The absolute path with its links, also those of $PWD. Empty if it has none. */
static void keep_link(const char *file, struct attach_hello *hello)
{
	char *here = file[0] == '/' ? NULL : get_current_dir_name(), *link = hello->link;
	char joined[2 * PATH_MAX];
	struct str rest = str_of(joined, 0), part;
	size_t len = 0;

	snprintf(joined, sizeof(joined), "%s/%s", here ? here : "", file);
	free(here);
	rest.len = strnlen(joined, PATH_MAX - 2);
	while (str_split(&rest, '/', &part)) {
		if (str_equal(part, STR("..")))
			len = len ? (size_t)((char *)memrchr(link, '/', len) - link) : 0;
		else if (part.len && !str_equal(part, STR(".")))
			len += (size_t)snprintf(link + len, PATH_MAX - len, "/%.*s", STR_ARG(part));
	}
	link[len] = '\0';
	if (strcmp(link, hello->config) == 0 || !local_is_same_path(link, hello->config))
		link[0] = '\0';
}

/*
 * Hosts start servers in arbitrary directories, so relative paths start at the file's directory.
 * The records of the directory `data`, which may be NULL, also count for a found file.
 */
static int load_beside(const char *file, const char *data, struct attach_hello *hello,
		       struct settings **out_settings)
{
	char path[PATH_MAX], data_path[PATH_MAX];
	int here, status = -1;

	if (!file)
		return load(hello, NULL, out_settings);
	data = data && hello->is_found ? realpath(data, data_path) : NULL;
	here = open(".", O_PATH | O_CLOEXEC);
	if (here >= 0 && realpath(file, hello->config)) {
		const char *directory = dirname(memcpy(path, hello->config, sizeof(path)));

		keep_link(file, hello);
		if (chdir(directory) == 0)
			status = load(hello, data, out_settings);
	}
	if (status < 0 || fchdir(here) != 0) {
		command_message("cannot read %s: %s", file, strerror(errno));
		status = EXIT_USAGE;
	}
	if (here >= 0)
		close(here);
	return status;
}

int mcp_config_load(const char *file, struct attach_hello *hello, struct settings **out_settings)
{
	return load_beside(file, NULL, hello, out_settings);
}

static void print_approval_action(const struct settings *settings, const struct attach_hello *hello,
				  const char *pattern)
{
	const char *server = hello->is_nameless ? "NAME" : hello->name;
	const char *tool = strpbrk(pattern, "*?[\\\"") ? "TOOL" : pattern;

	command_message("warning: no action covers --approve '%s', so those calls are refused and "
			"no approver sees them. %s this to %s for each such tool, and set "
			"`undeclared` there:",
			pattern, hello->is_nameless ? "Pass --name NAME, add" : "Add",
			hello->config);
	if (!settings_mcp_server(settings, str_from(server)))
		fprintf(stderr, "  mcp_servers:\n    %s: {}\n", server);
	fprintf(stderr,
		"  actions:\n    approve_%.56s:\n      tool: %s/%s\n      unique: {per: content}\n"
		"      approval: {when: always}\n",
		tool, server, tool);
}

/* Only an action can ask for the approval of a call without an idempotency key. */
static void check_approve(const struct settings *settings, const struct attach_hello *hello)
{
	for (const char *at = hello->approve_patterns; *at; at += strlen(at) + 1) {
		bool has_action = false;

		for (size_t i = 0; i < settings->action_count; i++) {
			const struct action *action = &settings->actions[i];
			bool has_unique = rule_has_unique(&action->unique);

			if (!action->tool.len ||
			    !str_equal(action->server, str_from(hello->name)) ||
			    fnmatch(at, action->tool.at, FNM_CASEFOLD) != 0)
				continue;
			has_action = true;
			if (!action->approval.is_always || !has_unique)
				command_message(
					"warning: --approve '%s' matches %s/%s, whose calls are "
					"refused "
					"until the action %s has %s`approval: {when: always}`",
					at, hello->name, action->tool.at, action->name.at,
					has_unique ? "" : "`unique: {per: content}` and ");
		}
		if (!has_action)
			print_approval_action(settings, hello, at);
	}
}

static void find_data(const struct settings *settings, const char *file,
		      char out_data[MCP_CONFIG_DATA_SIZE])
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s", file);
	if (settings->data.at[0] == '/')
		snprintf(out_data, MCP_CONFIG_DATA_SIZE, "%s", settings->data.at);
	else
		snprintf(out_data, MCP_CONFIG_DATA_SIZE, "%s/%s", dirname(path), settings->data.at);
}

struct settings *mcp_config_peek(const char *file, char *out_data)
{
	const struct settings_override overrides = {.is_background = true,
						    .trust.origin = FILE_FOUND};
	struct settings *settings = NULL;
	[[gnu::cleanup(settings_report_fini)]] struct settings_report unused = {};
	char path[PATH_MAX];

	if (realpath(file, path) && settings_load(path, &overrides, &settings, &unused) == 0 &&
	    out_data)
		find_data(settings, path, out_data);
	return settings;
}

const struct settings *mcp_config_peek_last(struct mcp_config_last *last, const char *file)
{
	if (strcmp(last->file, file) != 0) {
		settings_free(last->settings);
		last->settings = mcp_config_peek(file, last->data);
		snprintf(last->file, sizeof(last->file), "%s", file);
	}
	return last->settings;
}

/* `attach` may be NULL. */
static int read_file(const char *file, struct attach_hello *hello, struct attach_client *attach,
		     char out_data[MCP_CONFIG_DATA_SIZE])
{
	struct settings *settings = NULL;
	int status = load_beside(file, attach ? attach->data : NULL, hello, &settings);

	if (status == EXIT_DONE)
		find_data(settings, hello->config, out_data);
	if (status == EXIT_DONE && attach) {
		check_approve(settings, hello);
		snprintf(attach->server_profile, sizeof(attach->server_profile), "%s",
			 settings_server_profile(settings, hello->name));
	}
	if (status == EXIT_DONE && attach && hello->purpose == ATTACH_RUN &&
	    settings->store == SETTINGS_STORE_POSTGRESQL &&
	    settings->accounts.from == SETTINGS_ACCOUNTS_KEY && hello->key[0])
		command_message("warning: with this file's database and master key, the command "
				"can approve its own writes and read other accounts' responses; "
				"use `counterfoil run --gateway` instead");
	settings_free(settings);
	return status;
}

int mcp_config_read(const char *file, struct attach_hello *hello,
		    char out_data[MCP_CONFIG_DATA_SIZE])
{
	return read_file(file, hello, NULL, out_data);
}

static void warn(struct str lines)
{
	struct str line;

	while (lines.len && str_split(&lines, '\n', &line))
		command_message("warning: %.*s", STR_ARG(line));
}

/* Earlier releases applied such a file to every command that named none. */
static int check_last_file(const char *data, const struct attach_hello *last)
{
	char old[PATH_MAX];

	if (attach_remembers_old_file(data, old))
		return command_rejected("%s protected this command until now; see " UPGRADE_GUIDE,
					old);
	if (last->config[0])
		command_message("not using %s; to use it, name it in --config", last->config);
	return EXIT_DONE;
}

static int recall(struct attach_client *attach)
{
	struct attach_hello *hello = &attach->hello;
	struct attach_hello last = {0};

	if (attach_background_config(attach->data, &last) && hello->config[0] &&
	    strcmp(last.config, hello->config) != 0)
		memcpy(hello->previous_file, last.config, sizeof(hello->previous_file));
	if (!hello->config[0])
		return check_last_file(attach->data, &last);
	/* Calls to the new API would be answered with the old one's stored results. */
	if (last.upstream[0] && hello->upstream[0] &&
	    !attach_is_same_url(str_from(last.upstream), str_from(hello->upstream)))
		return command_rejected("%s was used with another --upstream; use another --data "
					"directory, or delete its file " ATTACH_FILE
					" if the same API has a new URL",
					attach->data);
	return EXIT_DONE;
}

int mcp_config_prepare(const struct command *command, const char *file,
		       struct attach_client *attach, char configured[MCP_CONFIG_DATA_SIZE])
{
	struct attach_hello *hello = &attach->hello;
	const char *key = getenv("COUNTERFOIL_KEY");
	char path[PATH_MAX];

	attach->notify = attach->show_progress = command_notify;
	attach->warn = warn;
	snprintf(hello->version, sizeof(hello->version), "%s", command_version);
	snprintf(hello->key, sizeof(hello->key), "%s", key ? key : "");
	if (getenv(ATTACH_DRILL_VARIABLE))
		attach->data = getenv(ATTACH_DRILL_VARIABLE);
	if ((file || hello->upstream[0]) && read_file(file, hello, attach, configured) != EXIT_DONE)
		return EXIT_USAGE;
	if (!attach->data)
		attach->data = file ? configured : local_user_directory();
	if (!attach->data)
		return command_misused(command, "there is no home directory; pass --data DIR");
	attach->data = store_variables_directory(attach->data, configured);
	if (local_make_directory(attach->data) != EXIT_DONE)
		return EXIT_NOT_SO;
	if (store_variables() &&
	    (!realpath(attach->data, path) || setenv(RUN_STORE_VARIABLE, path, true) != 0))
		return command_failed("cannot use %s: %s", attach->data, strerror(errno));
	return recall(attach);
}

void mcp_config_share(const struct attach_client *from, struct attach_client *to)
{
	const struct attach_hello *prepared = &from->hello;
	struct attach_hello *hello = &to->hello;

	to->data = from->data;
	to->warn = warn;
	memcpy(hello->version, prepared->version, sizeof(hello->version));
	memcpy(hello->key, prepared->key, sizeof(hello->key));
	memcpy(hello->config, prepared->config, sizeof(hello->config));
	memcpy(hello->link, prepared->link, sizeof(hello->link));
	hello->is_found = prepared->is_found;
	memcpy(hello->previous_file, prepared->previous_file, sizeof(hello->previous_file));
	hello->environment_len = 0;
	add_variables(hello, str_of(prepared->environment, prepared->environment_len));
}

bool mcp_is_same_file(const char *a, const char *b)
{
	return strcmp(a, b) == 0 || local_is_same_path(a, b);
}
