/*
 * A two-way set-associative cache of how names were classified.
 *
 * Matching a name against the word lists takes microseconds, and clients send the same dozen names
 * with every request. Whole names are compared, so a collision only costs a new classification.
 */
#ifndef GATE_NAME_CACHE_H
#define GATE_NAME_CACHE_H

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

/* classify(name), which must depend on nothing but the name. */
uint8_t name_cache_get(struct name_cache *cache, struct str name,
		       uint8_t (*classify)(struct str name));

#endif
