/* Reads and checks who may use each upstream and MCP server (see config/access.h). */
#include "config/access.h"
#include "config/hosts.h"
#include "config/settings/table.h"

#define LIST_THEM "add `accounts: [NAME]` with the accounts that may use it, or `accounts: all`"

bool account_list_allows(const struct account_list *list, struct str account)
{
	for (size_t i = 0; i < list->names.count; i++) {
		if (str_equal(list->names.texts[i], account))
			return true;
	}
	return !list->is_restricted;
}

int read_accounts(struct reading *reading, const struct setting *setting,
		  struct account_list *member, const struct node *node)
{
	static const char fix[] =
		"list exact names, as in [payroll, support], or write `all` without brackets";

	member->is_given = true;
	member->is_restricted = node->kind == NODE_LIST;
	if (!member->is_restricted && !str_equal(node->text, STR("all")))
		value_report(reading, setting, node->place, fix, "is neither a list nor `all`");
	for (const struct node *item = node->first; item; item = item->next) {
		if (item->kind == NODE_SCALAR &&
		    (!item->text.len || str_equal(item->text, STR("all")) ||
		     str_contains(item->text, STR("*"))))
			value_report(reading, setting, item->place, fix,
				     "lists `%s`, which is not an account's name",
				     QUOTE(item->text));
	}
	return read_strings(reading, setting, &member->names, node);
}

const struct node *credential_owner(const struct settings *settings, const struct node *root,
				    size_t index)
{
	const struct settings_mcp_server *server;

	if (index < settings->upstream_count)
		return upstream_lends_credential(&settings->upstreams[index])
			       ? node_key(node_at(root, "upstreams"),
					  settings->upstreams[index].name)
			       : NULL;
	server = &settings->mcp.servers[index - settings->upstream_count];
	for (size_t i = 0; i < server->env.count; i++) {
		if (server->env.variables[i].secret.len)
			return node_key(node_at(root, "mcp_servers"), server->name);
	}
	return NULL;
}

static void check_neighbours(struct reading *reading, const struct settings_upstream *own)
{
	const struct settings *settings = reading->settings;
	const struct node *key = node_key(node_at(reading->root, "upstreams"), own->name);
	bool has_credential = upstream_lends_credential(own);

	for (size_t i = 0; key && i < settings->upstream_count; i++) {
		const struct settings_upstream *other = &settings->upstreams[i];

		if (!has_credential && own->accounts.is_restricted && !other->accounts.is_given &&
		    str_equal(own->url.text, other->url.text))
			reading_warn(reading, key->place, "set `accounts` on both",
				     "the upstream %s lists accounts, but every account can reach "
				     "its url through %s",
				     own->name.at, other->name.at);
	}
}

void check_access_lists(struct reading *reading)
{
	const struct settings *settings = reading->settings;
	size_t count = settings->upstream_count + settings->mcp.server_count;

	for (size_t i = 0; i < count; i++) {
		const struct settings_upstream *upstream = &settings->upstreams[i];
		const struct node *key = credential_owner(settings, reading->root, i);
		const char *kind = i < settings->upstream_count ? "upstream" : "server";
		bool is_open = key && !node_at(key->value, "accounts");

		if (is_open)
			report_add(reading->report, key->place, LIST_THEM,
				   "the %s %s has a stored credential, so it needs `accounts`",
				   kind, key->text.at);
		if (upstream->accounts.names.count &&
		    settings->accounts.from == SETTINGS_ACCOUNTS_CREDENTIAL)
			reading_warn(reading, check_place(reading, "accounts"),
				     "set accounts.from to key, jwt or header",
				     "%s lists accounts, but an HTTP client's account is the "
				     "digest of its credential, not a name",
				     upstream->name.at);
		check_neighbours(reading, upstream);
	}
}
