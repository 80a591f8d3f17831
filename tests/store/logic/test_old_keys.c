/* Business keys, locks and budgets that were stored without a project, and a project's claims. */
#include "ruled.h"

#include "store/logic/keys/alias.h"
#include "store/logic/keys/old_keys.h"
#include "store/logic/ledger.h"

#include <inttypes.h>
#include <stdio.h>

static const struct old_keys own = {.owns_all = true}, foreign = {.owns_none = true},
			     unclear = {.is_name_shared = true};

static struct store_command *unique(struct world *world, const char *token, char identity)
{
	struct store_command *claim = ruled_unique(ruled_claim(world, token), identity);

	claim->claim.declared = NULL;
	return claim;
}

/* Makes it the claim of the project that keeps the plain names. */
static struct store_command *of_project(struct store_command *claim, struct old_keys keys)
{
	struct world *world = claim->owner;
	struct {
		struct old_keys keys;
		struct rule_facts rules;
	} *old = arena_alloc(&world->mem, sizeof(*old));

	assert_non_null(old);
	old->rules = claim->claim.rules;
	old->keys = keys;
	old->keys.rules = &old->rules;
	claim->claim.old_keys = &old->keys;
	claim->operation.upstream = STR("default@1");
	return claim;
}

/* Makes it the claim of a later project, whose rules have other hashes. */
static struct store_command *in_realm(struct store_command *claim, struct old_keys keys)
{
	struct rule_facts *rules = &of_project(claim, keys)->claim.rules;

	rules->unique.bytes[1] = rules->lock.bytes[1] = rules->budget.bytes[1] = 1;
	return claim;
}

static void assert_reuses(struct store_command *claim, const struct store_operation *first)
{
	assert_int_equal(world_do(claim->owner, claim), STORE_REUSED);
	assert_same_id(&claim->operation.id, &first->id);
}

static void key_holds_only_for_its_own_server(void **state)
{
	struct world *world = world_of(state);
	struct store_operation old = ruled_done(world, unique(world, "old", 'i')), other;

	assert_reuses(in_realm(unique(world, "t1", 'i'), own), &old);
	assert_reuses(in_realm(unique(world, "t1", 'i'), (struct old_keys){0}), &old);
	assert_int_equal(world_do(world, in_realm(unique(world, "t1", 'i'), unclear)),
			 STORE_SERVER_UNCLEAR);
	other = ruled_done(world, in_realm(unique(world, "t1", 'i'), foreign));
	assert_reuses(in_realm(unique(world, "t2", 'i'), unclear), &other);
}

static void equal_key_of_another_server_does_not_displace_it(void **state)
{
	struct world *world = world_of(state);
	struct store_operation old = ruled_done(world, unique(world, "old", 'i'));
	struct store_operation other =
		ruled_done(world, of_project(unique(world, "t1", 'i'), foreign));

	assert_reuses(of_project(unique(world, "t2", 'i'), foreign), &other);
	assert_reuses(in_realm(unique(world, "t2", 'i'), own), &old);
}

static void key_of_another_project_does_not_hold(void **state)
{
	struct world *world = world_of(state);

	ruled_done(world, of_project(unique(world, "t1", 'i'), own));
	ruled_done(world, in_realm(unique(world, "t2", 'i'), own));
}

static int lock_in_realm(struct world *world, const char *token, char lock, int64_t version,
			 struct old_keys keys)
{
	struct store_command *claim = ruled_lock(ruled_claim(world, token), lock);

	return world_do(world, in_realm(ruled_version(claim, version), keys));
}

static void held_lock_blocks_every_server_that_it_may_belong_to(void **state)
{
	struct world *world = world_of(state);

	ruled_done(world, ruled_lock(ruled_claim(world, "old"), 'x'));
	assert_int_equal(lock_in_realm(world, "t1", 'x', 0, own), STORE_LOCKED);
	assert_int_equal(lock_in_realm(world, "t1", 'x', 0, unclear), STORE_LOCKED);
	assert_int_equal(lock_in_realm(world, "t1", 'x', 0, foreign), 0);
	assert_int_equal(lock_in_realm(world, "t2", 'y', 0, own), 0);
}

static void only_its_own_server_continues_the_version_of_a_lock(void **state)
{
	struct world *world = world_of(state);
	struct store_operation old = ruled_done(world, ruled_lock(ruled_claim(world, "old"), 'x'));

	ruled_settled(world, &old, EVENT_SUCCEEDED);
	assert_int_equal(lock_in_realm(world, "t1", 'x', 1, unclear), STORE_VERSION);
	assert_int_equal(lock_in_realm(world, "t1", 'x', 1, foreign), STORE_VERSION);
	assert_int_equal(lock_in_realm(world, "t1", 'x', 0, own), STORE_VERSION);
	assert_int_equal(lock_in_realm(world, "t1", 'x', 1, own), 0);
}

static int spend_in_realm(struct world *world, int64_t cents, struct old_keys keys)
{
	return world_do(world, in_realm(ruled_budget(ruled_claim(world, "t1"), 'b', cents), keys));
}

static void only_its_own_server_spends_a_budget(void **state)
{
	struct world *world = world_of(state);

	ruled_open_budget(world, "old", 'b', 100);
	assert_int_equal(spend_in_realm(world, 100, unclear), STORE_SERVER_UNCLEAR);
	assert_int_equal(spend_in_realm(world, 100, foreign), STORE_NO_BUDGET);
	assert_int_equal(spend_in_realm(world, 101, own), STORE_OVER_BUDGET);
	assert_int_equal(spend_in_realm(world, 100, own), 0);
}

enum newest { NONE, OLD_WRITE, LATER_WRITE };

/* The claim goes to a.test:8443. `newest` is the last write there, `other` that to a.test:9000. */
static const struct trace {
	const char *run_hosts;
	enum newest newest, other;
	int result;
} traces[] = {
	{"b.test", OLD_WRITE, NONE, STORE_REUSED},
	{"a.test:8443", LATER_WRITE, NONE, STORE_REUSED},
	{"a.test:8443", NONE, NONE, STORE_SERVER_UNCLEAR},
	{"", NONE, NONE, STORE_SERVER_UNCLEAR},
	{"b.test, c.test", LATER_WRITE, NONE, 0},
	{"b.test, a.test", NONE, NONE, STORE_SERVER_UNCLEAR},
	{"b, c, d, e, f, g, h, i", NONE, NONE, STORE_SERVER_UNCLEAR}, /* the list may be cut */
	{"a.test:9000", NONE, NONE, STORE_SERVER_UNCLEAR},
	{"a.test:9000", NONE, OLD_WRITE, 0},
	{"a.test:9000", LATER_WRITE, OLD_WRITE, STORE_SERVER_UNCLEAR},
};

/* Adds the row that release 0.3.0 kept for each host. */
static void store_newest(struct world *world, const struct store_operation *old, struct str host,
			 enum newest newest)
{
	const struct hash name = alias_former_upstream(STR("acme"), STR("default"), host);
	char hex[2 * HASH_SIZE + 1] = "", sql[256];

	if (newest == NONE)
		return;
	hex_write(name.bytes, HASH_SIZE, hex);
	snprintf(sql, sizeof(sql), "INSERT INTO alias VALUES (x'%s', %" PRId64 ", 1, 0, 0)", hex,
		 id_op(&old->id) + (newest == LATER_WRITE));
	world_execute(world->directory, sql);
}

static void store_traces(struct world *world, const struct trace *trace, char key)
{
	struct store_command *claim = unique(world, (char[]){key, 0}, key);
	struct store_command *run = world_command(world, STORE_KEEP);
	struct store_operation old;

	claim->attempt.run = claim->operation.token;
	run->keep.document = (struct store_document){
		DOCUMENT_RUN, claim->attempt.run,
		arena_printf(&world->mem, "{\"server\":\"%s\"}", trace->run_hosts)};
	assert_int_equal(world_do(world, run), 0);
	old = ruled_done(world, claim);
	world_close(world);
	world_execute(world->directory, "DELETE FROM alias");
	store_newest(world, &old, STR("a.test:8443"), trace->newest);
	store_newest(world, &old, STR("a.test:9000"), trace->other);
	world_must_open(world, world->directory);
}

static void write_runs_again_only_on_evidence_of_another_host(void **state)
{
	struct world *world = world_of(state);
	struct old_keys keys = {
		.host = STR("a.test:8443"), .run_host = STR("a.test:8443"), .is_name_shared = true};

	for (size_t i = 0; i < sizeof(traces) / sizeof(traces[0]); i++) {
		const char key = (char)('a' + i), token[] = {key, '2', 0};
		int result;

		store_traces(world, &traces[i], key);
		keys.is_new_server = false; /* then it may be the other host, after a move */
		result = world_do(world, in_realm(unique(world, token, key), keys));
		if (result != (traces[i].result ? traces[i].result : STORE_SERVER_UNCLEAR))
			fail_msg("trace %zu gives %d after a move", i, result);
		keys.is_new_server = true;
		result = world_do(world, in_realm(unique(world, token, key), keys));
		if (result != traces[i].result)
			fail_msg("trace %zu gives %d", i, result);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WORLD_TEST(key_holds_only_for_its_own_server),
		WORLD_TEST(equal_key_of_another_server_does_not_displace_it),
		WORLD_TEST(key_of_another_project_does_not_hold),
		WORLD_TEST(held_lock_blocks_every_server_that_it_may_belong_to),
		WORLD_TEST(only_its_own_server_continues_the_version_of_a_lock),
		WORLD_TEST(only_its_own_server_spends_a_budget),
		WORLD_TEST(write_runs_again_only_on_evidence_of_another_host),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
