/* Repeats that version 1 finds by their content, and the permits that let them pass. */
#include "logic/survey.h"

enum { WINDOW_MS = 600000, GATEWAYS = 3, RACES = 60 };

static struct store_command *keyless(struct world *world, const char *token,
				     enum blocking_kind kind)
{
	struct store_command *claim = world_claim(world, "acme", token, token[0]);

	claim->claim.is_version_2 = false;
	claim->claim.repeat = (struct store_repeat){.match = MATCH_CONTENT, .window_ms = WINDOW_MS};
	claim->claim.blocking = (struct store_blocking){kind, WINDOW_MS};
	return claim;
}

static void permit(struct world *world, const struct store_operation *operation)
{
	struct store_command *command = world_command(world, STORE_PERMIT);

	command->operation.id = operation->id;
	assert_int_equal(world_do(world, command), 0);
}

static void a_permitted_repeat_ends_the_block_once_it_is_claimed(void **state)
{
	struct world *world = world_of(state);
	struct store_operation guarded = lose(world, keyless(world, "a1", BLOCKING_GUARDED));
	struct store_operation keyed = lose(world, keyless(world, "b1", BLOCKING_ALWAYS));

	world->now_ms += 3 * (int64_t)DAY_MS;
	permit(world, &guarded);
	permit(world, &keyed);
	expect(world, 2, 2);
	ruled_done(world, keyless(world, "b2", BLOCKING_GUARDED));
	ruled_done(world, keyless(world, "a2", BLOCKING_GUARDED));
	expect(world, 1, 2);
	assert_int_equal(blocking_of(&ruled_found(world, &guarded)->operation).kind,
			 BLOCKING_REPEATED);
	world->now_ms += DAY_MS - 1;
	expect(world, 1, 2);
	world->now_ms += 1;
	expect(world, 1, 1);
}

static void one_gateway_wins_a_repeated_tool_call(void **state)
{
	static struct world worlds[GATEWAYS];
	char directory[STORE_DIRECTORY_SIZE];

	if (!test_postgres_url())
		skip(); /* SQLite has one gateway */
	world_directory(directory);
	for (int i = 0; i < GATEWAYS; i++)
		world_must_open(&worlds[i], directory);
	for (int round = 0; round < RACES; round++) {
		struct store_command *claims[GATEWAYS];
		int won = 0;

		for (int i = 0; i < GATEWAYS; i++) {
			struct str key = arena_printf(&worlds[i].mem, "%d-%d", round, i);

			claims[i] = keyless(&worlds[i], key.at, BLOCKING_ALWAYS);
			claims[i]->operation.fingerprint = ruled_hash('f', (char)round);
			world_submit(&worlds[i], claims[i]);
		}
		for (int i = 0; i < GATEWAYS; i++) {
			world_wait(&worlds[i], 1);
			assert_true(claims[i]->result == 0 || claims[i]->result == STORE_EXISTS);
			won += claims[i]->result == 0;
		}
		assert_int_equal(won, 1);
	}
	for (int i = 0; i < GATEWAYS; i++)
		world_close(&worlds[i]);
	world_remove(directory);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WORLD_TEST(a_permitted_repeat_ends_the_block_once_it_is_claimed),
		cmocka_unit_test(one_gateway_wins_a_repeated_tool_call),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
