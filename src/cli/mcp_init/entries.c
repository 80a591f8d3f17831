/* Collects the servers in hosts' files, and shows what would be started (see servers.h). */
#include "cli/mcp_init/servers.h"

#include "base/shell_word.h"
#include "base/terminal.h"
#include "cli/command.h"
#include "cli/serve/mcp_config.h"
#include "config/mcp.h"
#include "core/rules/mask.h"
#include "mcp/install/document.h"
#include "mcp/install/entry_launch.h"
#include "mcp/install/host_settings.h"
#include "mcp/process/launch.h"

#include <unistd.h>

struct reading {
	struct found *found;
	struct found_file *file;
	size_t entry_count;
	const char *real_path;
	struct buf listing;
	struct mcp_config_last config;
};

static bool has_profile(struct reading *reading, const struct rewrite_entry *entry, bool has_config)
{
	const struct settings *settings =
		has_config ? mcp_config_peek_last(&reading->config, entry->config.at) : NULL;
	const struct settings_mcp_server *server =
		settings ? settings_mcp_server(settings, entry->server) : NULL;

	return (server && server->profile.len) || rewrite_option(entry, "--profile").len;
}

/* NULL without memory. */
static struct found_server *add_server(struct reading *reading, const struct rewrite_entry *entry)
{
	struct found *found = reading->found;
	struct found_server **link = &found->servers;
	bool has_config = entry->config.len && host_is_file(entry->config.at);

	while (*link && !str_equal((*link)->name, entry->server))
		link = &(*link)->next;
	if (!*link && (*link = arena_zalloc(&found->editor.mem, sizeof(**link)))) {
		(*link)->name = editor_copy(&found->editor, entry->server);
		(*link)->entry_name = editor_copy(&found->editor, entry->name);
	}
	if (*link && (!(*link)->file || !(*link)->file->config.len))
		(*link)->file = reading->file;
	if (*link && !(*link)->config.len && has_config)
		(*link)->config = editor_copy(&found->editor, entry->config);
	if (*link)
		(*link)->has_profile |= has_profile(reading, entry, has_config);
	if (!reading->file->config.len && has_config)
		reading->file->config = editor_copy(&found->editor, entry->config);
	found->has_file_in_use |= has_config;
	found->uses_user_store |=
		entry->options && !entry->config.len && !rewrite_option(entry, "--data").len;
	for (const struct document_node *pattern = NULL;
	     *link && (pattern = rewrite_next_option(entry, "--approve", pattern));)
		(*link)->approved =
			arena_printf(&found->editor.mem, "%.*s%.*s\n", STR_ARG((*link)->approved),
				     STR_ARG(pattern->text));
	return *link;
}

/* Placeholders stay as they are written, and whatever looks like a secret is masked. */
static struct str show_command(const struct rewrite_entry *entry, struct editor *editor)
{
	const struct document_node *directory = document_member(entry->table, STR("cwd"));
	struct str previous = STR("");
	[[gnu::cleanup(buf_fini)]] struct buf word = {.max = MCP_LAUNCH_MAX};
	struct buf line;

	buf_init(&line, MCP_LAUNCH_MAX);
	for (const struct document_node *item = document_first(entry->env); item; item = item->next)
		buf_printf(&line, "%.*s=… ", STR_ARG(item->name));
	for (const struct document_node *item = entry->command; item;
	     item = item == entry->command ? entry->argument : item->next) {
		buf_clear(&word);
		if (mask_hides_item(NULL, previous, false))
			buf_append_str(&word, STR(MASK_CUT));
		else
			mask_value(item->text, PATH_MAX / 2, &word);
		if (buf_append_byte(&word, '\0') == 0)
			buf_printf(&line, "%s%s", item == entry->command ? "" : " ",
				   SHELL_WORD(word.at));
		previous = item->text;
	}
	if (directory && directory->kind == DOCUMENT_STRING)
		buf_printf(&line, " (in %.*s)", STR_ARG(directory->text));
	return editor_take(editor, &line);
}

/* Only the trial installation converts an entry without giving it a file. */
static bool is_remote(const struct rewrite_entry *entry)
{
	return entry->is_converted && !entry->config.len && entry->argument &&
	       entry->argument->next && entry->argument->next->next;
}

/* NULL, or why the entry is not started. */
static const char *read_launch(struct reading *reading, const struct rewrite_entry *entry,
			       struct found_launch *out)
{
	struct editor *editor = &reading->found->editor;
	struct buf record;
	const char *why;

	if (host_settings_turn_off(entry->host, entry))
		return "it is disabled";
	if (entry->status != REWRITE_PROTECTED || !entry->command)
		return entry->reason;
	if (!settings_is_server_name(entry->server))
		return "its wrapper needs a valid --name for rules to apply";
	buf_init(&record, MCP_LAUNCH_MAX);
	why = entry_launch_write(entry, &entry->host->place, &editor->mem, &record);
	if (!why && access(record.at, X_OK) != 0)
		why = "its directory is missing or cannot be entered";
	out->record = editor_take(editor, &record);
	for (const struct document_node *item = document_first(entry->env); item; item = item->next)
		out->variables = arena_printf(&editor->mem, "%.*s=%.*s=", STR_ARG(out->variables),
					      STR_ARG(item->name));
	out->runs_bridge = rewrite_runs_bridge(entry);
	out->is_unpicked = is_remote(entry);
	out->command = out->is_unpicked ? arena_printf(&editor->mem, "remote, at %.*s",
						       STR_ARG(entry->argument->next->next->text))
					: show_command(entry, editor);
	return why;
}

static void add_launch(struct reading *reading, struct found_server *server,
		       const struct rewrite_entry *entry, const struct found_launch *launch)
{
	struct found_launch **link = &server->launches;
	struct found_remote *remote;

	while (*link && !str_equal((*link)->record, launch->record))
		link = &(*link)->next;
	if (!*link && (*link = arena_alloc(&reading->found->editor.mem, sizeof(**link))))
		**link = *launch;
	if (*link && launch->is_unpicked &&
	    (remote = arena_alloc(&reading->found->editor.mem, sizeof(*remote)))) {
		*remote = (struct found_remote){
			host_mark(reading->real_path, entry, entry->argument->next->next->text),
			(*link)->remotes};
		(*link)->remotes = remote;
	}
	if (server->launches && !str_equal(server->launches->command, launch->command))
		buf_printf(&reading->listing,
			   "    warning: an entry above has this name and another command. They "
			   "share rules and records, so rename one if it is another server.\n");
}

static void add_entry(void *owner, const struct rewrite_entry *entry)
{
	struct reading *reading = owner;
	struct found_launch launch = {0};
	const char *why = read_launch(reading, entry, &launch);
	struct found_server *server =
		settings_is_server_name(entry->server) ? add_server(reading, entry) : NULL;
	struct buf *out = &reading->listing;
	size_t start = out->len, end;

	reading->entry_count++;
	buf_printf(out, "  ");
	terminal_append(out, entry->name);
	buf_append_str(out, entry->project.len ? STR(" in ") : STR(""));
	terminal_append(out, entry->project);
	buf_append_str(out, why ? STR(": skipped (") : STR(": "));
	terminal_append(out, why ? str_from(why) : launch.command);
	buf_append_str(out, why ? STR(")\n") : STR("\n"));
	end = out->len;
	if (!why && launch.is_unpicked && !reading->found->are_files_named &&
	    host_file_is_tracked(reading->real_path))
		buf_printf(out, "    warning: " HOST_FILE_TRACKED "\n");
	if (server && !why)
		add_launch(reading, server, entry, &launch);
	if (server && why && entry->status != REWRITE_NO_SERVER)
		server->is_incomplete = true;
	if (reading->found->is_brief && !why && out->len == end)
		out->len = start;
}

static const char *keep_if_needed(void *owner, const struct rewrite_entry *entry)
{
	return entry->reason;
}

/* It reads them from a trial installation, so they start as they will once installed. */
static bool read_entries(struct reading *reading, const char *path, struct str text)
{
	struct rewrite trial = {.program = "counterfoil",
				.is_file = host_is_file,
				.owner = reading,
				.keeps_remote = keep_if_needed};
	[[gnu::cleanup(buf_fini)]] struct buf installed = {.max = 2 * (size_t)HOST_FILE_MAX};
	[[gnu::cleanup(buf_fini)]] struct buf unused = {.max = 2 * (size_t)HOST_FILE_MAX};
	bool is_read;

	is_read = host_entries_rewrite(&trial, path, text, NULL, NULL, &installed);
	trial.report = add_entry;
	return is_read && host_entries_rewrite(&trial, path, buf_str(&installed), &reading->listing,
					       NULL, &unused);
}

void found_add_file(void *owner, const char *host, const char *path)
{
	struct found *found = owner;
	struct reading reading = {found, arena_zalloc(&found->editor.mem, sizeof(*reading.file))};
	struct host_file file;
	const char *error;

	found->has_failed |= !reading.file;
	if (!reading.file)
		return;
	error = host_file_read(path, &file);
	buf_init(&reading.listing, HOST_FILE_MAX);
	reading.real_path = file.path;
	found->file_count++;
	fflush(stdout);
	if (error)
		command_message("cannot read %s: %s", path, error);
	if (error || !read_entries(&reading, path, buf_str(&file.content)))
		found->has_failed = true;
	else if (reading.listing.len || !found->is_brief)
		host_print_listing(host, path, buf_str(&reading.listing));
	reading.file->path = editor_copy(&found->editor, str_from(path));
	reading.file->next = found->files;
	found->files = reading.entry_count ? reading.file : found->files;
	buf_fini(&reading.listing);
	settings_free(reading.config.settings);
	host_file_fini(&file);
}

unsigned found_count_launches(const struct found_server *server, bool is_unpicked)
{
	unsigned count = 0;

	for (const struct found_launch *launch = server->launches; launch; launch = launch->next)
		count += launch->is_unpicked == is_unpicked;
	return count;
}

void found_pick(struct found_server *server)
{
	for (struct found_launch *launch = server->launches; launch; launch = launch->next)
		launch->is_unpicked = false;
}
