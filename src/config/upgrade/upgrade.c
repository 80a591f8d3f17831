/*
 * Converts a configuration file to version 2 (see upgrade.h).
 *
 * The loaded settings say what the file means, and its YAML tree says where to edit. The result is
 * loaded and its keys are compared with the old ones, so it never splits a business key unnoticed.
 */
#include "config/upgrade/upgrade.h"

#include "base/err.h"
#include "base/text_file.h"
#include "config/access.h"
#include "config/settings/table.h"
#include "config/upgrade/yaml_edit.h"
#include "config/version.h"

#define RESULT_NAME "upgraded file"

struct conversion {
	struct config_upgrade *out;
	struct settings *old;
	struct node *root;
	struct yaml_editor editor;
	struct arena mem;
};

static int convert(struct conversion *it, struct str text, struct settings_report *report);
static int verify(const struct conversion *it, struct settings_report *report);

int config_upgrade(struct str text, struct config_upgrade *upgrade, struct settings_report *report)
{
	struct conversion it = {.out = upgrade};
	int r = settings_parse_offline(text, upgrade->name, upgrade->may_read_profiles, &it.old,
				       report);

	if (r != 0)
		return r;
	arena_init(&it.mem, SETTINGS_MEMORY_MAX);
	if (settings_is_version_2(it.old)) {
		r = buf_append_str(&upgrade->text, text);
	} else {
		r = convert(&it, text_file_without_bom(text), report);
		r = r == 0 ? verify(&it, report) : r;
	}
	arena_fini(&it.mem);
	settings_free(it.old);
	return r;
}

/* Sets a top-level setting, whether or not the file has it. */
static void set(struct conversion *it, const char *name, const char *value)
{
	const struct node *node = node_at(it->root, name);
	char entry[QUOTE_SIZE];

	snprintf(entry, sizeof(entry), "%s: %s", name, value);
	if (node)
		yaml_edit_replace(&it->editor, node, value);
	else if (it->root->first)
		yaml_edit_prepend(&it->editor, it->root, entry);
	else
		buf_printf(&it->out->text, "%s\n", entry);
}

static void declare_same_user(struct conversion *it, const char *section)
{
	const struct node *map = node_at(it->root, section);

	for (const struct node *key = map ? map->first : NULL; key; key = key->next)
		yaml_edit_prepend(&it->editor, key->value, "same_user: true");
}

/* The source of accounts stays, because stored idempotency keys belong to them. */
static void convert_accounts(struct conversion *it)
{
	struct node *accounts = node_at(it->root, "accounts"), *from = node_at(accounts, "from");
	struct buf *changes = &it->out->changes;

	if (!accounts)
		set(it, "accounts", "{from: credential}");
	else if (!from)
		yaml_edit_prepend(&it->editor, accounts, "from: credential");
	if (it->old->accounts.is_project) {
		yaml_edit_replace(&it->editor, from, "credential");
		declare_same_user(it, "upstreams");
		declare_same_user(it, "mcp_servers");
		buf_printf(changes, "accounts.from: project becomes same_user: true, so a renewed "
				    "token still gets the first result.\n");
	} else {
		buf_printf(changes, "A retry with another credential for the upstream gets 403. If "
				    "tokens are renewed, set same_user: true on the upstream.\n");
	}
	if (it->old->accounts.from == SETTINGS_ACCOUNTS_CREDENTIAL)
		buf_printf(changes,
			   "Runs and MCP servers without an API key are one account. A "
			   "listener keeps its accounts through accounts.from: "
			   "credential, so there a renewed token still sends a write again "
			   "unless it has `unique`. `serve --proxy` needs from: key.\n");
	buf_printf(changes, "No header counts as a tenant or credential because of its name. List "
			    "yours in accounts.tenant_headers and accounts.credential_headers.\n");
}

static void convert_credentials(struct conversion *it)
{
	for (size_t i = 0; i < it->old->upstream_count + it->old->mcp.server_count; i++) {
		const struct node *key = credential_owner(it->old, it->root, i);

		if (!key || it->old->upstreams[i].accounts.is_given)
			continue;
		yaml_edit_prepend(&it->editor, key->value, "accounts: all");
		buf_printf(&it->out->changes,
			   "%s: `accounts: all` keeps its stored credential open to every account. "
			   "Replace it with those that need it.%s\n",
			   key->text.at,
			   i < it->old->upstream_count
				   ? " The hosts of other upstreams no longer lead to it."
				   : "");
	}
}

static void convert_defaults(struct conversion *it)
{
	const struct settings *old = it->old;
	struct buf *changes = &it->out->changes;

	if (old->undeclared == SETTINGS_UNDECLARED_PROTECT) {
		set(it, "undeclared", "record");
		buf_printf(changes, "undeclared: protect becomes record. A write that matches no "
				    "action is sent every time, even with an idempotency key. "
				    "Declare it, or set undeclared: deny.\n");
	}
	if (old->undeclared != SETTINGS_UNDECLARED_DENY)
		buf_printf(changes,
			   "Recommended: set `undeclared: keyed`. Every write with an idempotency "
			   "key is then protected, and the stored keys still replay.\n");
	if (!node_at(it->root, "client_mode"))
		buf_printf(changes, "client_mode defaults to transparent: a duplicate waits for "
				    "the first result, and an unsent write never gets 202. Set "
				    "client_mode: native for the gateway's own statuses.\n");
	buf_printf(changes,
		   "Nothing is matched by content, and a task alone replays nothing. Options such "
		   "as --only, --guard and --exact are errors, and each command needs --config.\n"
		   "No request or tool is a read because of its name. List yours in `reads` or a "
		   "server's `read`.\n");
	for (size_t i = 0; i < old->upstream_count; i++) {
		const struct settings_upstream *upstream = &old->upstreams[i];
		const char *name = upstream->name.at;

		if (upstream->profile.len)
			buf_printf(&it->out->questions,
				   "upstreams.%s: which of the profile's writes must happen once? "
				   "Without an idempotency key, one that you give no `unique` is "
				   "undeclared.\n",
				   name);
		else if (!node_at(node_at(node_at(it->root, "upstreams"), name), "hosts"))
			buf_printf(changes,
				   "upstreams.%s: runs and the proxy listener intercept the host "
				   "of its url. To prevent that, set hosts: [].\n",
				   name);
	}
	for (size_t i = 0; i < old->mcp.server_count; i++)
		buf_printf(&it->out->questions,
			   "mcp_servers.%s: which tools must run once? Each needs an action with "
			   "`tool` and `unique`.\n",
			   old->mcp.servers[i].name.at);
}

/* Version 1 leaves out the route parameters that are not in `by`. */
static uint64_t omitted_parameters(const struct action *action)
{
	uint64_t omitted = (UINT64_C(1) << action->route.parameter_count) - 1;

	for (size_t i = 0; i < action->unique.count; i++) {
		if (!action->unique.by[i].pointer.len)
			omitted &= ~(UINT64_C(1) << action->unique.by[i].parameter);
	}
	return omitted;
}

static void convert_path(struct conversion *it, const struct action *action,
			 const struct node *after)
{
	uint64_t omitted = omitted_parameters(action);
	struct buf entry;

	if (!omitted)
		return;
	buf_init(&entry, SETTINGS_FILE_MAX);
	for (size_t i = 0; i < action->route.parameter_count; i++) {
		if (omitted >> i & 1)
			buf_printf(&entry, "%s%.*s", entry.len ? ", " : "without: [",
				   STR_ARG(action->route.parameters[i]));
	}
	if (buf_append(&entry, "]", sizeof("]")) == 0) {
		yaml_edit_add_after(&it->editor, after, entry.at);
		buf_printf(&it->out->changes,
			   "%s: a key now contains the path, so `%s` keeps this one as it was. "
			   "Remove a parameter whose values are different writes.\n",
			   action->name.at, entry.at);
	}
	buf_fini(&entry);
}

/* An account that is only a credential ends when its token is renewed, so it makes a poor scope. */
static void convert_scope(struct conversion *it, const struct action *action,
			  const struct node *unique)
{
	const struct node *scope = node_at(unique, "scope");

	if (action->unique.is_global || (scope && !it->old->accounts.is_project))
		return;
	if (it->old->accounts.from != SETTINGS_ACCOUNTS_CREDENTIAL) {
		yaml_edit_add_after(&it->editor, unique->last, "scope: account");
		return;
	}
	if (scope)
		yaml_edit_replace(&it->editor, scope, "global");
	buf_printf(
		&it->out->changes,
		"%s: new business keys apply across accounts, so another credential cannot send "
		"the write again. If callers have IDs of their own, set unique.scope: account.\n",
		action->name.at);
}

static void convert_action(struct conversion *it, const struct action *action,
			   const struct node *map)
{
	const struct node *unique = node_at(map, "unique");

	if (action->approval.when_count)
		buf_printf(&it->out->changes,
			   "%s: a request needs approval if it lacks the field of a condition, "
			   "unless that field has a default.\n",
			   action->name.at);
	if (action->is_natural || action->inbox.is_declared)
		return;
	if (!action->unique.count) {
		buf_printf(&it->out->questions,
			   "%s: what identifies one write? Add unique: {by: [FIELD]} or unique: "
			   "{per: task}, unless its clients always send an idempotency key.\n",
			   action->name.at);
		return;
	}
	buf_printf(&it->out->changes,
		   "%s: a request gets 422 if it lacks a field of the key, or has the key of a "
		   "different request. List the fields that a retry may change in may_differ. "
		   "A key from version 1 keeps its old answers until it expires.\n",
		   action->name.at);
	if (unique && unique->last) {
		convert_path(it, action, unique->last);
		convert_scope(it, action, unique);
	}
}

/* `section` is as in the table of settings, whose depth bounds the recursion. */
static void remove_retired(struct conversion *it, struct node *map, const char *section,
			   const char *shown)
{
	char path[SETTINGS_TEXT_MAX], name[SETTINGS_TEXT_MAX];
	const char *dot = section[0] ? "." : "";
	bool has_names;

	snprintf(path, sizeof(path), "%.1000s.*", section);
	has_names = setting_is_section(str_from(path));
	for (const struct node *key = map->first; key; key = key->next) {
		snprintf(path, sizeof(path), "%.1000s%s%.256s", section, dot,
			 has_names ? "*" : key->text.at);
		snprintf(name, sizeof(name), "%.1000s%s%.256s", shown, dot, key->text.at);
		if (strcmp(path, ACTION_PREFIX "assume_natural") == 0 && !node_at(map, "natural")) {
			yaml_edit_replace(&it->editor, key, "natural");
		} else if (version_replacement(path)) {
			yaml_edit_remove(&it->editor, map, key);
			buf_printf(&it->out->changes, "%s is removed. Instead, %s.\n", name,
				   version_replacement(path));
		} else if (key->value->kind == NODE_MAP && setting_is_section(str_from(path))) {
			remove_retired(it, key->value, path, name);
		}
	}
}

static int convert(struct conversion *it, struct str text, struct settings_report *report)
{
	int r = yaml_read(text, it->out->name, &it->mem, report, &it->root);

	if (r != 0)
		return r;
	yaml_editor_init(&it->editor, text, &it->mem);
	set(it, "version", "2");
	convert_defaults(it);
	convert_accounts(it);
	convert_credentials(it);
	for (size_t i = 0; i < it->old->action_count; i++) {
		const struct action *action = &it->old->actions[i];
		const struct node *key = node_key(node_at(it->root, "actions"), action->name);

		if (key)
			convert_action(it, action, key->value);
	}
	remove_retired(it, it->root, "", "");
	r = yaml_editor_write(&it->editor, &it->out->text);
	yaml_editor_fini(&it->editor);
	return it->out->changes.is_spoiled || it->out->questions.is_spoiled ? fail(FAIL_MEMORY) : r;
}

static int verify(const struct conversion *it, struct settings_report *report)
{
	struct settings *result = NULL;
	int r = settings_parse_offline(buf_str(&it->out->text), it->out->name,
				       it->out->may_read_profiles, &result, report);

	for (size_t i = 0; result && i < result->action_count; i++) {
		const struct action *action = &result->actions[i],
				    *old = settings_action(it->old, action->name);

		if (old && action->contract == CONTRACT_BUSINESS_KEY &&
		    action->unique.without != omitted_parameters(old))
			report_add(report, (struct place){.source = RESULT_NAME},
				   "give it its own unique.without, with the route parameters that "
				   "are not in `by`",
				   "the key of %s would change, because it comes from a profile or "
				   "an anchor",
				   action->name.at);
	}
	for (size_t i = 0; i < report->count; i++) {
		if (strcmp(report->errors[i].source, it->out->name) == 0)
			report->errors[i].source = RESULT_NAME;
	}
	settings_free(result);
	return r >= 0 && report->count ? UPGRADE_UNFINISHED : r;
}
