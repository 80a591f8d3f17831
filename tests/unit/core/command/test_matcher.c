/*
 * Texts of strangers cannot make a pattern take unbounded time or memory; what matches is what
 * the expression says.
 */
#include "core/command/matcher.h"

#include "base/err.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static void begin(struct matcher *matcher, const char *pattern)
{
	char detail[MATCHER_DETAIL_MAX];

	assert_int_equal(matcher_init(matcher, str_from(pattern), detail), 0);
}

static void expect(struct matcher *matcher, const char *text, bool does)
{
	bool is_match = !does;

	assert_int_equal(matcher_search(matcher, str_from(text), &(size_t){0}, &is_match), 0);
	assert_int_equal(is_match, does);
}

/* A text is part of something longer: a path, a body. */
static void test_nothing_behind_it(void **state)
{
	struct matcher matcher;
	bool does;

	(void)state;
	begin(&matcher, "^a+$");
	assert_int_equal(matcher_search(&matcher, str_of("aa\"}", 2), &(size_t){0}, &does), 0);
	assert_true(does);
	assert_int_equal(matcher_search(&matcher, str_of("aab", 3), &(size_t){0}, &does), 0);
	assert_false(does);
	assert_int_equal(matcher_search(&matcher, STR(""), &(size_t){0}, &does), 0);
	assert_false(does);
	matcher_fini(&matcher);
}

/* How many times one request can search "aaa...!" before the work limit, up to 100. */
static size_t count_searches(const char *pattern, size_t length)
{
	static char text[MATCHER_TEXT_MAX];
	struct matcher matcher;
	size_t work = 0, count = 0;
	bool matches;
	int r = 0;

	memset(text, 'a', length - 1);
	text[length - 1] = '!';
	begin(&matcher, pattern);
	while (r == 0 && count < 100) {
		r = matcher_search(&matcher, str_of(text, length), &work, &matches);
		count += r == 0;
	}
	matcher_fini(&matcher);
	assert_true(r == 0 || r == MATCHER_UNDECIDED);
	return count;
}

static void test_work_limit(void **state)
{
	assert_int_equal(count_searches("^(a+)+$", 64), 0);
	assert_int_equal(count_searches("[a-z]+$", MATCHER_TEXT_MAX), 0);
	assert_int_equal(count_searches("^.{1,1000}$", 1000), 100);
	assert_int_equal(count_searches("^([a-z]|!)+$", MATCHER_TEXT_MAX), 100);
}

static void test_limit_is_shared(void **state)
{
	assert_in_range(count_searches("[a-z]+$", 500), 1, 10);
}

static void test_invalid_utf8_is_undecided(void **state)
{
	struct matcher matcher;
	size_t work = 0;
	bool matches = true;

	begin(&matcher, "^prod");
	assert_int_equal(matcher_search(&matcher, STR("prod\xff"), &work, &matches),
			 MATCHER_UNDECIDED);
	assert_true(matches);
	matcher_fini(&matcher);
}

static void test_too_long_text_is_undecided(void **state)
{
	static const char text[MATCHER_TEXT_MAX + 1] = "prod";
	struct matcher matcher;
	bool matches = false;

	begin(&matcher, "^prod");
	assert_int_equal(
		matcher_search(&matcher, str_of(text, sizeof(text)), &(size_t){0}, &matches),
		MATCHER_UNDECIDED);
	assert_false(matches);
	matcher_fini(&matcher);
}

/* A pattern that remembers which of the last 20 letters were an a: a new state at each byte. */
static void test_forgets(void **state)
{
	static char text[4096 + 1];
	struct matcher matcher;
	unsigned random = 1;

	(void)state;
	begin(&matcher, "^[ab]*a[ab]{20}c$");
	for (int round = 0; round < 20; round++) {
		for (size_t i = 0; i < sizeof(text) - 1; i++) {
			random = random * 1103515245U + 12345U;
			text[i] = random >> 16 & 1 ? 'a' : 'b';
		}
		expect(&matcher, text, false);
	}
	expect(&matcher, "aaaaaaaaaaaaaaaaaaaaabc", true);
	expect(&matcher, "abc", false);
	matcher_fini(&matcher);
}

static void test_wrong_pattern(void **state)
{
	struct matcher matcher;

	(void)state;
	assert_int_equal(matcher_init(&matcher, STR("(a"), (char[MATCHER_DETAIL_MAX]){0}),
			 MATCHER_INVALID);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_nothing_behind_it),
		cmocka_unit_test(test_work_limit),
		cmocka_unit_test(test_limit_is_shared),
		cmocka_unit_test(test_invalid_utf8_is_undecided),
		cmocka_unit_test(test_forgets),
		cmocka_unit_test(test_wrong_pattern),
		cmocka_unit_test(test_too_long_text_is_undecided),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
