/* One stack of free blocks for each size: the block freed last is likely in the CPU's cache. */
#include "base/block.h"

#include <stdlib.h>

enum { SIZES = 5 };
static_assert(BLOCK_MIN << (SIZES - 1) == BLOCK_MAX, "one stack for each power of two");

struct free_block {
	struct free_block *next;
};

static thread_local struct {
	struct free_block *stacks[SIZES];
	size_t room;
} cache;

/* NULL if blocks of this size are not cached. */
static struct free_block **stack_of(size_t size)
{
	if (size < BLOCK_MIN || size > BLOCK_MAX || (size & (size - 1)))
		return NULL;
	return &cache.stacks[__builtin_ctzl(size / BLOCK_MIN)];
}

void *block_alloc(size_t size)
{
	struct free_block **stack = stack_of(size), *block;

	if (!stack || !*stack)
		return malloc(size);
	block = *stack;
	*stack = block->next;
	__builtin_prefetch(*stack, 1);
	cache.room += size;
	return block;
}

void block_free(void *block, size_t size)
{
	struct free_block **stack = stack_of(size), *freed = block;

	if (!block || !stack || size > cache.room) {
		free(block);
		return;
	}
	freed->next = *stack;
	*stack = freed;
	cache.room -= size;
}

void block_cache_reset(size_t bytes)
{
	for (size_t i = 0; i < SIZES; i++) {
		while (cache.stacks[i]) {
			struct free_block *block = cache.stacks[i];

			cache.stacks[i] = block->next;
			free(block);
		}
	}
#ifdef BLOCK_UNCACHED
	bytes = 0;
#endif
	cache.room = bytes;
}
