/* What the model reads about a held or replayed call. Each text starts with whether it ran. */
#include "mcp/tools/tools.h"

#define NOTICE_FIELD "counterfoil_notice"

static const char *hold_reason(unsigned facts)
{
	if (facts & REPEAT_ELSEWHERE)
		return "an identical call was made in another directory or environment";
	if (facts & REPEAT_SIMILAR)
		return "it differs from an earlier call only in a timeout or in empty arguments";
	return "an identical call was already made";
}

static const char *hold_detail(unsigned facts)
{
	if (facts & REPEAT_UNKNOWN)
		return " It may or may not have taken effect.";
	if (facts & REPEAT_OPEN && !(facts & REPEAT_ELSEWHERE))
		return " To get its result, send it again with its original arguments.";
	if (facts & REPEAT_FOLLOWED && !(facts & (REPEAT_ELSEWHERE | REPEAT_UNSCOPED)))
		return " Another write came after it, so its result may be out of date.";
	return "";
}

void mcp_repeat_write_hold(struct buf *out, struct mcp_call *call, const char *id)
{
	const struct request *request = call->request;
	char when[25];

	time_format(request->command.operation.created_ms, when);
	buf_printf(out, "This call was not run, because %s.", hold_reason(request->repeat.facts));
	mcp_repeat_write_advice(out, call, id);
	buf_printf(out, "\nThe earlier call was made at %s (state: %s).%s", when,
		   operation_state_name(request->result.state), hold_detail(request->repeat.facts));
}

void mcp_repeat_write_advice(struct buf *out, struct mcp_call *call, const char *id)
{
	buf_printf(out, "\nOnly if you intend to run it a second time, ");
	if (mcp_confirm_is_by_tool(call))
		buf_printf(out, "call the tool %s with operation: \"%s\".",
			   mcp_confirm_name(call->session), id);
	else
		buf_printf(out,
			   "send the same arguments plus " MCP_ARGUMENT_OPERATION
			   ": \"%s\" and " MCP_ARGUMENT_RETRY ": \"again\".",
			   id);
}

/* Both are objects, or both arrays. */
static struct str concatenate(struct editor *editor, struct str first, struct str second)
{
	struct span_cursor item = {.rest = second};
	struct buf out;

	if (!span_opens(second, first.at[0]) || !span_next(&item))
		return first;
	buf_init(&out, first.len + second.len + 1);
	buf_append(&out, first.at, first.len - 1);
	buf_append_byte(&out, ',');
	buf_append_str(&out, str_from_index(second, 1));
	return editor_take(editor, &out);
}

/* Some hosts show only the structured content, but clients validate it against the schema. */
struct str mcp_repeat_add_notice(struct mcp_call *call, struct str result, struct str text)
{
	struct editor *editor = &call->editor;
	struct str notice = span_quote(editor, text),
		   structured = SPAN_AT(result, "structuredContent");
	struct str block = span_put(editor, STR("{\"type\":\"text\"}"), SPAN_PATH("text"), notice);
	struct str blocks = span_push(editor, STR(""), block);
	struct str field = span_put(editor, STR(""), SPAN_PATH(NOTICE_FIELD), notice);

	if (editor->has_failed)
		return result;
	result = span_put(editor, result, SPAN_PATH("content"),
			  concatenate(editor, blocks, SPAN_AT(result, "content")));
	if (call->own || call->tool_flags & TOOL_CLOSED_OUTPUT || !span_opens(structured, '{') ||
	    SPAN_AT(structured, NOTICE_FIELD).len)
		return result;
	return span_put(editor, result, SPAN_PATH("structuredContent"),
			concatenate(editor, field, structured));
}
