/* The scans of a whole body find their names in every spelling, up to the last byte. */
#include "core/fingerprint/intent.h"
#include "gate/caller/body_fields.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

static void credential_fields_are_found(void **state)
{
	const struct str bodies[] = {
		STR("{\"password\" :1}"), STR("{\"\\u0070assword\":1}"),
		STR("a=1&%70assword%3D"), STR("\0%00password="),
		STR("<a:password"),	  STR("name=\"user[password]\""),
		STR("\\\"password\\\":"), STR("password[0]"),
	};

	for (size_t i = 0; i < sizeof(bodies) / sizeof(bodies[0]); i++) {
		assert_true(body_has_credential(bodies[i], STR("")));
		assert_false(body_has_credential(bodies[i], STR("password")));
	}
}

static void values_and_cut_escapes_are_not_fields(void **state)
{
	assert_false(body_has_credential(str_of(NULL, 0), STR("")));
	assert_false(body_has_credential(STR("{\"title\":\"password\"}"), STR("")));
	assert_false(body_has_credential(str_cut(STR("password%3D"), 10), STR("")));
	assert_false(body_has_credential(str_cut(STR("password\\u003a"), 13), STR("")));
}

static void csrf_words_are_found_in_either_case(void **state)
{
	static const char *const words[] = {
		"AUTHENTICITY",	  "crumb", "Digest",	   "fORGERY",	 "nonce",
		"persistedquery", "XSRF",  "verification", "a%5b_token", "&_Token"};

	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
		struct str word = str_from(words[i]);

		assert_true(intent_may_be_adjustable(word));
		assert_false(intent_may_be_adjustable(str_cut(word, word.len - 1)));
	}
	assert_false(intent_may_be_adjustable(STR("access_token 3rf ?token")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(credential_fields_are_found),
		cmocka_unit_test(values_and_cut_escapes_are_not_fields),
		cmocka_unit_test(csrf_words_are_found_in_either_case),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
