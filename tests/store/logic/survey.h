/* Makes operations unknown, and counts those that need an operator. */
#ifndef TESTS_STORE_SURVEY_H
#define TESTS_STORE_SURVEY_H

#include "ruled.h"

static inline struct store_operation lose(struct world *world, struct store_command *claim)
{
	struct store_operation operation = ruled_done(world, claim);

	assert_int_equal(world_do(world, world_settle(world, &operation, EVENT_LOST_SIGHT)), 0);
	return operation;
}

static inline size_t listed(struct world *world, bool filter_blocking)
{
	struct store_command *list = world_command(world, STORE_LIST);

	list->list.filter_state = STATE_UNKNOWN;
	list->list.filter_blocking = filter_blocking;
	assert_int_equal(world_do(world, list), 0);
	return list->list.found_count;
}

/* One whole survey, as the gateway runs it. Returns how many operations block. */
static inline size_t survey(struct world *world)
{
	struct store_command *page = world_command(world, STORE_SURVEY);
	int64_t expired[STORE_PURGE_MAX];
	size_t blocking = 0;

	page->survey.expired = expired;
	do {
		struct store_command *purge = world_command(world, STORE_PURGE);

		assert_int_equal(world_do(world, page), 0);
		blocking += page->survey.blocking;
		purge->purge.unknown = expired;
		purge->purge.unknown_count = page->survey.expired_count;
		if (purge->purge.unknown_count)
			assert_int_equal(world_do(world, purge), 0);
		assert_int_equal(purge->purge.purged, page->survey.expired_count);
	} while (page->survey.has_more);
	return blocking;
}

static inline void expect(struct world *world, size_t blocking, size_t unknown)
{
	struct store_command *count = world_command(world, STORE_COUNT_STATES);

	assert_int_equal(survey(world), blocking);
	assert_int_equal(listed(world, true), blocking);
	assert_int_equal(listed(world, false), unknown);
	assert_int_equal(world_do(world, count), 0);
	assert_int_equal(count->counts[STATE_UNKNOWN], unknown);
}

#endif
