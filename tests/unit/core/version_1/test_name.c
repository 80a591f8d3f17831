/* Version 1 guesses from a name whether a request or tool reads. */
#include "../name_tables.h"

#include "mcp/session/kind.h"

static bool is_read_aws(struct str name)
{
	return name_is_read_aws(name, false);
}

static void reads_depend_on_where_the_name_stands(void **state)
{
	static const char *const sections[] = {"read", "read_tool", "read_aws", "not_read"};

	for (size_t i = 0; i < 4; i++) {
		assert_names(sections[i], name_is_read, i == 0);
		assert_names(sections[i], name_is_read_tool, i == 0 || i == 1);
		assert_names(sections[i], is_read_aws, i == 0 || i == 2);
	}
}

static bool tool_reads(struct str name)
{
	return mcp_name_meaning(name) == NAME_READS;
}

static bool tool_looks_up(struct str name)
{
	return mcp_name_meaning(name) == NAME_LOOKS_UP;
}

static bool tool_sets_state(struct str name)
{
	return mcp_name_meaning(name) == NAME_SETS_STATE;
}

static bool tool_drives_session(struct str name)
{
	return mcp_name_meaning(name) == NAME_DRIVES_SESSION;
}

static bool tool_is_guarded(struct str name)
{
	return !tool_reads(name) && !tool_looks_up(name) && !tool_sets_state(name) &&
	       !tool_drives_session(name);
}

static void a_prefix_does_not_hide_a_verb_and_an_object_is_no_verb(void **state)
{
	assert_names("read", tool_reads, true);
	assert_names("read_tool", tool_reads, true);
	assert_names("not_read", tool_reads, false);
	assert_names("tool_looks_up", tool_looks_up, true);
	assert_names("tool_sets_state", tool_sets_state, true);
	assert_names("tool_drives_session", tool_drives_session, true);
	assert_names("tool_guarded", tool_is_guarded, true);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(reads_depend_on_where_the_name_stands),
		cmocka_unit_test(a_prefix_does_not_hide_a_verb_and_an_object_is_no_verb),
	};
	struct arena mem;
	int r;

	arena_init(&mem, MEMORY_MAX);
	for (int i = 0; i < 2 && argc == 3; i++)
		files[i] = read_file(argv[1 + i], &mem);
	r = files[0] && files[1] ? cmocka_run_group_tests(tests, NULL, NULL) : 2;
	arena_fini(&mem);
	return r;
}
