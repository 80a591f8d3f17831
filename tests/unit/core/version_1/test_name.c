/* Version 1 guesses from a name whether a request or tool reads. */
#include "../name_tables.h"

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

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(reads_depend_on_where_the_name_stands),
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
