/* Shows which requests a `METHOD /path` glob matches, and which globs are refused. */
#include "core/request_pattern.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define COUNT(rows) (sizeof(rows) / sizeof((rows)[0]))

static enum pattern_fit fit(const char *glob, const char *method, const char *path)
{
	char pattern[REQUEST_PATTERNS_SIZE] = "";
	enum pattern_fit result;
	struct arena mem;

	assert_null(pattern_read(str_from(glob), pattern));
	arena_init(&mem, 1024 * 1024);
	result = pattern_fit(
		pattern, &(struct pattern_subject){str_from(method), str_from(path), .mem = &mem});
	arena_fini(&mem);
	return result;
}

static void other_spellings_of_a_path_resemble_it(void **state)
{
	static const struct {
		const char *glob, *method, *path;
		enum pattern_fit fit;
	} rows[] = {
		{"POST /repos/*/issues", "POST", "/repos/a/b/issues", FIT_EXACT},
		{"post  /a ", "POST", "/a", FIT_EXACT},
		{"POST /issues", "POST", "/%69ssues", FIT_EXACT},
		{"POST /caf\xC3\xA9", "POST", "/caf%c3%a9", FIT_EXACT},
		{"POST /a%20b/%2A", "POST", "/a%20b/*", FIT_EXACT},
		{"POST /p/a%2fb", "POST", "/p/a%2Fb", FIT_EXACT},
		{"POST /v[12]/?", "POST", "/v2/a", FIT_EXACT},
		{"PUT *", "PUT", "/a/b", FIT_EXACT},
		{"*", "DELETE", "/a", FIT_EXACT},
		{"* /x/*", "MOVE", "/x/a", FIT_EXACT},
		{"GET /send", "GET", "/send", FIT_EXACT},

		{"POST /a/issues", "POST", "//a//issues", FIT_EXACT},
		{"POST /a/issues", "POST", "/a/issues/", FIT_EXACT},
		{"POST /a/issues/", "POST", "/a/issues", FIT_EXACT},
		{"POST /a/issues", "POST", "/A/Issues", FIT_RESEMBLES},
		{"POST /a/issues", "POST", "/a%2Fissues", FIT_RESEMBLES},
		{"POST /a/issues", "POST", "/a;v=1/issues;x", FIT_RESEMBLES},
		{"POST /*search", "POST", "/issues;search", FIT_EXACT},
		{"POST /search/*", "POST", "/search/../issues", FIT_RESEMBLES},
		{"POST /search/*", "POST", "/search/%2e%2e%2Fissues", FIT_RESEMBLES},
		{"POST /a/issues", "POST", "/a/issues.json", FIT_RESEMBLES},
		{"tool:pay_*", "tool:", " Pay_bill", FIT_RESEMBLES},

		{"tool:pay_*", "tool:", "refund", FIT_NONE},
		{"POST /a", "PUT", "/a", FIT_NONE},
		{"POST /a", "POST", "/a/b", FIT_NONE},
		{"POST /a", "POST", "/b/a", FIT_NONE},
		{"POST /a/%2A", "POST", "/a/b", FIT_NONE},
		{"* /x/*", "GET", "/x/a", FIT_NONE},
		{"* /x/*", "PROPFIND", "/x/a", FIT_NONE},
	};

	for (size_t i = 0; i < COUNT(rows); i++) {
		const char *glob = rows[i].glob, *method = rows[i].method, *path = rows[i].path;

		if (fit(glob, method, path) != rows[i].fit)
			fail_msg("%s and %s %s", glob, method, path);
	}
}

static void a_glob_that_could_never_match_is_refused(void **state)
{
	static const char *const rows[][2] = {
		{"", "a method and a path"},
		{"/issues", "a method and a path"},
		{"create_*", "a method and a path"},
		{"/issues POST", "one method"},
		{"POST,PUT /a", "one method"},
		{"POST|PUT /a", "one method"},
		{"P* /a", "one method"},
		{"HEAD /a", "just GET"},
		{"POST issues", "starts with /"},
		{"POST https://example.test/a", "without scheme"},
		{"POST /repos/{owner}", "write *"},
		{"POST /a /b", "one path"},
		{"POST /a?b=1", "leave out the query"},
	};
	char pattern[REQUEST_PATTERNS_SIZE] = "";

	for (size_t i = 0; i < COUNT(rows); i++) {
		const char *wrong = pattern_read(str_from(rows[i][0]), pattern);

		if (!wrong || !strstr(wrong, rows[i][1]))
			fail_msg("%s: %s", rows[i][0], wrong ? wrong : "accepted");
	}
}

static void the_longest_pattern_keeps_its_last_byte(void **state)
{
	char glob[REQUEST_PATTERNS_SIZE] = "PUT /";
	char pattern[REQUEST_PATTERNS_SIZE] = "";

	memset(glob + 5, 'a', sizeof(glob) - 7);
	assert_non_null(pattern_read(str_from(glob), pattern));
	glob[strlen(glob) - 1] = '\0';
	assert_int_equal(fit(glob, "PUT", glob + 4), FIT_EXACT);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(other_spellings_of_a_path_resemble_it),
		cmocka_unit_test(a_glob_that_could_never_match_is_refused),
		cmocka_unit_test(the_longest_pattern_keeps_its_last_byte),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
