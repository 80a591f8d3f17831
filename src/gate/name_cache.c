/* Caches the classification of names (see name_cache.h). */
#include "gate/name_cache.h"

/* The names of one vendor share their start, so only the length and the end are hashed. */
static size_t set_of(struct str name)
{
	size_t hash = name.len;

	for (size_t i = name.len > 4 ? name.len - 4 : 0; i < name.len; i++)
		hash = hash * 31 + (unsigned char)name.at[i];
	return hash % NAME_CACHE_SETS;
}

uint8_t name_cache_get(struct name_cache *cache, struct str name,
		       uint8_t (*classify)(struct str name))
{
	struct cached_name *set;

	if (!name.len || name.len > NAME_CACHE_NAME_MAX)
		return classify(name);
	set = cache->sets[set_of(name)];
	for (size_t way = 0; way < 2; way++) {
		if (str_equal(name, str_of(set[way].name, set[way].len)))
			return set[way].traits;
	}
	set[1] = set[0];
	set[0] = (struct cached_name){.len = (uint8_t)name.len, .traits = classify(name)};
	memcpy(set[0].name, name.at, name.len);
	return set[0].traits;
}
