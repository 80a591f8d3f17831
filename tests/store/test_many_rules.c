/*
 * Shows that identities are known by the tens of thousands: more of them, with their tokens, than
 * one run of the index in memory holds, replaced again and again, over restarts and forgetting.
 */
#include "ruled.h"

#include "store/sqlite/tokens.h"

#include <stdio.h>

enum {
	IDENTITIES = 17000,
	ROUNDS = 4,    /* each identity fails in all but the last of them */
	AT_ONCE = 250, /* commands submitted together */
	CHECKED = 37,  /* every so many-th is looked at in the end */
};
static_assert(2 * IDENTITIES * ROUNDS > TOKENS_RUN + TOKENS_UNDO_MAX, "more than one run");

static struct world world;
static struct operation_id newest[IDENTITIES];

static struct store_command *claim(int round, int identity)
{
	char token[32];
	struct store_command *command;
	struct hash key = {0};

	snprintf(token, sizeof(token), "t-%d-%d", round, identity);
	command = world_claim(&world, "acme", token, 'a');
	memcpy(key.bytes, &identity, sizeof(identity));
	ruled_key(command, key, DAY_MS);
	command->claim.retention_ms = 2 * (int64_t)DAY_MS;
	return command;
}

/* Claimed and ended, a few hundred in one go. */
static void some(int round, int from)
{
	enum operation_event event = round == ROUNDS - 1 ? EVENT_SUCCEEDED : EVENT_REFUSED;
	struct store_command *claims[AT_ONCE], *settle;

	for (int i = 0; i < AT_ONCE; i++) {
		claims[i] = claim(round, from + i);
		world_submit(&world, claims[i]);
	}
	world_wait(&world, AT_ONCE);
	for (int i = 0; round && i < AT_ONCE; i++) { /* each has found the last round's failure */
		assert_int_equal(claims[i]->result, STORE_EXISTS);
		claims[i]->claim.declared->seen = claims[i]->claim.declared->found;
		world_submit(&world, claims[i]);
	}
	world_wait(&world, round ? AT_ONCE : 0);
	for (int i = 0; i < AT_ONCE; i++) {
		assert_int_equal(claims[i]->result, 0);
		newest[from + i] = claims[i]->operation.id;
		settle = world_settle(&world, &claims[i]->operation, event);
		settle->attempt_number = claims[i]->attempt_number;
		settle->move.retention_ms = 2 * (int64_t)DAY_MS;
		settle->move.plain_retention_ms = 1000;
		world_submit(&world, settle);
	}
	world_wait(&world, AT_ONCE);
}

/* Each identity leads to the newest of its operations, and each token to its own. */
static void assert_known(bool are_failures_kept)
{
	for (int i = 0; i < IDENTITIES; i += CHECKED) {
		struct store_command *last = claim(ROUNDS - 1, i),
				     *failed = claim(i % (ROUNDS - 1), i);

		assert_same_id(&ruled_holder(&world, claim(ROUNDS, i))->id, &newest[i]);
		ruled_holder(&world, last);
		assert_same_id(&last->claim.declared->lookups[1].hit.record->id, &newest[i]);
		ruled_holder(&world, failed);
		assert_int_equal(failed->claim.declared->lookups[1].hit.write,
				 are_failures_kept ? WRITE_FAILED : WRITE_NONE);
		failed = world_claim(&world, "acme", failed->operation.token.at, 'a');
		assert_int_equal(world_do(&world, failed),
				 are_failures_kept ? STORE_EXISTS : STORE_EXPIRED);
	}
}

static void forget_failures(void)
{
	struct store_command *purge;
	uint64_t purged = 0;

	world.now_ms += 2000;
	do {
		purge = world_command(&world, STORE_PURGE);
		assert_int_equal(world_do(&world, purge), 0);
		purged += purge->purge.purged;
	} while (purge->purge.has_more);
	assert_int_equal(purged, IDENTITIES * (ROUNDS - 1));
}

static void many_identities_over_restarts(void **state)
{
	for (int round = 0; round < ROUNDS; round++) {
		for (int from = 0; from < IDENTITIES; from += AT_ONCE)
			some(round, from);
		if (round != 1)
			world_restart(
				&world); /* but once, so that a run fills in one process too */
	}
	assert_known(true);
	world_restart(&world);
	assert_known(true);
	forget_failures();
	assert_known(false);
	world_restart(&world);
	assert_known(false);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WORLD_TEST_IN(&world, many_identities_over_restarts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
