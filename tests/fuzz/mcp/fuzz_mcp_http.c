/*
 * Fuzzes the parsers of Streamable HTTP. An event stream yields the same single-line messages
 * wherever it is split, and the headers written for a request pass the check. A copy of the stream
 * has the same messages, and a body that is recognised as MCP is never taken for harmless.
 */
#include "base/err.h"
#include "base/hash.h"
#include "drill/wire/tool_result.h"
#include "mcp/protocol/events.h"
#include "mcp/protocol/headers.h"
#include "mcp/protocol/recognise.h"

enum { EVENT_MAX = 1024 };

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

static void on_message(void *hasher, struct str data)
{
	require(data.len <= EVENT_MAX);
	require(str_find(data, '\n') == data.len && str_find(data, '\r') == data.len);
	hasher_add_part(hasher, data);
}

static struct hash read_events(struct str input, size_t step)
{
	struct hasher hasher;
	struct mcp_events events = {.on_message = on_message, .owner = &hasher};
	struct hash digest;

	hasher_init(&hasher);
	mcp_events_begin(&events, EVENT_MAX);
	for (size_t at = 0; at < input.len; at += step)
		mcp_events_feed(&events, str_of(input.at + at, step));
	hasher_add_part(&hasher, str_from(events.last_id));
	mcp_events_fini(&events);
	hasher_end(&hasher, &digest);
	return digest;
}

static void copy_message(void *events, struct str data)
{
	mcp_events_copy_data(events, data);
}

/* Near the limit, the copy's longer lines may not fit. */
static void check_copy(struct str input, const struct hash *original)
{
	struct buf copy;
	struct mcp_events events = {.on_message = copy_message, .owner = &events, .copy = &copy};
	struct hash copied;

	buf_init(&copy, MCP_MESSAGE_MAX);
	mcp_events_begin(&events, EVENT_MAX);
	mcp_events_feed(&events, input);
	copied = read_events(buf_str(&copy), copy.len);
	require(input.len > EVENT_MAX / 2 || hash_equal(&copied, original));
	mcp_events_fini(&events);
	buf_fini(&copy);
}

static bool is_any_tool(void *owner, struct str tool)
{
	return true;
}

static void check_recognition(struct str input)
{
	struct mcp_body plain = {.text = input}, expected = {.text = input, .is_expected = true};
	struct mcp_call_search whole = {0}, halves = {0};
	bool names_call = mcp_search_call(&whole, input);
	struct editor editor;

	editor_init(&editor);
	mcp_recognise(&editor, &plain);
	mcp_recognise(&editor, &expected);
	require(plain.kind == MCP_BODY_OTHER || plain.kind == expected.kind);
	require(names_call == (mcp_search_call(&halves, str_cut(input, input.len / 2)) ||
			       mcp_search_call(&halves, str_from_index(input, input.len / 2))));
	require(mcp_may_be_request(&editor, input) || !expected.message.method.len);
	require(mcp_may_call(input, is_any_tool, NULL) || expected.kind != MCP_BODY_MESSAGE ||
		!span_is(expected.message.method, "tools/call"));
	if (expected.kind == MCP_BODY_MESSAGE) {
		const struct json_value *method =
			json_member(span_parse(&editor, expected.text), STR("method"));

		require(names_call || !span_is(expected.message.method, "tools/call"));
		require(span_is(expected.message.method, "tools/call") ==
			(method && str_equal(method->string, STR("tools/call"))));
	}
	editor_fini(&editor);
}

/* The first line is a request with its schema in params; the rest are header lines. */
static void check_headers(struct str input)
{
	struct str line = str_of(input.at, str_find(input, '\n'));
	struct str lines = str_from_index(input, line.len + 1), schema, arguments;
	struct mcp_message request;
	struct editor editor;
	struct buf written;
	const char *why;
	int code;

	editor_init(&editor);
	buf_init(&written, MCP_MESSAGE_MAX);
	code = mcp_message_read(&editor, line, &request, &why);
	schema = SPAN_AT(request.params, "schema");
	arguments = SPAN_AT(request.params, "arguments");
	mcp_headers_check(&editor, &request, lines);
	mcp_params_check(&editor, schema, arguments, lines);
	mcp_headers_write(&editor, &request, &written);
	mcp_params_write(&editor, schema, arguments, &written);
	require(code || !mcp_headers_check(&editor, &request, buf_str(&written)));
	buf_fini(&written);
	editor_fini(&editor);
}

static void read_as_drill(struct str headers, struct str body)
{
	struct target_answer response = {.headers = headers, .body = body};
	struct editor editor;
	struct str lines;

	editor_init(&editor);
	lines = tool_result_lines(&editor, &response);
	require(tool_result_find(lines, 1).len <= lines.len);
	tool_result_read(&editor, lines, &response);
	require(response.status >= 200 && (!response.is_summary || response.status == 200));
	editor_fini(&editor);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str input = str_of((const char *)bytes, size);
	const struct hash whole = read_events(input, size), split = read_events(input, 1);

	require(hash_equal(&whole, &split));
	check_copy(input, &whole);
	check_recognition(input);
	check_headers(input);
	read_as_drill(STR(""), input);
	read_as_drill(STR("Content-Type: text/event-stream\n"), input);
	return 0;
}
