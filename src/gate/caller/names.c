/* Compares, hashes and caches header names (see names.h). */
#include "gate/caller/names.h"

#include "core/text.h"

bool name_is_listed(struct str name, const struct text_list *names)
{
	for (size_t i = 0; i < names->count; i++) {
		if (text_names_header(name, names->texts[i]))
			return true;
	}
	return false;
}

bool name_is_routine(struct str name)
{
	return str_equal_nocase(name, STR("Host")) || str_equal_nocase(name, STR("Accept")) ||
	       str_equal_nocase(name, STR("Accept-Encoding")) ||
	       str_equal_nocase(name, STR("Connection")) ||
	       str_equal_nocase(name, STR("Content-Length")) ||
	       str_equal_nocase(name, STR("Content-Type")) ||
	       str_equal_nocase(name, STR("Idempotency-Key")) ||
	       str_equal_nocase(name, STR("User-Agent"));
}

void name_hash(struct hasher *hasher, struct str name)
{
	for (size_t i = 0; i < name.len; i++)
		hasher_add(hasher, &(char){ascii_lower(name.at[i])}, 1);
}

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
