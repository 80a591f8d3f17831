/*
 * counterfoil mcp install and uninstall: wrap the servers in hosts' configuration files.
 *
 * Each file is replaced whole or left untouched, and a failure does not stop the other files.
 * Arguments and environments may hold secrets, so they are never printed.
 */
#include "cli/mcp/cmd_mcp_install.h"

#include "base/shell_word.h"
#include "base/terminal.h"
#include "cli/command.h"
#include "cli/installed_file.h"
#include "cli/local_gateway.h"
#include "cli/mcp/host_entries.h"
#include "cli/mcp/host_marks.h"
#include "cli/mcp/install_coverage.h"
#include "cli/mcp/stable_program.h"
#include "cli/mcp/uninstall_remains.h"
#include "cli/serve/mcp_config.h"
#include "cli/serve/run_targets.h"
#include "config/mcp.h"
#include "mcp/install/host_file.h"
#include "mcp/install/rewrite.h"
#include "mcp/protocol/message.h"
#include "json/json.h"

#include <stdlib.h>
#include <unistd.h>

enum {
	OPTION_DRY_RUN,
	OPTION_YES,
	OPTION_APPROVE,
	OPTION_CONFIG,
	OPTION_PROFILE,
	OPTION_HOST,
	OPTION_NO_PROFILE,
	OPTION_SERVER,
};

static const struct command_option options[] = {
	{"--dry-run", NULL, "list the changes without making them"},
	{"--yes", NULL, "do not ask before changing the files that were found"},
	{"--approve", "PATTERN",
	 "reject calls of tools that match this glob, until\n"
	 "their action has approval: {when: always}",
	 .is_list = true},
	{"--config", "FILE",
	 "start every server with this file, which declares\n"
	 "the writes; without it, only refresh the entries\n"
	 "that have a file"},
	{"--profile", "NAME",
	 "intercept the servers' requests to an API and apply\n"
	 "its profile; give a self-hosted one as NAME=HOST",
	 .is_list = true},
	{"--host", "NAME",
	 "intercept the servers' requests to this host, on\n"
	 "every port or as NAME:PORT",
	 .is_list = true},
	{"--no-profile", NULL, "remove --profile and --host from the entries"},
	{"--server", "NAME", "apply the three options above only to this entry", .is_list = true},
};

struct installer {
	struct rewrite rewrite;
	const struct install_offer *offer; /* or NULL */
	bool is_preview, is_quiet, are_files_named, has_node;
	const char *real_path;			 /* of the current file */
	unsigned under_run;			 /* among REWRITE_REMOTE */
	struct buf listing;			 /* of the current file's servers */
	unsigned file_servers[REWRITE_STATUSES]; /* of the current file */
	unsigned servers[REWRITE_STATUSES];
	unsigned files, changed_files, failures;
	bool has_hosts[COMMAND_VALUES_MAX]; /* for each of rewrite.servers */
	bool has_wrapper;		    /* that an earlier mcp install wrote */
	struct install_coverage coverage;
	unsigned file_without_rule, without_rule; /* among REWRITE_PROTECTED */
	struct uninstall_remains remains;
};

/* Otherwise converting would break an entry that works. */
static bool has_node(void)
{
	// NOLINTNEXTLINE(bugprone-command-processor): the command is a constant
	return system("node --version >/dev/null 2>&1 </dev/null") == 0;
}

static const char *keeps_remote(void *owner, const struct rewrite_entry *entry)
{
	struct installer *installer = owner;
	const struct settings_mcp_server *server =
		settings_mcp_server(installer->coverage.settings, entry->server);

	if (server && server->is_remote) {
		installer->under_run++;
		return "it has an upstream, so it is protected only under counterfoil run";
	}
	if (!server || !server->has_actions)
		return "it is remote, and no action names it";
	if (entry->reason)
		return entry->reason;
	if (host_mark_is_set(host_mark(installer->real_path, entry, entry->url)))
		return "mcp init did not reach it, so it might not start; run that again for it";
	if (!installer->are_files_named && host_file_is_tracked(installer->real_path))
		return HOST_FILE_TRACKED;
	installer->has_node = installer->has_node || has_node();
	if (!installer->has_node)
		return "install Node.js to convert it";
	return NULL;
}

static void report_hosts(struct installer *installer, struct str name)
{
	const struct rewrite *rewrite = &installer->rewrite;

	for (size_t i = 0; rewrite->servers && rewrite->servers[i]; i++)
		installer->has_hosts[i] |= str_equal(name, str_from(rewrite->servers[i]));
	buf_append_str(&installer->listing, rewrite->hosts[0] ? STR(", with") : STR(""));
	for (const char *const *word = rewrite->hosts; *word; word++) {
		buf_append_byte(&installer->listing, ' ');
		terminal_append(&installer->listing, str_from(*word));
	}
}

/* True if the entry has a gap other than the lack of a rule. */
static bool report_rules(struct installer *installer, const struct rewrite_entry *entry)
{
	const char *gap = install_coverage_check(&installer->coverage, &installer->rewrite, entry);

	if (!installer->is_quiet)
		install_warn_of_replacement(&installer->rewrite, entry);
	if (gap)
		buf_printf(&installer->listing, "    Not protected: %s.\n", gap);
	installer->file_without_rule += gap != NULL;
	return gap && strcmp(gap, COVERAGE_NO_RULE) != 0;
}

static void report(void *owner, const struct rewrite_entry *entry)
{
	static const char *const texts[][2] = {
		[REWRITE_WRAPPED] = {"wrapped", "converted to run " MCP_REMOTE_PACKAGE
						", which needs Node.js"},
		[REWRITE_UPDATED] = {"updated", "updated"},
		[REWRITE_UNWRAPPED] = {"unwrapped", "restored"},
	};
	struct installer *installer = owner;
	const struct settings_mcp_server *server =
		installer->offer ? settings_mcp_server(installer->coverage.settings, entry->server)
				 : NULL;
	bool is_amiss = server && server->has_actions && entry->status != REWRITE_PROTECTED;
	struct buf *out = &installer->listing;
	size_t start = out->len;

	installer->file_servers[entry->status]++;
	buf_printf(out, "  ");
	terminal_append(out, entry->name);
	buf_append_str(out, entry->project.len ? STR(" in ") : STR(""));
	terminal_append(out, entry->project);
	if (entry->change == REWRITE_KEPT) {
		buf_append_str(out, STR(": unchanged ("));
		terminal_append(out, str_from(entry->reason));
		buf_append_byte(out, ')');
	} else {
		buf_printf(out, ": %s%s", installer->is_preview ? "will be " : "",
			   texts[entry->change][entry->is_converted]);
	}
	if (entry->has_hosts)
		report_hosts(installer, entry->name);
	buf_append_byte(out, '\n');
	installer->has_wrapper |= entry->is_installed;
	if (installer->rewrite.program)
		is_amiss |= report_rules(installer, entry);
	if (installer->offer && !is_amiss) /* mcp init has said the rest */
		out->len = start;
	if (entry->change == REWRITE_UNWRAPPED)
		uninstall_remains_add(&installer->remains, entry, out);
}

static bool save(struct installer *installer, const char *path, const struct host_file *file,
		 struct str text)
{
	const char *error;

	if (str_equal(text, buf_str(&file->content)))
		return true;
	if (installer->rewrite.program && !installer->is_quiet &&
	    (host_file_may_be_synced(path) || host_file_may_be_synced(file->path)))
		command_message("warning: VS Code's Settings Sync may copy %s to other machines, "
				"where wrapped servers cannot start without %s; turn off its "
				"synchronisation, or undo the change with mcp uninstall",
				path, installer->rewrite.program);
	if (installer->rewrite.program && !installer->is_quiet && host_file_is_tracked(file->path))
		command_message("warning: git tracks %s, which gets paths of this machine; do not "
				"commit that change",
				path);
	if (!installer->is_preview && installer->rewrite.program &&
	    stable_program_update(installer->rewrite.program, false) == STABLE_FAILED)
		return false;
	error = installer->is_preview ? NULL : host_file_replace(file, text);
	if (error)
		command_message("cannot change %s: %s", path, error);
	installer->changed_files += !error;
	return !error;
}

/* A file that could not be saved has no protected server that this run can vouch for. */
static void count_servers(struct installer *installer, bool is_saved)
{
	for (size_t i = 0; i < REWRITE_STATUSES; i++) {
		installer->servers[is_saved ? i : REWRITE_UNPROTECTED] +=
			installer->file_servers[i];
		installer->file_servers[i] = 0;
	}
	installer->without_rule += is_saved ? installer->file_without_rule : 0;
	installer->file_without_rule = 0;
}

/* For `mcp uninstall`, which finds only the known hosts' files by itself. */
static void remember_name(const struct installer *installer)
{
	int64_t mark = host_mark(installer->real_path, NULL, STR(""));

	if (!installer->rewrite.program)
		host_mark_set(mark, NULL);
	else if (installer->are_files_named && installer->file_servers[REWRITE_PROTECTED])
		host_mark_set(mark, installer->real_path);
}

static void handle_file(void *owner, const char *host, const char *path)
{
	struct installer *installer = owner;
	struct host_file file;
	const char *error = host_file_read(path, &file);
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = 2 * (size_t)HOST_FILE_MAX};
	bool is_saved, is_unknown = false;

	buf_init(&installer->listing, HOST_FILE_MAX);
	installer->files++;
	installer->real_path = file.path;
	installer->rewrite.host_file =
		!error && json_is_utf8(str_from(file.path)) ? file.path : NULL;
	fflush(stdout);
	if (error)
		command_message("cannot read %s: %s", path, error);
	is_saved = !error &&
		   host_entries_rewrite(&installer->rewrite, path, buf_str(&file.content),
					&installer->listing, &is_unknown, &text) &&
		   save(installer, path, &file, buf_str(&text));
	if (is_saved && !installer->is_preview)
		remember_name(installer);
	count_servers(installer, is_saved);
	if (!is_saved)
		installer->failures++;
	else if (!installer->is_quiet && (!installer->offer || installer->listing.len))
		host_print_listing(host, path, buf_str(&installer->listing));
	if (installer->are_files_named && installer->rewrite.program && is_unknown)
		installer->failures++;
	buf_fini(&installer->listing);
	host_file_fini(&file);
}

static void handle_each_file(struct installer *installer)
{
	if (!installer->offer)
		host_files_find(!installer->rewrite.program, handle_file, installer);
	for (const char *const *path = installer->offer ? installer->offer->files : NULL;
	     path && *path; path++)
		handle_file(installer, NULL, *path);
}

/*
 * The files are read again after the question, because a running host may have rewritten them.
 * Returns as mcp_install_offer().
 */
static int handle_found_files(struct installer *installer, bool asks)
{
	const struct installer fresh = *installer;

	installer->is_preview |= asks;
	handle_each_file(installer);
	if (!installer->files)
		return command_failed(
			"found no configuration file of a known MCP host; name the file");
	if (!asks || !installer->changed_files)
		return EXIT_DONE;
	if (!host_confirm(installer->offer
				  ? "Installing wraps servers. Quit the host first. Install it in"
				  : "Change",
			  installer->changed_files, "file")) {
		if (installer->offer)
			return INSTALL_DECLINED;
		return command_failed(
			"nothing was changed; answer y, pass --yes or name the files");
	}
	*installer = fresh;
	installer->is_quiet = true;
	handle_each_file(installer);
	return EXIT_DONE;
}

static void advise_on_remote(const struct installer *installer, unsigned count)
{
	if (count > installer->under_run)
		printf("  %u remote, not protected: mcp init writes the actions that convert one.\n"
		       "    If it cannot be converted, declare it as an upstream "
		       "(docs/guide/mcp.md).\n",
		       count - installer->under_run);
	puts("  A server with an upstream is protected only if the agent starts with");
	host_print("    counterfoil run --config %s -- AGENT",
		   SHELL_WORD(installer->rewrite.config));
}

static void print_coverage(const struct installer *installer, bool is_dry_run)
{
	unsigned protected = installer->servers[REWRITE_PROTECTED];
	unsigned remote = installer->servers[REWRITE_REMOTE];
	unsigned other = installer->servers[REWRITE_UNPROTECTED];
	unsigned no_file = installer->servers[REWRITE_NO_FILE];
	unsigned all = protected + remote + other + no_file;

	if (installer->changed_files && !installer->offer)
		puts("If the host allows only listed server commands, add the new command lines.");
	install_coverage_print(&installer->coverage, installer->rewrite.config);
	printf("%u of %u servers %sprotected.\n", protected - installer->without_rule, all,
	       is_dry_run ? "would be " : "");
	if (installer->offer) /* mcp init has named the others */
		return;
	if (installer->without_rule)
		host_print("  %u wrapped without a rule: if a tool must not repeat, mcp init "
			   "prints its action",
			   installer->without_rule);
	if (no_file && found_file())
		printf("  %u without a file: add --config %s, or run counterfoil mcp init\n",
		       no_file, found_file());
	else if (no_file)
		printf("  %u without a file: run counterfoil mcp init\n", no_file);
	if (remote && installer->rewrite.config)
		advise_on_remote(installer, remote);
	if (remote && installer->rewrite.hosts && installer->rewrite.hosts[0])
		puts("    This command's --profile and --host cannot apply to a remote server.");
	if (other)
		printf("  %u not wrapped: remove the cause that is given above, and run this "
		       "again\n",
		       other);
}

static void check_servers(struct installer *installer)
{
	const char *const *servers = installer->rewrite.servers;

	for (size_t i = 0; servers && servers[i]; i++) {
		if (installer->has_hosts[i])
			continue;
		fflush(stdout);
		command_message("--server %s names no entry that this command wraps; --profile and "
				"--host apply only to a local stdio server",
				servers[i]);
		installer->failures++;
	}
}

/* `settings` and their `data` directory are those of --config, or NULL. */
static int handle_files(const struct command_call *call, const struct install_offer *offer,
			struct rewrite rewrite, const struct settings *settings, const char *data)
{
	bool is_dry_run = call->options[OPTION_DRY_RUN] != NULL;
	struct installer installer = {.rewrite = rewrite,
				      .offer = offer,
				      .is_preview = is_dry_run,
				      .are_files_named =
					      offer ? offer->are_named : call->operand_count > 0};
	bool is_edited = settings && !is_dry_run && installed_file_keep(rewrite.config, settings);
	enum stable_update update = STABLE_UNCHANGED;
	int status = EXIT_DONE;

	installer.coverage.settings = settings;
	installer.rewrite.is_file = host_is_file;
	installer.rewrite.report = report;
	installer.rewrite.keeps_remote = keeps_remote;
	installer.rewrite.owner = &installer;
	for (size_t i = 0; i < call->operand_count; i++)
		handle_file(&installer, NULL, call->operands[i]);
	if (!call->operand_count)
		status = handle_found_files(&installer, !is_dry_run && !call->options[OPTION_YES]);
	settings_free(installer.coverage.own.settings);
	settings_free(installer.remains.config.settings);
	if (status != EXIT_DONE)
		return status;
	if (rewrite.program && (installer.servers[REWRITE_PROTECTED] || installer.has_wrapper))
		update = stable_program_update(rewrite.program, is_dry_run);
	installer.failures += update == STABLE_FAILED;
	if ((update == STABLE_COPIED || is_edited) && !is_dry_run && !installer.changed_files)
		puts("Restart the host to apply the change.");
	else if (is_dry_run || !installer.changed_files)
		puts(is_dry_run ? "Dry run: nothing was changed." : "Nothing was changed.");
	else if (offer)
		puts("Restart the host. If it allows only listed server commands, add the new "
		     "ones.");
	else
		printf("Changed %u file%s. Restart the host to apply the change.\n",
		       installer.changed_files, installer.changed_files == 1 ? "" : "s");
	if (data && !installer.failures &&
	    !(offer && mcp_is_same_file(LOCAL_FILE, rewrite.config))) {
		printf("For console, op list and approve, pass%s--data ",
		       isatty(STDOUT_FILENO) ? "\n  " : " ");
		terminal_print(stdout, str_from(SHELL_WORD(data)));
		putchar('\n');
	}
	if (rewrite.program)
		print_coverage(&installer, is_dry_run);
	uninstall_remains_print(&installer.remains);
	check_servers(&installer);
	return installer.failures ? EXIT_NOT_SO : EXIT_DONE;
}

/* The words for the entries, and the entries that get them. */
struct hosts {
	const char *words[2 * COMMAND_VALUES_MAX + 1], *servers[COMMAND_VALUES_MAX + 1];
};

static int read_hosts(const struct command_call *call, struct hosts *hosts, struct rewrite *rewrite)
{
	bool removes = call->options[OPTION_NO_PROFILE] != NULL;
	size_t words = 0, servers = 0;

	for (size_t i = 0; i < call->value_count; i++) {
		size_t option = call->values[i].option;

		if (option == OPTION_SERVER)
			hosts->servers[servers++] = call->values[i].value;
		if (option != OPTION_PROFILE && option != OPTION_HOST)
			continue;
		hosts->words[words++] = options[option].name;
		hosts->words[words++] = call->values[i].value;
	}
	if (words && removes)
		return command_misused(call->command,
				       "--no-profile cannot be used with --profile or --host");
	if (servers && !words && !removes)
		return command_misused(call->command,
				       "--server needs --profile, --host or --no-profile");
	rewrite->hosts = words || removes ? hosts->words : NULL;
	rewrite->servers = servers ? hosts->servers : NULL;
	return run_targets_check(call, OPTION_HOST, OPTION_PROFILE);
}

static int install_files(const struct command_call *call, const struct install_offer *offer)
{
	const char *patterns[COMMAND_VALUES_MAX + 1], *config = call->options[OPTION_CONFIG];
	char program[PATH_MAX], data[MCP_CONFIG_DATA_SIZE];
	struct attach_hello hello = {0};
	size_t at = 0, count = 0;
	struct rewrite rewrite = {.program = program,
				  .config = config ? hello.config : NULL,
				  .approve = patterns,
				  .only_refreshes = !config};
	struct hosts hosts = {0};
	struct settings *settings = NULL;
	bool is_utf8;
	int status;

	if (read_hosts(call, &hosts, &rewrite) != EXIT_DONE)
		return EXIT_USAGE;
	if (config && mcp_config_read(config, &hello, data) != EXIT_DONE) {
		if (!host_is_file(config))
			command_message("to write it from your servers' tools, run `counterfoil "
					"mcp init --output %s`",
					SHELL_WORD(config));
		return EXIT_USAGE;
	}
	if (!stable_program_find(program))
		return EXIT_NOT_SO;
	is_utf8 = json_is_utf8(str_from(program)) && json_is_utf8(str_from(hello.config));
	while ((patterns[count] = command_next_value(call, OPTION_APPROVE, &at)))
		is_utf8 &= json_is_utf8(str_from(patterns[count++]));
	if (!is_utf8)
		return command_misused(call->command, "hosts need paths and patterns in UTF-8");
	if (config && !offer)
		command_message("only the tools that %s declares as actions are protected", config);
	if (config && mcp_config_load(config, &hello, &settings) != EXIT_DONE)
		return EXIT_USAGE;
	status = handle_files(call, offer, rewrite, settings, config ? data : NULL);
	settings_free(settings);
	return status;
}

static int install(const struct command_call *call)
{
	return install_files(call, NULL);
}

int mcp_install_offer(const char *config, const struct install_offer *offer)
{
	const struct command_call call = {.command = &command_mcp_install,
					  .options[OPTION_CONFIG] = config};

	return install_files(&call, offer);
}

static int uninstall(const struct command_call *call)
{
	return handle_files(call, NULL, (struct rewrite){0}, NULL, NULL);
}

const struct command command_mcp_install = {
	.name = "mcp install",
	.summary = "wraps the servers in a host's configuration",
	.usage = "[OPTIONS] [FILE…]",
	.text = "FILE is JSON, JSON with comments, or TOML. Without one, it finds the files that\n"
		"docs/reference/mcp.md lists, and asks before changing them. Each server is named\n"
		"after its entry. Comments and order are kept, and a second run wraps only new\n"
		"servers. --profile and --host replace an entry's own. Exits 1 if a file cannot\n"
		"be read, parsed or written.\n\n"
		"An entry with a url is converted to run " MCP_REMOTE_PACKAGE
		" if --config has an\n"
		"action and no upstream for it. That needs Node.js, and a file that git tracks\n"
		"must be named.\n",
	.options = options,
	.option_count = sizeof(options) / sizeof(options[0]),
	.operands_max = COMMAND_OPERANDS_MAX,
	.run = install,
};

const struct command command_mcp_uninstall = {
	.name = "mcp uninstall",
	.summary = "restores the entries that mcp install changed",
	.usage = "[--dry-run] [--yes] [FILE…]",
	.text = "Without FILE, it takes the files that mcp install finds or was given. Your later\n"
		"edits, servers wrapped by hand and recorded operations are kept. It prints the\n"
		"command that cancels each unsent tool call.\n",
	.options = options,
	.option_count = OPTION_YES + 1,
	.operands_max = COMMAND_OPERANDS_MAX,
	.run = uninstall,
};
