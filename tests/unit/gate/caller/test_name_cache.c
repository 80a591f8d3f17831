/* The name cache returns what classifying would, and classifies a repeated name once. */
#include "gate/caller/names.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

static int calls;

static uint8_t checksum(struct str name)
{
	unsigned sum = 7;

	calls++;
	for (size_t i = 0; i < name.len; i++)
		sum = sum * 33 + (unsigned char)name.at[i];
	return (uint8_t)sum;
}

static void repeated_names_are_classified_once(void **state)
{
	/* The first two have the same length and ending, so they share a set. */
	const struct str names[] = {STR("X-Tenant-Token"), STR("X-Paging-Token"), STR("Accept")};
	static struct name_cache cache;

	calls = 0;
	for (int i = 0; i < 30; i++)
		name_cache_get(&cache, names[i % 3], checksum);
	assert_int_equal(calls, 3);
}

/* Seeded: names of two letters collide often, and are prefixes of one another. */
static void a_name_never_gets_the_traits_of_another(void **state)
{
	static struct name_cache cache;
	char text[NAME_CACHE_NAME_MAX + 4];
	uint32_t seed = 1;

	memset(text, 'a', sizeof(text));
	for (int i = 0; i < 100000; i++) {
		struct str name;

		seed = seed * 1664525 + 1013904223;
		name = str_of(text, (seed >> 8) % (sizeof(text) + 1));
		if (i % 50 == 0)
			text[(seed >> 20) % sizeof(text)] ^= 'a' ^ 'b';
		assert_int_equal(name_cache_get(&cache, name, checksum), checksum(name));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(repeated_names_are_classified_once),
		cmocka_unit_test(a_name_never_gets_the_traits_of_another),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
