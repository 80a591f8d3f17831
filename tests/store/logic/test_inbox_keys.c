/* The `unique` rule of an inbox, under which the store decides what a second write gets. */
#include "ruled.h"

static struct store_command *unique(struct store_command *claim, char identity)
{
	ruled_unique(claim, identity);
	claim->claim.declared = NULL;
	return claim;
}

/* The token of a claim that the rules refused is still free. */
static void assert_free(struct world *world, const char *token)
{
	assert_int_equal(world_find_token(world, "acme", token)->result, STORE_ABSENT);
}

/* Another token with the identity of one that lives is told of that one, and records nothing. */
static void identity_is_taken_across_tokens(void **state)
{
	struct world *world = world_of(state);
	struct store_operation first = ruled_done(world, unique(ruled_claim(world, "t1"), 'i'));
	struct store_command *second = unique(ruled_claim(world, "t2"), 'i');

	assert_int_equal(world_do(world, second), STORE_REUSED);
	assert_same_id(&second->operation.id, &first.id);
	assert_int_equal(second->operation.state, STATE_RUNNING);
	assert_free(world, "t2");
	ruled_done(world, unique(ruled_claim(world, "t3"), 'j'));
}

/* The answer comes along whatever the fingerprint: it is the same business. */
static void reuse_has_the_answer(void **state)
{
	struct world *world = world_of(state);
	struct store_operation first = ruled_done(world, unique(ruled_claim(world, "t1"), 'i'));
	struct store_command *second = unique(world_claim(world, "acme", "t2", 'b'), 'i');

	ruled_settled(world, &first, EVENT_SUCCEEDED);
	assert_int_equal(world_do(world, second), STORE_REUSED);
	assert_int_equal(second->operation.state, STATE_COMPLETED);
	assert_int_equal(second->operation.answer.status, 201);
	assert_str(second->operation.answer.body, "{\"id\":7}");
}

static void headers_beyond_the_memory_limit_fail_the_claim(void **state)
{
	static char headers[64 * 1024];
	struct world *world = world_of(state);
	struct store_operation first = ruled_done(world, unique(ruled_claim(world, "t1"), 'i'));
	struct store_command *settle = world_settle(world, &first, EVENT_SUCCEEDED);
	struct store_command *second = unique(ruled_claim(world, "t2"), 'i');
	struct arena small;

	settle->move.answer.headers = str_of(headers, sizeof(headers));
	assert_int_equal(world_do(world, settle), 0);
	arena_init(&small, sizeof(headers) / 2);
	second->mem = &small;
	assert_int_equal(world_do(world, second), FAIL_MEMORY);
	arena_fini(&small);
	assert_free(world, "t2");
}

/* The first was stored before its rule had `scope` or `ignore_case`. */
static void identity_holds_under_its_former_hash(void **state)
{
	struct world *world = world_of(state);
	struct store_operation first = ruled_done(world, unique(ruled_claim(world, "t1"), 'I'));
	struct store_command *second = unique(ruled_claim(world, "t2"), 'i');

	second->claim.rules.has_plain_unique = true;
	second->claim.rules.plain_unique = ruled_hash('u', 'I');
	assert_int_equal(world_do(world, second), STORE_REUSED);
	assert_same_id(&second->operation.id, &first.id);
}

/* Its own token is a duplicate, as ever. */
static void own_token_is_no_reuse(void **state)
{
	struct world *world = world_of(state);

	ruled_done(world, unique(ruled_claim(world, "t1"), 'i'));
	assert_int_equal(world_do(world, unique(ruled_claim(world, "t1"), 'i')), STORE_EXISTS);
}

/* What failed or was cancelled has no effect: the identity is free for another try. */
static void failure_frees_the_identity(void **state)
{
	struct world *world = world_of(state);
	struct store_operation first = ruled_done(world, unique(ruled_claim(world, "t1"), 'i'));
	struct store_operation second;

	ruled_settled(world, &first, EVENT_REFUSED);
	second = ruled_done(world, unique(ruled_claim(world, "t2"), 'i'));
	ruled_settled(world, &second, EVENT_NOT_SENT);
	assert_int_equal(world_do(world, unique(ruled_claim(world, "t3"), 'i')), STORE_REUSED);
	ruled_moved(world, &second, EVENT_CANCELLED);
	ruled_done(world, unique(ruled_claim(world, "t3"), 'i'));
}

/* The failure that a probe finds may be that of the first try. */
static void earlier_failure_does_not_end_the_next_try(void **state)
{
	struct world *world = world_of(state);
	struct store_operation first = ruled_done(world, unique(ruled_claim(world, "t1"), 'i'));
	struct store_operation second;
	struct store_command *move;

	ruled_settled(world, &first, EVENT_REFUSED);
	second = ruled_done(world, unique(ruled_claim(world, "t2"), 'i'));
	ruled_settled(world, &second, EVENT_LOST_SIGHT);
	move = world_command(world, STORE_MOVE);
	move->operation.id = second.id;
	move->move.any_epoch = move->move.checks_reference = true;
	move->move.event = EVENT_FOUND_FAILED;
	assert_int_equal(world_do(world, move), STORE_REUSED);
	assert_int_equal(ruled_found(world, &second)->operation.state, STATE_UNKNOWN);
}

static void identity_ends_with_its_time(void **state)
{
	struct world *world = world_of(state);
	struct store_operation first = ruled_done(world, unique(ruled_claim(world, "t1"), 'i'));

	ruled_settled(world, &first, EVENT_SUCCEEDED);
	world->now_ms += RULED_FOR_MS - 1;
	assert_int_equal(world_do(world, unique(ruled_claim(world, "t2"), 'i')), STORE_REUSED);
	world->now_ms += 1;
	ruled_done(world, unique(ruled_claim(world, "t2"), 'i'));
}

static void other_tenant_gets_no_response(void **state)
{
	struct world *world = world_of(state);
	struct store_command *first = unique(ruled_claim(world, "key"), 'u');
	struct store_command *same_key = ruled_claim(world, "key");
	struct store_command *duplicate = unique(ruled_claim(world, "other"), 'u');

	first->operation.tenant = 1;
	same_key->operation.tenant = duplicate->operation.tenant = 2;
	ruled_done(world, first);
	ruled_settled(world, &first->operation, EVENT_SUCCEEDED);
	assert_int_equal(world_do(world, same_key), STORE_EXISTS);
	assert_int_equal(world_do(world, duplicate), STORE_FOREIGN);
	assert_int_equal(same_key->operation.answer.status, 0);
	assert_int_equal(duplicate->operation.answer.status, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WORLD_TEST(identity_is_taken_across_tokens),
		WORLD_TEST(reuse_has_the_answer),
		WORLD_TEST(headers_beyond_the_memory_limit_fail_the_claim),
		WORLD_TEST(identity_holds_under_its_former_hash),
		WORLD_TEST(own_token_is_no_reuse),
		WORLD_TEST(failure_frees_the_identity),
		WORLD_TEST(earlier_failure_does_not_end_the_next_try),
		WORLD_TEST(identity_ends_with_its_time),
		WORLD_TEST(other_tenant_gets_no_response),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
