/* Locations resolve as in RFC 3986 § 5.4. */
#include "core/redirect.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* Shows the authority and target that a client requests next. */
static void test_resolve(void **state)
{
	static const char *const cases[][2] = {
		{"g", "/b/c/g"},
		{"./g", "/b/c/g"},
		{"g/", "/b/c/g/"},
		{"/g", "/g"},
		{"//g", "g/"},
		{"?y", "/b/c/d;p?y"},
		{"g?y#s", "/b/c/g?y"},
		{"#s", "/b/c/d;p?q"},
		{".", "/b/c/"},
		{"..", "/b/"},
		{"../g", "/b/g"},
		{"../..", "/"},
		{"../../../g", "/g"},
		{"/./g", "/g"},
		{"g/../h", "/b/c/h"},
		{"g..", "/b/c/g.."},
		{"g?y/../x", "/b/c/g?y/../x"},
		{"/g//h", "/g//h"},
		{"/", "/"},
		{"https://h:1?x", "h:1/?x"},
	};
	struct redirect_target next;
	struct arena mem;

	arena_init(&mem, 1 << 20);
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		assert_int_equal(
			redirect_resolve(str_from(cases[i][0]), STR("/b/c/d;p?q"), &mem, &next), 0);
		assert_string_equal(arena_printf(&mem, "%.*s%.*s", STR_ARG(next.authority),
						 STR_ARG(next.target))
					    .at,
				    cases[i][1]);
	}
	arena_fini(&mem);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_resolve)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
