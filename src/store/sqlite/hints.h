/*
 * Hints and Bloom filters, as index runs (runs.h) and search blocks (search.h) use them.
 *
 * A hint is a tag, which is 4 bytes of a hash, and a row key, both little-endian. It only says
 * where to look, because tags collide and rows get purged.
 *
 * An array of words holds 32 interleaved filters, so that one memory access tests them all.
 */
#ifndef STORE_SQLITE_HINTS_H
#define STORE_SQLITE_HINTS_H

#include "base/buf.h"

#include <endian.h>
#include <stdint.h>
#include <string.h>

enum {
	TAG_SIZE = 4,
	HINT_SIZE = TAG_SIZE + sizeof(int64_t),
	BLOOM_FILTERS = 32,
	BLOOM_PROBES = 8,
};

static inline uint32_t hint_tag(const void *hint)
{
	uint32_t tag;

	memcpy(&tag, hint, sizeof(tag));
	return le32toh(tag);
}

static inline int64_t hint_key(const char *hint)
{
	uint64_t key;

	memcpy(&key, hint + TAG_SIZE, sizeof(key));
	return (int64_t)le64toh(key);
}

static inline void hint_append(struct buf *hints, uint32_t tag, int64_t key)
{
	(void)buf_append(hints, &(uint32_t){htole32(tag)}, TAG_SIZE);
	(void)buf_append(hints, &(uint64_t){htole64((uint64_t)key)}, sizeof(key));
}

/* The words that stand for a value, in an array of `word_count`. */
struct bloom_probes {
	size_t at[BLOOM_PROBES];
};

static inline struct bloom_probes bloom_probes_of(uint64_t value, uint64_t word_count)
{
	struct bloom_probes probes;

	for (int i = 0; i < BLOOM_PROBES; i++) {
		value = (value ^ value >> 29) * UINT64_C(0x9e3779b97f4a7c15);
		probes.at[i] = (size_t)((value >> 32) * word_count >> 32);
	}
	return probes;
}

static inline void bloom_add(uint32_t *words, size_t filter, struct bloom_probes probes)
{
	for (int i = 0; i < BLOOM_PROBES; i++)
		words[probes.at[i]] |= 1U << filter % BLOOM_FILTERS;
}

/* One bit for each filter that may have the value. */
static inline uint32_t bloom_test(const uint32_t *words, const struct bloom_probes *probes)
{
	uint32_t filters = UINT32_MAX;

	for (int i = 0; i < BLOOM_PROBES; i++)
		filters &= words[probes->at[i]];
	return filters;
}

#endif
