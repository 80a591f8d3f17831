/* An audit index made from drafts equals one made by reading the log, also after rollbacks. */
#include "logged.h"

#include "audit/search/index.h"

#include <stdio.h>

static void claim_many(int count)
{
	static struct store_command commands[TILE_WIDTH];
	static char keys[TILE_WIDTH][16];
	static int number;

	for (int i = 0; i < count; i++) {
		snprintf(keys[i], sizeof(keys[i]), "key-%d", number++);
		commands[i] = *world_claim(&world, "acme", keys[i], 'a');
		world_submit(&world, &commands[i]);
	}
	world_wait(&world, count);
	for (int i = 0; i < count; i++)
		assert_int_equal(commands[i].result, 0);
	arena_fini(&world.mem);
	arena_fini(&world.results);
}

static void roll_back_one(struct store_script *script)
{
	script->faults[script->fault_count] =
		(struct store_fault){script->transactions + 1, STORE_FAULT_REFUSED};
	script->fault_count++;
	assert_int_equal(world_do(&world, world_claim(&world, "acme", "lost", 'a')), FAIL_STORE);
}

static void drafts_equal_what_is_published(void **state)
{
	static const int rollback_at[] = {0, 1, 100, TILE_WIDTH - 1};
	struct audit_index *index;

	open_world();
	for (int bundle = 0; bundle < INDEX_BUNDLES; bundle++) {
		int before = rollback_at[bundle % 4];

		claim_many(before);
		if (bundle < 4)
			roll_back_one(&world.script);
		claim_many(TILE_WIDTH - before);
	}
	assert_comes("audit/tile/0/031");
	assert_comes("audit/tile/entries/031");
	index = audit_index_open(directory, world.vault);
	assert_int_equal(audit_index_update(index, 0, NULL), 0);
	/* A bundle that has a draft is not read. */
	shell("mv $D/audit-index/0 $D/read && mv $D/audit/tile/entries/020 $D/bundle");
	assert_int_equal(audit_index_update(index, 0, store_index_drafts(world.store)), 0);
	shell("cmp $D/audit-index/0 $D/read && mv $D/bundle $D/audit/tile/entries/020");
	assert_false(audit_index_skips(index, &(struct index_query){.term = STR("key-5200")}, 20));
	assert_true(audit_index_skips(index, &(struct index_query){.from_ms = INT64_MAX}, 20));
	audit_index_close(index);
	close_and_count(INDEX_ENTRIES);
}

int main(void)
{
	const struct CMUnitTest tests[] = {LOGGED_ROW(drafts_equal_what_is_published)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
