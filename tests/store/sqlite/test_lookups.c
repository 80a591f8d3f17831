/*
 * Look-ups by reference, task, run, term and list against plain scans, with tiny search blocks:
 * through values that old operations gain, erasures, purges, rollbacks, kills and restores.
 */
#include "plain_scan.h"
#include "world.h"

#include "store/sqlite/row_queue.h"
#include "store/sqlite/search.h"
#include "store/sqlite/search_values.h"

#include <stdio.h>

enum { SLOTS = 150, STEPS = 70, TEXT_SIZE = 16 };

static const struct key_range all_keys = {0, INT64_MAX};

static struct model {
	struct operation_id ids[SLOTS]; /* zero: free */
} model, committed;
static struct sqlite_ledger *ledger;
static char directory[64];
static uint32_t seed, attempts;

static uint32_t draw(uint32_t below)
{
	seed = seed * 1664525 + 1013904223;
	return (seed >> 8) % below;
}

/* A few values are everywhere, some are in several blocks, and the rest are in one. */
static int64_t draw_value(void)
{
	static const uint32_t choices[] = {3, 60, 1000000};

	return draw(choices[draw(3)]);
}

static struct str draw_text(char text[TEXT_SIZE])
{
	snprintf(text, TEXT_SIZE, "%d", (int)draw_value());
	return draw(8) ? str_from(text) : STR("");
}

static void execute(const char *sql)
{
	sql_release(&ledger->base);
	assert_int_equal(sqlite3_exec(ledger->db, sql, NULL, NULL, NULL), SQLITE_OK);
}

static int64_t number_of(const char *sql)
{
	sqlite3_stmt *row;
	int64_t number;

	assert_int_equal(sqlite3_prepare_v2(ledger->db, sql, -1, &row, NULL), SQLITE_OK);
	assert_int_equal(sqlite3_step(row), SQLITE_ROW);
	number = sqlite3_column_int64(row, 0);
	sqlite3_finalize(row);
	return number;
}

/* As after a kill: memory and the open transaction are lost, and the log is not checkpointed. */
static void restart(void)
{
	char why[512];

	if (ledger) {
		sqlite3_db_config(ledger->db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
		ledger_free(ledger);
	}
	ledger = ledger_new(directory, &env_machine, NULL);
	assert_int_equal(ledger_connect(ledger, why, sizeof(why)), 0);
	execute("PRAGMA synchronous = OFF");
	model = committed;
}

static void restore_a_copy(void)
{
	char old[sizeof(directory)], sql[128];

	memcpy(old, directory, sizeof(old));
	world_directory(directory);
	snprintf(sql, sizeof(sql), "VACUUM INTO '%s/counterfoil.db'", directory);
	execute(sql);
	restart();
	world_remove(old);
}

static void begin(void)
{
	index_begin(ledger);
	ledger->purged_count = 0;
	ledger->base.now_ms =
		(ledger->last_op >> 16) + draw(2); /* keys are adjacent, or far apart */
	execute("BEGIN");
}

static void prepare_commit(size_t block_rows)
{
	int r = search_maintain(ledger, block_rows);

	ledger_counter_put(ledger, COUNTER_LAST_OP, ledger->last_op, &r);
	assert_int_equal(r, 0);
}

static void commit(void)
{
	execute("COMMIT");
	index_committed(ledger);
	committed = model;
}

static void roll_back(void)
{
	execute("ROLLBACK");
	row_queue_discard(ledger);
	index_undo(ledger);
	model = committed;
}

static int64_t insert(struct operation_id *id)
{
	struct store_operation record = {.state = STATE_RUNNING};

	index_new_id(&ledger->base, false, id);
	record.id = *id;
	assert_int_equal(
		sqlite_rows.operation_insert(&ledger->base, &record, (struct stored_text){0}), 0);
	return id_op(id);
}

static int add_attempt(int64_t op, uint32_t n)
{
	char task[TEXT_SIZE], run[TEXT_SIZE];
	struct store_attempt attempt = {.task = draw_text(task)};

	attempt.run = draw_text(run);
	return sqlite_rows.attempt_insert(&ledger->base, op, n, &attempt);
}

/* A probe for any other write must see the reference at once. */
static int set_reference(const struct operation_id *id)
{
	char text[TEXT_SIZE];
	const struct store_operation record = {.id = *id, .reference = draw_text(text)},
				     other = {0};
	int r = sqlite_rows.operation_put(&ledger->base, &record);
	int found = record.reference.len ? 0 : STORE_ABSENT;

	assert_int_equal(sqlite_rows.find_result(&ledger->base, &other, record.reference), found);
	assert_int_equal(
		sqlite_rows.find_reference(&ledger->base, &other, record.reference, STR("")),
		found);
	return r;
}

/* At its write's key, where it has a hint, or at that of another write, which may have one too. */
static int add_entry(int64_t op)
{
	int64_t other = id_op(&model.ids[draw(SLOTS)]);
	const struct task_entry entry = {1 + draw_value(), other && draw(3) == 0 ? other : op, op,
					 .flags = draw(4) ? ENTRY_WRITE : ENTRY_TOLD};

	return sqlite_rows.entry_put(&ledger->base, &entry);
}

static int purge(struct operation_id *id)
{
	struct row_hit hit = {.key = id_op(id)};

	*id = (struct operation_id){0};
	return hit.key ? purge_operations(&ledger->base, &hit, 1) : 0;
}

static int change(struct operation_id *id)
{
	int64_t op = id_op(id);
	uint32_t choice = draw(16);

	if (!op)
		return add_attempt(insert(id), 1);
	if (choice < 3)
		return sqlite_rows.term_insert(&ledger->base, op, draw_value());
	if (choice < 6)
		return add_attempt(op, ++attempts + 1);
	if (choice < 9)
		return set_reference(id);
	if (choice < 10)
		return sqlite_rows.operation_erase(&ledger->base, op, (struct stored_text){0});
	return choice < 14 ? add_entry(op) : purge(id);
}

static void check(struct key_range keys)
{
	const char *difference = plain_scan_find_difference(ledger, keys);

	if (difference)
		fail_msg("differs from %s", difference);
}

static void churn(size_t block_rows)
{
	for (int step = 1; step <= STEPS; step++) {
		struct key_range some = {id_op(&model.ids[draw(SLOTS)])};
		uint32_t ending = draw(20);

		some.last = id_op(&model.ids[draw(SLOTS)]);
		begin();
		for (int i = 0; step % 50 == 0 && i < SLOTS; i += 1 + !draw(10))
			assert_int_equal(purge(&model.ids[i]), 0);
		for (size_t n = 1 + draw(8 + 2 * (uint32_t)block_rows); n; n--)
			assert_int_equal(change(&model.ids[draw(SLOTS)]), 0);
		if (step % 3 == 0)
			check(some);
		prepare_commit(block_rows);
		(ending < 1 ? restart : ending < 5 ? roll_back : commit)();
		if (step % 45 == 0)
			restore_a_copy();
		if (ending < 8)
			check(all_keys);
	}
	assert_true(number_of("SELECT count(*) FROM search_block") > 1);
}

static void every_lookup_equals_a_plain_scan(void **state)
{
	static const size_t block_rows[] = {1, 2, 3, 7, 20};

	for (size_t i = 0; i < sizeof(block_rows) / sizeof(block_rows[0]); i++)
		churn(block_rows[i]);
}

/* Operation i gets the terms from i * terms on. */
static void fill(int operations, int terms, size_t block_rows)
{
	for (int i = 0; i < operations; i++) {
		begin();
		insert(&model.ids[i]);
		for (int64_t term = 0; term < terms; term++)
			assert_int_equal(sqlite_rows.term_insert(&ledger->base,
								 id_op(&model.ids[i]),
								 (int64_t)i * terms + term),
					 0);
		prepare_commit(block_rows);
		commit();
	}
}

static void a_block_can_fill_several_filters(void **state)
{
	fill(45, 110, 40);
	assert_true(ledger->filter.count > 2);
	check(all_keys);
}

static void a_lookup_reads_only_the_rows_that_hints_name(void **state)
{
	sqlite3_stmt *hints = ledger->statements[SQL_HINTS_GET];
	sqlite3_stmt *rows = ledger->statements[SQL_SCAN + SCAN_TERM];
	struct row_hit hits[2];

	fill(SLOTS, 500, 3);
	assert_int_equal(sqlite_rows.scan(&ledger->base,
					  &(struct row_scan){SCAN_TERM, 0, INT64_MAX, 40000}, hits,
					  2),
			 1);
	assert_int_equal(hits[0].key, id_op(&model.ids[80]));
	assert_in_range(sqlite3_stmt_status(hints, SQLITE_STMTSTATUS_RUN, 0), 1, 10);
	assert_in_range(sqlite3_stmt_status(rows, SQLITE_STMTSTATUS_VM_STEP, 0), 500, 5000);
}

static void retries_of_one_write_leave_few_hints(void **state)
{
	ledger->last_op = 100000; /* the block has keys for that many rows of hints */
	fill(1, 0, 1);
	begin();
	for (uint32_t n = 2; n < 3000; n++) {
		assert_int_equal(add_attempt(id_op(&model.ids[0]), n), 0);
		assert_int_equal(
			sqlite_rows.attempt_trim(&ledger->base, id_op(&model.ids[0]), n - 2), 0);
	}
	commit();
	assert_in_range(number_of("SELECT count(*) FROM search_hint"), 1, 401);
	check(all_keys);
}

static void erasures_and_purges_leave_no_hints(void **state)
{
	fill(8, 1, 4);
	begin();
	assert_int_equal(sqlite_rows.operation_erase(&ledger->base, id_op(&model.ids[2]),
						     (struct stored_text){0}),
			 0);
	assert_int_equal(number_of("SELECT sum(length(hints)) FROM search_hint"), 7 * HINT_SIZE);
	for (int i = 0; i < 8; i++)
		assert_int_equal(purge(&model.ids[i]), 0);
	prepare_commit(4);
	commit();
	assert_int_equal(number_of("SELECT count(*) FROM search_hint"), 0);
	values_renew_filter(ledger);
	assert_int_equal(ledger->filter.count, 1);
	ledger->filtered += 100000;
	values_renew_filter(ledger);
	assert_int_equal(ledger->filter.count, 0);
}

static void damaged_hints_prevent_start_up(void **state)
{
	char why[512];

	fill(1, 1, 1);
	execute("UPDATE search_hint SET hints = x'0102'");
	ledger_disconnect(ledger);
	assert_int_equal(ledger_connect(ledger, why, sizeof(why)), FAIL_STORE);
}

static int set_up(void **state)
{
	seed = 1;
	committed = (struct model){0};
	world_directory(directory);
	restart();
	return 0;
}

static int tear_down(void **state)
{
	ledger_free(ledger);
	ledger = NULL;
	world_remove(directory);
	return 0;
}

static void a_failed_read_of_due_work_is_an_error(void **state)
{
	struct store_command take = {.kind = STORE_TAKE};

	execute("ALTER TABLE operation RENAME TO hidden");
	assert_true(ledger_has_errand(&ledger->base, &take) < 0);
	assert_int_equal(take.take.errand_count, 0);
	execute("ALTER TABLE hidden RENAME TO operation");
	assert_int_equal(ledger_has_errand(&ledger->base, &take), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(every_lookup_equals_a_plain_scan),
		TEST(a_block_can_fill_several_filters),
		TEST(a_lookup_reads_only_the_rows_that_hints_name),
		TEST(retries_of_one_write_leave_few_hints),
		TEST(erasures_and_purges_leave_no_hints),
		TEST(damaged_hints_prevent_start_up),
		TEST(a_failed_read_of_due_work_is_an_error),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
