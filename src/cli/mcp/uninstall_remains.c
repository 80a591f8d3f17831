/* Finds the data directories of unwrapped entries, and asks for their pending tool calls. */
#include "cli/mcp/uninstall_remains.h"

#include "base/shell_word.h"
#include "base/terminal.h"
#include "cli/admin/admin_call.h"
#include "cli/local_gateway.h"
#include "store/sqlite/look.h"

#include <stdlib.h>

/* As its wrapper chooses it. False: its file does not load. */
static bool find_directory(const struct rewrite_entry *entry, struct mcp_config_last *config,
			   char out[MCP_CONFIG_DATA_SIZE])
{
	struct str data = rewrite_option(entry, "--data");

	if (!data.len && entry->config.len && !mcp_config_peek_last(config, entry->config.at))
		return false;
	if (!data.len)
		data = str_from(entry->config.len ? config->data : local_user_directory());
	snprintf(out, MCP_CONFIG_DATA_SIZE, "%.*s", STR_ARG(data));
	return true;
}

void uninstall_remains_add(struct uninstall_remains *remains, const struct rewrite_entry *entry,
			   struct buf *listing)
{
	char data[MCP_CONFIG_DATA_SIZE], path[PATH_MAX];

	if (rewrite_runs_bridge(entry) && !entry->is_converted)
		buf_printf(listing,
			   "    It still runs mcp-remote. If that replaced an entry with a "
			   "url, put the old one back.\n");
	if (!find_directory(entry, &remains->config, data)) {
		buf_printf(listing, "    Its file is not trusted or does not load here, so its "
				    "records and pending "
				    "calls were not checked.\n");
		return;
	}
	if (!realpath(data, path))
		return;
	for (size_t i = 0; i < remains->count; i++) {
		if (strcmp(remains->directories[i], path) == 0)
			return;
	}
	if (remains->count < REMAINS_DIRECTORIES_MAX)
		memcpy(remains->directories[remains->count++], path, strlen(path) + 1);
	else
		buf_printf(listing, "    Its pending calls were not checked: there are too many "
				    "data directories.\n");
}

static void print_calls(struct admin_client *client, const char *state, const char *fact,
			const char *data)
{
	struct arena *mem = &client->mem;
	const struct json_value *calls;

	if (admin_ask(client, "GET", arena_printf(mem, "/api/operations?state=%s&limit=200", state),
		      STR("")) != EXIT_DONE)
		return;
	calls = op_member(client->json, "operations");
	for (size_t i = 0; i < op_count(calls); i++) {
		struct str tool = op_tool_name(calls->array.items[i], mem),
			   id = op_member_text(calls->array.items[i], "id", mem);
		const struct json_value *will_send = op_member(calls->array.items[i], "will_send");

		if (!tool.len ||
		    (will_send ? will_send->type != JSON_TRUE : !strcmp(state, "unknown")))
			continue;
		terminal_print(stdout, arena_printf(mem, "  A call of %.*s %s. To cancel it:",
						    STR_ARG(tool), fact));
		printf("\n    ");
		terminal_print(
			stdout,
			arena_printf(mem, "counterfoil op cancel %.*s --why uninstalled --data %s",
				     STR_ARG(id), SHELL_WORD(data)));
		putchar('\n');
	}
	if (op_member_text(client->json, "next", mem).len)
		printf("  There are more: see counterfoil op list --state %s\n", state);
}

static int stop_at_pending(void *unused, const struct store_operation *operation)
{
	return operation->state == STATE_QUEUED || operation->state == STATE_AWAITING_APPROVAL ||
	       operation->state == STATE_UNKNOWN;
}

static bool may_have_pending(const char *data)
{
	char why[COMMAND_MESSAGE_MAX];
	struct store_look *look = NULL;
	bool may_have = store_look_open(data, &look, why, sizeof(why)) != 0 ||
			store_look_operations(look, stop_at_pending, NULL) != 0;

	store_look_close(look);
	return may_have;
}

static void print_pending(const char *data)
{
	/* The options of `status` are only those that select a gateway, and --data is the first. */
	const struct command_call call = {.command = &command_status, .options = {data}};
	bool was_stopped = store_rests(data);
	[[gnu::cleanup(admin_client_close)]] struct admin_client client = {};

	if (was_stopped && !may_have_pending(data))
		return;
	fflush(stdout);
	if (admin_client_open(&client, &call) == EXIT_DONE) {
		print_calls(&client, "queued", "is approved or queued, and may still be sent",
			    data);
		print_calls(&client, "unknown", "is unknown, and may be sent again", data);
		print_calls(&client, "awaiting_approval", "awaits approval", data);
	} else {
		puts("  Its pending calls could not be listed.");
	}
}

void uninstall_remains_print(const struct uninstall_remains *remains)
{
	for (size_t i = 0; i < remains->count; i++) {
		printf("The records remain in ");
		terminal_print(stdout, str_from(remains->directories[i]));
		putchar('\n');
		print_pending(remains->directories[i]);
	}
}
