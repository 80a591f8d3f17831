/* Shows that each row of the tables has the class that it is listed under (see words.h). */
#include "words.h"

int main(void)
{
	struct CMUnitTest tests[] = {
		cmocka_unit_test(a_carrier_separates_accounts_and_data_does_not),
		cmocka_unit_test(secret_parameters_decide_the_account),
		cmocka_unit_test(a_tenant_header_separates_writes),
		cmocka_unit_test(only_a_header_of_the_attempt_may_change),
		cmocka_unit_test(sdks_are_told_from_other_programs),
		cmocka_unit_test(csrf_fields_are_left_out_of_a_form),
		cmocka_unit_test(only_the_code_of_an_aws_error_means_throttling),
	};

	return run_word_tests(
		"{version: 2, accounts: {from: credential, tenant_headers: [X-Listed]}}", tests,
		sizeof(tests) / sizeof(tests[0]));
}
