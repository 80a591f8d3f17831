/* Shows that a mock upstream that cannot listen says why. */
#include "drill/rehearsal/standin.h"

#include "drill_test.h"

#include <string.h>
#include <sys/resource.h>

enum { FILES_MAX = 64 };

/* The listener is the last file that it opens, so it is the first to exceed a falling limit. */
static void test_no_file_for_the_listener(void **state)
{
	char why[STANDIN_WHY_MAX] = "";
	struct rlimit before;
	int r = 0;

	assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
	for (rlim_t files = FILES_MAX; r == 0 && files > 0; files--) {
		struct standin *standin = NULL;

		assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){files, before.rlim_max}),
				 0);
		r = standin_start(&standin, why);
		assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
		standin_stop(standin);
	}
	assert_int_equal(r, -1);
	assert_non_null(strstr(why, "the mock upstream did not start: too many open files"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_no_file_for_the_listener),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
