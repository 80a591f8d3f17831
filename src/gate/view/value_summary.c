/*
 * Summarises a request by its first values, for an operator or a model who must recognise it.
 *
 * IDs and options often come first, and say little. So a few texts are added beyond the limit.
 */
#include "gate/view/summary.h"

#include "base/text_file.h"
#include "core/query.h"
#include "core/rules/approval.h"
#include "core/rules/mask.h"
#include "json/scan.h"
#include "json/span.h"

enum {
	SUMMARY_MAX = 16 * 1024,
	DEPTH_MAX = 3,
	TEXTS_MIN = 2,
	VALUES_MAX = 256, /* looked at, including those that are not shown */
	NAME_BYTES_MAX = 64,
	ESCAPE_BYTES = 12, /* of a surrogate pair */
};

struct summary {
	struct editor scratch;
	struct json_writer json;
	struct buf out;
	struct str names[SUMMARY_FIELDS_MAX + TEXTS_MIN];
	size_t shown, texts, seen;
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
	bool is_text = str_find(text, ' ') < text.len;

	if (!text.len ||
	    (summary->shown >= SUMMARY_FIELDS_MAX && !(is_text && summary->texts < TEXTS_MIN)))
		return;
	for (size_t i = 0; i < summary->shown; i++) {
		if (str_equal(summary->names[i], path))
			return;
	}
	json_name_str(&summary->json, path);
	json_string(&summary->json, text);
	summary->names[summary->shown++] = path;
	summary->texts += is_text;
}

static bool wants_value(struct summary *summary)
{
	return (summary->shown < SUMMARY_FIELDS_MAX || summary->texts < TEXTS_MIN) &&
	       summary->seen++ < VALUES_MAX;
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

	for (size_t i = 0; wants_value(summary) && span_next(&member);
	     i++, previous = member.value) {
		struct str name = member.name.len ? span_text(&summary->scratch, member.name)
						  : arena_printf(mem, "%zu", i);
		bool is_value = mask_is_labelled_value(name);
		struct str path;

		if (name.len > NAME_BYTES_MAX || memchr(name.at, '/', name.len) ||
		    memchr(name.at, '\0', name.len) || str_equal(member.value, STR("null")))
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

static void show_text(struct summary *summary, struct str name, struct str text)
{
	[[gnu::cleanup(buf_fini)]] struct buf masked = {.max = SUMMARY_MAX};

	mask_text(NULL, text, SUMMARY_VALUE_MAX, &masked);
	if (json_is_utf8(name) && json_is_utf8(buf_str(&masked)))
		show(summary, name, buf_str(&masked));
}

static void add_parameters(struct summary *summary, struct str rest)
{
	struct query_pair pair;

	while (rest.len && wants_value(summary) && query_pair_next(&rest, &pair)) {
		if (pair.name.len > NAME_BYTES_MAX ||
		    !query_decode(&pair.name, true, &summary->scratch.mem) ||
		    !query_decode(&pair.value, true, &summary->scratch.mem) || !pair.value.len)
			continue;
		show_text(summary, pair.name,
			  mask_hides_parameter(NULL, pair.name) ? STR(APPROVAL_MASK) : pair.value);
	}
}

static void begin(struct summary *summary)
{
	*summary = (struct summary){};
	editor_init(&summary->scratch);
	json_begin_object(&summary->json, &summary->out, SUMMARY_MAX);
	json_put_text(&summary->json, "text", STR(""));
	json_put_object(&summary->json, "fields");
}

static struct str end(struct summary *summary, struct arena *mem)
{
	struct str json = {};

	json_close_object(&summary->json);
	json_close_object(&summary->json);
	if (summary->shown && !summary->out.is_spoiled)
		json = arena_str(mem, buf_str(&summary->out));
	buf_fini(&summary->out);
	editor_fini(&summary->scratch);
	return json.at ? json : STR("");
}

struct str summary_of_json(struct str json, struct arena *mem)
{
	struct summary summary;

	begin(&summary);
	add_members(&summary, STR(""), json, 0);
	return end(&summary, mem);
}

struct str summary_of_payload(const struct payload *payload, struct arena *mem)
{
	struct summary summary;

	begin(&summary);
	if (payload->json)
		add_members(&summary, STR(""),
			    json_skip_space(text_file_without_bom(payload->body)), 0);
	else if (payload->is_form)
		add_parameters(&summary, payload->body);
	else
		show_text(&summary, STR("body"), payload->body);
	add_parameters(&summary, payload->query);
	return end(&summary, mem);
}
