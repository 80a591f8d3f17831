/*
 * Shows that the SQLite engine's shortcuts for large batches, the row queue and the write buffer,
 * keep every row of a transaction that commits, and none of one that does not.
 */
#include "logged.h"

#include <stdio.h>

enum { BATCH = 19 }; /* two groups of rows, and a remainder */

static char keys[STORE_BATCH_MAX][16];
static struct store_command *claims[STORE_BATCH_MAX], *settlements[STORE_BATCH_MAX];

static void run_batch(struct store_command **commands, int count)
{
	world_hold(&world);
	for (int i = 0; i < count; i++)
		world_submit(&world, commands[i]);
	world_release(&world);
	world_wait(&world, count);
}

static void make_claims(int count)
{
	for (int i = 0; i < count; i++) {
		snprintf(keys[i], sizeof(keys[i]), "k%d", i);
		claims[i] = world_claim(&world, "acme", keys[i], 'a');
		claims[i]->attempt.request_id = str_from(keys[i]);
	}
}

static struct str body_of(int i, size_t len)
{
	static char bytes[1 << 20];

	if (!bytes[1]) {
		for (size_t at = 0; at < sizeof(bytes); at++)
			bytes[at] = (char)(at % 251);
	}
	return str_of(bytes + i, len);
}

static void settle_all(int count, size_t body_len)
{
	for (int i = 0; i < count; i++) {
		assert_int_equal(claims[i]->result, 0);
		settlements[i] = world_settle(&world, &claims[i]->operation, EVENT_SUCCEEDED);
		settlements[i]->operation.token = str_from(keys[i]);
		settlements[i]->operation.reference = str_from(keys[i]);
		settlements[i]->attempt_number = 1;
		settlements[i]->attempt.outcome = OUTCOME_CREATED;
		settlements[i]->move.answer.body = body_of(i, body_len);
	}
	run_batch(settlements, count);
}

static void assert_completed(int i, size_t body_len)
{
	const struct store_command *found = world_find_token(&world, "acme", keys[i]);

	assert_int_equal(found->result, 0);
	assert_int_equal(found->operation.state, STATE_COMPLETED);
	assert_str(found->operation.reference, keys[i]);
	assert_true(str_equal(found->operation.answer.body, body_of(i, body_len)));
	assert_int_equal(found->find.attempt_count, 1);
	assert_str(found->find.attempts[0].request_id, keys[i]);
}

/* The copy has the files of a crash: SQLite must recover the rows from the write-ahead log. */
static void write_and_recover(int count, size_t body_len)
{
	open_world();
	make_claims(count);
	run_batch(claims, count);
	settle_all(count, body_len);
	world_hold(&world);
	shell("mkdir $D/crash && cp $D/counterfoil.db* $D/crash");
	world_release(&world);
	world_close(&world);
	shell("mv $D/crash/* $D");
	open_world();
	for (int i = 0; i < count; i++)
		assert_completed(i, body_len);
	world_close(&world);
}

static void groups_and_their_remainder_are_stored(void **state)
{
	write_and_recover(BATCH, 100);
}

static void more_rows_than_the_queue_holds_are_stored(void **state)
{
	write_and_recover(STORE_BATCH_MAX, 1000);
}

/* SQLite spills pages to the log, and reads them back during the commit. */
static void more_pages_than_the_cache_holds_are_stored(void **state)
{
	write_and_recover(BATCH, 500000);
}

static void a_duplicate_sees_the_queued_row(void **state)
{
	open_world();
	make_claims(BATCH);
	claims[BATCH] = world_claim(&world, "acme", "k3", 'a');
	run_batch(claims, BATCH + 1);
	assert_int_equal(claims[BATCH]->result, STORE_EXISTS);
	assert_true(operation_id_equal(&claims[BATCH]->operation.id, &claims[3]->operation.id));
	assert_int_equal(claims[BATCH]->operation.attempts, 1);
	world_close(&world);
}

/* SQLite rolls back by itself here, so any further statement would commit alone. */
static void a_queued_row_that_fails_takes_only_its_claim(void **state)
{
	open_world();
	world_close(&world);
	execute("CREATE TRIGGER reject BEFORE INSERT ON operation WHEN new.token = 'k11'"
		" BEGIN SELECT raise(ROLLBACK, 'rejected'); END");
	open_world();
	make_claims(BATCH);
	run_batch(claims, BATCH);
	for (int i = 0; i < BATCH; i++)
		assert_int_equal(claims[i]->result, i == 11 ? FAIL_STORE : 0);
	world_close(&world);
	assert_int_equal(number_of("SELECT count(*) FROM operation"), BATCH - 1);
	assert_int_equal(number_of("SELECT count(*) FROM attempt"), BATCH - 1);
}

static void a_rollback_drops_the_queued_rows(void **state)
{
	open_world();
	make_claims(BATCH);
	run_batch(claims, BATCH);
	world.script.faults[0] = (struct store_fault){2, STORE_FAULT_REFUSED};
	world.script.fault_count = 1;
	settle_all(BATCH, 100);
	assert_int_equal(settlements[0]->result, FAIL_STORE);
	settle_all(1, 200); /* alone, although the committer expects the others too */
	assert_completed(0, 200);
	assert_int_equal(world_find_token(&world, "acme", "k1")->operation.state, STATE_RUNNING);
	world_close(&world);
	assert_int_equal(number_of("SELECT count(*) FROM answer"), 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		LOGGED_ROW(groups_and_their_remainder_are_stored),
		LOGGED_ROW(more_rows_than_the_queue_holds_are_stored),
		LOGGED_ROW(more_pages_than_the_cache_holds_are_stored),
		LOGGED_ROW(a_duplicate_sees_the_queued_row),
		LOGGED_ROW(a_queued_row_that_fails_takes_only_its_claim),
		LOGGED_ROW(a_rollback_drops_the_queued_rows),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
