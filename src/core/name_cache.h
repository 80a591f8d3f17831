/*
 * A two-way set-associative cache of how names were classified.
 *
 * Matching a name against the word lists takes microseconds, and clients send the same dozen names
 * with every request. Whole names are compared, so a collision only costs a new classification.
 */
#ifndef CORE_NAME_CACHE_H
#define CORE_NAME_CACHE_H

#include "base/str.h"

enum { NAME_CACHE_SETS = 64, NAME_CACHE_NAME_MAX = 46 };

struct cached_name {
	uint8_t len; /* 0: the slot is free */
	uint8_t traits;
	char name[NAME_CACHE_NAME_MAX];
};

/* For one thread and one `classify` function. Empty when zeroed. */
struct name_cache {
	struct cached_name sets[NAME_CACHE_SETS][2]; /* the newer one first */
};

/* The names of one vendor share their start, so only the length and the end are hashed. */
static inline size_t name_cache_set_of(struct str name)
{
	size_t hash = name.len;

	for (size_t i = name.len > 4 ? name.len - 4 : 0; i < name.len; i++)
		hash = hash * 31 + (unsigned char)name.at[i];
	return hash % NAME_CACHE_SETS;
}

/* classify(name), which must depend on nothing but the name. */
static inline uint8_t name_cache_get(struct name_cache *cache, struct str name,
				     uint8_t (*classify)(struct str name))
{
	struct cached_name *set;

	if (!name.len || name.len > NAME_CACHE_NAME_MAX)
		return classify(name);
	set = cache->sets[name_cache_set_of(name)];
	for (size_t way = 0; way < 2; way++) {
		if (str_equal(name, str_of(set[way].name, set[way].len)))
			return set[way].traits;
	}
	set[1] = set[0];
	set[0] = (struct cached_name){.len = (uint8_t)name.len, .traits = classify(name)};
	memcpy(set[0].name, name.at, name.len);
	return set[0].traits;
}

#endif
