/* Shows which requests a `METHOD /path` glob matches, and which globs are refused. */
#include "core/request_pattern.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define COUNT(rows) (sizeof(rows) / sizeof((rows)[0]))

static enum pattern_kind match(const struct request_patterns *patterns, const char *method,
			       const char *path)
{
	struct request_patterns copy;
	enum pattern_kind kind;
	struct arena mem;

	copy = *patterns;
	request_patterns_terminate(&copy);
	arena_init(&mem, 1024 * 1024);
	kind = request_patterns_match(
		&copy, &(struct pattern_subject){str_from(method), str_from(path), .mem = &mem});
	arena_fini(&mem);
	return kind;
}

static bool matches_as(enum pattern_kind kind, const char *glob, const char *method,
		       const char *path)
{
	struct request_patterns patterns = {0};

	assert_null(request_patterns_add(&patterns, kind, str_from(glob)));
	return match(&patterns, method, path) == kind;
}

static void other_spellings_of_a_path_only_gain_protection(void **state)
{
	static const struct {
		const char *glob, *method, *path;
		bool guards, reads;
	} rows[] = {
		{"POST /repos/*/issues", "POST", "/repos/a/b/issues", true, true},
		{"post  /a ", "POST", "/a", true, true},
		{"POST /issues", "POST", "/%69ssues", true, true},
		{"POST /caf\xC3\xA9", "POST", "/caf%c3%a9", true, true},
		{"POST /a%20b/%2A", "POST", "/a%20b/*", true, true},
		{"POST /p/a%2fb", "POST", "/p/a%2Fb", true, true},
		{"POST /v[12]/?", "POST", "/v2/a", true, true},
		{"PUT *", "PUT", "/a/b", true, true},
		{"*", "DELETE", "/a", true, true},
		{"* /x/*", "MOVE", "/x/a", true, true},
		{"GET /send", "GET", "/send", true, true},

		{"POST /a/issues", "POST", "//a//issues", true, false},
		{"POST /a/issues", "POST", "/a/issues/", true, false},
		{"POST /a/issues/", "POST", "/a/issues", true, false},
		{"POST /a/issues", "POST", "/A/Issues", true, false},
		{"POST /a/issues", "POST", "/a%2Fissues", true, false},
		{"POST /a/issues", "POST", "/a;v=1/issues;x", true, false},
		{"POST /*search", "POST", "/issues;search", true, false},
		{"POST /search/*", "POST", "/search/../issues", true, false},
		{"POST /search/*", "POST", "/search/%2e%2e%2Fissues", true, false},

		{"POST /a", "PUT", "/a", false, false},
		{"POST /a", "POST", "/a/b", false, false},
		{"POST /a", "POST", "/b/a", false, false},
		{"POST /a/%2A", "POST", "/a/b", false, false},
		{"* /x/*", "GET", "/x/a", false, false},
		{"* /x/*", "PROPFIND", "/x/a", false, false},
	};

	for (size_t i = 0; i < COUNT(rows); i++) {
		const char *glob = rows[i].glob, *method = rows[i].method, *path = rows[i].path;

		if (matches_as(PATTERN_GUARD, glob, method, path) != rows[i].guards ||
		    matches_as(PATTERN_REPEATABLE, glob, method, path) != rows[i].guards ||
		    matches_as(PATTERN_READ, glob, method, path) != rows[i].reads)
			fail_msg("%s and %s %s", glob, method, path);
	}
}

static void guard_wins_over_read_and_read_over_repeatable(void **state)
{
	struct request_patterns patterns = {0};

	assert_int_equal(match(&patterns, "POST", "/a"), PATTERN_NONE);
	assert_null(request_patterns_add(&patterns, PATTERN_REPEATABLE, STR("POST /*")));
	assert_null(request_patterns_add(&patterns, PATTERN_READ, STR("POST /a/*")));
	assert_null(request_patterns_add(&patterns, PATTERN_GUARD, STR("PUT /a/c")));
	assert_null(request_patterns_add(&patterns, PATTERN_GUARD, STR("POST /a/b")));
	assert_int_equal(match(&patterns, "POST", "/a/b"), PATTERN_GUARD);
	assert_int_equal(match(&patterns, "POST", "/a/c"), PATTERN_READ);
	assert_int_equal(match(&patterns, "POST", "/b"), PATTERN_REPEATABLE);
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
	struct request_patterns patterns = {0};

	for (size_t i = 0; i < COUNT(rows); i++) {
		const char *wrong =
			request_patterns_add(&patterns, PATTERN_GUARD, str_from(rows[i][0]));

		if (!wrong || !strstr(wrong, rows[i][1]))
			fail_msg("%s: %s", rows[i][0], wrong ? wrong : "accepted");
	}
}

static void the_longest_list_keeps_its_last_byte(void **state)
{
	char glob[REQUEST_PATTERNS_SIZE] = "PUT /";
	struct request_patterns patterns = {0};

	memset(glob + 5, 'a', sizeof(glob) - 7);
	assert_non_null(request_patterns_add(&patterns, PATTERN_READ, str_from(glob)));
	glob[strlen(glob) - 1] = '\0';
	assert_null(request_patterns_add(&patterns, PATTERN_READ, str_from(glob)));
	assert_int_equal(match(&patterns, "PUT", glob + 4), PATTERN_READ);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(other_spellings_of_a_path_only_gain_protection),
		cmocka_unit_test(guard_wins_over_read_and_read_over_repeatable),
		cmocka_unit_test(a_glob_that_could_never_match_is_refused),
		cmocka_unit_test(the_longest_list_keeps_its_last_byte),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
