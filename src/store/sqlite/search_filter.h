/*
 * Which search blocks may have a hint with a given tag: a Bloom filter for each range of row keys.
 *
 * Nothing is ever removed, so a rollback or a purge only causes false positives. No I/O.
 */
#ifndef STORE_SQLITE_SEARCH_FILTER_H
#define STORE_SQLITE_SEARCH_FILTER_H

#include "store/sqlite/hints.h"

enum { SEARCH_FILTER_ARRAYS = 1024 }; /* of 160 KiB; any further ranges share them */

struct key_range {
	int64_t first, last; /* inclusive; empty if last < first */
};

/* Starts as zero. */
struct search_filter {
	struct key_range *ranges; /* they may overlap, but both of their ends ascend */
	size_t count;
	size_t room; /* for hints, in the filter of the last range */
	uint32_t *words[SEARCH_FILTER_ARRAYS];
};

void search_filter_fini(struct search_filter *filter);

/* Records that any of these keys may have the hints' tags. False without memory. */
[[nodiscard]] bool search_filter_add(struct search_filter *filter, struct key_range keys,
				     struct str hints);

/* The largest key that was ever added; or 0. */
int64_t search_filter_end(const struct search_filter *filter);

/* The first or the last of `keys` that may have the tag. False: none has it. */
bool search_filter_seek(const struct search_filter *filter, uint32_t tag, struct key_range keys,
			bool wants_last, int64_t *out_key);

#endif
