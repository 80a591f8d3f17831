/* The names of SDKs, CSRF fields and AWS errors. */
#include "core/fingerprint/intent.h"
#include "core/refusal.h"
#include "gate/caller/sdk.h"

#include "words.h"

enum { VENDOR_COUNT = 3 };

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
