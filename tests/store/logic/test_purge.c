/* Purging deletes exactly the expired rows, and keeps pace with new writes. */
#include "logged.h"

#include "auth/callers.h"
#include "gate/gate.h"

#include <poll.h>
#include <stdio.h>

static void complete_operations(int count, int64_t retention_ms, size_t body_size)
{
	static char body[100 * 1024];
	static struct store_command *claims[8 * STORE_PURGE_MAX];
	static int number;
	char token[16];

	for (int i = 0; i < count; i++) {
		snprintf(token, sizeof(token), "t%d", number++);
		claims[i] = world_claim(&world, "acme", token, 'a');
		claims[i]->claim.retention_ms = retention_ms;
		world_submit(&world, claims[i]);
	}
	world_wait(&world, count);
	for (int i = 0; i < count; i++) {
		struct store_command *settle =
			world_settle(&world, &claims[i]->operation, EVENT_SUCCEEDED);

		settle->move.retention_ms = retention_ms;
		settle->move.answer.body = str_of(body, body_size);
		settle->move.answer.length = body_size;
		world_submit(&world, settle);
	}
	world_wait(&world, count);
}

static void assert_rows_match_operations(const char *table)
{
	char sql[160];

	snprintf(sql, sizeof(sql), "SELECT count(*) FROM %s JOIN operation USING(op)", table);
	assert_int_equal(number_of(sql), number_of("SELECT count(*) FROM operation"));
	snprintf(sql, sizeof(sql), "SELECT count(*) FROM %s", table);
	assert_int_equal(number_of(sql), number_of("SELECT count(*) FROM operation"));
}

/* Version 1 marked the keys that were meant for the API. */
static void refusal_of_a_reusable_key_leaves_no_tombstone(void **state)
{
	static const struct {
		const char *key;
		uint64_t flags;
		int status, result;
	} cases[] = {{"reusable", ORIGIN_REUSABLE_KEY, 422, 0},
		     {"inconclusive", ORIGIN_REUSABLE_KEY, 507, STORE_EXPIRED},
		     {"ordinary", 0, 422, STORE_EXPIRED}};

	open_world();
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct store_command *claim = world_claim(&world, "acme", cases[i].key, 'a'),
				     *settle;

		claim->operation.origin.flags = cases[i].flags;
		assert_int_equal(world_do(&world, claim), 0);
		settle = world_settle(&world, &claim->operation, EVENT_REFUSED);
		settle->move.answer.status = cases[i].status;
		assert_int_equal(world_do(&world, settle), 0);
		world.now_ms += DAY_MS;
		assert_int_equal(world_do(&world, world_command(&world, STORE_PURGE)), 0);
		assert_int_equal(world_do(&world, world_claim(&world, "acme", cases[i].key, 'a')),
				 cases[i].result);
	}
	world_close(&world);
}

static void dependent_rows_are_deleted_with_their_operation(void **state)
{
	struct store_command *purge;

	open_world();
	for (int count = 1; count <= 4; count++) {
		complete_operations(count, DAY_MS, 8);
		complete_operations(5 - count, 2 * (int64_t)DAY_MS, 8);
	}
	complete_operations(2, DAY_MS, 8);
	world_close(&world);
	execute("INSERT INTO alias SELECT randomblob(32), op, 0, 0, 0 FROM operation");

	open_world();
	world.now_ms += DAY_MS;
	purge = world_command(&world, STORE_PURGE);
	assert_int_equal(world_do(&world, purge), 0);
	world_close(&world);
	assert_int_equal(number_of("SELECT count(*) FROM operation"), 10);
	assert_int_equal(number_of("SELECT count(*) FROM tombstone"), 12);
	assert_rows_match_operations("answer");
	assert_rows_match_operations("attempt");
	assert_rows_match_operations("alias");
}

/* A retry hands its request over lazily, so the operation may be erased or purged first. */
static void a_late_preview_is_dropped(void **state)
{
	struct store_command *erase;
	struct operation_id purged, erased;

	open_world();
	purged = world_completed(&world, "acme", "purged").id;
	world.now_ms += DAY_MS;
	assert_int_equal(world_do(&world, world_command(&world, STORE_PURGE)), 0);
	erased = world_completed(&world, "acme", "erased").id;
	erase = world_command(&world, STORE_ERASE_OPERATION);
	erase->operation.id = erased;
	erase->attempt = (struct store_attempt){.at_ms = world.now_ms, .by = ACTOR_OPERATOR};
	assert_int_equal(world_do(&world, erase), 0);

	store_preview(world.store, &purged, STR("{}"));
	store_preview(world.store, &erased, STR("{}"));
	world_completed(&world, "acme", "next");
	world_close(&world);
	assert_int_equal(number_of("SELECT count(*) FROM operation"), 2);
	assert_int_equal(number_of("SELECT count(*) FROM preview"), 0);
}

static void ignore_wake(struct store_inbox *inbox)
{
}

/* Fires the janitor's timer and waits until it is set again. Returns how many were purged. */
static uint64_t run_janitor(struct gate *gate)
{
	struct loop_timer *timer = &gate->janitor.timer;
	struct store_stats before, after;

	store_stats_read(world.store, &before);
	loop_timer_cancel(timer);
	timer->expired(timer);
	for (int ms = 0; list_is_empty(&gate->control.loop.timers); ms++) {
		assert_in_range(ms, 0, WORLD_WAIT_S * 1000);
		poll(NULL, 0, 1);
		store_deliver(&gate->control.inbox);
	}
	world_do(&world, world_command(&world, STORE_COUNT_STATES)); /* statistics lag results */
	store_stats_read(world.store, &after);
	return after.purged - before.purged;
}

/* One purge deletes `per_purge` operations with responses of this size. */
static void assert_janitor_keeps_pace(size_t body_size, int per_purge)
{
	static struct settings settings;
	static struct settings_hold hold = {.settings = &settings};
	static struct gate gate;
	int writes = 2 * per_purge + 10;

	open_world();
	gate = (struct gate){.env = &world.env, .hold = &hold, .store = world.store};
	list_init(&gate.projects);
	gate.control.gate = &gate;
	gate.control.inbox.wake = ignore_wake;
	memory_init(&gate.memory);
	assert_int_equal(loop_init(&gate.control.loop, &world.env, NULL), 0);
	assert_int_equal(callers_new(&gate.callers), 0);
	janitor_start(&gate);

	complete_operations(8 * per_purge, DAY_MS, body_size);
	world.now_ms += DAY_MS;
	assert_int_equal(run_janitor(&gate), per_purge);
	for (int round = 0; round < 2; round++) {
		complete_operations(writes, DAY_MS, body_size);
		assert_in_range(run_janitor(&gate), writes, writes + per_purge);
	}
	assert_int_equal(run_janitor(&gate), per_purge);
	assert_int_equal(run_janitor(&gate), 0);

	world_close(&world);
	janitor_stop(&gate);
	callers_free(gate.callers);
	loop_fini(&gate.control.loop);
}

static void janitor_keeps_pace_with_writes(void **state)
{
	assert_janitor_keeps_pace(8, STORE_PURGE_MAX);
}

static void janitor_keeps_pace_with_large_responses(void **state)
{
	assert_janitor_keeps_pace(100 * 1024, 41); /* the first to exceed 4 MiB */
}

static int purges_answered, purges_before_claim;

static void count_purge(struct store_command *command)
{
	purges_answered++;
	world.answered++;
}

static void note_claim(struct store_command *command)
{
	purges_before_claim = purges_answered;
	world.answered++;
}

static void a_write_waits_for_two_purges_at_most(void **state)
{
	struct store_command *claim;

	open_world();
	claim = world_claim(&world, "acme", "t", 'a');
	claim->done = note_claim;
	world_hold(&world);
	for (int i = 0; i < STORE_BATCH_MAX; i++) {
		struct store_command *command = world_command(
			&world, i < JANITOR_PURGES_MAX ? STORE_PURGE : STORE_COUNT_STATES);

		if (command->kind == STORE_PURGE)
			command->done = count_purge;
		world_submit(&world, command);
	}
	world_submit(&world, claim); /* in the next batch */
	world_release(&world);
	world_wait(&world, STORE_BATCH_MAX + 1);
	assert_int_equal(purges_before_claim, 2);
	assert_int_equal(purges_answered, JANITOR_PURGES_MAX);
	world_close(&world);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		LOGGED_ROW(refusal_of_a_reusable_key_leaves_no_tombstone),
		LOGGED_ROW(a_late_preview_is_dropped),
		LOGGED_ROW(dependent_rows_are_deleted_with_their_operation),
		LOGGED_ROW(janitor_keeps_pace_with_writes),
		LOGGED_ROW(janitor_keeps_pace_with_large_responses),
		LOGGED_ROW(a_write_waits_for_two_purges_at_most),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
