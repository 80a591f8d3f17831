/* Describes an earlier write by its request, its state and its result (see listed_write.h). */
#include "gate/flow/confirm/listed_write.h"

#include "base/terminal.h"
#include "core/rules/mask.h"
#include "core/rules/tool_call.h"
#include "core/text.h"
#include "gate/project.h"
#include "gate/view/summary.h"
#include "store/logic/rules.h"
#include "json/span.h"

enum { LINE_MAX_BYTES = 8192, QUOTE_MAX = 200, PATH_SHOWN_MAX = 200 };

static void write_request(struct buf *out, const struct action *action,
			  const struct store_operation *write)
{
	struct masked_path room;
	struct str path = mask_path(action, write->path, STR(PATH_MASK), &room), values;
	struct buf summary;

	if (str_equal(write->method, STR(TOOL_CALL_METHOD)))
		buf_printf(out, "the tool %.*s", STR_ARG(str_from_index(path, 1)));
	else
		buf_printf(out, "%.*s %.*s (%.*s)", STR_ARG(write->method),
			   STR_ARG(str_cut(path, PATH_SHOWN_MAX)), STR_ARG(write->action));
	if (summary_mask(write->summary, path, &summary)) {
		values = SPAN_AT(buf_str(&summary), "text");
		if (span_opens(values, '"'))
			buf_printf(out, ", %.*s", STR_ARG(values));
		values = SPAN_AT(buf_str(&summary), "fields");
		if (values.len > strlen("{}"))
			buf_printf(out, " with %.*s", STR_ARG(values));
	}
	buf_fini(&summary);
}

static const char *state_text(const struct store_operation *write, const struct write_scan *scan)
{
	switch (record_write_state(write, 0)) {
	case WRITE_SUCCEEDED:
		return "Made";
	case WRITE_ACCEPTED:
		return "Accepted, and being made";
	case WRITE_UNAPPROVED:
		return "Waiting for approval, and made once approved";
	case WRITE_QUEUED:
		return "Queued, and will be made";
	case WRITE_IN_FLIGHT:
		return "Still in progress when the wait ran out, so probably made";
	default:
		if (scan && scan->verdict == SCAN_ABSENT && !record_is_unconfirmed(write))
			return "Not made, so it is still missing";
		if (scan && scan->verdict == SCAN_FOUND)
			return "Seems to have been made, despite its call's error";
		return scan && scan->verdict == SCAN_EARLY
			       ? "May have been made, and can still appear, as the wait ran out"
			       : "May have been made";
	}
}

/* A tool's text often has the ID that a later write needs. */
static void write_quote(struct buf *out, const struct action *action,
			const struct store_operation *write)
{
	bool is_tool = str_equal(write->method, STR(TOOL_CALL_METHOD));
	struct span_cursor content = {.rest = SPAN_AT(write->answer.body, "content")};
	struct str text = write->answer.body;
	[[gnu::cleanup(editor_fini)]] struct editor editor = EDITOR_EMPTY;

	if (!write->answer.is_kept || !json_is_utf8(text) || (is_tool && !text.len))
		return;
	if (is_tool && span_next(&content))
		text = span_text(&editor, SPAN_AT(content.value, "text"));
	buf_printf(out, " It returned:");
	if (!is_tool)
		buf_printf(out, " HTTP %d", write->answer.status);
	if (text.len)
		buf_append_byte(out, ' ');
	mask_text(action, text, QUOTE_MAX, out);
}

static void write_result(struct buf *out, const struct action *action,
			 const struct store_operation *write, const struct write_scan *scan)
{
	if (scan && scan->seen.len) {
		buf_printf(out, " %.*s", STR_ARG(scan->seen));
	} else if (write->reference.len) {
		buf_printf(out, " The item that it wrote has the ID ");
		mask_value(write->reference, QUOTE_MAX, out);
		buf_append_byte(out, '.');
	} else {
		write_quote(out, action, write);
	}
}

struct str listed_write_line(struct request *request, const struct store_operation *write,
			     bool is_own, const struct write_scan *scan)
{
	const struct action *action = operation_action(request->policy.settings, write);
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = LINE_MAX_BYTES};
	struct buf line;

	buf_init(&line, (size_t)4 * LINE_MAX_BYTES);
	buf_printf(&text, "%s: ", state_text(write, scan));
	if (is_own) {
		write_request(&text, action, write);
		buf_append_byte(&text, '.');
		write_result(&text, action, write, scan);
	} else {
		buf_printf(
			&text,
			"%.*s. It had other credentials or headers, so its content is not shown.",
			STR_ARG(write->action));
	}
	terminal_append(&line, buf_str(&text));
	return text_take(&line, request->mem);
}
