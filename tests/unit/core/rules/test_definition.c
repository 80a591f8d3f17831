/* Outlines never tell apart two definitions that overlap, and do tell most others apart. */
#include "core/rules/declared/definition.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const char *const patterns[] = {
	"/a",  "/b",	 "/{x}",     "/v1/a",	"/v1/{x}",	    "/{x}/a",		"/v2/a",
	"/a/", "/a/{x}", "/{x}:pay", "/v1/a/b", "/1/2/3/4/5/6/7/a", "/9/2/3/4/5/6/7/a", "/",
};
static const char *const operations[] = {"", "pay", "refund"};
static const char *const bases[] = {"", "/v1"};

enum { PATTERNS = sizeof(patterns) / sizeof(patterns[0]), DEFINITIONS = PATTERNS * 3 * 2 };

static struct key_definition definition_at(size_t n, struct arena *mem)
{
	struct key_definition definition = {.method = STR("POST"),
					    .operation = str_from(operations[n / PATTERNS % 3]),
					    .base_path = str_from(bases[n / PATTERNS / 3])};
	const char *detail;

	assert_int_equal(
		route_read(str_from(patterns[n % PATTERNS]), mem, &definition.route, &detail), 0);
	return definition;
}

static bool outlines_agree(const struct key_definition *a, const struct key_definition *b)
{
	int64_t first[OUTLINE_PARTS], second[OUTLINE_PARTS];

	key_definition_outline(a, first);
	key_definition_outline(b, second);
	assert_true(first[0] != OUTLINE_ANY);
	for (size_t i = 0; i < OUTLINE_PARTS; i++) {
		if (first[i] != second[i] && first[i] != OUTLINE_ANY && second[i] != OUTLINE_ANY)
			return false;
	}
	return true;
}

static void test_outlines(void **state)
{
	struct key_definition all[DEFINITIONS];
	size_t overlapping = 0, apart = 0;
	struct arena mem;

	arena_init(&mem, 1 << 20);
	for (size_t n = 0; n < DEFINITIONS; n++)
		all[n] = definition_at(n, &mem);
	for (size_t n = 0; n < (size_t)DEFINITIONS * DEFINITIONS; n++) {
		const struct key_definition *a = &all[n / DEFINITIONS], *b = &all[n % DEFINITIONS];
		bool agree = outlines_agree(a, b);

		assert_true(agree || !key_definitions_overlap(a, b));
		overlapping += key_definitions_overlap(a, b);
		apart += !agree;
	}
	assert_true(overlapping > DEFINITIONS && apart > DEFINITIONS * DEFINITIONS / 3);
	arena_fini(&mem);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_outlines)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
