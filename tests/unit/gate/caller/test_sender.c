/* Shows that a local server's write from release 0.7.0, which has no sources, keeps its caller. */
#include "gate_test.h"

#include "core/attach_sources.h"
#include "gate/caller/header_check.h"
#include "gate/caller/sender.h"

static struct sender_comparison compare_with_released(int64_t destination, struct arena *mem)
{
	static const uint8_t key[HEADER_DIGEST_KEY_SIZE];
	static const struct attach_sources sources = {1, {{7, false, "variable API_URL"}}};
	const struct header_value released[] = {{{HEADER_FACT, STR("destination")}, STR("7")},
						{{HEADER_UPSTREAM, STR("mcp:mail")}, STR("")}};
	struct settings_upstream upstream = {.name = STR("mcp:mail")};
	const struct settings settings = {.upstreams = &upstream, .upstream_count = 1};
	const struct sender_rules rules = {&settings, &(struct action){.server = STR("mail")}};
	const struct request_sender sender = {.destination = destination, .sources = &sources};
	struct str stored, given;

	assert_int_equal(header_digests_make(released, 2, 0, key, mem, &stored), 0);
	assert_int_equal(sender_digests_make(&rules, &sender, key, mem, &given), 0);
	return sender_compare(&rules, stored, given);
}

static void missing_sources_neither_refuse_nor_blame_a_variable(void **state)
{
	struct arena mem;

	arena_init(&mem, 65536);
	assert_int_equal(compare_with_released(7, &mem).relation, SENDER_SAME);
	assert_int_equal(compare_with_released(7, &mem).headers.count, 0);
	assert_int_equal(compare_with_released(8, &mem).relation, SENDER_OTHER_DESTINATION);
	assert_int_equal(compare_with_released(8, &mem).sources.count, 0);
	arena_fini(&mem);
}

static void a_check_without_memory_fails(void **state)
{
	static const uint8_t key[HEADER_DIGEST_KEY_SIZE];
	struct settings_upstream upstream = {.name = STR("api")};
	const struct settings settings = {.upstreams = &upstream, .upstream_count = 1};
	const struct header_request request = {.settings = &settings, .upstream = &upstream};
	struct header_check check = {0};
	struct arena mem;

	arena_init(&mem, 1);
	assert_int_equal(header_check_add_sender(&request, key, STR(""), &mem, &check),
			 FAIL_MEMORY);
	assert_null(check.digests.at);
	arena_fini(&mem);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(missing_sources_neither_refuse_nor_blame_a_variable),
		cmocka_unit_test(a_check_without_memory_fails),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
