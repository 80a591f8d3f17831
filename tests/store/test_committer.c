/*
 * Shows what the committer makes of transactions that go wrong: who is told what, who is
 * tried again, and when the store counts as healthy.
 */
#include "world.h"

#include "store/committer.h"

#include <stdio.h>
#include <time.h>

static struct world world;

static int set_up(void **state)
{
	return world_open(&world, NULL);
}

static int tear_down(void **state)
{
	world_close(&world);
	return 0;
}

static void fault(uint64_t transaction, enum store_fault_kind kind)
{
	world.script.faults[world.script.fault_count++] = (struct store_fault){transaction, kind};
}

static int find(const char *token)
{
	struct store_command *command = world_command(&world, STORE_FIND);

	command->operation.account = STR("acme");
	command->operation.token = str_from(token);
	return world_do(&world, command);
}

/* Three claims in one batch. */
static void claim_three(struct store_command *claims[3])
{
	static const char *const tokens[] = {"t0", "t1", "t2"};

	world_hold(&world);
	for (int i = 0; i < 3; i++)
		world_submit(&world, claims[i] = world_claim(&world, "acme", tokens[i], 'a'));
	world_release(&world);
	world_wait(&world, 3);
}

static void refused_batch_changes_nothing(void **state)
{
	struct store_command *claims[3];

	fault(1, STORE_FAULT_REFUSED);
	claim_three(claims);
	for (int i = 0; i < 3; i++)
		assert_int_equal(claims[i]->result, FAIL_STORE);
	assert_false(store_is_healthy(world.store));
	assert_int_equal(find("t1"), STORE_ABSENT);
	claim_three(claims);
	for (int i = 0; i < 3; i++)
		assert_int_equal(claims[i]->result, 0);
	assert_true(store_is_healthy(world.store));
}

static void doubt_is_passed_on(void **state)
{
	struct store_command *claims[3];
	struct store_stats stats;

	fault(1, STORE_FAULT_UNCERTAIN_LOST);
	fault(2, STORE_FAULT_UNCERTAIN_APPLIED);
	claim_three(claims);
	for (int i = 0; i < 3; i++)
		assert_int_equal(claims[i]->result, FAIL_UNCERTAIN);
	assert_int_equal(find("t0"), STORE_ABSENT);
	claim_three(claims);
	for (int i = 0; i < 3; i++)
		assert_int_equal(claims[i]->result, FAIL_UNCERTAIN);
	assert_int_equal(find("t0"), 0);
	assert_int_equal(claims[0]->attempt_number, 1); /* its settlement can end it */
	store_stats_read(world.store, &stats);
	assert_int_equal(stats.uncertain, 2);
	assert_int_equal(stats.failures, 2);
}

static void neighbours_of_a_poisonous_command_go_on(void **state)
{
	struct store_command *claims[3];

	world.script.poison = "t1";
	claim_three(claims);
	assert_int_equal(claims[0]->result, 0);
	assert_int_equal(claims[1]->result, FAIL_STORE);
	assert_int_equal(claims[2]->result, 0);
	assert_int_equal(find("t0"), 0);
	assert_int_equal(find("t1"), STORE_ABSENT);
	assert_int_equal(find("t2"), 0);
	assert_int_equal(world.script.transactions, 4);
	assert_int_equal(world_do(&world, world_claim(&world, "acme", "t1", 'a')), FAIL_STORE);
	assert_true(store_is_healthy(world.store)); /* the disk is well */
}

static void full_disk_refuses_new_ones_only(void **state)
{
	struct store_command *claim = world_claim(&world, "acme", "t0", 'a');

	world.script.full_after = 1;
	assert_int_equal(world_do(&world, claim), 0);
	assert_int_equal(world_do(&world, world_claim(&world, "acme", "t1", 'a')), FAIL_STORE);
	assert_int_equal(world_do(&world, world_settle(&world, &claim->operation, EVENT_SUCCEEDED)),
			 0);
}

static void answers_of_what_is_durable_do_not_wait(void **state)
{
	struct store_command *slow, *replay;

	world_completed(&world, "acme", "old");
	world.script.is_held = true;
	world_hold(&world);
	world_submit(&world, slow = world_claim(&world, "acme", "new", 'a'));
	world_submit(&world, replay = world_claim(&world, "acme", "old", 'a'));
	world_release(&world);
	world_wait(&world, 1); /* though the transaction is held */
	assert_int_equal(replay->result, STORE_EXISTS);
	world.script.is_held = false;
	world_wait(&world, 1);
	assert_int_equal(slow->result, 0);
}

static void one_wake_a_batch(void **state)
{
	struct store_command *claims[3];

	world.wakes = 0;
	world_hold(&world);
	for (int i = 0; i < 3; i++) {
		claims[i] = world_claim(&world, "acme", i == 0 ? "a" : i == 1 ? "b" : "c", 'a');
		world_submit(&world, claims[i]);
	}
	world_release(&world);
	store_close(world.store);
	world.store = NULL;
	assert_int_equal(world.wakes, 1);
	world_wait(&world, 3);
}

static _Atomic int64_t manual_us;

static int64_t manual_clock(const struct env *env)
{
	return manual_us;
}

/* The second read completes only after everything that the first one's batch has started. */
static uint64_t settled_transactions(void)
{
	for (int i = 0; i < 2; i++)
		assert_int_equal(world_do(&world, world_command(&world, STORE_COUNT_STATES)), 0);
	return world.script.transactions;
}

static void await_transaction_after(uint64_t count)
{
	struct timespec nap = {.tv_nsec = 10000000};

	for (int i = 0; world.script.transactions == count; i++) {
		assert_true(i < WORLD_WAIT_S * 100);
		nanosleep(&nap, NULL);
	}
}

static void notes_wait_for_others_or_a_second(void **state)
{
	struct store_operation first = world_completed(&world, "acme", "t1");
	struct store_attempt attempt = {.outcome = OUTCOME_REPLAYED};
	uint64_t before = world.script.transactions;

	world_hold(&world);
	manual_us = env_monotonic_us(&world.env);
	world.env.monotonic_us = manual_clock;
	world_release(&world);
	for (int i = 0; i < 5; i++)
		store_note(world.store, &first.id, &attempt);
	assert_int_equal(settled_transactions(), before);
	manual_us += 999000;
	assert_int_equal(settled_transactions(), before);
	manual_us += 1000;
	await_transaction_after(before);
	assert_int_equal(settled_transactions(), before + 1); /* one for all five */
	for (int i = 0; i < STORE_NOTE_MAX; i++)
		store_note(world.store, &first.id, &attempt);
	await_transaction_after(before + 1); /* although no time has passed */
}

static void flood_with_notes(void)
{
	const struct operation_id purged = {{1}};
	struct store_attempt attempt = {.outcome = OUTCOME_REPLAYED};

	for (int i = 0; i < STORE_QUEUE_MAX; i++)
		store_note(world.store, &purged, &attempt);
}

static void a_flood_of_notes_is_bounded_and_displaces_no_claim(void **state)
{
	struct store_command *claim = world_claim(&world, "acme", "t1", 'a');
	uint64_t before = settled_transactions();
	struct store_stats stats;

	world_hold(&world);
	flood_with_notes();
	world.script.is_held = true;
	world_release(&world);
	await_transaction_after(before); /* the thread has taken them all, and cannot commit */
	flood_with_notes();
	store_stats_read(world.store, &stats);
	world_submit(&world, claim);
	world.script.is_held = false;
	world_wait(&world, 1);
	assert_int_equal(stats.queue_depth, STORE_QUEUE_MAX - STORE_NOTE_MAX);
	assert_int_equal(claim->result, 0);
	assert_int_equal(find("t1"), 0); /* waits for the notes */
	assert_true(store_allows_cache(world.store));
}

static void lost_notes_trouble_nobody(void **state)
{
	struct store_operation first = world_completed(&world, "acme", "t1");
	struct store_attempt attempt = {.outcome = OUTCOME_REPLAYED};

	fault(3, STORE_FAULT_REFUSED);
	store_note(world.store, &first.id, &attempt);
	assert_int_equal(world_do(&world, world_claim(&world, "acme", "t2", 'a')), FAIL_STORE);
	assert_int_equal(world_do(&world, world_claim(&world, "acme", "t2", 'a')), 0);
}

/* The claim fails with the second transaction, so it did not wait for all sixteen. */
static void a_read_that_waits_for_notes_delays_no_claim(void **state)
{
	struct store_operation first = world_completed(&world, "acme", "t1");
	struct store_command *claim = world_claim(&world, "acme", "t2", 'a');
	struct store_command *read = world_command(&world, STORE_FIND);
	struct store_attempt attempt = {.outcome = OUTCOME_REPLAYED};
	uint64_t before = settled_transactions();
	struct store_stats stats;

	read->operation.account = STR("acme");
	read->operation.token = STR("t1");
	fault(before + 2, STORE_FAULT_REFUSED);
	world_hold(&world);
	for (int i = 0; i < STORE_NOTE_MAX; i++)
		store_note(world.store, &first.id, &attempt);
	world_submit(&world, read);
	world.script.is_held = true;
	world_release(&world);
	await_transaction_after(before);
	world_submit(&world, claim);
	world.script.is_held = false;
	world_wait(&world, 2);
	store_stats_read(world.store, &stats);
	assert_int_equal(claim->result, FAIL_STORE);
	assert_int_equal(read->result, 0);
	assert_true(stats.commands > STORE_NOTE_MAX);
}

/* After a busy batch, "t1" and a second "t0" arrive when the transaction of "t0" has begun. */
static uint64_t claim_with_latecomers(struct store_command *claims[3],
				      enum store_fault_kind its_fault)
{
	static char keys[32][8];
	uint64_t before;

	if (!world.script.engine->kind->flush)
		skip();
	world_hold(&world);
	for (int i = 0; i < 32; i++) {
		snprintf(keys[i], sizeof(keys[i]), "busy%d", i);
		world_submit(&world, world_claim(&world, "acme", keys[i], 'a'));
	}
	world_release(&world);
	world_wait(&world, 32);
	before = world.script.transactions;
	fault(before + 1, its_fault);
	world.script.is_begin_held = true;
	for (int i = 0; i < 3; i++) {
		world_submit(&world,
			     claims[i] = world_claim(&world, "acme", i % 2 ? "t1" : "t0", 'a'));
		await_transaction_after(before);
	}
	world.script.is_begin_held = false;
	world_wait(&world, 3);
	return world.script.transactions - before;
}

static void latecomers_join_the_transaction_and_see_its_claims(void **state)
{
	struct store_command *claims[3];

	assert_int_equal(claim_with_latecomers(claims, STORE_FAULT_NONE), 1);
	assert_int_equal(claims[0]->result, 0);
	assert_int_equal(claims[1]->result, 0);
	assert_int_equal(claims[2]->result, STORE_EXISTS);
	assert_int_equal(find("t1"), 0);
}

static void latecomers_learn_nothing_from_a_transaction_that_fails(void **state)
{
	struct store_command *claims[3];

	assert_int_equal(claim_with_latecomers(claims, STORE_FAULT_REFUSED), 1);
	for (int i = 0; i < 3; i++)
		assert_int_equal(claims[i]->result, FAIL_STORE);
	assert_int_equal(find("t0"), STORE_ABSENT);
	assert_int_equal(find("t1"), STORE_ABSENT);
}

static void a_poisonous_latecomer_fails_alone(void **state)
{
	struct store_command *claims[3];

	world.script.poison = "t1";
	claim_with_latecomers(claims, STORE_FAULT_NONE);
	assert_int_equal(claims[0]->result, 0);
	assert_int_equal(claims[1]->result, FAIL_STORE);
	assert_int_equal(claims[2]->result, STORE_EXISTS);
	assert_int_equal(find("t1"), STORE_ABSENT);
}

#define ROW(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(refused_batch_changes_nothing),
		ROW(doubt_is_passed_on),
		ROW(neighbours_of_a_poisonous_command_go_on),
		ROW(full_disk_refuses_new_ones_only),
		ROW(answers_of_what_is_durable_do_not_wait),
		ROW(one_wake_a_batch),
		ROW(a_flood_of_notes_is_bounded_and_displaces_no_claim),
		ROW(notes_wait_for_others_or_a_second),
		ROW(lost_notes_trouble_nobody),
		ROW(a_read_that_waits_for_notes_delays_no_claim),
		ROW(latecomers_join_the_transaction_and_see_its_claims),
		ROW(latecomers_learn_nothing_from_a_transaction_that_fails),
		ROW(a_poisonous_latecomer_fails_alone),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
