/*
 * Presents the notes of gate/flow/declared/enclosing_call.h.
 *
 * A server may report an HTTP error in full, as a bare status, or as a success. So the refusal
 * replaces the error of a call that ran alone, and is added to any other result.
 */
#include "mcp/session/server_writes.h"

#include "mcp/tools/tools.h"
#include "mcp/write/notice.h"
#include "mcp/write/quote.h"

bool mcp_server_writes_tell(const struct mcp_call *call)
{
	const struct enclosing_call *notes = &call->rpc.enclosing;

	return notes->problem && notes->problem != PROBLEM_OPERATION_RUNNING && !notes->is_shared;
}

/* The server's error is left out if it only repeats the gateway's. */
static struct str with_quote(struct mcp_call *call, struct str error)
{
	const struct enclosing_call *notes = &call->rpc.enclosing;
	char id[OPERATION_ID_TEXT + 1];
	struct buf text;

	operation_id_write(&notes->operation, id);
	buf_init(&text, MCP_MESSAGE_MAX);
	buf_append_str(&text, str_from(notes->refusal));
	if (notes->problem != PROBLEM_POSSIBLE_REPEAT && !str_contains(error, str_from(id)))
		buf_printf(&text, "\nThe server returned: %.*s",
			   STR_ARG(mcp_quote(&call->editor, error)));
	return editor_take(&call->editor, &text);
}

static struct str replace_error(struct mcp_call *call, struct str result)
{
	struct str slug = str_from(problem_kind(call->rpc.enclosing.problem)->slug);
	struct str text = with_quote(call, result);
	struct editor *editor = &call->editor;

	result = span_put(editor, result, SPAN_PATH("structuredContent"), STR(""));
	result = span_put(editor, result, SPAN_PATH("content"), STR("[]"));
	result = span_put(editor, result, SPAN_PATH("_meta", "io.counterfoil/operation", "problem"),
			  span_quote(editor, slug));
	return mcp_result_add_text(editor, result, text);
}

static struct str as_note(struct mcp_call *call, struct str before)
{
	const struct enclosing_call *notes = &call->rpc.enclosing;
	struct buf text;

	buf_init(&text, MCP_MESSAGE_MAX);
	buf_printf(&text, "%.*s%s%s%s", STR_ARG(before), before.len ? "\n" : "",
		   notes->is_shared ? "About a write of this call or a parallel one: " : "",
		   notes->refusal);
	return editor_take(&call->editor, &text);
}

struct str mcp_server_writes_present(struct mcp_call *call, bool is_rpc_error, struct str value)
{
	const struct enclosing_call *notes = &call->rpc.enclosing;
	bool replaces = !notes->is_shared && notes->problem;
	struct editor *editor = &call->editor;
	struct str message;

	if ((!notes->problem && !notes->replayed_ms) || !span_is_object(value))
		return value;
	if (is_rpc_error && !notes->problem)
		return value;
	if (is_rpc_error) {
		message = replaces ? with_quote(call, value)
				   : as_note(call, span_text(editor, SPAN_AT(value, "message")));
		return span_put(editor, value, SPAN_PATH("message"), span_quote(editor, message));
	}
	if (replaces && str_equal(SPAN_AT(value, "isError"), STR("true")))
		value = replace_error(call, value);
	else if (notes->problem)
		value = mcp_notice_prepend(call, value, as_note(call, STR("")));
	return notes->replayed_ms ? mcp_notice_mark_server_replay(call, value) : value;
}
