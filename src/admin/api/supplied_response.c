/* Reads an operator's response. It cannot be replaced later, so it must clearly be a success. */
#include "admin/api/decision.h"

#include "base/text_file.h"
#include "core/rules/response.h"
#include "core/rules/tool_call.h"
#include "gate/headers.h"
#include "http/answer.h"

/* Takes the status line and the headers from the start of answer->body. */
static const char *read_head(struct store_answer *answer, struct buf *kept, struct buf *dropped)
{
	struct http_field field;
	struct str line;
	uint64_t status;

	str_split(&answer->body, '\n', &line);
	line = str_after(line, STR(" "));
	if (!str_to_u64(str_cut(line, str_span(line, "0123456789")), 999, &status) ||
	    str_find(line, '\r') + 1 < line.len || str_contains(line, STR("{")))
		return "The status line must look like HTTP/1.1 201, and end in LF or CRLF.";
	answer->status = (int)status;
	buf_clear(kept);
	while (str_split(&answer->body, '\n', &line) && str_span(line, " \t\r") < line.len) {
		if (!http_line_find(line, STR("Content-Encoding"), &field)) /* text is decoded */
			headers_from_upstream(line, kept, dropped);
		if (!http_next_line(&line, &field))
			return "The response needs an empty line between its headers and its body.";
	}
	return NULL;
}

/* The last head counts: curl also prints those of a proxy and of redirects. */
static const char *read_http(struct store_answer *answer, struct arena *mem)
{
	const char *wrong = NULL;
	struct buf kept, dropped;
	bool is_json;

	buf_init(&kept, HTTP_ANSWER_HEAD_MAX);
	buf_init(&dropped, HTTP_ANSWER_HEAD_MAX);
	http_write_field(&kept, STR("Content-Type"), STR("application/json"));
	while (!wrong && str_starts_with(answer->body, STR("HTTP/")))
		wrong = read_head(answer, &kept, &dropped);
	answer->headers = arena_str(mem, buf_str(&kept));
	if (kept.is_spoiled || !answer->headers.at)
		wrong = "The response's headers are too large.";
	buf_fini(&kept);
	buf_fini(&dropped);
	if (!wrong && answer->status / 100 != 2 && answer->status != 303)
		return "The response must be a success, with a status of 2xx or 303.";
	if (!wrong && answer->body.len &&
	    !response_json(http_line_value(answer->headers, STR("Content-Type")), answer->body, mem,
			   &is_json) &&
	    is_json)
		return "The response's body is not valid JSON. For another format, start with a "
		       "status line, Content-Type and an empty line.";
	return wrong;
}

/* The canonical form is a single line, as MCP over stdio requires. */
static const char *read_tool_result(struct str *text, struct arena *mem)
{
	struct json_value *result, *content = NULL;
	struct json_error error;

	if (json_read(*text, &json_limits_default, mem, &result, &error) == 0)
		content = json_member(result, STR("content"));
	if (content && content->type == JSON_ARRAY &&
	    !response_is_set(json_member(result, STR("isError"))) &&
	    json_canonical_str(result, mem, text) == 0)
		return NULL;
	return "The response to a tool call must be a successful tool result in JSON, such as "
	       "{\"content\": [{\"type\": \"text\", \"text\": \"Created issue 7\"}]}.";
}

const char *decision_read_response(struct decision *decision, const struct action *action,
				   const struct store_operation *operation, struct arena *mem)
{
	bool is_tool_call = str_equal(operation->method, STR(TOOL_CALL_METHOD));
	struct str text = text_file_without_bom(decision->response->string);
	struct store_answer *answer = &decision->answer;
	struct response_facts facts = {0};
	const char *wrong;

	text = str_from_index(text, str_span(text, " \t\r\n"));
	if (!text.len)
		return "The response is empty. For one without a body, give HTTP/1.1 204.";
	*answer = (struct store_answer){.status = 200, .is_kept = true, .body = text};
	wrong = is_tool_call ? read_tool_result(&answer->body, mem) : read_http(answer, mem);
	answer->length = answer->body.len;
	hash_bytes(answer->body.at, answer->body.len, &answer->digest);
	if (!wrong && action && !is_tool_call)
		response_read(action, STR(""), answer->body, mem, &facts);
	if (!decision->reference.len && !operation->reference.len)
		decision->reference = facts.reference;
	decision->budget_id = facts.budget_id;
	return response_shows_failure(&facts) ? "The action counts this response as a failure."
					      : wrong;
}
