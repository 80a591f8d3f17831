/*
 * POSIX patterns match what regexec() matches, Perl-style patterns mean what they do in Perl, and
 * patterns that could never work are rejected.
 */
#include "config/settings/pattern.h"

#include <regex.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

enum { PATTERNS = 4000, TEXTS = 40, TEXT_SIZE = 256 };

static void compile(const char *pattern, struct matcher *matcher)
{
	char detail[PATTERN_DETAIL_MAX];

	if (pattern_compile(str_from(pattern), matcher, detail) != 0)
		fail_msg("%s: %s", pattern, detail);
}

static void expect(const char *pattern, const struct matcher *matcher, const char *text,
		   bool expected)
{
	bool matches = !expected;
	size_t work = 0;

	if (matcher_search(matcher, str_from(text), &work, &matches) != 0 || matches != expected)
		fail_msg("`%s` should %smatch `%s`", pattern, expected ? "" : "not ", text);
}

static size_t next_random(uint32_t *seed, size_t limit)
{
	*seed = *seed * 1103515245U + 12345U;
	return (*seed >> 16) % limit;
}

/* Anchors stay at the ends: elsewhere glibc lets them match at a newline, contrary to POSIX. */
static void random_pattern(uint32_t *seed, char out[TEXT_SIZE])
{
	static const char *const starts[] = {"", "^", "^", "\\<", "\\b", "\\`"};
	static const char *const ends[] = {"", "$", "$", "\\>", "\\b", "\\'"};
	static const char *const repeats[] = {"",    "",     "",     "*",      "+",	"?",
					      "{2}", "{,2}", "{1,}", "{,}",    "*+",	"++",
					      "+?",  "?+",   "{2}?", "{1,2}+", "{2}{2}"};
	static const char *const atoms[] = {"a",
					    "a",
					    "d",
					    ".",
					    "\\.",
					    "\\\\",
					    "\\w",
					    "\\W",
					    "\\s",
					    "\\-",
					    ")",
					    "}",
					    "(a|d)",
					    "(a|)",
					    "(a+?d)",
					    "a|d",
					    "[\\]",
					    "[^\\]",
					    "[\\.]",
					    "[a\\-]",
					    "[\\\\d]",
					    "[]a]",
					    "[^]a]",
					    "[[a]",
					    "[.a.]",
					    "[A-\\]",
					    "[--a]",
					    "[[:alpha:]]",
					    "[^[:space:]\\]",
					    "[[.-.]a]",
					    "[[=a=]]"};
	int length = snprintf(out, TEXT_SIZE, "%s", starts[next_random(seed, COUNT(starts))]);

	for (size_t left = 1 + next_random(seed, 3); left > 0; left--) {
		const char *atom = atoms[next_random(seed, COUNT(atoms))];

		length += snprintf(out + length, TEXT_SIZE - (size_t)length, "%s%s", atom,
				   repeats[next_random(seed, COUNT(repeats))]);
	}
	snprintf(out + length, TEXT_SIZE - (size_t)length, "%s",
		 ends[next_random(seed, COUNT(ends))]);
}

static void test_posix_patterns_agree_with_regexec(void **state)
{
	static const char alphabet[] = "aaaad1.\\-])} \n";
	uint32_t seed = 1;

	for (int round = 0; round < PATTERNS; round++) {
		char pattern[TEXT_SIZE];
		struct matcher matcher;
		regex_t reference;

		random_pattern(&seed, pattern);
		assert_int_equal(regcomp(&reference, pattern, REG_EXTENDED | REG_NOSUB), 0);
		compile(pattern, &matcher);
		for (int i = 0; i < TEXTS; i++) {
			char text[8] = {0};

			for (size_t left = next_random(&seed, 6); left > 0; left--)
				text[left - 1] = alphabet[next_random(&seed, sizeof(alphabet) - 1)];
			expect(pattern, &matcher, text, regexec(&reference, text, 0, NULL, 0) == 0);
		}
		matcher_fini(&matcher);
		regfree(&reference);
	}
}

static void test_examples(void **state)
{
	static const struct {
		const char *pattern, *match, *mismatch;
	} cases[] = {
		{"^INV-\\d+$", "INV-12", "INV-dd"},
		{"^\\d+$", "1", "1\n"},
		{"^\\d+?$", "12", ""},
		{"^\\d{,2}$", "12", "123"},
		{"^[\\w-]+$", "a-1", "\\"},
		{"^[\\w-.]+$", "a-.", "/"},
		{"^[a-z\\-_]+$", "a-_", "^"},
		{"^[^\\r\\n]+$", "rn", "a\nb"},
		{"^[^\\]]\\d$", "a1", "]1"},
		{"(?i)^prod", "PROD", "dev"},
		{"^(?!dev)", "prod", "dev"},
		{"\\Aa\\z", "a", "Aaz"},
		{"^\\Q[{\\E$", "[{", "Q"},
		{"^\\p{L}{2}$", "éß", "é1"},
		{"^.{3}$", "日本語", "日"},
		{"^é+?$", "éé", "e"},
		{"^([a-z]|-){1,2000}$", "a-b", "a_b"},
	};

	for (size_t i = 0; i < COUNT(cases); i++) {
		struct matcher matcher;

		compile(cases[i].pattern, &matcher);
		expect(cases[i].pattern, &matcher, cases[i].match, true);
		expect(cases[i].pattern, &matcher, cases[i].mismatch, false);
		matcher_fini(&matcher);
	}
}

static void test_rejections(void **state)
{
	static const char *const cases[][2] = {
		{"(a)\\1", "back-references"},
		{"(?<x>a)\\k<x>", "back-references"},
		{"a{1, 3}", "repeat count"},
		{"/^prod/i", "slashes"},
		{"/prod$/", "slashes"},
		{"^$STAGE-", "${NAME}"},
		{"\bprod\b", "single quotes"},
		{"[^\\]]", "ambiguous"},
		{"\\<a\\d", "ambiguous"},
		{"[:digit:]+", "class"},
		{"\\y", "unrecognized"},
		{"(((ab){100}){100}){100}", "too large"},
		{"/prod/i", "slashes"},
		{"/a\\/b/gi", "slashes"},
		{"^prod-\\\\d+$", "doubled backslash"},
	};

	for (size_t i = 0; i < COUNT(cases); i++) {
		char detail[PATTERN_DETAIL_MAX] = "";
		struct matcher matcher;

		if (pattern_compile(str_from(cases[i][0]), &matcher, detail) != PATTERN_WRONG ||
		    !strstr(detail, cases[i][1]))
			fail_msg("%s: %s", cases[i][0], detail);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_posix_patterns_agree_with_regexec),
		cmocka_unit_test(test_examples),
		cmocka_unit_test(test_rejections),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
