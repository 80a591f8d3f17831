/* Version 1's business keys under accounts of credentials (see account_keys.h). */
#include "gate/server/version_1/account_keys.h"

#include "config/mcp.h"
#include "config/named.h"
#include "gate/server/stored_v1/former_accounts.h"

int account_keys_load(struct gate *gate, struct settings *settings)
{
	if (settings_is_version_2(settings) || !settings->named.has_keys ||
	    settings->accounts.from != SETTINGS_ACCOUNTS_CREDENTIAL)
		return 0;
	for (size_t i = 0; i < settings->action_count; i++) {
		if (settings->actions[i].unique.count &&
		    settings_names_action(settings, &settings->actions[i]))
			return former_accounts_load(gate, settings);
	}
	return 0;
}

/* A wrapped server's calls carry no credential. */
static bool is_per_credential(const struct settings *settings, const struct action *action)
{
	const struct settings_mcp_server *server =
		action->tool.len ? settings_mcp_server(settings, action->server) : NULL;

	return action->unique.count && !action->unique.is_global && !action->is_inherited &&
	       !action->inbox.is_declared && !settings_names_action(settings, action) &&
	       (!action->tool.len || (server && server->is_remote));
}

void account_keys_warn(const struct settings *settings, struct buf *out)
{
	const struct action *first = NULL;
	size_t count = 0;

	if (settings->named.former_gap)
		buf_printf(out,
			   "a new access token may get past business keys from before `undeclared: "
			   "record`, because %s\n",
			   settings->named.former_gap);
	for (size_t i = 0; i < settings->action_count; i++) {
		if (is_per_credential(settings, &settings->actions[i]) && count++ == 0)
			first = &settings->actions[i];
	}
	if (first && !settings_is_version_2(settings) &&
	    settings->accounts.from == SETTINGS_ACCOUNTS_CREDENTIAL)
		buf_printf(out,
			   "a new access token would get past the business key of %s%s, which "
			   "holds per credential; "
			   "set `accounts: {from: project}` if the file's runs are one caller, or "
			   "`undeclared: record`\n",
			   first->name.at, count > 1 ? " (and of other actions)" : "");
}
