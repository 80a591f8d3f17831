/* Gives the claim, the repeat step and the settlement what they need for a task (see task.h). */
#include "gate/flow/task.h"

#include "core/creation.h"
#include "core/fingerprint/coding.h"
#include "core/name.h"
#include "gate/caller/header_roles.h"

struct store_task *request_task_new(struct request *request)
{
	struct store_task *task = arena_zalloc(request->mem, sizeof(*task));

	if (task)
		memcpy(task->runs, request->input.tasks, sizeof(task->runs));
	request->input.repeat.task = task;
	return task;
}

/* The store falls back to the usual retention for a write that turns out to create nothing. */
void request_task_claim(const struct request *request, struct store_claim *claim)
{
	const struct store_task *task = request->input.repeat.task;

	claim->repeat.task = task;
	claim->repeat.confirmed_ms = request->input.confirmed_ms;
	if (!task || !task->runs[TASK_OF_RUN].run)
		return;
	claim->retention_ms = time_add(claim->retention_ms, claim->tombstone_ms);
	if (task->may_create && claim->blocking.kind && !request->input.observes_repeats)
		claim->blocking = (struct store_blocking){BLOCKING_GUARDED, 0};
}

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

static bool body_has_new_credential(const struct request *request,
				    const struct store_answer *answer)
{
	struct fingerprint_error unused;
	struct json_value *response;
	struct json_error error;
	struct buf decoded = {0};
	struct arena mem;
	struct str body;
	bool has;

	arena_init(&mem, request->policy.settings->limits.request_memory);
	has = coding_decode(http_line_value(answer->headers, STR("Content-Encoding")), answer->body,
			    request->policy.max_response, &decoded, &body, &unused) == 0 &&
	      (json_read(body, &json_limits_lenient, &mem, &response, &error) == 0
		       ? creation_has_credential(response, request->input.body)
		       : creation_text_has_credential(body, request->input.body));
	arena_fini(&mem);
	buf_fini(&decoded);
	return has;
}

bool request_task_has_created(struct request *request, const struct store_answer *answer)
{
	const struct store_task *task = request->input.repeat.task;
	const struct settings *settings = request->policy.settings;

	return task && task->may_create && !task->is_declared && answer->status == 201 &&
	       str_equal(request->input.method, STR("POST")) &&
	       !lines_have_credential(settings, buf_str(&request->forward.first_headers)) &&
	       !lines_have_credential(settings, answer->headers) &&
	       !body_has_new_credential(request, answer);
}

static const char *reason_of(const struct request *request)
{
	switch (request->repeat.facts.task.obstacle) {
	case TASK_DIFFERS:
		return "It was not identical, but has not been sent again since, so this may be "
		       "the same write in other words.";
	case TASK_OTHER_KEY:
		return "It was identical, except for its idempotency key.";
	case TASK_DELETED:
		return "It was identical, but the task sent a DELETE afterwards, so what it "
		       "created may be gone.";
	case TASK_REPLAYED:
		return "It was identical, and its response has already been replayed.";
	default:
		return "It was identical, but its response was not stored and cannot be replayed.";
	}
}

void request_task_explain(const struct request *request, const char *subject, struct buf *out)
{
	const struct store_operation *earlier = &request->command.operation;
	char id[OPERATION_ID_TEXT + 1], when[25];

	operation_id_write(&earlier->id, id);
	time_format(earlier->created_ms, when);
	buf_printf(out, "%s made such a %s at %s (operation %s, %s",
		   request->repeat.task.kind == TASK_OF_CALL
			   ? "An earlier attempt of this tool call"
			   : "Another run of this task",
		   subject, when, id, operation_state_name(earlier->state));
	if (request->repeat.task.kind == TASK_OF_RUN && request->repeat.task.run.len)
		buf_printf(out, ", %.*s", STR_ARG(request->repeat.task.run));
	buf_printf(out, "). %s", reason_of(request));
	if (request->repeat.facts.task.obstacle != TASK_NOT_STORED)
		return;
	if (earlier->reference.len)
		buf_printf(out, " Its reference is %.*s.", STR_ARG(earlier->reference));
	buf_printf(out, " It took effect, and " TASK_RESPONSE_ADVICE, id);
}

void request_task_new_path(struct request *request)
{
	const struct repeat_facts it = {
		.task = {.matches = true, .is_creation = true, .obstacle = TASK_NEW_PATH}};

	request->repeat.decision = repeat_decide(&it);
	if (request->repeat.decision.verdict != REPEAT_HOLD)
		return;
	request->result.outcome = OUTCOME_REFUSED;
	request_problem(request, PROBLEM_POSSIBLE_REPEAT,
			"This request was not sent. An earlier attempt of this tool call wrote to "
			"another path, so this may be the same write under another name.");
	request->result.problem.title = "This may repeat an earlier write";
}

void request_task_quote(const struct request *request, struct buf *out)
{
	const struct store_task_match *match = &request->repeat.task;
	char id[OPERATION_ID_TEXT + 1];

	for (size_t i = 0; i < match->quote_count; i++) {
		const struct store_quote *quote = &match->quotes[i];
		struct str body = str_trim(quote->body);

		operation_id_write(&quote->id, id);
		buf_printf(out, " Also not repeated: operation %s, %s", id,
			   operation_state_name(quote->state));
		if (body.len && json_is_utf8(body) && str_find(body, '\0') == body.len)
			buf_printf(out, ": %.*s%s", STR_ARG(body),
				   quote->body.len + 3 >= STORE_QUOTE_SIZE ? "..." : "");
		else
			buf_append_byte(out, '.');
	}
}

/* `op repeat` is refused while the operation is in progress. */
static bool is_held(const struct request *request)
{
	enum operation_state state = request->result.state;

	return request->repeat.decision.verdict == REPEAT_HOLD &&
	       (operation_is_terminal(state) || state == STATE_UNKNOWN);
}

void task_report(const struct request *request, const struct report_place *place,
		 struct run_report *report)
{
	const struct request_result *result = &request->result;
	struct str run = request->repeat.task.run;
	struct report_item item;

	/* The retry of a tool call is a task too, but its writes belong to one run. */
	if (!request->input.tasks[TASK_OF_RUN].run || !request_has_other_runs_result(request) ||
	    !result->has_operation || str_equal(run, request->input.run))
		return;
	item = (struct report_item){.id = result->id, .place = *place};
	snprintf(item.run, sizeof(item.run), "%.*s", STR_ARG(run));
	if (is_held(request)) {
		item.kind = REPORT_TASK_HELD;
		run_report_add(report, &item);
	} else if (result->is_replay && !result->problem.problem) {
		item.kind = REPORT_TASK_REPLAYED;
		run_report_add_replay(report, &item);
	}
}
