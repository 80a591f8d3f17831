/* Decides from its response how a task remembers a write. */
#include "gate/flow/version_1/task.h"

#include "core/fingerprint/coding.h"
#include "core/name.h"
#include "core/rules/response.h"
#include "core/version_1/creation.h"
#include "core/version_1/sign_in.h"
#include "gate/caller/header_roles.h"

struct body_facts {
	enum response_error error;
	bool has_credential;
	bool has_token; /* by the wider test for a request that names a sign-in */
};

/* A cookie that is not known to be harmless may be a session. */
static bool lines_have_credential(const struct settings *settings, struct str lines)
{
	struct str line;

	while (str_split(&lines, '\n', &line)) {
		struct str name = str_cut(line, str_find(line, ':'));
		struct str value = str_trim(str_from_index(line, name.len + 1));
		const struct header_name cookie = {HEADER_COOKIE,
						   str_cut(value, str_find(value, '='))};

		if (str_equal_nocase(name, STR("Set-Cookie"))
			    ? header_role_of(settings, cookie) != HEADER_IGNORED
			    : name_is_account_secret(name) ||
				      str_equal_nocase(name, STR("Authorization")))
			return true;
	}
	return false;
}

static struct body_facts read_body(const struct request *request, const struct store_answer *answer)
{
	const struct store_task *task = request->input.repeat.task;
	struct json_value text = {.type = JSON_STRING};
	struct body_facts facts = {0};
	struct fingerprint_error unused;
	struct json_value *response;
	struct json_error error;
	struct buf decoded = {0};
	struct arena mem;
	struct str body;

	arena_init(&mem, request->policy.settings->limits.request_memory);
	if (coding_decode(http_line_value(answer->headers, STR("Content-Encoding")), answer->body,
			  request->policy.max_response, &decoded, &body, &unused) != 0)
		body = STR("");
	if (json_read(body, &json_limits_lenient, &mem, &response, &error) == 0) {
		/* A mutation's result lies one level deeper. */
		const struct json_value *data = json_at(response, STR("/data"));

		facts.has_credential = creation_has_credential(response, request->input.body) ||
				       (data && answer->status == 200 &&
					creation_has_credential(data, request->input.body));
	} else {
		facts.has_credential = creation_text_has_credential(body, request->input.body);
		text.string = str_trim(body);
		response = &text;
	}
	facts.error = response_error_of(
		response, http_line_value(answer->headers, STR(FUNCTION_ERROR_HEADER)));
	facts.has_token = task && task->may_sign_in &&
			  sign_in_has_token(response, task->path, request->input.body);
	arena_fini(&mem);
	buf_fini(&decoded);
	return facts;
}

bool response_reports_failure(const struct request *request, const struct store_answer *answer)
{
	return answer->is_kept && read_body(request, answer).error == RESPONSE_REFUSAL;
}

static enum task_memory memory_of(const struct request *request, const struct store_answer *answer,
				  struct body_facts body)
{
	const struct store_task *task = request->input.repeat.task;
	const struct settings *settings = request->policy.settings;
	bool has_credential;

	if (body.error == RESPONSE_REFUSAL || (body.error && !task->is_named))
		return TASK_FAILURE;
	if (task->is_declared)
		return TASK_CREATION;
	has_credential = body.has_credential || lines_have_credential(settings, answer->headers) ||
			 lines_have_credential(settings, buf_str(&request->forward.first_headers));
	if (task->may_sign_in && (has_credential || body.has_token))
		return TASK_SIGN_IN;
	if (!has_credential && answer->status == 201 &&
	    str_equal(request->input.method, STR("POST")))
		return TASK_CREATION;
	if (task->is_read && answer->status != 201)
		return TASK_READ;
	if (answer->status / 100 == 2 || request->forward.shows_result ||
	    status_class_has(request->policy.statuses->completed, answer->status))
		return TASK_SUCCESS;
	return TASK_UNCLEAR;
}

/* An MCP server may return a task in place of the tool's result. */
static int64_t handle_of(const struct request *request, struct str body)
{
	struct json_value *result;
	struct json_error unused;

	if (!str_contains(body, STR("\"taskId\"")) ||
	    json_read(body, &json_limits_lenient, request->mem, &result, &unused) != 0)
		return 0;
	return store_handle_of(request->account, request->input.repeat.server,
			       json_member_str(result, "taskId"));
}

void version_1_settle(const struct request *request, struct store_move *move)
{
	const struct store_task *task = request->input.repeat.task;
	bool is_listed = task && task->may_create;
	struct body_facts body = {0};

	if (!is_listed && !request->rules.has_once)
		return;
	if (request->input.is_tool_call)
		move->handle = handle_of(request, move->answer.body);
	else
		body = read_body(request, &move->answer);
	move->has_error = body.error && body.error != RESPONSE_REFUSAL;
	move->is_named = !is_listed || task->is_named;
	move->task_memory = is_listed ? memory_of(request, &move->answer, body) : TASK_UNCLEAR;
}
