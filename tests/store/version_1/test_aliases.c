/* The aliases that only version 1 writes have the names and columns that release 0.4.0 uses. */
#include "logic/alias_rows.h"

#define WAITER INT64_C(0x7000000000000010)

enum { SCOPE = 11, CONNECTION, GROUP, SERVER, KEY, RUN = 21, NEXT_RUN = 23 };

static struct store_operation *claim(const char *key, struct store_repeat repeat, int result)
{
	struct store_command *command = world_claim(&world, "acme", key, 'a');

	command->operation.tenant = 7;
	command->attempt.run = STR("run_1");
	command->claim.is_version_2 = false;
	command->claim.repeat = repeat;
	assert_int_equal(world_do(&world, command), result);
	return &command->operation;
}

static struct operation_id complete(const char *key, struct store_repeat repeat)
{
	const struct store_operation *operation = claim(key, repeat, 0);

	assert_int_equal(world_do(&world, world_settle(&world, operation, EVENT_SUCCEEDED)), 0);
	return operation->id;
}

static void deliver(struct operation_id id, struct store_receipt receipt)
{
	struct store_command *command = world_command(&world, STORE_DELIVERED);

	command->operation.id = id;
	command->receipt = receipt;
	command->receipt.at_ms = NOW_MS;
	assert_int_equal(world_do(&world, command), 0);
}

static struct store_task write_of(int64_t run)
{
	return (struct store_task){.runs[TASK_OF_RUN] = {{{1}}, run},
				   .may_create = true,
				   .is_declared = true,
				   .is_guarded = true,
				   .route = {{2}},
				   .content = {{3}},
				   .host = {{4}}};
}

static void a_delivered_tool_call(void **state)
{
	static const struct row rows[] = {
		{"identical", "0b23d3122d09d28e", OP, NOW_MS, SCOPE, CONNECTION},
		{"at a server", "295135227868e372", OP, NOW_MS, SCOPE, CONNECTION},
		{"similar", "d26c58725208b1e3", OP, NOW_MS, SCOPE, CONNECTION},
		{"call ID", "ac678964692d17ce", OP, 1, SCOPE, CONNECTION},
		{"scope", "648aa5dd80e2a85b", OP, 1, SCOPE, CONNECTION},
		{"group", "795a7eb4395d1060", OP, 1, SCOPE, CONNECTION},
		{"place", "1bb30d08b6ee8dc6", OP, 0x1beeffc7709f8f2b, SCOPE, SERVER},
	};
	const struct store_repeat repeat = {.match = MATCH_CONTENT,
					    .call_id = STR("call-1"),
					    .scope = SCOPE,
					    .connection = CONNECTION,
					    .group = GROUP,
					    .server = SERVER,
					    .similar = {{1}},
					    .also_similar = {{2}}};

	open_world();
	deliver(complete("a", repeat), (struct store_receipt){0});
	assert_table(rows, COUNT(rows));
}

static void overlapping_http_writes_and_a_bypass(void **state)
{
	static const struct row rows[] = {
		{"delivered", "0200000000000000", OP, NOW_MS, 0, WAITER},
		{"being sent", "0300000000000000", OP + 2, 0, 0, WAITER | 1},
		{"last write", "0100000000000000", OP + 2, 1, NOW_MS, OP},
		{"call ID", "407a967524e42990", OP, 1, 0, 0},
	};
	struct store_digests first = {.upstream = {{1}}, .count = 1}, second = first;
	struct store_repeat repeat = {.match = MATCH_CONTENT, .digests = &first, .waiter = WAITER};
	struct operation_id id;

	first.of_request[0] = (struct store_digest){.hash = {{2}}, .is_stored = true};
	second.of_request[0] = (struct store_digest){.hash = {{3}}, .is_stored = true};
	open_world();
	id = complete("a", repeat);
	repeat.call_id = STR("new-key");
	repeat.binds_call_id = true;
	claim("b", repeat, STORE_EXISTS);
	repeat.digests = &second;
	claim("c", repeat, 0);
	deliver(id, (struct store_receipt){.digests = &first, .waiter = WAITER, .sent = id});
	deliver(id, (struct store_receipt){.kind = STORE_RECEIPT_BYPASS, .digests = &first});
	assert_table(rows, COUNT(rows));
}

static void a_creation_replayed_to_the_next_run(void **state)
{
	static const struct row rows[] = {
		{"content head", "f0f68ba65521e34a", OP, 1, 1, 0},
		{"content entry", "2e6bae051c79e83c", OP, 1, RUN, KEY},
		{"route head", "2ff3812dc3027c05", OP, 1, 1, 0},
		{"route entry", "c8be356e0d4ccf67", OP, 1, RUN, KEY},
		{"key", "5c9ad2ab88dbde33", OP, 1, RUN, KEY},
		{"replay", "d8cfb321e1af9d79", OP, 1, NOW_MS, 0},
		{"reader", "ce164afd2e72e61e", OP, 1, 0, WAITER},
		{"mark", "d6da07d3f4b052ee", OP, 1, NOW_MS, 0},
		{"cursor", "c13fa2647ccee8c6", OP, 1, 1, 0},
	};
	struct store_task first = write_of(RUN), next = write_of(NEXT_RUN);
	struct operation_id id;

	first.key = KEY;
	open_world();
	id = complete("a", (struct store_repeat){.task = &first});
	claim("b", (struct store_repeat){.match = MATCH_CONTENT, .task = &next, .waiter = WAITER},
	      STORE_EXISTS);
	deliver(id, (struct store_receipt){.task = &next, .is_task_only = true});
	assert_table(rows, COUNT(rows));
}

/* Release 0.4.0 stores no run here, and ignores it. */
static void a_delete_in_a_task(void **state)
{
	static const struct row rows[] = {
		{"host", "f36b344a94bf8f20", OP, 1, 0, RUN},
		{"path", "6037a8b49807e71a", OP, 1, 0, RUN},
		{"name", "be3d3438f42810c4", OP, 1, 0, RUN},
		{"collection", "d1779e9291f3c86f", OP, 1, 0, RUN},
		{"host, anywhere", "6a4621ed698b164f", OP, 1, 0, RUN},
		{"path, anywhere", "21b147795385de18", OP, 1, 0, RUN},
		{"name, anywhere", "8a99e9b371fe154f", OP, 1, 0, RUN},
		{"collection, anywhere", "8f309c93f9c43ab0", OP, 1, 0, RUN},
	};
	struct store_task task = write_of(RUN);

	task.may_create = false;
	task.is_delete = true;
	task.path = STR("/tickets/7");
	open_world();
	complete("a", (struct store_repeat){.task = &task});
	assert_table(rows, COUNT(rows));
}

/* Its name covers the random half of the operation's ID, so the test computes it. */
static void a_permit_that_a_run_has_used(void **state)
{
	struct store_task first = write_of(RUN), reworded = write_of(NEXT_RUN);
	char named[10 + OPERATION_ID_SIZE] = "\0\0\0\6permit", name[2 * HASH_SIZE + 1] = "";
	struct store_command *permit;
	struct hash hash;

	open_world();
	permit = world_command(&world, STORE_PERMIT);
	permit->operation.id = complete("a", (struct store_repeat){.task = &first});
	permit->administration.event = "repeat_permitted";
	assert_int_equal(world_do(&world, permit), 0);
	memcpy(named + 10, permit->operation.id.bytes, OPERATION_ID_SIZE);
	hash_bytes(named, sizeof(named), &hash);
	hex_write(hash.bytes, HASH_SIZE, name);
	reworded.content = (struct hash){{5}};
	complete("b", (struct store_repeat){.match = MATCH_CONTENT, .task = &reworded});
	world_close(&world);
	assert_stored(&(struct row){"permit", name, OP, NOW_MS, 2 /* PERMIT_USED */,
				    3 /* PERMIT_REPLACEMENT */});
}

/* An operation with a rule has an odd key. */
static void a_named_key_that_was_freed(void **state)
{
	static const struct row rows[] = {
		{"named key", "0700000000000000", OP + 1, 33, 31, 35},
		{"freed", "7f655be2eef012bf", OP + 1, 1, NOW_MS, 0},
	};
	const struct store_named named = {.keys = {{{7}}, {{8}}},
					  .count = 2,
					  .is_stored = {true},
					  .caller = {.work = 31, .credential = 33, .user = 35}};
	struct store_command *first, *permit;

	open_world();
	first = world_claim(&world, "acme", "a", 'a');
	first->claim.is_version_2 = false;
	first->claim.named = &named;
	first->claim.rules =
		(struct rule_facts){.has_unique = true, .unique = {{7}}, .unique_ms = 1000};
	assert_int_equal(world_do(&world, first), 0);
	assert_int_equal(world_do(&world, world_settle(&world, &first->operation, EVENT_SUCCEEDED)),
			 0);
	deliver(first->operation.id, (struct store_receipt){0});
	permit = world_command(&world, STORE_PERMIT);
	permit->operation.id = first->operation.id;
	permit->frees_key = true;
	permit->administration.event = "business_key_freed";
	assert_int_equal(world_do(&world, permit), 0);
	assert_table(rows, COUNT(rows));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		LOGGED_ROW(a_delivered_tool_call),
		LOGGED_ROW(overlapping_http_writes_and_a_bypass),
		LOGGED_ROW(a_creation_replayed_to_the_next_run),
		LOGGED_ROW(a_delete_in_a_task),
		LOGGED_ROW(a_permit_that_a_run_has_used),
		LOGGED_ROW(a_named_key_that_was_freed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
