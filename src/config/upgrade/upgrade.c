/*
 * Converts a configuration file to version 2 (see upgrade.h).
 *
 * The file is never loaded as version 1. A first pass edits its YAML tree into a draft, which is
 * loaded as version 2. A second pass adds what depends on the draft's routes and profiles. The
 * result is loaded too, so it never splits a business key unnoticed.
 */
#include "config/upgrade/upgrade.h"

#include "base/err.h"
#include "base/text_file.h"
#include "config/settings/table.h"
#include "config/upgrade/yaml_edit.h"
#include "config/version.h"

#define RESULT_NAME "upgraded file"

struct conversion {
	struct config_upgrade *out;
	struct settings *draft; /* NULL in the first pass */
	struct node *root;
	struct yaml_editor editor;
	struct arena mem;
};

static int convert(struct conversion *it, struct str text, struct settings_report *report);
static int verify(const struct conversion *it, struct settings_report *report);

static int load_result(const struct conversion *it, struct settings **out,
		       struct settings_report *report)
{
	return settings_parse_offline(buf_str(&it->out->text), it->out->name,
				      it->out->may_read_profiles, out, report);
}

static bool has_text(const struct node *map, const char *path, const char *text)
{
	const struct node *node = node_at(map, path);

	return node && str_equal(node->text, str_from(text));
}

int config_upgrade(struct str text, struct config_upgrade *upgrade, struct settings_report *report)
{
	struct conversion it = {.out = upgrade};
	struct str plain = text_file_without_bom(text);
	int r;

	arena_init(&it.mem, SETTINGS_MEMORY_MAX);
	r = yaml_read(plain, upgrade->name, &it.mem, report, &it.root);
	if (r == 0 && it.root->kind != NODE_MAP)
		report_add(report, it.root->place, "write one `name: value` setting per line",
			   "the file is not a mapping");
	if (r == 0 && report->count) {
		r = SETTINGS_WRONG;
	} else if (r == 0 && node_at(it.root, "version") && !has_text(it.root, "version", "1")) {
		r = buf_append_str(&upgrade->text, text);
		r = r == 0 ? load_result(&it, &it.draft, report) : r;
	} else if (r == 0) {
		r = convert(&it, plain, report);
		r = r == 0 ? convert(&it, plain, report) : r;
		r = r == 0 ? verify(&it, report) : r;
	}
	arena_fini(&it.mem);
	settings_free(it.draft);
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

/* Of the mapping under `name`; or NULL. */
static const struct node *first_key(const struct node *parent, const char *name)
{
	const struct node *map = node_at(parent, name);

	return map && map->kind == NODE_MAP ? map->first : NULL;
}

static void declare_same_user(struct conversion *it, const char *section)
{
	for (const struct node *key = first_key(it->root, section); key; key = key->next)
		yaml_edit_prepend(&it->editor, key->value, "same_user: true");
}

static bool has_project_accounts(const struct conversion *it)
{
	return has_text(it->root, "accounts.from", "project");
}

static bool has_credential_accounts(const struct conversion *it)
{
	return !node_at(it->root, "accounts.from") ||
	       has_text(it->root, "accounts.from", "credential") || has_project_accounts(it);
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
	if (has_project_accounts(it)) {
		yaml_edit_replace(&it->editor, from, "credential");
		declare_same_user(it, "upstreams");
		declare_same_user(it, "mcp_servers");
		buf_printf(changes, "accounts.from: project becomes same_user: true, so a renewed "
				    "token still gets the first result.\n");
	} else {
		buf_printf(changes, "A retry with another credential for the upstream gets 403. If "
				    "tokens are renewed, set same_user: true on the upstream.\n");
	}
	if (has_credential_accounts(it))
		buf_printf(changes,
			   "Runs and MCP servers without an API key are one account. A "
			   "listener keeps its accounts through accounts.from: "
			   "credential, so there a renewed token still sends a write again "
			   "unless it has `unique`. `serve --proxy` needs from: key.\n");
	buf_printf(changes, "No header counts as a tenant or credential because of its name. List "
			    "yours in accounts.tenant_headers and accounts.credential_headers.\n");
}

static bool has_stored_credential(const struct node *owner)
{
	for (const struct node *key = first_key(owner, "env"); key; key = key->next) {
		if (node_at(key->value, "secret"))
			return true;
	}
	return node_at(owner, "credential") || node_at(owner, "client_certificate");
}

static void convert_credentials(struct conversion *it, const char *section, const char *note)
{
	for (const struct node *key = first_key(it->root, section); key; key = key->next) {
		if (!has_stored_credential(key->value) || node_at(key->value, "accounts"))
			continue;
		yaml_edit_prepend(&it->editor, key->value, "accounts: all");
		buf_printf(&it->out->changes,
			   "%s: `accounts: all` keeps its stored credential open to every account. "
			   "Replace it with those that need it.%s\n",
			   key->text.at, note);
	}
}

static void convert_defaults(struct conversion *it)
{
	const struct node *data = node_at(it->root, "data");
	struct buf *changes = &it->out->changes;

	if (!node_at(it->root, "undeclared") || has_text(it->root, "undeclared", "protect")) {
		set(it, "undeclared", "keyed");
		buf_printf(changes, "undeclared: protect becomes keyed. A write that matches no "
				    "action is protected by its idempotency key, and without one "
				    "is sent every time. Declare it, or set undeclared: deny.\n");
	}
	/* The file may be for another machine, so no other path is sure to have its records. */
	if (!data ||
	    !(str_starts_with(data->text, STR("/")) || str_starts_with(data->text, STR("$"))))
		buf_printf(changes, "data stays relative, so another checkout or working directory "
				    "has an empty store. To prevent that, stop the gateway, move "
				    "that directory and set data to its absolute path.\n");
	if (!node_at(it->root, "client_mode"))
		buf_printf(changes, "client_mode defaults to transparent: a duplicate waits for "
				    "the first result, and an unsent write never gets 202. Set "
				    "client_mode: native for the gateway's own statuses.\n");
	buf_printf(changes,
		   "Nothing is matched by content, and a task alone replays nothing. Options such "
		   "as --only, --guard and --exact are errors, and each command needs --config.\n"
		   "No request or tool is a read because of its name. List yours in `reads` or a "
		   "server's `read`.\n");
	for (const struct node *key = first_key(it->root, "upstreams"); key; key = key->next) {
		const char *name = key->text.at;

		if (node_at(key->value, "profile"))
			buf_printf(&it->out->questions,
				   "upstreams.%s: which of the profile's writes must happen once? "
				   "Without an idempotency key, one that you give no `unique` is "
				   "undeclared.\n",
				   name);
		else if (!node_at(key->value, "hosts"))
			buf_printf(changes,
				   "upstreams.%s: runs and the proxy listener intercept the host "
				   "of its url. To limit who may use it, set `accounts`.\n",
				   name);
	}
	for (const struct node *key = first_key(it->root, "mcp_servers"); key; key = key->next)
		buf_printf(&it->out->questions,
			   "mcp_servers.%s: which tools must run once? Each needs an action with "
			   "`tool` and `unique`.\n",
			   key->text.at);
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
static void convert_scope(struct conversion *it, const struct node *action)
{
	const struct node *unique = node_at(action->value, "unique");
	const struct node *scope = node_at(unique, "scope");

	if (!node_at(unique, "by") || node_at(action->value, "inbox") ||
	    (scope && (!has_project_accounts(it) || has_text(unique, "scope", "global"))))
		return;
	if (!has_credential_accounts(it)) {
		yaml_edit_add_after(&it->editor, unique->last, "scope: account");
		return;
	}
	if (scope)
		yaml_edit_replace(&it->editor, scope, "global");
	buf_printf(
		&it->out->changes,
		"%s: new business keys apply across accounts, so another credential cannot send "
		"the write again. If callers have IDs of their own, set unique.scope: account.\n",
		action->text.at);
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
	if (unique && unique->last && !node_at(unique, "without"))
		convert_path(it, action, unique->last);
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

static void edit(struct conversion *it)
{
	set(it, "version", "2");
	convert_defaults(it);
	convert_accounts(it);
	convert_credentials(it, "upstreams", " The hosts of other upstreams no longer lead to it.");
	convert_credentials(it, "mcp_servers", "");
	for (const struct node *key = first_key(it->root, "actions"); key; key = key->next) {
		const struct action *action =
			it->draft ? settings_action(it->draft, key->text) : NULL;

		if (action)
			convert_action(it, action, key->value);
		convert_scope(it, key);
	}
	remove_retired(it, it->root, "", "");
}

/* One pass. The first loads the draft, and reports its errors at their places in `text`. */
static int convert(struct conversion *it, struct str text, struct settings_report *report)
{
	struct config_upgrade *out = it->out;
	int r = it->draft ? yaml_read(text, out->name, &it->mem, report, &it->root) : 0;

	if (r != 0)
		return r;
	buf_clear(&out->text);
	buf_clear(&out->changes);
	buf_clear(&out->questions);
	yaml_editor_init(&it->editor, text, &it->mem);
	edit(it);
	r = yaml_editor_write(&it->editor, &out->text);
	if (r == 0 && !it->draft)
		r = load_result(it, &it->draft, report);
	for (struct settings_error *error = report->errors; error < report->errors + report->count;
	     error++) {
		if (error->line && strcmp(error->source, out->name) == 0)
			yaml_editor_find_origin(&it->editor, buf_str(&out->text), &error->line,
						&error->column);
	}
	yaml_editor_fini(&it->editor);
	return out->changes.is_spoiled || out->questions.is_spoiled ? fail(FAIL_MEMORY) : r;
}

static int verify(const struct conversion *it, struct settings_report *report)
{
	struct settings *result = NULL;
	int r = load_result(it, &result, report);

	for (size_t i = 0; result && i < result->action_count; i++) {
		const struct action *action = &result->actions[i];

		if (action->contract == CONTRACT_BUSINESS_KEY && action->unique.count &&
		    action->unique.without != omitted_parameters(action))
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
