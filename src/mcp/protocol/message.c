/* Frames, validates and builds JSON-RPC messages (see message.h). */
#include "mcp/protocol/message.h"

static struct str trim_line(struct str line)
{
	if (line.len && line.at[line.len - 1] == '\r')
		line.len--;
	return str_trim(line);
}

static void end_line(struct mcp_framer *framer)
{
	struct str line = trim_line(buf_str(&framer->line));

	if (line.len || framer->is_skipping)
		framer->on_line(framer->owner, line, framer->is_skipping);
	buf_fini(&framer->line);
	framer->is_skipping = framer->is_refused = false;
}

/* Keeps only the start of the line, which may have its id. */
static void refuse_line(struct mcp_framer *framer)
{
	struct buf whole = framer->line;

	buf_init(&framer->line, whole.max);
	buf_append_str(&framer->line, str_cut(buf_str(&whole), (size_t)2 * MCP_ID_MAX));
	buf_fini(&whole);
	framer->is_skipping = framer->is_refused = true;
}

static void collect(struct mcp_framer *framer, struct str piece)
{
	struct buf *line = &framer->line;
	size_t room = line->max - line->len;
	size_t size = sizeof(framer->tail), fresh = piece.len < size ? piece.len : size;

	memmove(framer->tail, framer->tail + fresh, size - fresh);
	memcpy(framer->tail + size - fresh, piece.at + piece.len - fresh, fresh);
	if (!framer->is_skipping)
		framer->is_skipping =
			buf_append(line, piece.at, piece.len < room ? piece.len : room) != 0 ||
			piece.len > room;
	if (!framer->is_skipping && line->len > MCP_SMALL_MESSAGE && framer->may_keep &&
	    !framer->may_keep(framer->owner))
		refuse_line(framer);
}

void mcp_framer_feed(struct mcp_framer *framer, struct str bytes)
{
	while (bytes.len) {
		size_t end = str_find(bytes, '\n');

		collect(framer, str_of(bytes.at, end));
		if (end < bytes.len)
			end_line(framer);
		bytes = str_from_index(bytes, end + 1);
	}
}

bool mcp_message_split(struct str line, struct mcp_message *out)
{
	struct span_cursor member = {.rest = line};
	bool has_version = false;

	*out = (struct mcp_message){.text = line};
	while (span_next(&member)) {
		if (span_is(member.name, "jsonrpc"))
			has_version = span_is(member.value, "2.0");
		else if (span_is(member.name, "id"))
			out->id = member.value;
		else if (span_is(member.name, "method"))
			out->method = member.value;
		else if (span_is(member.name, "params"))
			out->params = member.value;
		else if (span_is(member.name, "result"))
			out->result = member.value;
		else if (span_is(member.name, "error") && span_opens(member.value, '{'))
			out->error = member.value;
	}
	if (!has_version || !str_equal(member.rest, STR("}")))
		return false;
	return (out->method.len > 0) != (out->result.len || out->error.len);
}

void mcp_message_split_cut(const struct mcp_framer *framer, struct mcp_message *out)
{
	struct str tail = trim_line(str_of(framer->tail, sizeof(framer->tail)));

	mcp_message_split(trim_line(buf_str(&framer->line)), out);
	for (; tail.len; tail = str_from_index(tail, 1)) {
		struct span_cursor member = {.rest = tail, .closer = '}'};
		struct mcp_message found = *out;

		while (span_next(&member)) {
			if (span_is(member.name, "id"))
				found.id = member.value;
			else if (span_is(member.name, "method"))
				found.method = member.value;
		}
		if (str_equal(member.rest, STR("}"))) { /* so these were top-level members */
			*out = found;
			return;
		}
	}
}

struct str mcp_flatten(char *text, size_t len)
{
	for (size_t i = 0; i < len; i++) {
		if (text[i] == '\r' || text[i] == '\n')
			text[i] = '\t';
	}
	return str_trim(str_of(text, len));
}

int64_t mcp_error_code(struct editor *editor, struct str error)
{
	const struct json_value *value = span_parse(editor, SPAN_AT(error, "code"));
	int64_t code = 0;

	return value && value->type == JSON_NUMBER && json_number_to_i64(&value->number, &code)
		       ? code
		       : 0;
}

struct str mcp_id_key(struct editor *editor, struct str id)
{
	const struct json_value *value = id.len <= MCP_ID_MAX ? span_parse(editor, id) : NULL;
	bool is_integer = value && value->type == JSON_NUMBER &&
			  value->number.point >= (int32_t)value->number.digits.len;
	struct str key;

	if (!value || (value->type != JSON_STRING && !is_integer))
		return STR("");
	return json_canonical_str(value, &editor->mem, &key) == 0 ? key : STR("");
}

static bool is_variant(struct str text, struct str of)
{
	return !str_is_within(text, ' ', '~') ||
	       (str_equal_nocase(text, of) && !str_equal(text, of));
}

/* Go's JSON decoder, for one, matches member names by Unicode case folding. */
static bool has_variant(const struct json_value *object, struct str name)
{
	for (size_t i = 0; i < object->object.count; i++) {
		if (is_variant(object->object.members[i].name, name))
			return true;
	}
	return false;
}

static const char *check_envelope(struct editor *editor, const struct json_value *root,
				  const struct mcp_message *message)
{
	const struct json_value *method = json_member(root, STR("method"));

	if (memchr(message->text.at, '\r', message->text.len))
		return "A message must not contain a carriage return.";
	if (has_variant(root, STR("id")) || has_variant(root, STR("method")) ||
	    has_variant(root, STR("params")))
		return "Write the fields id, method and params in lower-case ASCII.";
	if (!method)
		return NULL;
	if (method->type != JSON_STRING || is_variant(method->string, STR("tools/call")))
		return "The method name is invalid.";
	if (message->id.len && !mcp_id_key(editor, message->id).len)
		return "The id must be an integer or a string of at most 1 KiB.";
	if (!message->id.len && str_equal(method->string, STR("tools/call")))
		return "tools/call needs an id.";
	return NULL;
}

static bool is_optional_object(const struct json_value *value)
{
	return !value || value->type == JSON_NULL || value->type == JSON_OBJECT;
}

static const char *check_call(const struct json_value *params)
{
	const struct json_value *name = params ? json_member(params, STR("name")) : NULL;

	/* The name becomes a path segment of the operation, which rules out "", "." and "..". */
	if (!name || name->type != JSON_STRING || name->string.len > MCP_TOOL_NAME_MAX ||
	    str_starts_with(STR(".."), name->string) ||
	    memchr(name->string.at, '\0', name->string.len))
		return "params.name must be a tool name of at most 256 bytes.";
	if (has_variant(params, STR("name")) || has_variant(params, STR("arguments")))
		return "Write the fields name and arguments in lower-case ASCII.";
	if (!is_optional_object(json_member(params, STR("arguments"))) ||
	    !is_optional_object(json_member(params, STR("_meta"))))
		return "params.arguments and params._meta must be objects.";
	return NULL;
}

int mcp_message_read(struct editor *editor, struct str line, struct mcp_message *out,
		     const char **out_why)
{
	bool is_message = mcp_message_split(line, out);
	struct json_value *root;
	struct json_error error;
	int r = json_read(line, &json_limits_default, &editor->mem, &root, &error);

	if (r != 0) {
		*out_why = r < 0 ? "The message needs too much memory."
				 : editor_copy(editor, str_from(error.detail)).at;
		return RPC_PARSE_ERROR;
	}
	*out_why = is_message
			   ? check_envelope(editor, root, out)
			   : "Send one JSON-RPC 2.0 object at a time. Batches are not supported.";
	if (*out_why)
		return RPC_INVALID_REQUEST;
	if (span_is(out->method, "tools/call"))
		*out_why = check_call(json_member(root, STR("params")));
	return *out_why ? RPC_INVALID_PARAMS : 0;
}

struct str mcp_error(struct editor *editor, int code, const char *text)
{
	return span_put(editor, arena_printf(&editor->mem, "{\"code\":%d}", code),
			SPAN_PATH("message"), span_quote(editor, str_from(text)));
}

struct str mcp_response(struct editor *editor, struct str id, const char *kind, struct str value)
{
	return span_put(editor, span_put(editor, STR("{\"jsonrpc\":\"2.0\"}"), SPAN_PATH("id"), id),
			SPAN_PATH(kind), value);
}
