/*
 * A cache of freed blocks for each thread, in front of musl's malloc. Only the static program links
 * it, with --wrap for malloc, calloc and free.
 *
 * musl's allocator has one lock, and unmaps memory as soon as it is free. That keeps the process
 * small, but SQLite and OpenSSL allocate and free the same sizes for every write, and pay for both.
 *
 * Every block comes from the real malloc, so realloc and aligned_alloc need no wrapper. A thread
 * keeps a few blocks of each small size, and frees them when it exits.
 */
#include "base/malloc_cache.h"

#include <malloc.h>
#include <pthread.h>
#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>

enum {
	UNIT = 16,
	STEPS = 8, /* size classes for each doubling */
	BLOCK_BYTES_MAX = 32 * 1024,
	CLASSES = 9 * STEPS + 1, /* from 0 to BLOCK_BYTES_MAX */
	CLASS_BYTES_MAX = 64 * 1024,
	CLASS_BLOCKS_MAX = 32,
};

enum cache_state { CACHE_UNUSED, CACHE_OPEN, CACHE_CLOSED };

struct cached_block {
	struct cached_block *next;
	const void *mark; /* the cache's address, while the block is in it */
};

static thread_local struct {
	struct cached_block *stacks[CLASSES];
	unsigned char counts[CLASSES];
	enum cache_state state;
} cache;

static pthread_once_t exit_key_once = PTHREAD_ONCE_INIT;
static pthread_key_t exit_key;
static bool has_exit_key;

/* The classes are 0 to 16 units, then 18, 20 ... 32, then 36, 40 ... 64, and so on. */
static size_t class_bytes(size_t size_class)
{
	if (size_class < STEPS)
		return size_class * UNIT;
	return ((STEPS + size_class % STEPS) * UNIT) << (size_class / STEPS - 1);
}

/* The largest class that is no larger than `bytes`. */
static size_t class_within(size_t bytes)
{
	size_t units = bytes / UNIT;
	size_t doublings = units < STEPS ? 0 : (size_t)(63 - __builtin_clzll(units / STEPS));

	return doublings * STEPS + (units >> doublings);
}

void *malloc_cache_alloc(size_t bytes)
{
	struct cached_block *block;
	size_t size_class;

	if (bytes == 0 || bytes > BLOCK_BYTES_MAX)
		return malloc_cache_real_alloc(bytes);
	size_class = class_within(bytes - 1) + 1;
	block = cache.stacks[size_class];
	if (!block)
		return malloc_cache_real_alloc(class_bytes(size_class));
	cache.stacks[size_class] = block->next;
	cache.counts[size_class]--;
	block->mark = NULL;
	return block;
}

/* musl's calloc would take a cached block for a fresh mapping, and not clear it. */
void *malloc_cache_calloc(size_t count, size_t size)
{
	size_t bytes;
	void *block;

	if (ckd_mul(&bytes, count, size) || bytes > BLOCK_BYTES_MAX)
		return malloc_cache_real_calloc(count, size);
	block = malloc_cache_alloc(bytes);
	return block ? memset(block, 0, bytes) : NULL;
}

/* Later destructors of the thread may still free blocks; those bypass the cache. */
static void close_cache(void *unused)
{
	cache.state = CACHE_CLOSED;
	for (size_t size_class = 0; size_class < CLASSES; size_class++) {
		while (cache.stacks[size_class]) {
			struct cached_block *block = cache.stacks[size_class];

			cache.stacks[size_class] = block->next;
			malloc_cache_real_free(block);
		}
	}
}

static void create_exit_key(void)
{
	has_exit_key = pthread_key_create(&exit_key, close_cache) == 0;
}

static bool open_cache(void)
{
	if (cache.state == CACHE_UNUSED) {
		cache.state = CACHE_CLOSED;
		pthread_once(&exit_key_once, create_exit_key);
		if (has_exit_key && pthread_setspecific(exit_key, &cache) == 0)
			cache.state = CACHE_OPEN;
	}
	return cache.state == CACHE_OPEN;
}

static bool is_cached(const struct cached_block *block, size_t size_class)
{
	const struct cached_block *other = cache.stacks[size_class];

	while (other && other != block)
		other = other->next;
	return other != NULL;
}

void malloc_cache_free(void *pointer)
{
	struct cached_block *block = pointer;
	size_t bytes, size_class;

	if (!block)
		return;
	/* musl checks the block's header and end here, as its free() does. */
	bytes = malloc_usable_size(block);
	size_class = class_within(bytes);
	if (bytes < UNIT || bytes > BLOCK_BYTES_MAX) {
		malloc_cache_real_free(block);
		return;
	}
	if (block->mark == &cache && is_cached(block, size_class))
		abort(); /* freed twice */
	if (cache.counts[size_class] == CLASS_BLOCKS_MAX ||
	    cache.counts[size_class] * bytes >= CLASS_BYTES_MAX || !open_cache()) {
		malloc_cache_real_free(block);
		return;
	}
	block->mark = &cache;
	block->next = cache.stacks[size_class];
	cache.stacks[size_class] = block;
	cache.counts[size_class]++;
}
