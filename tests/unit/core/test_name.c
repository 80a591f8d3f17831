/* Shows that every name in names.json and secret-names.json has the class that it is listed under.
 */
#include "name_tables.h"

static void secrets_are_credentials_and_both_are_sensitive(void **state)
{
	static const char *const sections[] = {"secret", "other_secret", "credential_like",
					       "ordinary"};

	for (size_t i = 0; i < 4; i++) {
		if (i > 0) /* `key`, the first of them, is a secret only in a query */
			assert_names(sections[i], name_is_secret, i == 1);
		assert_names(sections[i], name_is_credential, i < 3);
		assert_names(sections[i], name_is_sensitive, i < 3);
		assert_names(sections[i], name_is_csrf_token, false);
	}
}

static void accounts_and_digests_cover_no_further_names(void **state)
{
	assert_names("other_secret", name_is_account_credential, false);
	assert_names("other_secret", name_is_digested_secret, false);
	assert_false(name_is_digested_secret(STR("auth_code")));
	assert_true(name_is_account_credential(STR("X-Authenticity-Token")));
}

static void csrf_tokens_are_known_and_sensitive(void **state)
{
	assert_names("csrf_token", name_is_csrf_token, true);
	assert_names("csrf_token", name_is_sensitive, true);
	assert_names("not_csrf_token", name_is_csrf_token, false);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(secrets_are_credentials_and_both_are_sensitive),
		cmocka_unit_test(accounts_and_digests_cover_no_further_names),
		cmocka_unit_test(csrf_tokens_are_known_and_sensitive),
	};
	struct arena mem;
	int r;

	arena_init(&mem, MEMORY_MAX);
	for (int i = 0; i < 2 && argc == 3; i++)
		files[i] = read_file(argv[1 + i], &mem);
	r = files[0] && files[1] ? cmocka_run_group_tests(tests, NULL, NULL) : 2;
	arena_fini(&mem);
	return r;
}
