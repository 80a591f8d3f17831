/* The names of tools, SDKs, CSRF fields, final edits and AWS errors. */
#include "core/fingerprint/intent.h"
#include "core/refusal.h"
#include "gate/caller/sdk.h"
#include "gate/version_1/task_exception.h"
#include "mcp/session/kind.h"

#include "words.h"

/* As `counterfoil mcp tools` prints them. */
enum tool_class { IS_READ, IS_REPEATABLE, IS_REPEATABLE_AFTER_WRITE, IS_GUARDED };

enum { VENDOR_COUNT = 3 };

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

void a_tool_has_the_kind_of_its_name(void **state)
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

void its_name_limits_what_a_hint_allows(void **state)
{
	assert_table(state, WORD_LISTS, "closed_world_edit", in_a_closed_world,
		     IS_REPEATABLE_AFTER_WRITE);
	assert_table(state, WORD_LISTS, "closed_world_guarded", in_a_closed_world, IS_GUARDED);
	assert_table(state, WORD_LISTS, "idempotent_hint_counts", as_idempotent, IS_REPEATABLE);
	assert_table(state, WORD_LISTS, "idempotent_hint_ignored", as_idempotent, IS_GUARDED);
}

static bool is_sdk(struct str lines, struct arena *mem)
{
	struct exchange exchange;
	bool is_transparent;

	exchange_from(&exchange,
		      arena_printf(mem, "POST / HTTP/1.1\r\nHost: a\r\n%s", lines.at).at);
	is_transparent = sdk_is_transparent(CLIENT_MODE_AUTO, &exchange.request);
	exchange_done(&exchange);
	return is_transparent;
}

static int has_sdk_headers(const struct fixture *fixture, const struct json_value *row)
{
	return is_sdk(lines_of(row, fixture->mem), fixture->mem);
}

/* With how many invented vendors is this the user agent of an SDK? */
static int count_sdks(const struct fixture *fixture, const struct json_value *row)
{
	static const char *const vendors[VENDOR_COUNT][2] = {
		{"mnvpq", "Mnvpq"}, {"oxuldra", "Oxuldra"}, {"tekzibwaf", "Tekzibwaf"}};
	struct str shape = row->string, before = str_cut(shape, str_find(shape, '{'));
	struct str after = str_from_index(shape, before.len + strlen("{v}"));
	int count = 0;

	for (size_t i = 0; i < VENDOR_COUNT; i++) {
		const char *vendor =
			before.len < shape.len ? vendors[i][str_contains(shape, STR("{V}"))] : "";

		count += is_sdk(arena_printf(fixture->mem, "User-Agent: %.*s%s%.*s\r\n",
					     STR_ARG(before), vendor, STR_ARG(after)),
				fixture->mem);
	}
	return count;
}

void sdks_are_told_from_other_programs(void **state)
{
	assert_table(state, WORD_LISTS, "sdk_agent", count_sdks, VENDOR_COUNT);
	assert_table(state, WORD_LISTS, "other_agent", count_sdks, 0);
	assert_table(state, WORD_LISTS, "sdk_headers", has_sdk_headers, true);
	assert_table(state, WORD_LISTS, "other_headers", has_sdk_headers, false);
}

static struct hash content_of(struct str form)
{
	const struct intent_request request = {.method = STR("POST"),
					       .target = STR("/a"),
					       .content_type =
						       STR("application/x-www-form-urlencoded"),
					       .body = form,
					       .max_body = form.len};
	struct intent intent;

	assert_true(intent_may_be_adjustable(form));
	assert_int_equal(intent_of(&request, &intent), 0);
	return intent.content;
}

static int is_left_out(const struct fixture *fixture, const struct json_value *row)
{
	struct str name = row->string;
	struct hash first = content_of(arena_printf(fixture->mem, "n=a&%.*s=1", STR_ARG(name)));
	struct hash retry = content_of(arena_printf(fixture->mem, "n=a&%.*s=2", STR_ARG(name)));
	struct hash other = content_of(arena_printf(fixture->mem, "n=b&%.*s=2", STR_ARG(name)));

	return hash_equal(&first, &retry) && !hash_equal(&first, &other);
}

void csrf_fields_are_left_out_of_a_form(void **state)
{
	assert_table(state, WORD_LISTS, "csrf_field", is_left_out, true);
}

static int is_throttling(const struct fixture *fixture, const struct json_value *row)
{
	return refusal_is_aws_throttling(row->string);
}

void only_the_code_of_an_aws_error_means_throttling(void **state)
{
	assert_table(state, WORD_LISTS, "aws_throttling", is_throttling, true);
	assert_table(state, WORD_LISTS, "aws_other_error", is_throttling, false);
}

static int is_final(const struct fixture *fixture, const struct json_value *row)
{
	return task_exception_is_final_edit(STR("POST"), row->string);
}

void an_edit_is_final_if_nothing_undoes_it(void **state)
{
	assert_table(state, WORD_LISTS, "final_edit", is_final, true);
	assert_table(state, WORD_LISTS, "other_edit", is_final, false);
}
