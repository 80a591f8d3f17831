/* Changed credentials, tenants, the legacy account, and claims that are evaluated twice. */
#include "ruled.h"

#include "core/rules/downstream_key.h"
#include "core/rules/recovery_record.h"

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

/* The upstream deduplicates it by a derived key in a header. */
static struct store_command *keyed(struct world *world, const char *account)
{
	struct store_command *claim = tracked(world, account, 1);

	claim->operation.probe = recovery_record_write(
		&(struct recovery_record){.key_source = RECOVERY_KEY_DERIVED}, &world->mem);
	claim->claim.key_sharing =
		(struct store_key_sharing){.for_ms = DAY_MS, .may_adopt = true, .is_header = true};
	claim->claim.may_pick_up = true;
	return claim;
}

static void assert_has_key_of(struct store_operation retry, const struct store_operation *first)
{
	char key[DOWNSTREAM_KEY_TEXT + 1], room[DOWNSTREAM_KEY_TEXT + 1];

	downstream_key_write(&first->id, key);
	assert_true(str_equal(downstream_key_of(&retry.id, retry.probe, room),
			      str_of(key, DOWNSTREAM_KEY_TEXT)));
	assert_int_equal(retry.sent_ms, first->sent_ms);
}

static void new_credential_is_sent_with_the_derived_key_of_the_old(void **state)
{
	struct world *world = world_of(state);
	struct store_operation first = ruled_done(world, keyed(world, "old")), retry;
	struct store_command *bound = keyed(world, "new");

	world->now_ms += 1000;
	bound->claim.key_sharing.may_adopt = false;
	assert_int_equal(world_do(world, bound), STORE_CREDENTIAL_CHANGED);
	retry = ruled_done(world, keyed(world, "new"));
	assert_has_key_of(retry, &first);
	ruled_settled(world, &retry, EVENT_NOT_SENT);
	assert_has_key_of(ruled_done(world, keyed(world, "new")), &first);
}

static void claim_without_memory_for_the_shared_key_is_not_stored(void **state)
{
	static char question[64 * 1024];
	struct world *world = world_of(state);
	struct store_command *retry = keyed(world, "new");
	struct arena small;

	ruled_done(world, keyed(world, "old"));
	memset(question, 'q', sizeof(question));
	retry->operation.probe = recovery_record_write(
		&(struct recovery_record){.question = str_of(question, sizeof(question)),
					  .key_source = RECOVERY_KEY_DERIVED},
		&world->mem);
	arena_init(&small, sizeof(question) / 2);
	retry->mem = &small;
	assert_int_equal(world_do(world, retry), FAIL_MEMORY);
	arena_fini(&small);
	assert_int_equal(world_find_token(world, "new", "key")->result, STORE_ABSENT);
}

/* Release 0.3.0 recorded no key, but derived one in a header for each request that it stored. */
static void unrecorded_key_is_shared_only_in_a_header(void **state)
{
	struct world *world = world_of(state);
	struct store_command *old = tracked(world, "old", 1), *in_body = keyed(world, "new");
	struct store_operation first;

	old->claim.request = (struct store_request){.method = STR("POST"), .target = STR("/")};
	first = ruled_done(world, old);
	in_body->claim.key_sharing.is_header = false;
	assert_int_equal(world_do(world, in_body), STORE_CREDENTIAL_CHANGED);
	assert_has_key_of(ruled_done(world, keyed(world, "new")), &first);
}

static void write_without_a_key_shares_none(void **state)
{
	struct world *world = world_of(state);

	ruled_done(world, tracked(world, "old", 1));
	assert_int_equal(world_do(world, keyed(world, "new")), STORE_CREDENTIAL_CHANGED);
}

static void key_that_is_declared_later_does_not_enter_a_stored_write(void **state)
{
	struct world *world = world_of(state);
	struct store_command *old = tracked(world, "ann", 1), *retry = keyed(world, "ann");
	struct store_operation first;

	old->claim.request = (struct store_request){
		.method = STR("POST"), .target = STR("/"), .key_place = STR("none")};
	retry->claim.request = old->claim.request;
	retry->claim.request.key_place = STR("header X-Key");
	first = ruled_done(world, old);
	ruled_settled(world, &first, EVENT_NOT_SENT);
	ruled_done(world, retry);
	assert_str(retry->claim.request.key_place, "none");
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
		WORLD_TEST(new_credential_is_sent_with_the_derived_key_of_the_old),
		WORLD_TEST(claim_without_memory_for_the_shared_key_is_not_stored),
		WORLD_TEST(unrecorded_key_is_shared_only_in_a_header),
		WORLD_TEST(write_without_a_key_shares_none),
		WORLD_TEST(key_that_is_declared_later_does_not_enter_a_stored_write),
		WORLD_TEST(other_tenant_gets_no_response),
		cmocka_unit_test(legacy_account_covers_only_migrated_rows),
		WORLD_TEST(claim_never_returns_the_former_holder),
		WORLD_TEST(rolled_back_claim_keeps_its_input),
		WORLD_TEST(settlement_from_memory_is_guarded),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
