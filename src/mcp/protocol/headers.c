/* Writes and checks mirrored headers with one traversal, so the two agree (see headers.h). */
#include "mcp/protocol/headers.h"

#include "base/base64.h"
#include "core/text.h"
#include "http/http.h"

#define ENCODED_START "=?base64?"
#define ENCODED_END   "?="

enum { DEPTH_MAX = 32 };

struct mirror {
	struct editor *editor;
	struct buf *out; /* NULL: check `lines` */
	struct str lines;
	const char *mismatch;
};

static bool is_encoded(struct str text)
{
	return text.len >= strlen(ENCODED_START ENCODED_END) &&
	       str_starts_with(text, STR(ENCODED_START)) && str_ends_with(text, STR(ENCODED_END));
}

static bool is_plain(struct str text)
{
	return text_is_ascii(text) && http_is_field_value(text) && str_trim(text).len == text.len &&
	       !is_encoded(text);
}

static void write_header(struct buf *out, struct str name, struct str text)
{
	if (is_plain(text)) {
		http_write_field(out, name, text);
		return;
	}
	buf_printf(out, "%.*s: " ENCODED_START, STR_ARG(name));
	text_append_base64(out, text);
	buf_append_str(out, STR(ENCODED_END "\r\n"));
}

static bool matches(struct editor *editor, struct str header, struct str value)
{
	struct str number;

	if (is_encoded(header))
		header = base64_decode(str_of(header.at + strlen(ENCODED_START),
					      header.len - strlen(ENCODED_START ENCODED_END)),
				       BASE64_PADDED, &editor->mem);
	else if (!is_plain(header))
		return false;
	if (!header.at)
		return false;
	if (span_opens(value, '"'))
		return str_equal(header, span_text(editor, value));
	number = mcp_id_key(editor, value); /* 42.0 equals 42 */
	return str_equal(header, value) ||
	       (number.len && str_equal(number, mcp_id_key(editor, header)));
}

static void visit(struct mirror *mirror, struct str name, struct str value)
{
	bool is_mirrored = value.len && !strchr("n{[", value.at[0]), is_equal = true;
	struct str lines = mirror->lines;
	struct http_field field;
	int count = 0;

	if (mirror->out) {
		if (is_mirrored)
			write_header(mirror->out, name,
				     span_opens(value, '"') ? span_text(mirror->editor, value)
							    : value);
		return;
	}
	while (http_next_line(&lines, &field)) {
		if (str_equal_nocase(field.name, name) && ++count == 1)
			is_equal = matches(mirror->editor, field.value.len ? field.value : STR(""),
					   value);
	}
	if (!mirror->mismatch && (count != (int)is_mirrored || !is_equal))
		mirror->mismatch =
			editor_copy(mirror->editor,
				    arena_printf(&mirror->editor->mem, "The %.*s header %s.",
						 STR_ARG(name),
						 count ? "does not match the body" : "is missing"))
				.at;
}

static void visit_request(struct mirror *mirror, const struct mcp_message *request)
{
	visit(mirror, STR(MCP_HEADER_VERSION), SPAN_AT(request->params, "_meta", MCP_META_VERSION));
	visit(mirror, STR("Mcp-Method"), request->method);
	if (span_is(request->method, "tools/call") || span_is(request->method, "prompts/get"))
		visit(mirror, STR("Mcp-Name"), SPAN_AT(request->params, "name"));
	else if (span_is(request->method, "resources/read"))
		visit(mirror, STR("Mcp-Name"), SPAN_AT(request->params, "uri"));
}

static void visit_properties(struct mirror *mirror, struct str schema, struct str object, int depth)
{
	struct span_cursor property = {.rest = SPAN_AT(schema, "properties")};
	struct editor *editor = mirror->editor;

	while (depth < DEPTH_MAX && span_next(&property)) {
		struct str name = span_text(editor, SPAN_AT(property.value, MCP_HEADER_KEYWORD));
		struct str value = SPAN_AT(object, span_text(editor, property.name).at);

		if (http_is_token(name))
			visit(mirror, arena_printf(&editor->mem, MCP_HEADER_PARAM "%s", name.at),
			      value);
		visit_properties(mirror, property.value, value, depth + 1);
	}
}

const char *mcp_headers_check(struct editor *editor, const struct mcp_message *request,
			      struct str lines)
{
	struct mirror mirror = {.editor = editor, .lines = lines};

	visit_request(&mirror, request);
	return mirror.mismatch;
}

void mcp_headers_write(struct editor *editor, const struct mcp_message *request, struct buf *out)
{
	visit_request(&(struct mirror){.editor = editor, .out = out}, request);
}

const char *mcp_params_check(struct editor *editor, struct str schema, struct str arguments,
			     struct str lines)
{
	struct mirror mirror = {.editor = editor, .lines = lines};

	visit_properties(&mirror, schema, arguments, 0);
	return mirror.mismatch;
}

void mcp_params_write(struct editor *editor, struct str schema, struct str arguments,
		      struct buf *out)
{
	visit_properties(&(struct mirror){.editor = editor, .out = out}, schema, arguments, 0);
}
