/*
 * The arena: chunks of growing size, filled from the front.
 *
 * The first chunk is small (most requests need little), later ones grow with the arena up to a
 * limit; a piece larger than a chunk gets a chunk of its own. Chunk headers are not
 * charged to the ceiling; there are few of them.
 */
#include "base/arena.h"

#include "base/block.h"

enum {
	ARENA_ALIGN = 16,
	CHUNK_FIRST = 4096, /* these two include the header */
	CHUNK_MAX = 64 * 1024,
};

/* A small chunk fills a block that can be cached. */
static size_t next_size(const struct arena *arena, size_t need)
{
	size_t header = sizeof(struct arena_chunk);
	size_t size = CHUNK_FIRST;

	while (size < CHUNK_MAX && size <= arena->used / 2)
		size *= 2;
	while (size < BLOCK_MAX && size < header + need)
		size *= 2;
	return size - header < need ? need : size - header;
}

static struct arena_chunk *add_chunk(struct arena *arena, size_t need)
{
	size_t size = next_size(arena, need);
	struct arena_chunk *chunk, **link = &arena->chunks;

	if (arena->meter && !arena->meter->grow(arena->meter, size))
		return NULL;
	chunk = block_alloc(sizeof(*chunk) + size);
	if (!chunk)
		return NULL;
	/* Later pieces come from the first chunk in the list: keep the one with more room there. */
	if (*link && (*link)->size - (*link)->used > size - need)
		link = &(*link)->next;
	*chunk = (struct arena_chunk){.next = *link, .size = size};
	*link = chunk;
	return chunk;
}

void *arena_alloc(struct arena *arena, size_t size)
{
	struct arena_chunk *chunk = arena->chunks;
	size_t padded;
	char *piece;

	if (size > ARENA_PIECE_MAX)
		return NULL;
	padded = (size + ARENA_ALIGN - 1) & ~(size_t)(ARENA_ALIGN - 1);
	if (padded > arena->ceiling - arena->used) {
		arena->has_hit_ceiling = true;
		return NULL;
	}
	if (!chunk || chunk->size - chunk->used < padded) {
		chunk = add_chunk(arena, padded);
		if (!chunk)
			return NULL;
	}
	piece = chunk->bytes + chunk->used;
	chunk->used += padded;
	arena->used += padded;
	return piece;
}
