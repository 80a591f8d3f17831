/* Shows unmatched actions and edited files, as text and JSON (see status_rules.h). */
#include "cli/admin/status_rules.h"

#include "cli/view/op_view.h"

static struct str describe_action(const struct json_value *item, struct arena *mem)
{
	struct str action = op_member_text(item, "action", mem),
		   server = op_member_text(item, "server", mem),
		   tool = op_member_text(item, "tool", mem),
		   nearest = op_member_text(item, "nearest", mem),
		   file = op_member_text(item, "file", mem);

	return arena_printf(
		mem,
		"the action %.*s protects nothing, because %.*s has no tool %.*s%s%.*s. "
		"Correct it in %.*s.",
		STR_ARG(action), STR_ARG(server), STR_ARG(tool),
		nearest.len ? "; the nearest is " : "", STR_ARG(nearest), STR_ARG(file));
}

static struct str describe_server(const struct json_value *item, struct arena *mem)
{
	struct str server = op_member_text(item, "server", mem);

	return arena_printf(mem,
			    "the actions of %.*s were not compared with its tools. Run status "
			    "while its host is open.",
			    STR_ARG(server));
}

static struct str describe_run_only(const struct json_value *item, struct arena *mem)
{
	struct str server = op_member_text(item, "server", mem);

	return arena_printf(mem,
			    "%.*s is protected only under `counterfoil run`, and none is active.",
			    STR_ARG(server));
}

static struct str describe_file(const struct json_value *item, struct arena *mem)
{
	struct str file = op_member_text(item, "file", mem);

	return arena_printf(mem, "%.*s was edited, and the edit is not in force. %s", STR_ARG(file),
			    op_is(item, "loaded_by", "reload")
				    ? "It takes a reload that succeeds; send the gateway SIGHUP."
				    : "Restart the MCP host or run that uses it, once config check "
				      "accepts the file.");
}

void status_write_rules(struct admin_client *client, struct buf *text, struct json_writer *json)
{
	static const struct {
		const char *member, *label;
		struct str (*describe)(const struct json_value *item, struct arena *mem);
	} kinds[] = {{"unmatched_actions", "Warning", describe_action},
		     {"unchecked_servers", "Unchecked", describe_server},
		     {"run_only_servers", "Warning", describe_run_only},
		     {"edited_files", "Warning", describe_file}};

	for (size_t kind = 0; kind < sizeof(kinds) / sizeof(kinds[0]); kind++) {
		const struct json_value *items = op_member(client->json, kinds[kind].member);
		struct str list;

		for (size_t i = 0; i < op_count(items); i++)
			op_append_fact(text, kinds[kind].label,
				       kinds[kind].describe(items->array.items[i], &client->mem));
		if (op_count(items) && json_canonical_str(items, &client->mem, &list) == 0) {
			json_name(json, kinds[kind].member);
			json_raw(json, list);
		}
	}
}
