/* Changed credentials, tenants, the legacy account, and claims that are evaluated twice. */
#include "ruled.h"

#include <sqlite3.h>
#include <stdio.h>

static struct store_command *tracked(struct world *world, const char *account, int64_t principal)
{
	struct store_command *claim = world_claim(world, account, "key", 'a');

	claim->operation.origin =
		(struct store_origin){ORIGIN_TRACKED, ruled_hash('o', 'a'), principal};
	return claim;
}

static void origins_survive_restart_and_purge(void **state)
{
	static struct world world;
	char directory[STORE_DIRECTORY_SIZE];
	struct store_operation first;

	world_directory(directory);
	assert_int_equal(world_open(&world, directory), 0);
	first = ruled_done(&world, tracked(&world, "ann", 1));
	ruled_settled(&world, &first, EVENT_SUCCEEDED);
	ruled_done(&world, tracked(&world, "bob", 2));
	assert_int_equal(world_do(&world, tracked(&world, "bob2", 2)), STORE_CREDENTIAL_CHANGED);
	world_close(&world);
	assert_int_equal(world_open(&world, directory), 0);
	assert_int_equal(world_do(&world, tracked(&world, "ann2", 1)), STORE_CREDENTIAL_CHANGED);
	world.now_ms += 2 * DAY_MS;
	assert_int_equal(world_do(&world, world_command(&world, STORE_PURGE)), 0);
	assert_int_equal(world_do(&world, tracked(&world, "bob2", 2)), STORE_CREDENTIAL_CHANGED);
	assert_int_equal(ruled_done(&world, tracked(&world, "ann2", 1)).origin.flags,
			 ORIGIN_TRACKED);
	world_close(&world);
	world_remove(directory);
}

static void unsent_operation_yields_to_the_new_credential(void **state)
{
	struct world *world = world_of(state);
	struct store_operation first = ruled_done(world, tracked(world, "old", 1));
	struct store_command *retry = tracked(world, "old", 1);

	ruled_settled(world, &first, EVENT_NOT_SENT);
	ruled_done(world, tracked(world, "new", 1));
	retry->claim.may_pick_up = true;
	assert_int_equal(world_do(world, retry), STORE_CREDENTIAL_CHANGED);
}

static void other_tenant_gets_no_response(void **state)
{
	struct world *world = world_of(state);
	struct store_command *first = ruled_claim(world, "key");
	struct store_command *same_key = ruled_claim(world, "key");

	first->operation.tenant = 1;
	same_key->operation.tenant = 2;
	ruled_done(world, first);
	ruled_settled(world, &first->operation, EVENT_SUCCEEDED);
	assert_int_equal(world_do(world, same_key), STORE_EXISTS);
	assert_int_equal(same_key->operation.answer.status, 0);
}

static int with_legacy(struct world *world, enum store_kind kind, const char *key)
{
	struct store_command *command = world_claim(world, "ann", key, 'a');

	command->kind = kind;
	if (kind == STORE_FIND)
		command->find = (struct store_find){0};
	command->caller.legacy_account = STR("anonymous");
	return world_do(world, command);
}

static void legacy_account_covers_only_migrated_rows(void **state)
{
	static struct world world;
	char directory[STORE_DIRECTORY_SIZE], path[STORE_DIRECTORY_SIZE + 32];
	const char *mark =
		"UPDATE counter SET value = (SELECT max(op) FROM operation) WHERE id = 12";
	sqlite3 *db;

	world_directory(directory);
	assert_int_equal(world_open(&world, directory), 0);
	world_completed(&world, "anonymous", "old");
	world_close(&world);
	snprintf(path, sizeof(path), "%s/counterfoil.db", directory);
	if (test_postgres_url()) {
		test_postgres_run("UPDATE counterfoil.store"
				  " SET legacy_op = (SELECT max(op) FROM counterfoil.operation)");
	} else {
		assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
		assert_int_equal(sqlite3_exec(db, mark, NULL, NULL, NULL), SQLITE_OK);
		sqlite3_close(db);
	}
	assert_int_equal(world_open(&world, directory), 0);
	world_completed(&world, "anonymous", "new");
	assert_int_equal(with_legacy(&world, STORE_CLAIM, "old"), STORE_LEGACY);
	assert_int_equal(with_legacy(&world, STORE_FIND, "old"), 0);
	assert_int_equal(with_legacy(&world, STORE_FIND, "new"), STORE_ABSENT);
	assert_int_equal(with_legacy(&world, STORE_CLAIM, "new"), 0);
	world_close(&world);
	world_remove(directory);
}

/* The claim first sees the other account's operation, which then fails earlier in its batch. */
static void claim_never_returns_the_former_holder(void **state)
{
	struct world *world = world_of(state);
	struct store_operation holder =
		ruled_done(world, ruled_unique(ruled_claim(world, "theirs"), 'u'));
	struct store_command *claim = ruled_unique(world_claim(world, "bob", "ours", 'a'), 'u');

	world_hold(world);
	world_submit(world, world_settle(world, &holder, EVENT_REFUSED));
	world_submit(world, claim);
	world_release(world);
	world_wait(world, 2);
	assert_int_equal(claim->result, STORE_EXISTS);
	assert_str(claim->operation.account, "bob");
	assert_str(ruled_done(world, claim).account, "bob");
}

static void rolled_back_claim_keeps_its_input(void **state)
{
	struct world *world = world_of(state);
	struct store_command *claim = ruled_queue(tracked(world, "bob", 2), 'x');

	ruled_done(world, ruled_lock(tracked(world, "ann", 1), 'x'));
	world->script.poison = "key";
	assert_int_equal(world_do(world, claim), FAIL_STORE);
	assert_int_equal(claim->operation.state, 0);
	assert_int_equal(claim->operation.origin.flags, ORIGIN_TRACKED);
}

static int settle_as(struct world *world, struct store_operation operation)
{
	struct store_command *settle = world_settle(world, &operation, EVENT_SUCCEEDED);

	settle->operation = operation; /* with its idempotency key, so the row need not be read */
	return world_do(world, settle);
}

static void settlement_from_memory_is_guarded(void **state)
{
	struct world *world = world_of(state);
	struct store_operation right = ruled_done(world, ruled_claim(world, "key")), wrong = right;
	struct store_command *lost = ruled_claim(world, "lost");

	wrong.account = STR("bob");
	assert_int_equal(settle_as(world, wrong), STORE_ABSENT);
	wrong = right;
	wrong.epoch++;
	assert_int_equal(settle_as(world, wrong), STORE_LOST);
	assert_int_equal(settle_as(world, right), 0);
	assert_int_equal(settle_as(world, right), STORE_LOST);
	world->script.faults[0].transaction = world->script.transactions + 1;
	world->script.faults[0].kind = STORE_FAULT_UNCERTAIN_LOST;
	world->script.fault_count = 1;
	assert_int_equal(world_do(world, lost), FAIL_UNCERTAIN);
	assert_int_equal(settle_as(world, lost->operation), STORE_ABSENT);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(origins_survive_restart_and_purge),
		WORLD_TEST(unsent_operation_yields_to_the_new_credential),
		WORLD_TEST(other_tenant_gets_no_response),
		cmocka_unit_test(legacy_account_covers_only_migrated_rows),
		WORLD_TEST(claim_never_returns_the_former_holder),
		WORLD_TEST(rolled_back_claim_keeps_its_input),
		WORLD_TEST(settlement_from_memory_is_guarded),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
