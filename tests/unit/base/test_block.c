/* The block cache reuses only what fits, stays within its limit, and belongs to one thread. */
#include "base/block.h"

#include <malloc.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static int start_caching(void **state)
{
	block_cache_reset(BLOCK_CACHE_BYTES);
	return 0;
}

static int stop_caching(void **state)
{
	block_cache_reset(0);
	return 0;
}

/* Seeded: blocks of mixed sizes never overlap, whichever of them came from the cache. */
static void live_blocks_keep_their_bytes(void **state)
{
	static const size_t sizes[] = {1, 512, 1024, 1025, 2048, 3072, 4096, 16384, 16385, 32768};
	struct {
		unsigned char *at;
		size_t size;
	} live[200] = {0};
	uint32_t seed = 1;

	for (int step = 0; step < 5000; step++) {
		size_t i = (seed = seed * 1664525 + 1013904223) >> 16;
		size_t size = sizes[i / 200 % 10];

		i %= 200;
		if (live[i].at) {
			assert_int_equal(live[i].at[0], i);
			assert_memory_equal(live[i].at, live[i].at + 1, live[i].size - 1);
		}
		block_free(live[i].at, live[i].size);
		live[i].at = block_alloc(size);
		live[i].size = size;
		assert_true(malloc_usable_size(live[i].at) >= size);
		memset(live[i].at, (int)i, size);
	}
	for (size_t i = 0; i < 200; i++)
		block_free(live[i].at, live[i].size);
}

static void the_cache_is_bounded_and_can_be_emptied(void **state)
{
	enum { COUNT = 4 * BLOCK_CACHE_BYTES / BLOCK_MAX };
	size_t before = mallinfo2().uordblks;
	void *blocks[COUNT];

#ifdef BLOCK_UNCACHED
	skip();
#endif
	for (int i = 0; i < COUNT; i++)
		blocks[i] = block_alloc(BLOCK_MAX);
	for (int i = 0; i < COUNT; i++)
		block_free(blocks[i], BLOCK_MAX);
	assert_true(mallinfo2().uordblks <= before + BLOCK_CACHE_BYTES + BLOCK_MAX);
	assert_ptr_equal(block_alloc(BLOCK_MAX), blocks[COUNT / 4 - 1]);
	block_free(blocks[COUNT / 4 - 1], BLOCK_MAX);
	block_cache_reset(0);
	assert_true(mallinfo2().uordblks <= before + BLOCK_MAX);
}

static void *use_elsewhere(void *cached)
{
	void *block = block_alloc(BLOCK_MIN);
	void *result = block == cached ? cached : NULL;

	block_free(block, BLOCK_MIN);
	return result;
}

static void another_thread_does_not_get_a_cached_block(void **state)
{
	void *block = block_alloc(BLOCK_MIN), *shared;
	pthread_t thread;

	block_free(block, BLOCK_MIN);
	assert_int_equal(pthread_create(&thread, NULL, use_elsewhere, block), 0);
	assert_int_equal(pthread_join(thread, &shared), 0);
	assert_null(shared);
}

#define ROW(test) cmocka_unit_test_setup_teardown(test, start_caching, stop_caching)

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(live_blocks_keep_their_bytes),
		ROW(the_cache_is_bounded_and_can_be_emptied),
		ROW(another_thread_does_not_get_a_cached_block),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
