/*
 * The key index against a model, with tiny runs: every stored key is found and no purged one is,
 * through runs, merges, rollbacks and restarts.
 */
#include "world.h"

#include "store/sqlite/ledger.h"

#include <stdio.h>

enum { KEYS = 4000, STEPS = 600, BALLAST = TOKENS_RUN / 8 + 1 };

struct model {
	int64_t op[KEYS]; /* 0: absent */
	bool is_tombstone[KEYS];
};

static struct sqlite_ledger *ledger;
static struct model model, committed;
static char directory[64];
static uint32_t seed;

static uint32_t draw(uint32_t below)
{
	seed = seed * 1664525 + 1013904223;
	return (seed >> 8) % below;
}

static void execute(const char *sql)
{
	sql_release(&ledger->base);
	assert_int_equal(sqlite3_exec(ledger->db, sql, NULL, NULL, NULL), SQLITE_OK);
}

static void restart(void)
{
	char why[512];

	if (ledger)
		ledger_free(ledger);
	ledger = ledger_new(directory, &env_machine, NULL);
	assert_int_equal(ledger_connect(ledger, why, sizeof(why)), 0);
	execute("PRAGMA synchronous = OFF");
}

static void begin(void)
{
	index_begin(ledger);
	ledger->purged_count = 0;
	execute("BEGIN");
}

static void end(size_t run_size, bool commits)
{
	int r = index_write(ledger, run_size);

	ledger_counter_put(ledger, COUNTER_LAST_OP, ledger->last_op, &r);
	assert_int_equal(r, 0);
	execute(commits ? "COMMIT" : "ROLLBACK");
	if (commits) {
		index_committed(ledger);
		committed = model;
	} else {
		index_undo(ledger);
		model = committed;
	}
}

static struct store_operation record_of(uint32_t key)
{
	static char text[16];
	struct store_operation record = {
		.account = STR("acme"), .state = STATE_COMPLETED, .origin.flags = ORIGIN_TRACKED};

	snprintf(text, sizeof(text), "%u", key);
	record.token = str_from(text);
	memcpy(record.origin.request.bytes, text, record.token.len);
	return record;
}

static int64_t insert(uint32_t key)
{
	struct store_operation record = record_of(key);

	index_new_id(&ledger->base, false, &record.id);
	assert_int_equal(
		sqlite_rows.operation_insert(&ledger->base, &record, (struct stored_text){0}), 0);
	return id_op(&record.id);
}

/* Absent, stored, tombstone, and absent again. */
static void advance(uint32_t key)
{
	struct row_hit hit = {.key = model.op[key], .value = 1};

	if (!hit.key) {
		model.op[key] = insert(key);
	} else if (!model.is_tombstone[key]) {
		assert_int_equal(purge_operations(&ledger->base, &hit, 1), 0);
		model.is_tombstone[key] = true;
	} else {
		assert_int_equal(purge_tombstones(&ledger->base, &hit, 1), 0);
		model.op[key] = 0;
		model.is_tombstone[key] = false;
	}
}

static void expect(uint32_t key, int64_t by_key, int64_t by_origin)
{
	struct store_operation record = record_of(key);
	int64_t op = 0;

	assert_int_equal(index_find_token(&ledger->base, record.account, record.token, &op),
			 by_key ? 0 : STORE_ABSENT);
	assert_int_equal(op, by_key);
	op = 0;
	assert_int_equal(index_find_hash(&ledger->base, KIND_ORIGIN, &record.origin.request, &op),
			 by_origin ? 0 : STORE_ABSENT);
	assert_int_equal(op, by_origin);
}

static void check(uint32_t stride)
{
	for (uint32_t key = draw(stride); key < KEYS; key += stride)
		expect(key, model.op[key], model.is_tombstone[key] ? 0 : model.op[key]);
}

/* Returns the largest number of runs that it saw. */
static int churn(size_t run_size)
{
	int most = 0, oldest;

	for (int step = 0; step < STEPS; step++) {
		begin();
		for (uint32_t n = 1 + draw(60); n; n--)
			advance(draw(KEYS));
		end(run_size, draw(5) != 0);
		if (runs_oldest(&ledger->runs, &oldest) > most)
			most = runs_oldest(&ledger->runs, &oldest);
		if (draw(60) == 0) {
			bool was_merging = ledger->runs.now.is_merging;

			restart();
			assert_true(ledger->runs.now.is_merging || !was_merging);
		}
		check(40);
	}
	check(1);
	restart();
	check(1);
	return most;
}

static void sparse_runs_are_merged(void **state)
{
	assert_in_range(churn(300), 1, 3);
	assert_true(ledger->runs.now.merged > 0);
}

/* A dense oldest run keeps the newer ones until the slots run out. */
static void the_number_of_runs_is_bounded(void **state)
{
	static int64_t ops[BALLAST];

	begin();
	for (uint32_t i = 0; i < BALLAST; i++) {
		tokens_begin(&ledger->tokens);
		ops[i] = insert(KEYS + i);
	}
	end(1, true);
	assert_int_equal(churn(30), RUNS_MAX - 1);
	assert_true(ledger->runs.now.merged > ops[BALLAST - 1]);
	for (uint32_t i = 0; i < BALLAST; i++)
		expect(KEYS + i, ops[i], ops[i]);
}

static void the_newest_row_of_a_key_wins(void **state)
{
	for (int step = 0; step < 40; step++) {
		begin();
		for (int n = 0; n < 30; n++) {
			uint32_t key = draw(100);

			model.op[key] = insert(key);
		}
		ledger->added = 10; /* a slow merge leaves rows of one key at every level */
		end(80, true);
		check(1);
	}
}

static void a_damaged_run_prevents_start_up(void **state)
{
	char why[512];

	execute("INSERT INTO token_run VALUES(7, x'0102')");
	ledger_disconnect(ledger);
	assert_int_equal(ledger_connect(ledger, why, sizeof(why)), FAIL_STORE);
}

static int set_up(void **state)
{
	seed = 1;
	model = committed = (struct model){0};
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

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(sparse_runs_are_merged, set_up, tear_down),
		cmocka_unit_test_setup_teardown(the_number_of_runs_is_bounded, set_up, tear_down),
		cmocka_unit_test_setup_teardown(the_newest_row_of_a_key_wins, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_damaged_run_prevents_start_up, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
