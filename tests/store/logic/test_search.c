/* Look-ups are complete across accounts, restarts and purges. */
#include "ruled.h"

#include "core/rules/downstream_key.h"

#include <stdatomic.h>
#include <stdio.h>

enum { BATCH = 100, OPERATIONS = 1000, ACCOUNTS = 200, KEPT_EVERY = 7 };
enum { MANY = 11000 }; /* more than two windows of search blocks */

static struct operation_id ids[MANY];

static struct str name(struct world *world, const char *prefix, int n)
{
	return arena_printf(&world->mem, "%s-%d", prefix, n);
}

static struct business_key invoice(struct world *world, int n)
{
	return (struct business_key){
		.action = STR("pay"), .count = 1, .parts = {name(world, "invoice", n)}};
}

static int64_t key_term(int pair)
{
	return 1 + pair;
}

/* Operations 2n and 2n + 1 share all their names, in different accounts. */
static void fill_batch(struct world *world, int first)
{
	struct store_command *claims[BATCH];
	int64_t terms[BATCH];

	for (int i = 0; i < BATCH; i++) {
		int n = first + i;
		struct business_key key = invoice(world, n / 2);
		struct hash hashes[2];

		claims[i] = world_claim(world, name(world, "account", n % ACCOUNTS).at,
					name(world, "key", n / 2).at, 'f');
		assert_int_equal(business_key_hashes(&key, claims[i]->operation.account, hashes),
				 0);
		terms[i] = key_term(n / 2);
		/* The older one of a pair has the digest that version 1 stored, and no term. */
		hashes[0].bytes[0] ^= (uint8_t)(n % 2);
		ruled_key(claims[i], hashes[0], RULED_FOR_MS);
		claims[i]->claim.terms = &terms[i];
		claims[i]->claim.term_count = (size_t)(n % 2);
		if (n < OPERATIONS || n % 3) /* references without an action are scanned */
			claims[i]->operation.action = key.action;
		world_submit(world, claims[i]);
	}
	world_wait(world, BATCH);
	for (int i = 0; i < BATCH; i++) {
		struct store_command *settle =
			world_settle(world, &claims[i]->operation, EVENT_SUCCEEDED);

		ids[first + i] = claims[i]->operation.id;
		settle->operation.reference = name(world, "charge", (first + i) / 2);
		settle->move.retention_ms =
			(first + i) / 2 % KEPT_EVERY ? DAY_MS : INT64_C(100) * DAY_MS;
		world_submit(world, settle);
	}
	world_wait(world, BATCH);
}

/* Pages of one operation list exactly `count` of them, from `newest` downwards. */
static void expect(struct world *world, struct store_command *list, int newest, int count)
{
	list->page.limit = 1;
	do {
		assert_int_equal(world_do(world, list), 0);
		assert_int_equal(list->list.found_count, count > 0);
		if (count)
			assert_same_id(&list->list.found[0].id, &ids[newest--]);
		assert_int_equal(list->page.has_more, count > 1);
		list->page.before = list->page.next_before;
	} while (--count > 0);
}

static void expect_pair(struct world *world, int pair, bool exists)
{
	struct business_key key = invoice(world, pair);
	char upstream_key[DOWNSTREAM_KEY_TEXT + 1];
	struct store_command *lists[5];
	int newer = 2 * pair + 1;

	for (int i = 0; i < 5; i++)
		lists[i] = world_command(world, STORE_LIST);
	downstream_key_write(&ids[newer], upstream_key);
	lists[0]->list.filter_token = name(world, "key", pair);
	lists[1]->list.filter_reference = name(world, "charge", pair);
	lists[2]->list.filter_business = lists[3]->list.filter_business = &key;
	lists[2]->list.filter_business_term = lists[3]->list.filter_business_term = key_term(pair);
	lists[3]->page.filter_account = name(world, "account", newer % ACCOUNTS);
	lists[4]->list.filter_reference = str_from(upstream_key);
	for (int i = 0; i < 5; i++)
		expect(world, lists[i], newer, exists * (i < 3 ? 2 : 1));
}

static void every_name_finds_its_operations(void **state)
{
	static const int pairs[] = {0, 1, 154, 159, 160, 161, 319, 320, 476, 479, 480, 497, 499};
	struct world *world = world_of(state);
	char directory[sizeof(world->directory)];
	struct store_command *purge;

	for (int first = 0; first < OPERATIONS; first += BATCH)
		fill_batch(world, first);
	for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++)
		expect_pair(world, pairs[i], true);
	world->now_ms += INT64_C(3) * DAY_MS;
	do {
		purge = world_command(world, STORE_PURGE);
		assert_int_equal(world_do(world, purge), 0);
	} while (purge->purge.has_more);
	memcpy(directory, world->directory, sizeof(directory));
	world_close(world);
	assert_int_equal(world_open(world, directory), 0);
	for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++)
		expect_pair(world, pairs[i], pairs[i] % KEPT_EVERY == 0);
}

/* Every slice of a search is over after its first step. */
static int64_t racing_clock_us(const struct env *env)
{
	static _Atomic int64_t ahead_us;

	return env_monotonic_us(&env_machine) + atomic_fetch_add(&ahead_us, 5000);
}

static void count_after_write(struct store_command *list)
{
	assert_int_equal(((struct world *)list->owner)->answered++, 1);
}

static void a_long_search_lets_writes_pass_and_misses_nothing(void **state)
{
	struct world *world = world_of(state);
	struct store_command *list = world_command(world, STORE_LIST);

	if (test_postgres_url())
		skip(); /* it has indexes instead */
	for (int first = 0; first < MANY; first += BATCH)
		fill_batch(world, first);
	world_hold(world);
	world->env.monotonic_us = racing_clock_us;
	list->page.limit = 10;
	list->list.filter_token = STR("key-0");
	list->done = count_after_write;
	world_submit(world, list);
	world_submit(world, world_claim(world, "acme", "meanwhile", 'f'));
	world_release(world);
	world_wait(world, 2);
	assert_int_equal(list->list.found_count, 2);
	assert_false(list->page.has_more);
	arena_fini(&world->results); /* a page of responses ends when this is full */
	list = world_command(world, STORE_LIST);
	list->page = (struct store_page){.before = ids[10], .limit = 10};
	list->list.with_responses = true;
	assert_int_equal(world_do(world, list), 0);
	assert_int_equal(list->list.found_count, 10);
	assert_same_id(&list->list.found[9].id, &ids[0]);
	for (int pair = 160; pair < MANY / 2; pair += 160) { /* both ends of each block */
		expect_pair(world, pair - 1, true);
		expect_pair(world, pair, true);
	}
}

static void a_time_range_includes_its_start_only(void **state)
{
	struct world *world = world_of(state);
	struct store_command *list = world_command(world, STORE_LIST);

	list->list.filter_from_ms = world->now_ms + 1000;
	list->list.filter_to_ms = world->now_ms + 3000;
	for (int i = 0; i < 4; i++, world->now_ms += 1000)
		ids[i] = world_completed(world, "acme", name(world, "key", i).at).id;
	expect(world, list, 2, 2);
}

static void a_read_sees_notes_and_their_corrections(void **state)
{
	struct world *world = world_of(state);
	struct operation_id id = world_completed(world, "acme", "key").id;
	struct store_attempt first = {
		.at_ms = world->now_ms, .outcome = OUTCOME_REPLAYED, .delivered = 1};
	struct store_attempt second = first;
	struct store_command *find;

	second.request_id = STR("another");
	store_note(world->store, &id, &first);
	store_note(world->store, &id, &second);
	first.delivered = 0;
	store_amend_note(world->store, &id, &first);
	find = world_find_id(world, &id, "acme");
	assert_int_equal(find->find.attempt_count, 3);
	assert_int_equal(find->find.attempts[1].delivered, 0);
	assert_int_equal(find->find.attempts[2].delivered, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WORLD_TEST(every_name_finds_its_operations),
		WORLD_TEST(a_long_search_lets_writes_pass_and_misses_nothing),
		WORLD_TEST(a_time_range_includes_its_start_only),
		WORLD_TEST(a_read_sees_notes_and_their_corrections),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
