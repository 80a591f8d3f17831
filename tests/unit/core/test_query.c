/* Shows how queries are split and percent-decoded, on which stored fingerprints depend. */
#include "core/query.h"
#include "core/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

typedef bool pair_reader(struct str *query, struct query_pair *out_pair);

static void assert_split(pair_reader *next, struct str query, const char *expected)
{
	char seen[128] = "";
	struct query_pair pair;
	size_t len = 0;

	while (next(&query, &pair))
		len += (size_t)snprintf(seen + len, sizeof(seen) - len, "[%.*s|%.*s]",
					STR_ARG(pair.name), STR_ARG(pair.value));
	assert_string_equal(seen, expected);
}

static void parameters_are_split_as_written(void **state)
{
	assert_split(query_pair_next, (struct str){0}, "");
	assert_split(query_pair_next, STR(""), "");
	assert_split(query_pair_next, STR("a=1&b&=c&d=e=f"), "[a|1][b|][|c][d|e=f]");
	assert_split(query_pair_next, STR("&a=%26&&b=+&"), "[|][a|%26][|][b|+]");
	assert_split(query_pair_next, STR("a=1;b=2&c"), "[a|1;b=2][c|]");
	assert_split(query_pair_next_loose, STR("a=1;b=2&c;"), "[a|1][b|2][c|]");
}

static void the_first_value_is_found(void **state)
{
	struct str value;

	assert_true(query_find(STR("ab=0&a=1&a=2"), STR("a"), &value));
	assert_true(str_equal(value, STR("1")));
	assert_false(query_find(STR("%61=1"), STR("a"), &value));
}

static void escapes_are_decoded_once(void **state)
{
	static const struct {
		struct str text, decoded;
		bool is_form, is_valid;
	} rows[] = {
		{STR("a+b%2B"), STR("a b+"), true, true},
		{STR("a+b%2b"), STR("a+b+"), false, true},
		{STR("%2541%00"), STR("%41\0"), true, true},
		{STR("%zz%41"), STR("%zzA"), true, false},
		{STR("a%4"), STR("a%4"), false, false},
		{STR("%%41"), STR("%A"), false, false},
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		struct str decoded;
		char room[16];

		assert_int_equal(text_decode(rows[i].text, rows[i].is_form, room, &decoded),
				 rows[i].is_valid);
		assert_true(str_equal(decoded, rows[i].decoded));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(parameters_are_split_as_written),
		cmocka_unit_test(the_first_value_is_found),
		cmocka_unit_test(escapes_are_decoded_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
