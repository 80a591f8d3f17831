/* The allocator's cache hands out whole blocks, keeps a bounded number, and ends with its thread.
 */
#include "base/malloc_cache.h"

#include <malloc.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdckdint.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static long real_blocks;

void *malloc_cache_real_alloc(size_t bytes)
{
	return malloc_cache_real_calloc(1, bytes);
}

void *malloc_cache_real_calloc(size_t count, size_t size)
{
	size_t bytes;

	if (ckd_mul(&bytes, count, size))
		return NULL;
	real_blocks++;
	return calloc(1, bytes ? bytes : 1);
}

void malloc_cache_real_free(void *pointer)
{
	real_blocks--;
	free(pointer);
}

/* The cache also receives blocks of any size that realloc made. */
static void every_size_fits(void **state)
{
	for (size_t bytes = 0; bytes < 34000; bytes++) {
		void *block = malloc_cache_alloc(bytes);

		assert_true(malloc_usable_size(block) >= bytes);
		malloc_cache_free(block);
		malloc_cache_free(malloc_cache_real_alloc(bytes));
	}
}

static void calloc_clears_a_reused_block(void **state)
{
	static const char zeros[4096];
	char *block = memset(malloc_cache_alloc(sizeof(zeros)), 0xff, sizeof(zeros));

	malloc_cache_free(block);
	assert_ptr_equal(malloc_cache_calloc(4, sizeof(zeros) / 4), block);
	assert_memory_equal(block, zeros, sizeof(zeros));
	malloc_cache_free(block);
	assert_null(malloc_cache_calloc(SIZE_MAX / 2 + 9, 2));
}

static void *allocate_and_free(void *out_kept)
{
	long before = real_blocks;
	void *blocks[100];

	for (size_t i = 0; i < 100; i++)
		blocks[i] = malloc_cache_alloc(16384);
	for (size_t i = 0; i < 100; i++)
		malloc_cache_free(blocks[i]);
	*(long *)out_kept = real_blocks - before;
	return NULL;
}

static void a_thread_keeps_few_blocks_until_it_exits(void **state)
{
	long before = real_blocks, kept = 0;
	pthread_t thread;

	assert_int_equal(pthread_create(&thread, NULL, allocate_and_free, &kept), 0);
	assert_int_equal(pthread_join(thread, NULL), 0);
	assert_int_equal(kept, 4);
	assert_int_equal(real_blocks, before);
}

static void a_double_free_aborts(void **state)
{
	pid_t child = fork();
	int status;

	assert_true(child >= 0);
	if (child == 0) {
		void *block = malloc_cache_alloc(4096);

		setrlimit(RLIMIT_CORE, &(struct rlimit){0});
		malloc_cache_free(block);
		malloc_cache_free(block);
		_exit(0);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(calloc_clears_a_reused_block),
		cmocka_unit_test(a_double_free_aborts),
		cmocka_unit_test(a_thread_keeps_few_blocks_until_it_exits),
		cmocka_unit_test(every_size_fits),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
