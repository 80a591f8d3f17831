/* Reads the files beside a host's list of servers (see host_settings.h). */
#include "mcp/install/host_settings.h"

#include "core/name_words.h"
#include "mcp/install/document.h"

#include <stdlib.h>

enum { SETTINGS_MEMORY = 1024 * 1024 * 1024, PROJECTS_MAX = 1024 };

#define CODEX_FILE ".codex/config.toml"

static const struct host_location locations[] = {
	{HOST_CLAUDE_CODE, "CLAUDE_CONFIG_DIR", "", ".claude.json"},
	{HOST_CLAUDE_CODE, "CLAUDE_CONFIG_DIR", "/.claude", "settings.json"},
	{HOST_CLAUDE_CODE, NULL, NULL, ".claude/settings.json"},
	{HOST_CLAUDE_CODE, NULL, NULL, ".claude/settings.local.json"},
	{HOST_GEMINI, "GEMINI_CLI_HOME", "", ".gemini/settings.json"},
	{HOST_GEMINI, "GEMINI_CLI_HOME", "", ".gemini/mcp-server-enablement.json"},
	{HOST_GEMINI, NULL, NULL, ".gemini/settings.json"},
	{HOST_CODEX, "CODEX_HOME", "/.codex", "config.toml"},
	{HOST_CODEX, NULL, NULL, CODEX_FILE},
	{HOST_OPENCODE, NULL, NULL, "opencode.json"},
	{HOST_OPENCODE, NULL, NULL, "opencode.jsonc"},
};

enum relation { OF_USER, OF_PROJECT, OF_OTHER_PROJECT };

struct related_file {
	struct str path;
	const struct document_node *root;
	enum relation relation;
	bool is_own; /* it is the file with the entries */
	struct related_file *next;
};

static void add_file(struct host_settings *settings, struct str directory, const char *name,
		     enum relation relation, const char *own)
{
	const char *path = arena_printf(&settings->mem, "%.*s/%s", STR_ARG(directory), name).at;
	struct document document = {.mem = &settings->mem};
	struct related_file **link = &settings->files;
	struct host_file file;

	if (!path)
		return;
	if (!host_file_read(path, &file))
		document.text = arena_str(&settings->mem, buf_str(&file.content));
	host_file_fini(&file);
	document.format = settings->place.kind == HOST_CODEX ? DOCUMENT_TOML : DOCUMENT_JSON;
	if (!document.text.at || document_read(&document) != 0)
		return;
	while (*link && !str_equal((*link)->path, str_from(file.path)))
		link = &(*link)->next;
	if (!*link && (*link = arena_alloc(&settings->mem, sizeof(**link))))
		**link =
			(struct related_file){arena_str(&settings->mem, str_from(file.path)),
					      document.root, relation, strcmp(file.path, own) == 0};
}

/* Codex reads a project's file only if the user's file lists that project as trusted. */
static void add_other_projects(struct host_settings *settings, const char *own)
{
	const struct related_file *users = settings->files;
	const struct document_node *project =
		users && users->is_own && users->relation == OF_USER
			? document_member(users->root, STR("projects"))
			: NULL;

	project = project ? project->first : NULL;
	for (size_t i = 0; project && i < PROJECTS_MAX; project = project->next, i++)
		add_file(settings, project->name, CODEX_FILE, OF_OTHER_PROJECT, own);
}

void host_settings_read(const char *path, struct host_settings *out)
{
	char directory[PATH_MAX], own[PATH_MAX];

	out->files = NULL;
	arena_init(&out->mem, SETTINGS_MEMORY);
	host_file_place(path, &out->place);
	if (!realpath(path, own))
		return;
	for (size_t i = 0; i < sizeof(locations) / sizeof(locations[0]); i++) {
		const struct host_location *location = &locations[i];

		if (location->kind != out->place.kind)
			continue;
		if (!location->directory)
			add_file(out, str_from(out->place.workspace), location->pattern, OF_PROJECT,
				 own);
		else if (host_location_directory(location, directory))
			add_file(out, str_from(directory), location->pattern, OF_USER, own);
	}
	if (out->place.kind == HOST_CODEX)
		add_other_projects(out, own);
}

static bool lists(const struct document_node *table, const char *list, struct str name)
{
	const struct document_node *item = document_member(table, str_from(list));

	for (item = item ? item->first : NULL; item && !str_equal(item->text, name);)
		item = item->next;
	return item != NULL;
}

static bool is_switched_off(const struct document_node *table)
{
	const struct document_node *disabled = document_member(table, STR("disabled"));
	const struct document_node *enabled = document_member(table, STR("enabled"));

	return (disabled && str_equal(disabled->text, STR("true"))) ||
	       (enabled && str_equal(enabled->text, STR("false")));
}

static const struct document_node *codex_entry(const struct document_node *root, struct str name)
{
	return document_member(document_member(root, STR("mcp_servers")), name);
}

static bool turns_off(const struct host_place *place, const struct document_node *root,
		      const struct rewrite_entry *entry)
{
	const struct document_node *mcp = document_member(root, STR("mcp"));
	const struct document_node *allowed = document_member(mcp, STR("allowed"));
	const struct document_node *project =
		document_member(document_member(root, STR("projects")),
				entry->project.len ? entry->project : str_from(place->workspace));
	struct str name = entry->name;

	for (const struct document_node *server = root->first; place->kind == HOST_GEMINI && server;
	     server = server->next) { /* in mcp-server-enablement.json, which has only those */
		if (!document_member(root, STR("mcpServers")) &&
		    str_equal_nocase(server->name, name) && is_switched_off(server))
			return true;
	}
	return lists(project, "disabledMcpServers", name) || lists(mcp, "excluded", name) ||
	       (allowed && allowed->first && !lists(mcp, "allowed", name)) ||
	       (place->kind == HOST_CODEX && is_switched_off(codex_entry(root, name))) ||
	       (place->kind == HOST_OPENCODE && is_switched_off(document_member(mcp, name))) ||
	       (place->is_projects && (lists(root, "disabledMcpjsonServers", name) ||
				       lists(project, "disabledMcpjsonServers", name)));
}

bool host_settings_turn_off(const struct host_settings *settings, const struct rewrite_entry *entry)
{
	bool is_off =
		is_switched_off(entry->outer) || turns_off(&settings->place, entry->root, entry);

	for (const struct related_file *file = settings->files; file; file = file->next)
		is_off |= file->relation != OF_OTHER_PROJECT &&
			  turns_off(&settings->place, file->root, entry);
	return is_off;
}

static bool has_member(const struct document_node *table, const char *names)
{
	const struct document_node *member = table->first;

	while (member && !name_is_exactly_among(member->name, names))
		member = member->next;
	return member != NULL;
}

/* The next file after `file`, or the first, that has an entry which Codex merges with this one. */
static const struct related_file *next_merged(const struct host_settings *settings,
					      const struct rewrite_entry *entry,
					      const struct related_file *file)
{
	const struct related_file *users = settings->files;

	if (settings->place.kind != HOST_CODEX || !users || users->relation != OF_USER)
		return NULL;
	if (!users->is_own)
		return !file && settings->place.is_projects && codex_entry(users->root, entry->name)
			       ? users
			       : NULL;
	for (file = (file ? file : users)->next; file && !codex_entry(file->root, entry->name);)
		file = file->next;
	return file;
}

bool host_settings_only_adjust(const struct host_settings *settings,
			       const struct rewrite_entry *entry)
{
	const struct related_file *file = next_merged(settings, entry, NULL);

	return file && file->relation == OF_USER && !has_member(entry->table, "command args url");
}

/* Apart from those of an installed wrapper. */
static bool has_own_args(const struct document_node *table)
{
	const struct document_node *item = document_member(table, STR("args"));

	item = item ? item->first : NULL;
	if (!lists(table, "args", STR(REWRITE_MARK)))
		return item != NULL;
	while (item && !document_is_string(item, "--"))
		item = item->next;
	return item && item->next && item->next->next;
}

const char *host_settings_conflict(const struct host_settings *settings,
				   const struct rewrite_entry *entry, struct arena *mem)
{
	const struct related_file *file = NULL;
	const char *remedy = NULL;

	while (!remedy && (file = next_merged(settings, entry, file))) {
		const struct document_node *other = codex_entry(file->root, entry->name);
		const struct document_node *users =
			file->relation == OF_USER ? other : entry->table;
		const struct document_node *projects = users == other ? entry->table : other;
		bool has_args = has_member(projects, "args");
		/* Otherwise both are wrapped, and the project's gains args that are complete. */
		bool inherits_args =
			!has_args && (has_own_args(users) || file->relation == OF_OTHER_PROJECT);

		if (has_member(users, "command") &&
		    (has_member(projects, "command") ? inherits_args : has_args))
			remedy = "give the project's entry both command and args";
		else if (has_member(users, "url") &&
			 has_member(projects,
				    "url http_headers env_http_headers bearer_token_env_var"))
			remedy = "make the project's entry complete, under another name";
	}
	if (!remedy)
		return NULL;
	remedy =
		arena_printf(mem, "Codex merges it with the entry in %s; %s", file->path.at, remedy)
			.at;
	return remedy ? remedy : "Codex merges it with another file's entry";
}
