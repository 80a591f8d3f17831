/* Filling and testing the filters of search blocks (search_filter.h). */
#include "store/sqlite/search_filter.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
	RANGE_HINTS = 2048,
	ARRAY_WORDS = 20 * RANGE_HINTS, /* 1 false positive in 7,000 for each range */
	BLOCK_COST = RANGE_HINTS / 16,	/* keeps a range short even if its blocks have few hints */
};

static size_t array_of(size_t range)
{
	return range / BLOOM_FILTERS % SEARCH_FILTER_ARRAYS;
}

void search_filter_fini(struct search_filter *filter)
{
	for (size_t i = 0; i < SEARCH_FILTER_ARRAYS; i++)
		free(filter->words[i]);
	free(filter->ranges);
	*filter = (struct search_filter){0};
}

int64_t search_filter_end(const struct search_filter *filter)
{
	return filter->count ? filter->ranges[filter->count - 1].last : 0;
}

static bool open_range(struct search_filter *filter, struct key_range keys)
{
	uint32_t **words = &filter->words[array_of(filter->count)];

	if (filter->count % BLOOM_FILTERS == 0) {
		struct key_range *ranges =
			realloc(filter->ranges, (filter->count + BLOOM_FILTERS) * sizeof(*ranges));

		if (!ranges)
			return false;
		filter->ranges = ranges;
	}
	if (!*words)
		*words = calloc(ARRAY_WORDS, sizeof(**words));
	if (!*words)
		return false;
	filter->ranges[filter->count++] = keys;
	filter->room = RANGE_HINTS;
	return true;
}

/* The number of ranges that end, or start, at or below `key`. */
static size_t count_up_to(const struct search_filter *filter, int64_t key, bool by_end)
{
	size_t low = 0, high = filter->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if ((by_end ? filter->ranges[middle].last : filter->ranges[middle].first) <= key)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static void add_to_range(struct search_filter *filter, size_t range, struct key_range keys,
			 struct str hints)
{
	struct key_range *ranges = filter->ranges;

	ranges[range].last = MAX(ranges[range].last, keys.last);
	ranges[range].first = MIN(ranges[range].first, keys.first);
	for (size_t i = range; i > 0 && ranges[i - 1].first > keys.first; i--)
		ranges[i - 1].first = keys.first;
	for (size_t at = 0; at < hints.len; at += HINT_SIZE)
		bloom_add(filter->words[array_of(range)], range,
			  bloom_probes_of(hint_tag(hints.at + at), ARRAY_WORDS));
}

bool search_filter_add(struct search_filter *filter, struct key_range keys, struct str hints)
{
	if (keys.last < search_filter_end(filter)) {
		add_to_range(filter, count_up_to(filter, keys.last - 1, true), keys, hints);
		return true;
	}
	if (keys.last > search_filter_end(filter))
		filter->room -= MIN(filter->room, BLOCK_COST);
	for (;;) {
		size_t len;

		if (!filter->room && !open_range(filter, keys))
			return false;
		len = MIN(hints.len, filter->room * HINT_SIZE);
		add_to_range(filter, filter->count - 1, keys, str_of(hints.at, len));
		filter->room -= len / HINT_SIZE;
		if (len == hints.len)
			return true;
		hints = str_of(hints.at + len, hints.len - len);
	}
}

bool search_filter_seek(const struct search_filter *filter, uint32_t tag, struct key_range keys,
			bool wants_last, int64_t *out_key)
{
	const struct bloom_probes probes = bloom_probes_of(tag, ARRAY_WORDS);
	size_t low = count_up_to(filter, keys.first - 1, true);
	size_t high = count_up_to(filter, keys.last, false), tested = SIZE_MAX;
	uint32_t matches = 0;

	while (low < high) {
		size_t range = wants_last ? --high : low++;

		if (array_of(range) != tested) {
			tested = array_of(range);
			matches = bloom_test(filter->words[tested], &probes);
		}
		if (matches >> range % BLOOM_FILTERS & 1) {
			*out_key = wants_last ? MIN(filter->ranges[range].last, keys.last)
					      : MAX(filter->ranges[range].first, keys.first);
			return true;
		}
	}
	return false;
}
