/*
 * The indexes of routes and of mapping keys find all that a scan finds, and spare the scan.
 */
#include "config/settings/draft_index.h"
#include "config/yaml/yaml.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { MANY = 8000, CANDIDATES_MAX = 4 };

static struct arena mem;

static struct action routed(struct str pattern)
{
	struct action action = {0};
	const char *detail;

	assert_int_equal(route_read(pattern, &mem, &action.route, &detail), 0);
	return action;
}

static bool contains(struct draft_set set, size_t wanted)
{
	for (size_t i; draft_set_take(&set, &i);) {
		if (i == wanted)
			return true;
	}
	return false;
}

static void assert_among_few(struct draft_set set, size_t wanted)
{
	size_t count = 0;

	assert_true(contains(set, wanted));
	for (size_t i; draft_set_take(&set, &i);)
		count++;
	assert_in_range(count, 1, CANDIDATES_MAX);
}

static void compare_with_scan(int prefix_length)
{
	static const char *const firsts[] = {"a",    "ab",    "aba",   "{p}",	"a{p}",
					     "{p}a", "ab{p}", "a{p}a", "{p}ba", "{p}b{q}"};
	static const char *const rests[] = {"", "/", "/a", "/aa", "/{r}", "/a{r}", "/{r}a"};
	enum { FIRSTS = sizeof(firsts) / sizeof(*firsts) };
	enum { COUNT = FIRSTS * sizeof(rests) / sizeof(*rests) };
	static struct action actions[COUNT];
	struct draft_index index = {.mem = &mem};

	for (size_t i = 0; i < COUNT; i++) {
		actions[i] = routed(arena_printf(&mem, "/%0*d/%s%s", prefix_length, 0,
						 firsts[i % FIRSTS], rests[i / FIRSTS]));
		assert_int_equal(draft_index_add_route(&index, &actions[i], i), 0);
	}
	for (size_t i = 0; i < COUNT; i++) {
		const struct route *route = &actions[i].route;
		struct draft_set overlapping = drafts_overlapping(&index, &actions[i]);
		struct draft_set intersecting = drafts_intersecting(&index, &actions[i]);
		struct draft_set matching = drafts_matching(&index, route->pattern);

		for (size_t j = 0; j < COUNT; j++) {
			const struct route *other = &actions[j].route;

			assert_true(!route_overlaps(other, route) || contains(overlapping, j));
			assert_true(!route_intersects(other, route) || contains(intersecting, j));
			assert_true(!route_matches(other, route->pattern, NULL) ||
				    contains(matching, j));
		}
	}
}

static void no_route_is_missed(void **state)
{
	compare_with_scan(1);
}

static void no_route_is_missed_where_a_long_key_is_cut(void **state)
{
	for (int length = 502; length < 512; length++)
		compare_with_scan(length);
}

static void a_route_has_few_candidates(void **state)
{
	static const char *const around[][2] = {{"/v1/things", ""},
						{"/{tenant}/items", "/new"},
						{"/orders", "/{id}"},
						{"/jobs/{id}:verb", ""}};
	struct draft_index index = {.mem = &mem};

	for (size_t i = 0; i < MANY; i++) {
		struct str path =
			arena_printf(&mem, "%s%zu%s", around[i % 4][0], i, around[i % 4][1]);
		struct action action = routed(path);

		assert_int_equal(draft_index_add_route(&index, &action, i), 0);
		assert_among_few(drafts_overlapping(&index, &action), i);
		assert_among_few(drafts_matching(&index, path), i);
	}
}

static void mutations_and_tools_have_few_candidates(void **state)
{
	struct draft_index index = {.mem = &mem};
	struct action action = routed(STR("/graphql"));

	for (size_t i = 0; i < MANY; i++) {
		action.mutation = arena_printf(&mem, "create%zu", i);
		assert_int_equal(draft_index_add_route(&index, &action, i), 0);
		assert_int_equal(draft_index_add_tool(&index, action.mutation, i), 0);
		assert_among_few(drafts_overlapping(&index, &action), i);
		assert_among_few(drafts_with_tool(&index, action.mutation), i);
	}
	action.mutation = STR("");
	assert_true(contains(drafts_intersecting(&index, &action), MANY - 1));
}

static void a_mapping_finds_the_first_remaining_key(void **state)
{
	enum { NAMES = 100, KEYS = 2 * NAMES };
	struct node map = {.kind = NODE_MAP}, keys[KEYS];

	for (size_t i = 0; i < KEYS; i++) {
		keys[i] = (struct node){.text = arena_printf(&mem, "key%zu", i % NAMES)};
		node_add(&map, &keys[i]);
	}
	for (size_t i = 0; i < KEYS; i++) {
		assert_ptr_equal(node_key(&map, keys[i].text), &keys[i]);
		node_remove(&map, NULL);
	}
	assert_null(node_key(&map, STR("key0")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_route_is_missed),
		cmocka_unit_test(no_route_is_missed_where_a_long_key_is_cut),
		cmocka_unit_test(a_route_has_few_candidates),
		cmocka_unit_test(mutations_and_tools_have_few_candidates),
		cmocka_unit_test(a_mapping_finds_the_first_remaining_key),
	};
	int failures;

	arena_init(&mem, SETTINGS_MEMORY_MAX);
	failures = cmocka_run_group_tests(tests, NULL, NULL);
	arena_fini(&mem);
	return failures;
}
