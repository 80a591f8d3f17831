/* What only version 1 stored about a write is still read, erased and purged. */
#include "alias_rows.h"
#include "ruled.h"

#include "core/rules/tool_call.h"
#include "store/audit_state.h"
#include "store/call_writes.h"

/* Completes a write of "run-1". Another account's has another fingerprint. */
static struct store_operation execute_write(int number, char fingerprint, int64_t retention_ms)
{
	struct store_command *claim = world_claim(
		&world, "acme", arena_printf(&world.mem, "t%d", number).at, fingerprint);
	struct store_command *settle;

	claim->attempt.run = STR("run-1");
	claim->claim.retention_ms = retention_ms;
	assert_int_equal(world_do(&world, claim), 0);
	settle = world_settle(&world, &claim->operation, EVENT_SUCCEEDED);
	settle->move.retention_ms = retention_ms;
	assert_int_equal(world_do(&world, settle), 0);
	return claim->operation;
}

/* Marks the first `count` operations as identical. */
static void link_writes(int count)
{
	world_close(&world);
	for (int64_t i = 0, op = OP; i < count; i++, op += 2)
		store_duplicate(
			(struct duplicate_link){op, i ? op - 2 : 0, i + 1 < count ? op + 2 : 0});
	open_world();
}

static const struct store_list *listed(struct store_list filter, bool spans_accounts)
{
	struct store_command *list = world_command(&world, STORE_LIST);

	list->list = filter;
	list->with_repeats = true;
	list->spans_accounts = spans_accounts;
	assert_int_equal(world_do(&world, list), 0);
	return &list->list;
}

static const struct store_list *executed_twice(bool spans_accounts)
{
	return listed((struct store_list){.filter_term = STORE_TERM_DUPLICATE}, spans_accounts);
}

static void purge_after_a_day(void)
{
	struct store_command *purge;

	world.now_ms += DAY_MS;
	do {
		purge = world_command(&world, STORE_PURGE);
		assert_int_equal(world_do(&world, purge), 0);
	} while (purge->purge.purged);
}

static void duplicates_name_each_other(void **state)
{
	static struct store_request_row rows[STORE_REQUESTS_MAX];
	const struct store_list *list;
	struct store_command *run;

	open_world();
	for (int i = 0; i < 3; i++)
		execute_write(i, "aab"[i], DAY_MS);
	link_writes(3);

	list = executed_twice(false);
	assert_int_equal(list->found_count, 2);
	for (int i = 0; i < 2; i++) {
		assert_int_equal(list->found[i].repeats->duplicate_count, 1);
		assert_same_id(list->found[i].repeats->duplicates, &list->found[1 - i].id);
		assert_false(list->found[i].repeats->spans_accounts);
	}
	list = executed_twice(true);
	assert_int_equal(list->found_count, 3);
	assert_int_equal(list->found[0].repeats->duplicate_count, 2);
	assert_true(list->found[0].repeats->spans_accounts);

	run = world_command(&world, STORE_REQUESTS);
	run->requests = (struct store_requests){.run = STR("run-1"), .rows = rows};
	assert_int_equal(world_do(&world, run), 0);
	assert_int_equal(run->requests.count, 3);
	assert_int_equal(run->requests.duplicate_count, 1);
	world_close(&world);
}

static void reject_difference(void *owner, const struct operation_id *id,
			      const struct audit_difference *difference)
{
	fail_msg("the log and the store differ in %s", difference->what);
}

static void purged_duplicates_stay_in_the_log_and_with_the_survivor(void **state)
{
	enum { PURGED = STORE_DUPLICATE_STEPS + 1 };
	struct audit_state_input input = {.data = directory, .on_difference = reject_difference};
	char id[OPERATION_ID_TEXT + 1], keys[128], why[256];
	static const struct vault_master own;
	const struct store_list *list;
	struct store_operation first;
	struct audit_state compared;

	open_world();
	first = execute_write(0, 'b', DAY_MS);
	for (int i = 1; i <= PURGED; i++)
		execute_write(i, 'a', i < PURGED ? DAY_MS : 2 * DAY_MS);
	link_writes(PURGED + 1);
	purge_after_a_day();
	list = executed_twice(true);
	assert_int_equal(list->found_count, 1);
	assert_int_equal(list->found->repeats->duplicate_count, STORE_DUPLICATE_STEPS);

	close_and_read(2 * (PURGED + 1) + PURGED);
	operation_id_write(&first.id, id);
	assert_told(told.count - PURGED + 1, ENTRY_OUTCOME, "\"executed_twice\":[");
	assert_told(told.count - PURGED + 1, ENTRY_OUTCOME, id);
	assert_told(told.count - PURGED + 1, ENTRY_OUTCOME, "\"credential_differs\":true");

	snprintf(keys, sizeof(keys), "%s/keys", directory);
	assert_int_equal(vault_open(keys, &own, &env_machine, &input.vault, why, sizeof(why)), 0);
	assert_int_equal(audit_state_compare(&input, &compared, why, sizeof(why)), 0);
	vault_close(input.vault);
	assert_int_equal(compared.operations, 1);
	assert_int_equal(compared.forgotten, PURGED);
}

/* A tool call that failed after its server had made that write. */
static struct store_operation fail_call(const struct store_operation *write)
{
	struct store_command *claim = ruled_claim(&world, "call"), *settle;
	char id[OPERATION_ID_TEXT + 1];

	claim->operation.method = STR(TOOL_CALL_METHOD);
	claim->claim.retention_ms = 2 * DAY_MS;
	assert_int_equal(world_do(&world, claim), 0);
	settle = world_settle(&world, &claim->operation, EVENT_REFUSED);
	operation_id_write(&write->id, id);
	settle->operation.resource = arena_printf(&world.mem, CALL_WRITES_PREFIX "%s", id);
	settle->move.retention_ms = 2 * DAY_MS;
	assert_int_equal(world_do(&world, settle), 0);
	return claim->operation;
}

static void a_tool_call_lists_its_writes_until_they_are_purged(void **state)
{
	const struct store_list failed = {.filter_state = STATE_FAILED};
	const struct store_operation *found;
	struct store_operation write, call;

	open_world();
	write = execute_write(0, 'a', DAY_MS);
	call = fail_call(&write);
	found = &ruled_found(&world, &call)->operation;
	assert_int_equal(found->write_count, 1);
	assert_same_id(&found->writes[0]->id, &write.id);
	assert_str(found->writes[0]->path, "/v1/tickets");
	assert_true(call_writes_belie_failure(found));
	assert_int_equal(listed(failed, false)->found_count, 0);

	purge_after_a_day();
	assert_int_equal(ruled_found(&world, &call)->operation.write_count, 0);
	assert_int_equal(listed(failed, false)->found_count, 1);
	world_close(&world);
}

static void an_erased_business_key_keeps_only_its_declaration(void **state)
{
	enum { DECLARATION = 12345 };
	const struct business_key key = {
		.action = STR("tickets.create"), .count = 1, .parts = {STR("A")}};
	const struct store_list by_key = {.filter_business = &key};
	const struct store_list by_declaration = {.filter_term = DECLARATION};
	struct store_command *claim, *erase;
	struct hash hashes[2];

	open_world();
	assert_int_equal(business_key_hashes(&key, STR("acme"), hashes), 0);
	claim = ruled_key(ruled_claim(&world, "a"), hashes[0], RULED_FOR_MS);
	claim->claim.declared = NULL;
	ruled_done(&world, claim);
	ruled_settled(&world, &claim->operation, EVENT_SUCCEEDED);
	assert_int_equal(listed(by_key, false)->found_count, 1);

	erase = world_command(&world, STORE_ERASE_OPERATION);
	erase->operation.id = claim->operation.id;
	erase->attempt = (struct store_attempt){.at_ms = world.now_ms, .by = ACTOR_OPERATOR};
	erase->erasure.present = DECLARATION;
	assert_int_equal(world_do(&world, erase), 0);
	assert_int_equal(listed(by_key, false)->found_count, 0);
	assert_int_equal(listed(by_declaration, false)->found_count, 1);
	world_close(&world);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		LOGGED_ROW(duplicates_name_each_other),
		LOGGED_ROW(purged_duplicates_stay_in_the_log_and_with_the_survivor),
		LOGGED_ROW(a_tool_call_lists_its_writes_until_they_are_purged),
		LOGGED_ROW(an_erased_business_key_keeps_only_its_declaration),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
