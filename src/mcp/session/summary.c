/*
 * Summarises a tool call's arguments for the operator who has to find out whether it happened.
 * The result has the form of an action's summary (gate/view/summary.h).
 */
#include "gate/view/summary.h"
#include "core/rules/approval.h"
#include "core/rules/mask.h"
#include "mcp/session/session.h"

enum {
	SUMMARY_MAX = 16 * 1024,
	DEPTH_MAX = 3,
	VALUES_MAX = 256, /* looked at, including those that are not shown */
	NAME_BYTES_MAX = 64,
	ESCAPE_BYTES = 12, /* of a surrogate pair */
};

struct summary {
	struct editor scratch;
	struct json_writer json;
	size_t shown, seen;
};

/* Decodes only the start of a long string, backing off from a cut inside an escape or character. */
static struct str text_of(struct editor *editor, struct str value)
{
	struct str text = span_opens(value, '"') ? STR("") : value;
	size_t cut = (size_t)SUMMARY_VALUE_MAX * ESCAPE_BYTES;
	struct buf masked;

	if (!text.len && value.len <= cut)
		text = span_text(editor, value);
	for (size_t i = 0; !text.len && value.len > cut && i < ESCAPE_BYTES; i++)
		text = span_text(editor,
				 arena_printf(&editor->mem, "%.*s\"", (int)(cut - i), value.at));
	buf_init(&masked, SUMMARY_MAX);
	if (!mask_text(NULL, text, SUMMARY_VALUE_MAX, &masked) && value.len > cut)
		buf_append_str(&masked, STR(MASK_CUT));
	return editor_take(editor, &masked);
}

static void show(struct summary *summary, struct str path, struct str text)
{
	if (!text.len)
		return;
	json_name_str(&summary->json, path);
	json_string(&summary->json, text);
	summary->shown++;
}

static struct str string_of(struct summary *summary, struct str value)
{
	return span_opens(value, '"') ? text_of(&summary->scratch, value) : STR("");
}

static bool has_secret_label(struct summary *summary, struct str object)
{
	struct span_cursor member = {.rest = object};

	for (size_t i = 0; i < VALUES_MAX && span_next(&member); i++) {
		if (mask_is_label(span_text(&summary->scratch, member.name)) &&
		    mask_hides_field(NULL, string_of(summary, member.value)))
			return true;
	}
	return false;
}

/* Names and array indexes are joined as in a JSON pointer. */
static void add_members(struct summary *summary, struct str prefix, struct str container, int depth)
{
	struct span_cursor member = {.rest = container};
	struct arena *mem = &summary->scratch.mem;
	bool has_checked = false, hides_value = false;
	struct str previous = STR("");

	for (size_t i = 0; summary->shown < SUMMARY_FIELDS_MAX && summary->seen++ < VALUES_MAX &&
			   span_next(&member);
	     i++, previous = member.value) {
		struct str name = member.name.len ? span_text(&summary->scratch, member.name)
						  : arena_printf(mem, "%zu", i);
		bool is_value = mask_is_labelled_value(name);
		struct str path;

		if (name.len > NAME_BYTES_MAX || memchr(name.at, '/', name.len) ||
		    memchr(name.at, '\0', name.len) || !mcp_is_given(member.value))
			continue;
		path = arena_printf(mem, "%.*s%s%s", STR_ARG(prefix), depth ? "/" : "", name.at);
		if (is_value && !has_checked)
			hides_value = has_secret_label(summary, container);
		has_checked |= is_value;
		if (member.name.len ? mask_hides_field(NULL, name) || (is_value && hides_value)
				    : mask_hides_item(NULL, string_of(summary, previous), i == 1))
			show(summary, path, STR(APPROVAL_MASK));
		else if (!span_opens(member.value, '{') && !span_opens(member.value, '['))
			show(summary, path, text_of(&summary->scratch, member.value));
		else if (depth < DEPTH_MAX)
			add_members(summary, path, member.value, depth + 1);
	}
}

struct str mcp_write_summary(struct editor *editor, struct str arguments)
{
	struct summary summary = {0};
	struct buf out;

	editor_init(&summary.scratch);
	json_begin_object(&summary.json, &out, SUMMARY_MAX);
	json_put_text(&summary.json, "text", STR(""));
	json_put_object(&summary.json, "fields");
	add_members(&summary, STR(""), arguments, 0);
	json_close_object(&summary.json);
	json_close_object(&summary.json);
	if (!summary.shown || out.is_spoiled)
		buf_clear(&out);
	editor_fini(&summary.scratch);
	return editor_take(editor, &out);
}
