/* Compares each entry with the file that its wrapper will use (see install_coverage.h). */
#include "cli/mcp/install_coverage.h"

#include "cli/mcp/host_entries.h"
#include "config/mcp.h"
#include "config/version.h"
#include "core/name_words.h"
#include "mcp/install/document.h"

#include <stdlib.h>

/* Whether the entry will have --profile or --host. */
static bool has_host_option(const struct rewrite *rewrite, const struct rewrite_entry *entry,
			    const char *option)
{
	if (!entry->has_hosts)
		return rewrite_option(entry, option).len > 0;
	for (const char *const *word = rewrite->hosts; *word; word += 2) {
		if (strcmp(*word, option) == 0)
			return true;
	}
	return false;
}

static bool can_intercept(const struct rewrite_entry *entry)
{
	bool can = !entry->is_converted && !profile_obstacle(entry->command->text, true);

	for (const struct document_node *word = entry->argument; word; word = word->next)
		can &= !profile_obstacle(word->text, false);
	return can;
}

/* NULL if a rule applies. */
static const char *find_lack(const struct settings *settings, const struct rewrite *rewrite,
			     const struct rewrite_entry *entry)
{
	const struct settings_mcp_server *server = settings_mcp_server(settings, entry->server);
	bool sees_http = has_host_option(rewrite, entry, "--host");
	bool has_http_rule =
		has_host_option(rewrite, entry, "--profile") || (server && server->profile.len);

	for (size_t i = 0; i < settings->action_count; i++) {
		const struct action *action = &settings->actions[i];

		if (action->tool.len && str_equal(action->server, entry->server))
			return NULL;
		has_http_rule |= !action->tool.len && sees_http;
	}
	if (settings->undeclared == SETTINGS_UNDECLARED_DENY)
		return NULL;
	if (!has_http_rule)
		return COVERAGE_NO_RULE;
	return can_intercept(entry) ? NULL
				    : "its requests cannot be intercepted, and " COVERAGE_NO_RULE;
}

/* Only the user can have added one. */
static bool has_removed_option(const struct rewrite_entry *entry)
{
	for (const struct document_node *item = entry->options; item != entry->options_end;
	     item = item->next) {
		if (name_is_exactly_among(str_cut(item->text, str_find(item->text, '=')),
					  VERSION_1_OPTIONS))
			return true;
	}
	return false;
}

static const char *find_gap(const struct settings *settings, const struct rewrite *rewrite,
			    const struct rewrite_entry *entry)
{
	if (!settings)
		return "its file is not trusted or does not load here; review it, then pass it as "
		       "--config";
	if (!settings_admits_server(settings, entry->server))
		return "it will not start, because its name resembles that of a declared server";
	return find_lack(settings, rewrite, entry);
}

const char *install_coverage_check(struct install_coverage *coverage, const struct rewrite *rewrite,
				   const struct rewrite_entry *entry)
{
	const struct settings *given = coverage->settings;
	const struct settings_mcp_server *server =
		given ? settings_mcp_server(given, entry->server) : NULL;
	bool is_by_hand = entry->change == REWRITE_KEPT && !entry->is_installed;

	if (server && server - given->mcp.servers < COVERAGE_SERVERS_MAX)
		coverage->has_entry[server - given->mcp.servers] = true;
	if (entry->status != REWRITE_PROTECTED)
		return NULL;
	if (has_removed_option(entry))
		return "its wrapper has a removed option, so it does not start; see "
		       "docs/guide/upgrade.md";
	/* It serves the gateway's own tools, or is inside a shell's string. */
	if (!entry->command && !entry->is_converted)
		return entry->options ? NULL
				      : "its wrapper's options cannot be read, so check it by hand";
	if (given && !is_by_hand)
		return find_gap(given, rewrite, entry);
	if (!entry->config.len)
		return "its wrapper has no file, so it does not start";
	return find_gap(mcp_config_peek_last(&coverage->own, entry->config.at), rewrite, entry);
}

void install_warn_of_replacement(const struct rewrite *rewrite, const struct rewrite_entry *entry)
{
	char old[PATH_MAX];

	if (!rewrite->config || entry->change != REWRITE_UPDATED || !entry->config.len ||
	    !realpath(entry->config.at, old) || strcmp(old, rewrite->config) == 0)
		return;
	command_message(
		"warning: %.*s uses %s, and this replaces it with %s. The old file's rules, "
		"and records in another data directory, then no longer apply. To keep "
		"them, add the new actions to the old file, and pass that as --config",
		STR_ARG(entry->name), old, rewrite->config);
}

void install_coverage_print(const struct install_coverage *coverage, const char *config)
{
	const struct settings *given = coverage->settings;

	for (size_t i = 0; given && i < given->mcp.server_count && i < COVERAGE_SERVERS_MAX; i++) {
		const struct settings_mcp_server *server = &given->mcp.servers[i];

		if (coverage->has_entry[i] || server->is_remote || server->command.count)
			continue;
		host_print("%s declares the server %s, but no entry above has that name.", config,
			   server->name.at);
	}
}
