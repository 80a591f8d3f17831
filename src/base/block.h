/*
 * A per-thread cache of the heap blocks behind buffers and arenas.
 *
 * A request takes about a dozen blocks of 1 to 16 KiB, and many requests end together. That
 * overflows malloc's own thread cache, so it would merge and split the same blocks all the time.
 *
 * Blocks come from malloc(), and may be freed by any thread. Sanitized builds cache none.
 */
#ifndef BASE_BLOCK_H
#define BASE_BLOCK_H

#include <stddef.h>

enum {
	BLOCK_MIN = 1024, /* the powers of two in this range are cached */
	BLOCK_MAX = 16 * 1024,
	BLOCK_CACHE_BYTES = 1024 * 1024,
};

/* Like malloc(). */
void *block_alloc(size_t size);

/* Like free(). `size` is the one that was allocated. */
void block_free(void *block, size_t size);

/* Frees the calling thread's cached blocks. From now on it caches up to `bytes`; initially 0. */
void block_cache_reset(size_t bytes);

#endif
