/*
 * Which unknown operations need an operator, and the purge of those that do not. Only version 1
 * chooses most of these kinds, but the rows that it has stored keep theirs.
 */
#include "survey.h"

#include <stdio.h>

enum { WINDOW_MS = 600000 };

static struct store_command *keyless(struct world *world, const char *token,
				     enum blocking_kind kind)
{
	struct store_command *claim = world_claim(world, "acme", token, token[0]);

	claim->claim.blocking = (struct store_blocking){kind, WINDOW_MS};
	return claim;
}

static struct store_notices notices(struct world *world)
{
	struct store_command *command = world_command(world, STORE_NOTICES);

	command->notices.limit = 16;
	assert_int_equal(world_do(world, command), 0);
	return command->notices;
}

static void an_idempotent_write_never_blocks_or_notifies(void **state)
{
	struct world *world = world_of(state);
	struct store_operation operation = lose(world, keyless(world, "a", BLOCKING_IDEMPOTENT));

	expect(world, 0, 1);
	assert_true(ruled_found(world, &operation)->operation.blocks_nothing);
	assert_int_equal(notices(world).notice_count, 0);
	world->now_ms -= 5000;
	expect(world, 0, 1);
	assert_int_equal(ruled_moved(world, &operation, EVENT_FOUND_DONE)->result, 0);
	assert_false(ruled_found(world, &operation)->operation.blocks_nothing);
}

static void the_window_starts_when_the_outcome_becomes_unknown(void **state)
{
	struct world *world = world_of(state);
	struct store_operation operation = ruled_done(world, keyless(world, "a", BLOCKING_WINDOW));

	world->now_ms += 2 * (int64_t)WINDOW_MS;
	assert_int_equal(world_do(world, world_settle(world, &operation, EVENT_LOST_SIGHT)), 0);
	world->now_ms += WINDOW_MS - 1;
	expect(world, 1, 1);
	assert_false(notices(world).notices[0].blocks_nothing);
	world->now_ms += 1;
	expect(world, 0, 1);
	assert_true(notices(world).notices[0].blocks_nothing);
}

static void an_interrupted_write_keeps_its_kind(void **state)
{
	struct world *world = world_of(state);

	ruled_done(world, keyless(world, "a", BLOCKING_IDEMPOTENT));
	ruled_done(world, keyless(world, "b", BLOCKING_WINDOW));
	ruled_done(world, keyless(world, "c", BLOCKING_GUARDED));
	world_restart(world);
	expect(world, 2, 3);
	assert_int_equal(notices(world).notice_count, 2);
	world->now_ms += WINDOW_MS;
	world_restart(world);
	expect(world, 1, 3);
}

static void a_write_that_holds_something_blocks_and_stays(void **state)
{
	struct world *world = world_of(state);
	const struct store_operation *taken;
	struct store_command *endless = keyless(world, "h", BLOCKING_WINDOW);
	struct store_operation job = ruled_done(world, keyless(world, "i", BLOCKING_IDEMPOTENT));

	ruled_open_budget(world, "opener", 'B', 100);
	lose(world, keyless(world, "a", BLOCKING_ALWAYS));
	lose(world, keyless(world, "b", BLOCKING_GUARDED));
	lose(world, ruled_unique(keyless(world, "c", BLOCKING_IDEMPOTENT), 'U'));
	lose(world, ruled_lock(keyless(world, "d", BLOCKING_IDEMPOTENT), 'L'));
	lose(world, ruled_budget(keyless(world, "e", BLOCKING_IDEMPOTENT), 'B', 1));
	lose(world, ruled_opens(keyless(world, "f", BLOCKING_IDEMPOTENT), 1));
	ruled_done(world, ruled_outbox(keyless(world, "g", BLOCKING_IDEMPOTENT)));
	taken = &ruled_taken(world, 1)->take.errands[0].operation;
	assert_int_equal(world_do(world, world_settle(world, taken, EVENT_LOST_SIGHT)), 0);
	endless->claim.blocking.for_ms = INT64_MAX;
	lose(world, endless);
	assert_int_equal(ruled_settled(world, &job, EVENT_ACCEPTED)->result, 0);
	assert_int_equal(ruled_moved(world, &job, EVENT_LOST_SIGHT)->result, 0);
	world->now_ms += 1000 * (int64_t)DAY_MS;
	expect(world, 9, 9);
}

static void a_write_blocks_while_it_is_reconciled(void **state)
{
	struct world *world = world_of(state);
	struct store_command *claim = keyless(world, "a", BLOCKING_IDEMPOTENT);
	struct store_command *give_up = world_command(world, STORE_POSTPONE);

	claim->claim.request = (struct store_request){.method = STR("PUT"), .target = STR("/a")};
	give_up->operation = ruled_done(world, claim);
	ruled_settled_until(world, &give_up->operation, EVENT_LOST_SIGHT, 1000);
	world->now_ms += DAY_MS - 1;
	expect(world, 1, 1);
	give_up->postpone.next_ms = INT64_MAX;
	assert_int_equal(world_do(world, give_up), 0);
	expect(world, 0, 1);
	world->now_ms += 1;
	expect(world, 0, 0);
}

static void retention_starts_when_the_block_ends(void **state)
{
	struct world *world = world_of(state);
	struct store_operation operation = lose(world, keyless(world, "a", BLOCKING_WINDOW));

	world->now_ms += WINDOW_MS + DAY_MS - 1;
	expect(world, 0, 1);
	world->now_ms += 1;
	expect(world, 0, 0);
	assert_int_equal(world_find_id(world, &operation.id, "acme")->result, STORE_ABSENT);
	assert_int_equal(notices(world).notice_count, 0);
	assert_int_equal(world_do(world, world_claim(world, "acme", "a", 'a')), STORE_EXPIRED);
	world_restart(world);
	expect(world, 0, 0);
}

static void an_operation_that_was_resolved_after_the_survey_is_not_purged(void **state)
{
	struct world *world = world_of(state);
	struct store_operation operation = lose(world, keyless(world, "a", BLOCKING_IDEMPOTENT));
	struct store_command *page = world_command(world, STORE_SURVEY);
	struct store_command *purge = world_command(world, STORE_PURGE);
	int64_t expired[STORE_PURGE_MAX];

	world->now_ms += DAY_MS;
	page->survey.expired = expired;
	assert_int_equal(world_do(world, page), 0);
	assert_int_equal(page->survey.expired_count, 1);
	assert_int_equal(ruled_moved(world, &operation, EVENT_FOUND_DONE)->result, 0);
	purge->purge.unknown = expired;
	purge->purge.unknown_count = 1;
	assert_int_equal(world_do(world, purge), 0);
	assert_int_equal(ruled_found(world, &operation)->operation.state, STATE_COMPLETED);
}

static void many_are_counted_and_purged_in_pages(void **state)
{
	enum { MANY = STORE_SURVEY_MAX + 100 };
	struct world *world = world_of(state);

	for (int i = 0; i < MANY; i++) {
		struct store_command *claim;
		char token[16];

		snprintf(token, sizeof(token), "t%d", i);
		claim = keyless(world, token, i % 100 ? BLOCKING_IDEMPOTENT : BLOCKING_GUARDED);
		world_submit(world, claim);
	}
	world_wait(world, MANY);
	world_restart(world);
	assert_int_equal(survey(world), MANY / 100 + 1);
	assert_int_equal(listed(world, true), MANY / 100 + 1);
	world->now_ms += DAY_MS;
	expect(world, MANY / 100 + 1, MANY / 100 + 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WORLD_TEST(an_idempotent_write_never_blocks_or_notifies),
		WORLD_TEST(the_window_starts_when_the_outcome_becomes_unknown),
		WORLD_TEST(an_interrupted_write_keeps_its_kind),
		WORLD_TEST(a_write_that_holds_something_blocks_and_stays),
		WORLD_TEST(a_write_blocks_while_it_is_reconciled),
		WORLD_TEST(retention_starts_when_the_block_ends),
		WORLD_TEST(an_operation_that_was_resolved_after_the_survey_is_not_purged),
		WORLD_TEST(many_are_counted_and_purged_in_pages),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
