/* Compares the loaded settings with their files and with their servers' tools. */
#include "admin/monitoring/idle_rules.h"

#include "config/project.h"
#include "config/wrapped_tools.h"
#include "gate/project/project.h"
#include "gate/project/tool_lists.h"

enum { FILES_MAX = 32, UNMATCHED_MAX = 32 };

struct loaded_files {
	struct loaded_file {
		const char *path;
		const struct settings *settings;
		bool is_in_use; /* otherwise the next command that needs it loads it again */
	} files[FILES_MAX];
	size_t count;
};

static void add_file(struct loaded_files *all, struct loaded_file file)
{
	if (!file.path)
		return;
	for (size_t i = 0; i < all->count; i++) {
		if (strcmp(all->files[i].path, file.path) != 0)
			continue;
		if (!all->files[i].is_in_use && file.is_in_use)
			all->files[i] = file;
		return;
	}
	if (all->count < FILES_MAX)
		all->files[all->count++] = file;
}

/* Newest first. After a command has left, its file still governs its pending operations. */
static void find_files(const struct gate *gate, struct loaded_files *out)
{
	struct store_stats stats;
	bool has_work;

	store_stats_read(gate->store, &stats);
	has_work = stats.open[STATE_QUEUED] || stats.open[STATE_UNKNOWN] ||
		   stats.open[STATE_AWAITING_APPROVAL];
	for (struct list *link = gate->projects.previous; link != &gate->projects;
	     link = link->previous) {
		struct project *project = list_entry(link, struct project, link);

		add_file(out, (struct loaded_file){project->source.file, project->hold->settings,
						   has_work || !atomic_load(&project->has_left)});
	}
	add_file(out, (struct loaded_file){gate->config_file, gate_settings(gate),
					   has_work || !gate->overrides.is_background});
}

static void write_unmatched(const struct gate *gate, const struct loaded_file *file,
			    struct json_writer *json)
{
	char nearest[NEAREST_LENGTH_MAX + 1];
	size_t count = 0;

	for (size_t i = 0; i < file->settings->action_count && count < UNMATCHED_MAX; i++) {
		const struct action *action = &file->settings->actions[i];

		if (!action->tool.len ||
		    !tool_lists_lack(gate->tool_lists, file->settings, action, nearest))
			continue;
		json_open_object(json);
		json_pair(json, "action", action->name);
		json_pair(json, "server", action->server);
		json_pair(json, "tool", action->tool);
		json_put_text(json, "nearest", str_from(nearest));
		json_pair(json, "file", str_from(file->path));
		json_close_object(json);
		count++;
	}
}

static void write_server(const struct settings_mcp_server *server, const struct loaded_file *file,
			 struct json_writer *json)
{
	json_open_object(json);
	json_pair(json, "server", server->name);
	json_pair(json, "file", str_from(file->path));
	json_close_object(json);
}

static void write_unchecked(const struct gate *gate, const struct loaded_file *file,
			    struct json_writer *json)
{
	for (size_t i = 0; i < file->settings->mcp.server_count && i < UNMATCHED_MAX; i++) {
		const struct settings_mcp_server *server = &file->settings->mcp.servers[i];

		if (settings_needs_wrapper(file->settings, server) &&
		    !tool_lists_have(gate->tool_lists, file->settings, server->name))
			write_server(server, file, json);
	}
}

static void write_bypassed(const struct gate *gate, const struct loaded_file *file,
			   struct json_writer *json)
{
	for (size_t i = 0; i < file->settings->mcp.server_count; i++) {
		struct str server = file->settings->mcp.servers[i].name;
		struct tool_bypass bypass =
			tool_lists_bypass(gate->tool_lists, file->settings, server, NULL);

		if (!bypass.tool[0])
			continue;
		json_open_object(json);
		json_pair(json, "profile", str_from(bypass.profile));
		json_pair(json, "server", server);
		json_pair(json, "tool", str_from(bypass.tool));
		json_close_object(json);
	}
}

/* Whether a run with that file is active, or a wrapper has used it for a server of that name. */
static bool is_reached(const struct gate *gate, const char *path, struct str server)
{
	list_for_each_entry (const struct project, project, &gate->projects, link) {
		const struct project_source *source = &project->source;

		if (source->file && strcmp(source->file, path) == 0 &&
		    (source->wrapped.len ? str_equal(source->wrapped, server)
					 : source->extension && !atomic_load(&project->has_left)))
			return true;
	}
	return false;
}

static void write_run_only(const struct gate *gate, const struct loaded_file *file,
			   struct json_writer *json)
{
	const struct settings *settings = file->settings;

	for (size_t i = 0; i < settings->mcp.server_count; i++) {
		const struct settings_mcp_server *server = &settings->mcp.servers[i];

		if (server->is_remote &&
		    (server->has_actions || settings->undeclared == SETTINGS_UNDECLARED_DENY) &&
		    !is_reached(gate, file->path, server->name))
			write_server(server, file, json);
	}
}

void idle_rules_write(const struct gate *gate, struct json_writer *json)
{
	struct loaded_files all = {0};

	find_files(gate, &all);
	json_put_array(json, "unmatched_actions");
	for (size_t i = 0; i < all.count; i++)
		write_unmatched(gate, &all.files[i], json);
	json_close_array(json);
	json_put_array(json, "unchecked_servers");
	for (size_t i = 0; gate->overrides.is_background && i < all.count; i++)
		write_unchecked(gate, &all.files[i], json);
	json_close_array(json);
	json_put_array(json, "run_only_servers");
	for (size_t i = 0; gate->overrides.is_background && i < all.count; i++)
		write_run_only(gate, &all.files[i], json);
	json_close_array(json);
	json_put_array(json, "bypassed_profiles");
	for (size_t i = 0; i < all.count; i++)
		write_bypassed(gate, &all.files[i], json);
	json_close_array(json);
	json_put_array(json, "edited_files");
	for (const struct loaded_file *file = all.files; file < all.files + all.count; file++) {
		if (!file->is_in_use || !settings_file_has_changed(file->settings, file->path))
			continue;
		json_open_object(json);
		json_pair(json, "file", str_from(file->path));
		json_pair(json, "loaded_by",
			  gate->overrides.is_background ? STR("next_command") : STR("reload"));
		json_close_object(json);
	}
	json_close_array(json);
}
