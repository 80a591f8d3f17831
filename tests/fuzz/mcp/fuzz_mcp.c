/*
 * Fuzzes MCP framing and editing. Splitting the input makes no difference, spans agree with the
 * strict JSON parser, and editing a valid message leaves valid JSON.
 */
#include "base/err.h"
#include "base/hash.h"
#include "mcp/protocol/message.h"
#include "mcp/protocol/schema.h"
#include "mcp/protocol/similar.h"
#include "mcp/write/quote.h"

enum { LINE_LIMIT = 512 };

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

static void check_line(struct editor *editor, struct str line)
{
	const char *const *path = SPAN_PATH("params", "arguments", "added");
	struct str added = span_put(editor, line, path, STR("1"));
	struct str removed = span_put(editor, line, path, STR(""));
	struct str pushed = span_push(editor, SPAN_AT(line, "result", "content"), STR("1"));
	const struct json_value *method;
	struct mcp_message message;
	const char *why;

	require(mcp_quote(editor, line).len < 2 * MCP_QUOTE_MAX);
	mcp_similar_digest(editor, line);
	mcp_similar_digest(editor, SPAN_AT(line, "params", "arguments"));
	if (mcp_message_read(editor, line, &message, &why) != 0) {
		require(span_parse(editor, mcp_error(editor, RPC_PARSE_ERROR, why)));
		return;
	}
	method = json_member(span_parse(editor, line), STR("method"));
	require(span_is(message.method, "tools/call") ==
		(method && str_equal(method->string, STR("tools/call"))));
	require(json_is_utf8(mcp_quote(editor, message.result)));
	require(span_is_object(line) && span_parse(editor, pushed));
	require(span_parse(editor, added) && str_equal(span_at(added, path), STR("1")));
	require(span_parse(editor, removed) && !span_at(removed, path).len);
}

static void on_line(void *hasher, struct str line, bool is_cut)
{
	struct editor editor;

	require(line.len <= LINE_LIMIT && str_find(line, '\n') == line.len);
	hasher_add_part(hasher, line);
	hasher_add(hasher, &is_cut, sizeof(is_cut));
	editor_init(&editor);
	check_line(&editor, line);
	(void)mcp_schema_accepts(span_parse(&editor, line), span_parse(&editor, line));
	editor_fini(&editor);
}

static struct hash frame(struct str input, size_t step)
{
	struct hasher hasher;
	struct mcp_framer framer = {.on_line = on_line, .owner = &hasher};
	struct mcp_message cut;
	struct hash lines;

	hasher_init(&hasher);
	buf_init(&framer.line, LINE_LIMIT);
	for (size_t i = 0; i < input.len; i += step)
		mcp_framer_feed(&framer, str_of(input.at + i, step));
	if (framer.is_skipping) {
		mcp_message_split_cut(&framer, &cut);
		hasher_add_part(&hasher, cut.id.len ? cut.id : STR(""));
	}
	buf_fini(&framer.line);
	hasher_end(&hasher, &lines);
	return lines;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	const struct str input = str_of((const char *)bytes, size);
	const struct hash whole = frame(input, size), split = frame(input, 1);

	require(hash_equal(&whole, &split));
	return 0;
}
