/*
 * Does for a crashed gateway what the kernel would: frees its memory and closes its files.
 *
 * The blocks come from the real allocator, so AddressSanitizer checks them. What libraries allocate
 * for themselves is lost, which is why a process runs only a limited number of histories.
 */
#include "machine.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum { BLOCKS_MAX = 65536 };

static struct block {
	void *start;
	size_t mapped; /* its size, if it is from mmap() */
} blocks[BLOCKS_MAX];
static size_t block_count;

static void *remember(void *start, size_t mapped)
{
	require(block_count < BLOCKS_MAX);
	blocks[block_count++] = (struct block){start, mapped};
	return start;
}

/* Most blocks are short-lived, so the search starts with the newest. */
static void *forget(void *start)
{
	for (size_t i = block_count; start && i-- > 0;) {
		if (blocks[i].start == start) {
			blocks[i] = blocks[--block_count];
			break;
		}
	}
	return start;
}

WRAPPED(malloc);
void *__wrap_malloc(size_t size)
{
	return remember(__real_malloc(size), 0);
}

WRAPPED(calloc);
void *__wrap_calloc(size_t count, size_t size)
{
	return remember(__real_calloc(count, size), 0);
}

WRAPPED(realloc);
void *__wrap_realloc(void *start, size_t size)
{
	return remember(__real_realloc(forget(start), size), 0);
}

WRAPPED(free);
void __wrap_free(void *start)
{
	__real_free(forget(start));
}

WRAPPED(mmap64);
void *__wrap_mmap64(void *place, size_t size, int access, int flags, int fd, off64_t offset)
{
	void *start = __real_mmap64(place, size, access, flags, fd, offset);

	return flags & MAP_FIXED ? start : remember(start, size);
}

WRAPPED(munmap);
int __wrap_munmap(void *start, size_t size)
{
	return __real_munmap(forget(start), size);
}

void resources_crash(void)
{
	while (block_count) {
		const struct block *block = &blocks[--block_count];

		if (block->mapped)
			__real_munmap(block->start, block->mapped);
		else
			__real_free(block->start);
	}
	require(close_range(STDERR_FILENO + 1, OWN_FD_MIN - 1, 0) == 0);
}
