/*
 * Does for a crashed gateway what the kernel would: frees its memory and closes its files.
 *
 * The blocks come from the real allocator, so AddressSanitizer checks them. What libraries allocate
 * for themselves is lost, which is why a process runs only a limited number of histories.
 */
#include "machine.h"

#include <malloc.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum { BLOCKS_MAX = 65536, SPARSE_MIN = 384 * 1024 };

static struct block {
	void *start;
	size_t mapped; /* its size, if it is from mmap() */
} blocks[BLOCKS_MAX];
static size_t block_count;

struct snapshot {
	struct snapshot *next;
	void *start;
	size_t size;
	char bytes[];
};

static void *remember(void *start, size_t mapped)
{
	require(start && start != MAP_FAILED && block_count < BLOCKS_MAX);
	blocks[block_count++] = (struct block){start, mapped};
	return start;
}

/* Most blocks are short-lived, so the search starts with the newest. */
static struct block forget(void *start)
{
	for (size_t i = block_count; start && i-- > 0;) {
		const struct block block = blocks[i];

		if (block.start == start) {
			blocks[i] = blocks[--block_count];
			return block;
		}
	}
	return (struct block){start, 0};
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
	return __real_munmap(forget(start).start, size);
}

WRAPPED(malloc);
void *__wrap_malloc(size_t size)
{
	return remember(__real_malloc(size), 0);
}

WRAPPED(calloc);
void *__wrap_calloc(size_t count, size_t size)
{
	if (count * size >= SPARSE_MIN) /* a history touches only a few pages of the large tables */
		return __wrap_mmap64(NULL, count * size, PROT_READ | PROT_WRITE,
				     MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	return remember(__real_calloc(count, size), 0);
}

WRAPPED(realloc);
void *__wrap_realloc(void *start, size_t size)
{
	return remember(__real_realloc(forget(start).start, size), 0);
}

WRAPPED(free);
void __wrap_free(void *start)
{
	const struct block block = forget(start);

	if (block.mapped)
		__real_munmap(start, block.mapped);
	else
		__real_free(start);
}

/* The real one's guard pages would outlive each crash, until the process has too many mappings. */
WRAPPED(sodium_malloc);
void *__wrap_sodium_malloc(size_t size)
{
	return __wrap_malloc(size);
}

WRAPPED(sodium_free);
void __wrap_sodium_free(void *start)
{
	__wrap_free(start);
}

size_t heap_mark(void)
{
	return block_count;
}

struct snapshot *heap_keep_since(size_t mark)
{
	struct snapshot *first = NULL;

	while (block_count > mark) {
		void *start = blocks[--block_count].start;
		size_t size = malloc_usable_size(start);
		struct snapshot *copy = __real_malloc(sizeof(*copy) + size);

		require(copy);
		*copy = (struct snapshot){first, start, size};
		memcpy(copy->bytes, start, size);
		first = copy;
	}
	return first;
}

void heap_restore(const struct snapshot *snapshot)
{
	for (; snapshot; snapshot = snapshot->next)
		memcpy(snapshot->start, snapshot->bytes, snapshot->size);
}

void resources_crash(void)
{
	while (block_count)
		__wrap_free(blocks[block_count - 1].start);
	require(close_range(STDERR_FILENO + 1, OWN_FD_MIN - 1, 0) == 0);
}
