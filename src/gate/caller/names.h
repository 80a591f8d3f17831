/*
 * Compare and hash the names of headers, ignoring case. core/name.h says what a name means.
 */
#ifndef GATE_NAMES_H
#define GATE_NAMES_H

#include "base/hash.h"
#include "config/settings.h"
#include "core/name.h"
#include "core/name_words.h"

/* Is `name` one of the configured names? */
bool name_is_listed(struct str name, const struct text_list *names);

/* A header of most requests that names neither a credential nor a tenant. Saves the word search. */
bool name_is_routine(struct str name);

/* Add `name` in lower case. */
void name_hash(struct hasher *hasher, struct str name);

/*
 * A two-way set-associative cache of how header names were classified.
 *
 * Matching a name against the word lists takes microseconds, and clients send the same dozen names
 * with every request. Whole names are compared, so a collision only costs a new classification.
 */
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
