/* Scheduled work does not stall when the wall clock is set back. */
#include "ruled.h"

enum { HOUR_MS = 3600000, PAUSE_MS = 500 };

static void set_back(struct world *world)
{
	world->wrong_ms -= HOUR_MS;
	world->now_ms -= HOUR_MS;
}

static struct store_operation dispatch(struct world *world, const char *key, char lock)
{
	return ruled_done(world, ruled_queue(ruled_claim(world, key), lock));
}

static void step_before_the_backoff_is_stored(void **state)
{
	struct world *world = world_of(state);
	struct store_operation first = dispatch(world, "first", 'x');
	struct store_command *settle = world_settle(world, &first, EVENT_NOT_SENT);

	dispatch(world, "second", 'x');
	settle->move.schedule.next_ms = world->now_ms + PAUSE_MS;
	world_hold(world);
	world_submit(world, settle);
	set_back(world);
	world_release(world);
	world_wait(world, 1);
	assert_int_equal(ruled_taken(world, 10)->take.due_ms, world->now_ms + PAUSE_MS);
	world->now_ms += PAUSE_MS;
	assert_same_id(&ruled_taken(world, 10)->take.errands[0].operation.id, &first.id);
}

static void step_before_the_backoff_is_submitted(void **state)
{
	struct world *world = world_of(state);
	struct store_operation sent = dispatch(world, "key", 'x');

	set_back(world);
	ruled_settled_until(world, &sent, EVENT_NOT_SENT, HOUR_MS + PAUSE_MS);
	assert_int_equal(ruled_taken(world, 10)->take.due_ms, world->now_ms + PAUSE_MS);
}

static void later_backoff_hides_nothing(void **state)
{
	struct world *world = world_of(state);
	struct store_operation early = dispatch(world, "early", 'x');
	struct store_operation late = dispatch(world, "late", 'y');
	struct store_command *take;

	ruled_settled_until(world, &early, EVENT_NOT_SENT, PAUSE_MS);
	set_back(world);
	ruled_settled_until(world, &late, EVENT_NOT_SENT, HOUR_MS / 2);
	take = ruled_taken(world, 10);
	assert_int_equal(take->take.errand_count, 1);
	assert_same_id(&take->take.errands[0].operation.id, &early.id);
	assert_int_equal(take->take.due_ms, world->now_ms + HOUR_MS / 2);
}

static void check_polling(struct world *world, enum operation_event event)
{
	struct store_operation sent = dispatch(world, "key", 'x');
	struct store_command *postpone = world_command(world, STORE_POSTPONE);

	ruled_settled_until(world, &sent, event, PAUSE_MS);
	for (int step = 0; step < 2; step++) { /* during the pause, then during the lease */
		set_back(world);
		assert_int_equal(ruled_looked(world, 10)->take.errand_count, 1);
		assert_int_equal(ruled_looked(world, 10)->take.errand_count, 0);
	}
	postpone->operation = sent;
	postpone->postpone.planned_ms = world->now_ms;
	postpone->postpone.next_ms = world->now_ms + PAUSE_MS;
	set_back(world);
	assert_int_equal(world_do(world, postpone), 0);
	assert_int_equal(ruled_looked(world, 10)->take.due_ms, world->now_ms + PAUSE_MS);
}

static void unknown_operation_is_probed(void **state)
{
	check_polling(world_of(state), EVENT_LOST_SIGHT);
}

static void job_is_polled(void **state)
{
	check_polling(world_of(state), EVENT_ACCEPTED);
}

static void notification_is_delivered(void **state)
{
	struct world *world = world_of(state);
	struct store_command *claim = ruled_asking(ruled_claim(world, "key"), 1);
	struct store_command *due = world_command(world, STORE_NOTICES);
	struct store_command *retry = world_command(world, STORE_NOTICED);

	claim->approval.is_told = true;
	ruled_done(world, claim);
	set_back(world);
	due->notices.limit = 1;
	assert_int_equal(world_do(world, due), 0);
	assert_int_equal(due->notices.notice_count, 1);
	retry->noticed.notice = due->notices.notices[0];
	retry->noticed.schedule.next_ms = world->now_ms + PAUSE_MS;
	assert_int_equal(world_do(world, retry), 0);
	assert_int_equal(world_do(world, due), 0);
	assert_int_equal(due->notices.notice_count, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WORLD_TEST(step_before_the_backoff_is_stored),
		WORLD_TEST(step_before_the_backoff_is_submitted),
		WORLD_TEST(later_backoff_hides_nothing),
		WORLD_TEST(unknown_operation_is_probed),
		WORLD_TEST(job_is_polled),
		WORLD_TEST(notification_is_delivered),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
