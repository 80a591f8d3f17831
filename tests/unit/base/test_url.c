/* URLs are split and resolved as libcurl does it. */
#include "base/url.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void a_url_is_split(void **state)
{
	struct arena mem;
	struct url url;

	arena_init(&mem, 1 << 20);
	assert_true(
		url_read(STR("HTTPS://ann:p%40ss@[::1]:443/a/../b?c"), URL_KEEPS_DOTS, &mem, &url));
	assert_true(url.is_https);
	assert_string_equal(url.password.at, "p@ss");
	assert_string_equal(url.authority.at, "[::1]");
	assert_int_equal(url.port, 443);
	assert_string_equal(url.path.at, "/a/../b");
	assert_string_equal(url.query.at, "c");
	arena_fini(&mem);
}

static void a_scheme_is_guessed_only_on_request(void **state)
{
	struct arena mem;
	struct url url;

	arena_init(&mem, 1 << 20);
	assert_false(url_read(STR("proxy.test:3128"), 0, &mem, &url));
	assert_true(url_read(STR("proxy.test:3128"), URL_GUESSES_SCHEME, &mem, &url));
	assert_string_equal(url.authority.at, "proxy.test:3128");
	assert_null(url.user.at);
	arena_fini(&mem);
}

static void a_reference_is_resolved(void **state)
{
	struct arena mem;
	struct url url;

	arena_init(&mem, 1 << 20);
	assert_true(url_resolve(STR("http://api.test/v1/a/b"), STR("../jobs/7"), &mem, &url));
	assert_string_equal(url.path.at, "/v1/jobs/7");
	assert_int_equal(url.port, 80);
	assert_false(url_resolve(STR("http://api.test/"), STR(""), &mem, &url));
	arena_fini(&mem);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_url_is_split),
		cmocka_unit_test(a_scheme_is_guessed_only_on_request),
		cmocka_unit_test(a_reference_is_resolved),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
