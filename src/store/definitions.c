/* The index of key definitions is stored as little-endian 64-bit numbers, in the struct's order. */
#include "store/definitions.h"

#include "base/err.h"

#include <endian.h>
#include <inttypes.h>

enum { HEAD_SIZE = sizeof(int64_t) }; /* the revision */

static void convert(void *to, const void *from, size_t size)
{
	for (size_t at = 0; at < size; at += sizeof(uint64_t)) {
		uint64_t number;

		memcpy(&number, (const char *)from + at, sizeof(number));
		number = htole64(number);
		memcpy((char *)to + at, &number, sizeof(number));
	}
}

int definition_index_read(struct str text, struct arena *mem, struct definition_index *out)
{
	*out = (struct definition_index){0};
	if (!text.len)
		return 0;
	if (text.len > DEFINITION_INDEX_MAX || text.len % sizeof(*out->entries) != HEAD_SIZE)
		return FAIL_STORE;
	out->entries = arena_alloc(mem, text.len);
	if (!out->entries)
		return FAIL_MEMORY;
	out->count = text.len / sizeof(*out->entries);
	convert(&out->revision, text.at, HEAD_SIZE);
	convert(out->entries, text.at + HEAD_SIZE, text.len - HEAD_SIZE);
	return 0;
}

struct str definition_index_text(const struct definition_index *index, struct arena *mem)
{
	size_t size = HEAD_SIZE + index->count * sizeof(*index->entries);
	char *text = arena_alloc(mem, size);

	if (text) {
		convert(text, &index->revision, HEAD_SIZE);
		convert(text + HEAD_SIZE, index->entries, size - HEAD_SIZE);
	}
	return str_of(text, size);
}

struct str definition_document_name(int64_t id, struct arena *mem)
{
	return arena_printf(mem, "%016" PRIx64, (uint64_t)id);
}
