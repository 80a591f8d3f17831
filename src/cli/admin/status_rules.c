/* Shows unmatched actions and edited files, as text and JSON (see status_rules.h). */
#include "cli/admin/status_rules.h"

#include "cli/view/op_view.h"

static void write_action(const struct json_value *item, struct arena *mem, struct buf *text)
{
	struct str action = op_member_text(item, "action", mem),
		   server = op_member_text(item, "server", mem),
		   tool = op_member_text(item, "tool", mem),
		   nearest = op_member_text(item, "nearest", mem),
		   file = op_member_text(item, "file", mem);

	op_append_fact(
		text, "Warning",
		arena_printf(
			mem,
			"the action %.*s protects nothing, because %.*s has no tool %.*s%s%.*s. "
			"Correct it in %.*s.",
			STR_ARG(action), STR_ARG(server), STR_ARG(tool),
			nearest.len ? "; the nearest is " : "", STR_ARG(nearest), STR_ARG(file)));
}

static void write_server(const struct json_value *item, struct arena *mem, struct buf *text)
{
	struct str server = op_member_text(item, "server", mem);

	op_append_fact(
		text, "Unchecked",
		arena_printf(mem,
			     "the actions of %.*s were not compared with its tools. Run status "
			     "while its host is open.",
			     STR_ARG(server)));
}

static void write_run_only(const struct json_value *item, struct arena *mem, struct buf *text)
{
	struct str server = op_member_text(item, "server", mem);

	op_append_fact(
		text, "Warning",
		arena_printf(mem,
			     "%.*s is protected only under `counterfoil run`, and none is active.",
			     STR_ARG(server)));
}

static void write_bypassed(const struct json_value *item, struct arena *mem, struct buf *text)
{
	struct str profile = op_member_text(item, "profile", mem),
		   server = op_member_text(item, "server", mem),
		   tool = op_member_text(item, "tool", mem);

	op_append_fact(
		text, "Warning",
		arena_printf(mem,
			     "the %.*s profile saw no request during %.*s/%.*s, so it does not "
			     "protect that tool. Check its host, and that the server obeys "
			     "HTTPS_PROXY.",
			     STR_ARG(profile), STR_ARG(server), STR_ARG(tool)));
}

static void write_file(const struct json_value *item, struct arena *mem, struct buf *text)
{
	struct str file = op_member_text(item, "file", mem);

	op_append_fact(
		text, "Warning",
		arena_printf(
			mem, "%.*s was edited, and the edit is not in force. %s", STR_ARG(file),
			op_is(item, "loaded_by", "reload")
				? "It takes a reload that succeeds; send the gateway SIGHUP."
				: "Restart the MCP host or run that uses it, once config check "
				  "accepts the file."));
}

void status_write_list(struct admin_client *client, const char *member, status_write_item *write,
		       struct buf *text, struct json_writer *json)
{
	const struct json_value *items = op_member(client->json, member);
	struct str list;

	for (size_t i = 0; i < op_count(items); i++)
		write(items->array.items[i], &client->mem, text);
	if (op_count(items) && json_canonical_str(items, &client->mem, &list) == 0) {
		json_name(json, member);
		json_raw(json, list);
	}
}

void status_write_rules(struct admin_client *client, struct buf *text, struct json_writer *json)
{
	status_write_list(client, "unmatched_actions", write_action, text, json);
	status_write_list(client, "unchecked_servers", write_server, text, json);
	status_write_list(client, "run_only_servers", write_run_only, text, json);
	status_write_list(client, "bypassed_profiles", write_bypassed, text, json);
	status_write_list(client, "edited_files", write_file, text, json);
}
