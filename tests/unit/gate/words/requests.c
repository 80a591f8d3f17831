/* Reads, idempotent writes, uploads and sign-ins, which a task tells from other writes. */
#include "gate/caller/header_check.h"
#include "gate/flow/version_1/task.h"
#include "gate/interception.h"
#include "gate/version_1/keyless.h"
#include "gate/version_1/request_kind.h"
#include "gate/version_1/task_write.h"

#include "words.h"

enum treatment { AS_READ, AS_IDEMPOTENT, AS_EXCEPTION, AS_SIGN_IN, AS_REPLAY, AS_OTHER };

static void receive(struct exchange *exchange, const struct json_value *row, struct arena *mem)
{
	const struct json_value *content = json_member(row, STR("body"));
	struct str line = json_member_str(row, "request"), body = text_of(content, mem);
	bool is_json = content && content->type != JSON_STRING;
	struct str head = arena_printf(
		mem, "%.*s HTTP/1.1\r\nHost: a\r\nContent-Length: %zu\r\n%s%s", STR_ARG(line),
		body.len, is_json ? "Content-Type: application/json\r\n" : "",
		lines_of(json_member(row, STR("headers")), mem).at);

	exchange_from(exchange, head.at);
	exchange->full_target = exchange->request.target;
	exchange->body.framing = HTTP_LENGTH;
	exchange->body_text = body;
	exchange->is_collecting = true;
	exchange->body_mode = BODY_OVER;
}

static enum treatment treat_write(struct request *request, const struct json_value *row)
{
	struct store_move move = {
		.answer = {
			.status = 200,
			.headers = json_member_str(row, "response_header"),
			.body = text_of(json_member(row, STR("response")), request->mem),
		}};

	if (request_kind_of(request) == REPEAT_IDEMPOTENT)
		return AS_IDEMPOTENT;
	assert_int_equal(task_write_before_claim(request), 0);
	if (!request->input.repeat.task)
		return AS_EXCEPTION;
	version_1_settle(request, &move);
	if (move.task_memory == TASK_SIGN_IN)
		return AS_SIGN_IN;
	return move.task_memory == TASK_SUCCESS ? AS_REPLAY : AS_OTHER;
}

static int treatment_of(const struct fixture *fixture, const struct json_value *row)
{
	static const struct keyless_options options;
	static const struct request_patterns patterns;
	struct interception run = {.task_run.run = 1, .keyless = &options, .patterns = &patterns};
	struct exchange exchange;
	struct request request = {.owner = &exchange,
				  .mem = &exchange.mem,
				  .token = STR(KEYLESS_KEY_PREFIX "1"),
				  .policy = policy_of(fixture->settings, NULL)};
	const struct caller caller = {0};
	const struct header_request headers = {.settings = fixture->settings, .caller = &caller};
	enum treatment treatment = AS_READ;

	receive(&exchange, row, fixture->mem);
	exchange.adoption = &run.adoption;
	request.input.tasks[TASK_OF_RUN] = run.task_run;
	request.input.method = exchange.request.method;
	request.input.target = exchange.request.target;
	request.input.parts = exchange.request.parts;
	request.input.fields = exchange.request.fields;
	request.input.field_count = exchange.request.field_count;
	request.input.body = exchange.body_text;
	assert_int_equal(header_check_make(&headers, request.mem, &request.headers), 0);
	if (request_kind_access(fixture->settings, &exchange, PATTERN_NONE) != ACCESS_READ)
		treatment = treat_write(&request, row);
	exchange_done(&exchange);
	return (int)treatment;
}

void a_restart_sends_only_these_requests_again(void **state)
{
	static const char file[] = "request-kinds.json";

	assert_table(state, file, "read", treatment_of, AS_READ);
	assert_table(state, file, "idempotent", treatment_of, AS_IDEMPOTENT);
	assert_table(state, file, "runs_again", treatment_of, AS_EXCEPTION);
	assert_table(state, file, "sign_in", treatment_of, AS_SIGN_IN);
	assert_table(state, file, "replayed", treatment_of, AS_REPLAY);
}
