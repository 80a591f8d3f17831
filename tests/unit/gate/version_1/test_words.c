/* What version 1 guesses from words: reads, idempotent writes, sign-ins and the kinds of tools. */
#include "gate/caller/header_check.h"
#include "gate/flow/version_1/task.h"
#include "gate/interception.h"
#include "gate/version_1/keyless.h"
#include "gate/version_1/request_kind.h"
#include "gate/version_1/task_exception.h"
#include "gate/version_1/task_write.h"
#include "mcp/session/kind.h"

#include "../words/words.h"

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

static void a_restart_sends_only_these_requests_again(void **state)
{
	static const char file[] = "request-kinds.json";

	assert_table(state, file, "read", treatment_of, AS_READ);
	assert_table(state, file, "idempotent", treatment_of, AS_IDEMPOTENT);
	assert_table(state, file, "runs_again", treatment_of, AS_EXCEPTION);
	assert_table(state, file, "sign_in", treatment_of, AS_SIGN_IN);
	assert_table(state, file, "replayed", treatment_of, AS_REPLAY);
}

/* As `counterfoil mcp tools` prints them. */
enum tool_class { IS_READ, IS_REPEATABLE, IS_REPEATABLE_AFTER_WRITE, IS_GUARDED };

static int class_of(const struct fixture *fixture, struct str name, struct str definition)
{
	static const struct attach_hello hello = {.repeat_window_ms = -1};
	struct mcp_kind kind = mcp_tool_kind(fixture->settings, &hello,
					     arena_printf(fixture->mem, "%.*s", STR_ARG(name)),
					     mcp_tool_flags(definition));

	if (kind.is_read)
		return IS_READ;
	if (kind.repeat == REPEAT_GUARDED)
		return IS_GUARDED;
	return kind.repeat == REPEAT_AFTER_WRITE ? IS_REPEATABLE_AFTER_WRITE : IS_REPEATABLE;
}

static int without_hints(const struct fixture *fixture, const struct json_value *row)
{
	return class_of(fixture, row->string, STR("{}"));
}

static void a_tool_has_the_kind_of_its_name(void **state)
{
	assert_table(state, WORD_LISTS, "read_tool", without_hints, IS_READ);
	assert_table(state, WORD_LISTS, "repeatable_tool", without_hints, IS_REPEATABLE);
	assert_table(state, WORD_LISTS, "replacing_tool", without_hints, IS_REPEATABLE_AFTER_WRITE);
	assert_table(state, WORD_LISTS, "guarded_tool", without_hints, IS_GUARDED);
}

static int in_a_closed_world(const struct fixture *fixture, const struct json_value *row)
{
	return class_of(fixture, row->string, STR("{\"annotations\": {\"openWorldHint\": false}}"));
}

static int as_idempotent(const struct fixture *fixture, const struct json_value *row)
{
	return class_of(fixture, row->string, STR("{\"annotations\": {\"idempotentHint\": true}}"));
}

static void its_name_limits_what_a_hint_allows(void **state)
{
	assert_table(state, WORD_LISTS, "closed_world_edit", in_a_closed_world,
		     IS_REPEATABLE_AFTER_WRITE);
	assert_table(state, WORD_LISTS, "closed_world_guarded", in_a_closed_world, IS_GUARDED);
	assert_table(state, WORD_LISTS, "idempotent_hint_counts", as_idempotent, IS_REPEATABLE);
	assert_table(state, WORD_LISTS, "idempotent_hint_ignored", as_idempotent, IS_GUARDED);
}

static int is_final(const struct fixture *fixture, const struct json_value *row)
{
	return task_exception_is_final_edit(STR("POST"), row->string);
}

static void an_edit_is_final_if_nothing_undoes_it(void **state)
{
	assert_table(state, WORD_LISTS, "final_edit", is_final, true);
	assert_table(state, WORD_LISTS, "other_edit", is_final, false);
}

int main(void)
{
	struct CMUnitTest tests[] = {
		cmocka_unit_test(a_restart_sends_only_these_requests_again),
		cmocka_unit_test(a_tool_has_the_kind_of_its_name),
		cmocka_unit_test(its_name_limits_what_a_hint_allows),
		cmocka_unit_test(an_edit_is_final_if_nothing_undoes_it),
	};

	return run_word_tests("{}", tests, sizeof(tests) / sizeof(tests[0]));
}
