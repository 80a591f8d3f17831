/* Text that servers may split differently is a query only if it cannot hide a mutation. */
#include "core/graphql.h"
#include "core/graphql_lexer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static void check(const char *value, bool is_plain, bool is_undisputed)
{
	struct graphql_lexer lexer;
	char document[128];

	snprintf(document, sizeof(document), "{ a(b: %s) }", value);
	assert_true(graphql_document_is_query(str_from(document)));
	graphql_lexer_init(&lexer, str_from(document));
	assert_int_equal(graphql_skip(&lexer, GRAPHQL_STRINGS_ANYWHERE), is_undisputed);
	snprintf(document, sizeof(document), "{ a(b: %s) mutation }", value);
	assert_int_equal(graphql_document_is_query(str_from(document)), is_plain);
}

static void plain_text_is_always_read(void **state)
{
	check("\"é \\\" }\"", true, true);
	check("\"\"\"\n}\"\"\"", true, true);
	check("-1.5e+3 # }\r\n", true, true);
}

static void unusual_text_beside_the_keyword_is_no_query(void **state)
{
	check("\"\\u00e9\"", false, true);
	check("\"\"\" \" \"\"\"", false, true);
	check("\"\"\" \\ \"\"\"", false, true);
	check("1 # é\n", false, true);
}

static void disputed_text_is_also_invalid_by_default(void **state)
{
	check("\"\\u0022\"", false, false);
	check("\"\"\" \\\"\"\" \"\"\"", false, false);
	check("[\"\"\"a\"\"\"\"b\"]", false, false);
	check("1 #\r", false, false);
	check("1 #\xe2\x80\xa8\n", false, false);
	check(".5", false, false);
}

static void other_text_does_not_pass_as_a_query(void **state)
{
	assert_false(graphql_document_is_query(STR("query -mutation { a }")));
	assert_false(graphql_document_is_query(STR("{\"documentId\": \"a\"}")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(plain_text_is_always_read),
		cmocka_unit_test(unusual_text_beside_the_keyword_is_no_query),
		cmocka_unit_test(disputed_text_is_also_invalid_by_default),
		cmocka_unit_test(other_text_does_not_pass_as_a_query),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
