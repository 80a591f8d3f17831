/* The index of key definitions is stored as little-endian 64-bit numbers, in the struct's order. */
#include "store/definitions.h"

#include <endian.h>
#include <inttypes.h>

enum { HEAD_SIZE = offsetof(struct definition_index, entries) };

static void convert(void *to, const void *from, size_t size)
{
	for (size_t at = 0; at < size; at += sizeof(uint64_t)) {
		uint64_t number;

		memcpy(&number, (const char *)from + at, sizeof(number));
		number = htole64(number);
		memcpy((char *)to + at, &number, sizeof(number));
	}
}

bool definition_index_read(struct str text, struct definition_index *out)
{
	size_t count = text.len / sizeof(*out->entries);

	if (count > DEFINITION_ENTRIES_MAX ||
	    (text.len && text.len % sizeof(*out->entries) != HEAD_SIZE))
		return false;
	out->revision = 0;
	out->count = count;
	convert(out, text.at, text.len);
	return true;
}

struct str definition_index_text(const struct definition_index *index, struct arena *mem)
{
	size_t size = HEAD_SIZE + index->count * sizeof(*index->entries);
	char *text = arena_alloc(mem, size);

	if (text)
		convert(text, index, size);
	return str_of(text, size);
}

struct str definition_document_name(int64_t id, struct arena *mem)
{
	return arena_printf(mem, "%016" PRIx64, (uint64_t)id);
}
