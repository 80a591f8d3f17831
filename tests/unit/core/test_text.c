/* Finding a header's value in stored header lines. */
#include "core/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static bool finds(const char *lines, const char *name, const char *value)
{
	return str_equal(text_header_value(str_from(lines), str_from(name)), str_from(value));
}

static void test_the_first_value_is_found_whatever_the_case_of_its_name(void **state)
{
	assert_true(
		finds("Host: a\r\ncontent-TYPE: b\r\nContent-Type: c\r\n", "Content-Type", "b"));
	assert_true(finds("Accept:\r\nAccept: b\r\n", "Accept", ""));
}

static void test_a_value_has_no_line_end_or_outer_blanks(void **state)
{
	assert_true(finds("Accept: \t a, b \t\r\nHost: c\r\n", "Accept", "a, b"));
	assert_true(finds("Accept:a\nHost: c\n", "Accept", "a"));
	assert_true(finds("Host: c\r\nAccept: a", "Accept", "a"));
}

static void test_a_value_keeps_its_colons_and_case(void **state)
{
	assert_true(finds("Location: http://A.test:80/\r\n", "Location", "http://A.test:80/"));
}

static void test_only_a_whole_name_matches(void **state)
{
	assert_true(finds("Accept-Encoding: a\r\nX-Accept: b\r\nAccept: c\r\n", "Accept", "c"));
	assert_true(finds("Accept: a\r\n", "Accept-Encoding", ""));
	assert_true(finds("Vary: Accept: a\r\n", "Accept", ""));
}

static void test_an_absent_header_is_empty_but_not_null(void **state)
{
	struct str value = text_header_value(STR(""), STR("Accept"));

	assert_non_null(value.at);
	assert_int_equal(value.len, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_first_value_is_found_whatever_the_case_of_its_name),
		cmocka_unit_test(test_a_value_has_no_line_end_or_outer_blanks),
		cmocka_unit_test(test_a_value_keeps_its_colons_and_case),
		cmocka_unit_test(test_only_a_whole_name_matches),
		cmocka_unit_test(test_an_absent_header_is_empty_but_not_null),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
