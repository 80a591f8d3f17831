/* The scanner finds the ends of strings and values, also in invalid text and across pieces. */
#include "json_test.h"
#include "json/scan.h"

static void a_value_ends_at_a_top_level_delimiter(void **state)
{
	static const struct {
		const char *text, *value;
	} rows[] = {
		{"", ""},
		{",1", ""},
		{"-1.50e3}", "-1.50e3"},
		{"true\r\n", "true"},
		{"NaN]", "NaN"},
		{"\"a, b\":1", "\"a, b\""},
		{"{\"}\": [1, \"]\\\"\"]},2", "{\"}\": [1, \"]\\\"\"]}"},
		{"[[1], 2", "[[1], 2"},
		{"\"a, \\", "\"a, \\"},
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		assert_true(str_equal(json_first_value(str_from(rows[i].text)),
				      str_from(rows[i].value)));
}

static void a_string_ends_at_an_unescaped_quote(void **state)
{
	assert_int_equal(json_first_string(STR("\"")).len, 1);
	assert_int_equal(json_first_string(STR("\"\"x\"")).len, 2);
	assert_int_equal(json_first_string(STR("\"\0\"x\"")).len, 3);
	assert_int_equal(json_first_string(STR("\"\\\\\"x\"")).len, 4);
	assert_int_equal(json_first_string(STR("\"\\\\\\\"x\"y")).len, 7);
}

static void feed(struct json_scanner *scanner, struct str piece)
{
	while (piece.len)
		piece = str_from_index(piece, json_scan(scanner, piece));
}

static void pieces_may_end_anywhere(void **state)
{
	const struct str text = STR("][{\"\\\\\\\"}\\\\\":[\"\\\"\"]");

	for (size_t cut = 0; cut <= text.len; cut++) {
		struct json_scanner scanner = {0};

		feed(&scanner, str_of(text.at, cut));
		feed(&scanner, str_from_index(text, cut));
		assert_int_equal(scanner.depth, 2);
		assert_false(scanner.is_in_string);
	}
}

static void a_parsed_value_keeps_its_spelling(void **state)
{
	const struct str text = STR(" \t{\"é\": 1.50,\r\n \"b\": [ \"\\u0041\" ]}");
	struct parsed parsed;

	parsed_init(&parsed, text);
	assert_true(str_equal(json_source_of(text, parsed.value), json_skip_space(text)));
	assert_true(str_equal(json_source_of(text, json_at(parsed.value, STR("/é"))), STR("1.50")));
	assert_true(str_equal(json_source_of(text, json_at(parsed.value, STR("/b/0"))),
			      STR("\"\\u0041\"")));
	parsed_fini(&parsed);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_value_ends_at_a_top_level_delimiter),
		cmocka_unit_test(a_string_ends_at_an_unescaped_quote),
		cmocka_unit_test(pieces_may_end_anywhere),
		cmocka_unit_test(a_parsed_value_keeps_its_spelling),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
