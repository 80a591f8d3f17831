/* The static program's memcpy copies exactly its bytes, at every length and alignment. */
#include "short_copy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

enum { LEN_MAX = 600, ALIGNMENTS = 17, ROOM = LEN_MAX + 2 * ALIGNMENTS };

void *short_copy_real(void *to, const void *from, size_t len)
{
	return memcpy(to, from, len);
}

static void every_length_is_copied_exactly(void **state)
{
	unsigned char source[ROOM];

	for (size_t i = 0; i < ROOM; i++)
		source[i] = (unsigned char)(1 + i % 251);
	for (size_t len = 0; len <= LEN_MAX; len++) {
		for (size_t at = 0; at < ALIGNMENTS; at++) {
			const unsigned char *from = source + (at + len) % ALIGNMENTS;
			unsigned char actual[ROOM] = {}, expected[ROOM] = {};

			memcpy(expected + at, from, len);
			assert_ptr_equal(short_copy(actual + at, from, len), actual + at);
			assert_memory_equal(actual, expected, ROOM);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(every_length_is_copied_exactly)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
