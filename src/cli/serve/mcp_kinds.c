/* Prints how the gateway treats each tool of a server (see mcp_kinds.h). */
#include "cli/serve/mcp_kinds.h"

#include "cli/command.h"
#include "cli/view/table.h"
#include "mcp/process/tool_list.h"
#include "mcp/protocol/message.h"
#include "mcp/session/kind.h"

static const struct table_column columns[] = {
	{"TOOL", MCP_TOOL_NAME_MAX}, {"KIND", 32}, {"REASON", 80}};

static const char *const write_kinds[] = {
	[REPEAT_GUARDED] = "guarded",	    [REPEAT_AFTER_WRITE] = "repeatable after a write",
	[REPEAT_SETS_STATE] = "repeatable", [REPEAT_FREE] = "repeatable",
	[REPEAT_IDEMPOTENT] = "repeatable", /* programs know this word; the reason names the hint */
};

static void write_table(const struct settings *settings, const struct attach_hello *hello,
			struct str definitions, struct buf *out)
{
	struct str definition;
	struct editor editor;
	struct table table;
	size_t count = 0;

	for (size_t i = 0; i < definitions.len; i++)
		count += definitions.at[i] == '\n';
	editor_init(&editor);
	out->is_spoiled |= !table_begin(&table, columns, 3, count, &editor.mem);
	while (!out->is_spoiled && str_split(&definitions, '\n', &definition)) {
		struct str name = span_text(&editor, SPAN_AT(definition, "name"));
		struct mcp_kind kind;

		if (!name.len)
			continue;
		kind = mcp_tool_kind(settings, hello, name, mcp_tool_flags(definition));
		table_add(&table,
			  (struct str[]){
				  name,
				  str_from(kind.is_read ? "read" : write_kinds[kind.repeat]),
				  str_from(kind.reason),
			  });
	}
	if (!out->is_spoiled)
		table_write(&table, out);
	out->is_spoiled |= editor.has_failed;
	editor_fini(&editor);
}

int mcp_kinds_print(const struct settings *settings, const struct attach_hello *hello,
		    char *const *command)
{
	struct buf definitions, text;
	const char *why;

	buf_init(&definitions, MCP_MESSAGE_MAX);
	buf_init(&text, MCP_MESSAGE_MAX);
	why = mcp_tool_list(command, &definitions);
	if (!why)
		write_table(settings, hello, buf_str(&definitions), &text);
	if (!why && (text.is_spoiled || fwrite(text.at, 1, text.len, stdout) != text.len))
		why = "cannot print the list of tools";
	if (why)
		command_message("%s", why);
	buf_fini(&definitions);
	buf_fini(&text);
	return why ? EXIT_NOT_SO : EXIT_DONE;
}
