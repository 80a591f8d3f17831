/*
 * Refuses the files and settings of earlier releases.
 *
 * Each is an error, because ignoring it would leave its author relying on protection that does not
 * exist.
 */
#include "config/settings/version.h"

#include "config/version.h"

#include <stdlib.h>

#define CONVERT "a new file only needs that line; for an old one, see " UPGRADE_GUIDE

static const char *const removed_settings[] = {"protect",
					       "tokens.required",
					       "without_token",
					       "repeat_window",
					       "mcp.without_token",
					       "mcp.repeat_window",
					       "mcp.confirm_with",
					       "mcp.call_ids",
					       UPSTREAM_PREFIX "without_token",
					       UPSTREAM_PREFIX "edits",
					       ACTION_PREFIX "without_token",
					       ACTION_PREFIX "repeat_window",
					       ACTION_PREFIX "repeatable",
					       ACTION_PREFIX "assume_natural",
					       SERVER_PREFIX "guard",
					       SERVER_PREFIX "repeatable",
					       SERVER_PREFIX "idempotent",
					       SERVER_PREFIX "repeat_window"};

bool version_is_supported(const struct node *root, struct settings_report *report)
{
	const struct node *node = node_at(root, "version");

	if (node && str_equal(node->text, STR("2")))
		return true;
	report->lacks_version = !node && root->first;
	if (!root->first)
		report_add(report, root->place,
			   "`counterfoil config example --starter` prints one to start from",
			   "the file has no settings");
	else if (!node || str_equal(node->text, STR("1")))
		report_add(report, (node ? node : root)->place, CONVERT,
			   "the file lacks `version: 2`");
	else
		report_add(report, node->place,
			   "write `version: 2`, without a variable; a later version needs a newer "
			   "release",
			   "version is not 2");
	return false;
}

bool version_has_removed(const char *name)
{
	for (size_t i = 0; i < sizeof(removed_settings) / sizeof(removed_settings[0]); i++) {
		if (strcmp(name, removed_settings[i]) == 0)
			return true;
	}
	return false;
}

bool version_admits(struct reading *reading, const char *name, struct node *key)
{
	if (!version_has_removed(name))
		return true;
	key->value->is_refused = true;
	if (!key->is_inherited && !reading->is_in_profile)
		value_report(reading, &(struct setting){.name = name}, key->place,
			     "see " UPGRADE_GUIDE, "does not exist in version 2");
	return false;
}

/* What an undeclared write would misuse or get around; or NULL. */
static const char *find_privilege(const struct settings *settings)
{
	for (size_t i = 0; i < settings->upstream_count; i++) {
		if (settings->upstreams[i].credential.secret.len)
			return "a stored credential";
	}
	for (size_t i = 0; i < settings->mcp.server_count; i++) {
		const struct settings_environment *env = &settings->mcp.servers[i].env;

		for (size_t j = 0; j < env->count; j++) {
			if (env->variables[j].secret.len)
				return "a stored credential";
		}
	}
	for (size_t i = 0; i < settings->action_count; i++) {
		if (settings->actions[i].approval.is_declared)
			return "an approval";
	}
	return NULL;
}

void version_check(struct reading *reading)
{
	const char *privilege = find_privilege(reading->settings);

	if (privilege && !check_gives(reading, "undeclared"))
		report_add(reading->report, check_place(reading, "version"),
			   "add `undeclared: deny` to allow only the declared writes, or "
			   "`undeclared: record` to send all others too; `keyed` also sends them, "
			   "once for each idempotency key",
			   "undeclared must be set, because the file has %s", privilege);
}

/* The file's YAML, if it has the setting with that dotted name; or NULL. */
static struct node *read_with(const char *file, const char *name, struct arena *mem)
{
	struct str first = str_of(name, strcspn(name, "."));
	[[gnu::cleanup(settings_report_fini)]] struct settings_report unused = {};
	struct node *root = NULL, *setting = NULL;
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = SETTINGS_FILE_MAX + 1};

	if (file_read(file, &text, &unused) == 0 && str_contains(buf_str(&text), first) &&
	    yaml_read(buf_str(&text), file, mem, &unused, &root) == 0)
		setting = node_at(root, name);
	return setting ? root : NULL;
}

static struct node *read_version_2(const char *file, struct arena *mem)
{
	struct node *root = read_with(file, "version", mem);

	return root && str_equal(node_at(root, "version")->text, STR("2")) ? root : NULL;
}

bool file_has_setting(const char *file, const char *name)
{
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = SETTINGS_MEMORY_MAX};

	return read_with(file, name, &mem) != NULL;
}

bool file_is_version_2(const char *file, const char *server)
{
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = SETTINGS_MEMORY_MAX};
	struct node *root;

	root = read_version_2(file, &mem);
	return root && (!server || node_key(node_at(root, "mcp_servers"), str_from(server)));
}

bool file_version_2_data(const char *file, char *out, size_t size)
{
	const struct str variable = STR("${HOME}");
	const char *home = getenv("HOME");
	struct node *root, *data;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = SETTINGS_MEMORY_MAX};
	int len = 0;

	root = read_version_2(file, &mem);
	data = root ? node_at(root, "data") : NULL;
	if (data && home && str_starts_with(data->text, variable))
		len = snprintf(out, size, "%s%.*s", home, STR_ARG(str_after(data->text, variable)));
	else if (data && data->text.len)
		len = snprintf(out, size, "%.*s", STR_ARG(data->text));
	return len > 0 && (size_t)len < size;
}
