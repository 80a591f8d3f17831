/*
 * counterfoil key: the gate's own keys, for agents and people.
 *
 * A key is shown once, as it is made: alone on standard output, so that it can be written straight
 * into a file; all that is said about it goes to standard error.
 */
#include "base/terminal.h"
#include "cli/admin/admin_call.h"
#include "cli/command.h"
#include "cli/view/op_view.h"
#include "core/caller.h"
#include "core/text.h"

#include <stdlib.h>

enum {
	TARGET_MAX = 256,
	BODY_MAX = 64 * 1024,
	COLUMNS = 9,
};

/* -- create ------------------------------------------------------------------------ */

enum {
	CREATE_ACCOUNT,
	CREATE_AGENT,
	CREATE_ROLE,
	CREATE_ACTIONS,
	CREATE_TASK,
	CREATE_EXPIRES,
	CREATE_ALL_ACCOUNTS,
	CREATE_LABEL,
};

static const struct command_option create_options[] = {
	{"--account", "ACCOUNT", "account that the API key belongs to"},
	{"--agent", "NAME", "name of the program or user that uses the API key"},
	{"--role", "ROLE", "agent (default), approver, operator or auditor"},
	{"--actions", "NAMES",
	 "comma-separated actions that an agent may call;\n"
	 "tickets.* matches by prefix"},
	{"--task", "ID",
	 "the only task that an agent may name or read;\n"
	 "the key is deleted after it expires or is revoked"},
	{"--expires", "DURATION", "lifetime, such as 12h or 30d (default: no expiry)"},
	{"--all-accounts", NULL, "grant access to every account (not for agents)"},
	{"--label", "TEXT", "free-text description"},
	ADMIN_OPTIONS,
};

static void write_text(struct json_writer *json, const char *name, const char *text)
{
	if (text)
		json_put_c_text(json, name, text);
}

static void write_actions(struct json_writer *json, const char *names)
{
	struct str rest = str_from(names), name;

	if (!names)
		return;
	json_put_array(json, "actions");
	while (str_split(&rest, ',', &name))
		json_string(json, str_trim(name));
	json_close_array(json);
}

static void write_wish(const struct command_call *call, struct buf *body)
{
	struct json_writer json;

	json_begin_object(&json, body, BODY_MAX);
	write_text(&json, "account", call->options[CREATE_ACCOUNT]);
	write_text(&json, "agent", call->options[CREATE_AGENT]);
	write_text(&json, "role", call->options[CREATE_ROLE]);
	write_text(&json, "task", call->options[CREATE_TASK]);
	write_text(&json, "label", call->options[CREATE_LABEL]);
	write_text(&json, "expires_in", call->options[CREATE_EXPIRES]);
	write_actions(&json, call->options[CREATE_ACTIONS]);
	if (call->options[CREATE_ALL_ACCOUNTS])
		json_put_boolean(&json, "all_accounts", true);
	json_close_object(&json);
}

static void print_created(const struct command_call *call, struct admin_client *client)
{
	struct str key = op_member_text(client->json, "key", &client->mem);
	struct str id = op_member_text(client->json, "id", &client->mem);

	printf("%.*s\n", STR_ARG(key));
	command_message("created API key %.*s; it is not shown again", STR_ARG(id));
}

static int run_create(const struct command_call *call)
{
	const char *role = call->options[CREATE_ROLE];
	enum caller_role known;
	struct buf body;

	if (role && !role_from(str_from(role), &known))
		return command_misused(
			call->command,
			"unknown role \"%s\": use agent, approver, operator or auditor", role);
	write_wish(call, &body);
	return admin_call_operation(call, NULL, STR("/api/keys"), &body, print_created);
}

static const struct command command_create = {
	.name = "key create",
	.summary = "creates an API key and prints it once",
	.usage = "[--account ACCOUNT] [--agent NAME] [--role ROLE] [OPTIONS]",
	.text = "An agent's API key works on the data and proxy listeners, and those of one\n"
		"account share operations. The other roles use the admin listener: an approver\n"
		"decides approvals, an auditor only reads, and an operator has full access.\n"
		"    (umask 077; counterfoil key create --account acme --agent bot > bot.key)\n",
	.options = create_options,
	.option_count = sizeof(create_options) / sizeof(create_options[0]),
	.run = run_create,
};

/* -- list -------------------------------------------------------------------------- */

static const struct command_option list_options[] = {ADMIN_OPTIONS};

static struct str or_dash(struct str text)
{
	return text.len ? text : STR("-");
}

static void add_row(const struct json_value *key, struct arena *mem, struct table *table)
{
	struct str account = op_member_text(key, "account", mem);
	const struct str texts[COLUMNS] = {
		op_member_text(key, "id", mem),
		op_member_text(key, "state", mem),
		op_is_true(key, "all_accounts") ? STR("(all)") : or_dash(account),
		or_dash(op_member_text(key, "agent", mem)),
		op_member_text(key, "role", mem),
		or_dash(op_member_text(key, "expires_at", mem)),
		or_dash(op_member_text(key, "last_used_at", mem)),
		or_dash(op_member_text(key, "label", mem)),
		or_dash(op_member_text(key, "task", mem)),
	};

	table_add(table, texts);
}

static void print_page(struct admin_client *client, bool is_first, bool is_last)
{
	static const struct table_column columns[COLUMNS] = {
		{"KEY", 20},	 {"STATE", 8},	    {"ACCOUNT", 24}, {"AGENT", 24}, {"ROLE", 10},
		{"EXPIRES", 24}, {"LAST USED", 24}, {"LABEL", 40},   {"TASK", 40}};
	const struct json_value *keys = op_member(client->json, "keys");
	/* Without tasks the label ends the line, as scripts may expect. */
	bool has_task = !is_first || !is_last;
	[[gnu::cleanup(buf_fini)]] struct buf table = {.max = ADMIN_ANSWER_MAX};

	for (size_t i = 0; i < op_count(keys); i++)
		has_task |= json_member_str(keys->array.items[i], "task").len > 0;
	if (op_list_table(keys, columns, has_task ? COLUMNS : COLUMNS - 1, add_row, &client->mem,
			  &table))
		printf("%.*s",
		       STR_ARG(is_first ? buf_str(&table) : str_after(buf_str(&table), STR("\n"))));
	else if (is_first)
		command_message("no API keys; create one with counterfoil key create");
}

/* The pages join into one {"keys": […]}. */
static void print_json_page(struct admin_client *client, bool is_first, bool is_last)
{
	struct str items = str_after(buf_str(&client->text), STR("["));
	struct buf out;

	while (items.len && items.at[--items.len] != ']')
		continue;
	buf_init(&out, 2 * (size_t)ADMIN_ANSWER_MAX);
	if (is_first || items.len)
		buf_printf(&out, is_first ? "{\"keys\":[" : ",");
	terminal_append_json(&out, items);
	buf_printf(&out, "%s", is_last ? "]}\n" : "");
	admin_print_buf(&out);
}

static int run_list(const struct command_call *call)
{
	char target[TARGET_MAX] = "/api/keys";
	[[gnu::cleanup(admin_client_close)]] struct admin_client client = {};
	int r = admin_client_open(&client, call);
	const struct arena lasting = client.mem; /* each page gets its own */

	for (bool is_first = true, is_last = false; r == EXIT_DONE && !is_last; is_first = false) {
		struct str next;

		arena_init(&client.mem, ADMIN_MEMORY_MAX);
		r = admin_ask(&client, "GET", str_from(target), STR(""));
		next = r == EXIT_DONE ? json_member_str(client.json, "next") : STR("");
		is_last = !next.len;
		snprintf(target, sizeof(target), "/api/keys?cursor=%.*s", STR_ARG(next));
		if (r == EXIT_DONE)
			(admin_wants_json(call) ? print_json_page : print_page)(&client, is_first,
										is_last);
		arena_fini(&client.mem);
	}
	client.mem = lasting;
	return r;
}

static const struct command command_list = {
	.name = "key list",
	.summary = "lists API keys with their account, role, expiry and last use",
	.usage = "[--json]",
	.options = list_options,
	.option_count = sizeof(list_options) / sizeof(list_options[0]),
	.run = run_list,
};

/* -- revoke ------------------------------------------------------------------------ */

enum { REVOKE_WHY };

static const struct command_option revoke_options[] = {
	{"--why", "TEXT", "reason, stored with the API key and in the audit log"},
	ADMIN_OPTIONS,
};

/* The target of the operand's key, then `verb`. False after a message. */
static bool write_target(const struct command_call *call, const char *verb, struct buf *target)
{
	buf_append_str(target, STR("/api/keys/"));
	text_append_encoded(target, str_from(call->operands[0]));
	buf_append_str(target, str_from(verb));
	if (!target->is_spoiled)
		return true;
	command_misused(call->command, "invalid key ID: expected key_ followed by 16 characters");
	return false;
}

static void print_revoked(const struct command_call *call, struct admin_client *client)
{
	struct str id = op_member_text(client->json, "id", &client->mem);

	printf("%.*s is revoked\n", STR_ARG(id));
}

static int run_revoke(const struct command_call *call)
{
	[[gnu::cleanup(buf_fini)]] struct buf target = {.max = TARGET_MAX};

	if (!write_target(call, "/revoke", &target))
		return EXIT_USAGE;
	return admin_call_why(call, buf_str(&target), call->options[REVOKE_WHY], print_revoked);
}

static const struct command command_revoke = {
	.name = "key revoke",
	.summary = "revokes an API key immediately",
	.usage = "KEY [--why TEXT] [--json]",
	.text = "KEY is the API key's ID (key_…), not the secret. Even replays and waiting\n"
		"requests then get 401. Its operations continue; use op cancel for those that\n"
		"have not been sent.\n",
	.options = revoke_options,
	.option_count = sizeof(revoke_options) / sizeof(revoke_options[0]),
	.operands_min = 1,
	.operands_max = 1,
	.run = run_revoke,
};

/* -- rm ---------------------------------------------------------------------------- */

static void print_removed(const struct command_call *call, struct admin_client *client)
{
	struct str id = op_member_text(client->json, "id", &client->mem);

	printf("%.*s is deleted\n", STR_ARG(id));
}

static int run_remove(const struct command_call *call)
{
	[[gnu::cleanup(buf_fini)]] struct buf target = {.max = TARGET_MAX};

	if (!write_target(call, "", &target))
		return EXIT_USAGE;
	return admin_call(call, "DELETE", buf_str(&target), STR(""), print_removed);
}

static const struct command command_remove = {
	.name = "key rm",
	.summary = "deletes a revoked or expired API key",
	.usage = "KEY [--json]",
	.text = "It then no longer counts towards the account's limit. Its ID remains in\n"
		"operation histories and the audit log.\n",
	.options = list_options,
	.option_count = sizeof(list_options) / sizeof(list_options[0]),
	.operands_min = 1,
	.operands_max = 1,
	.run = run_remove,
};

static const struct command *const key_commands[] = {
	&command_create, &command_list, &command_revoke, &command_remove, NULL,
};

const struct command command_key = {
	.name = "key",
	.summary = "manages API keys",
	.usage = "create|list|revoke|rm [OPTIONS]",
	.commands = key_commands,
};
