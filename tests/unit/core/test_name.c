/* Shows that every name in tests/vectors/names.json has the class under which it is listed. */
#include "core/name.h"
#include "json/json.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { FILE_MAX = 1 << 18, MEMORY_MAX = 16 << 20 };

static struct json_value *vectors;

/* Reports every wrong name before it fails. */
static void assert_names(const char *section, bool (*has_class)(struct str name), bool expected)
{
	const struct json_value *names = json_member(vectors, str_from(section));
	size_t wrong = 0;

	assert_true(names && names->array.count > 0);
	for (size_t i = 0; i < names->array.count; i++) {
		struct str name = names->array.items[i]->string;

		if (has_class(name) != expected) {
			print_error("%s: %.*s\n", section, STR_ARG(name));
			wrong++;
		}
	}
	assert_int_equal(wrong, 0);
}

static void reads_depend_on_where_the_name_stands(void **state)
{
	static const char *const sections[] = {"read", "read_tool", "read_aws", "not_read"};

	for (size_t i = 0; i < 4; i++) {
		assert_names(sections[i], name_is_read, i == 0);
		assert_names(sections[i], name_is_read_tool, i == 0 || i == 1);
		assert_names(sections[i], name_is_read_aws, i == 0 || i == 2);
	}
}

int main(int argc, char **argv)
{
	static char text[FILE_MAX];
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(reads_depend_on_where_the_name_stands),
	};
	FILE *file = argc == 2 ? fopen(argv[1], "rb") : NULL;
	struct json_error error;
	struct arena mem;
	int r;

	if (!file)
		return 2;
	arena_init(&mem, MEMORY_MAX);
	r = json_read(str_of(text, fread(text, 1, sizeof(text), file)), &json_limits_default, &mem,
		      &vectors, &error);
	(void)fclose(file);
	r = r == 0 ? cmocka_run_group_tests(tests, NULL, NULL) : 2;
	arena_fini(&mem);
	return r;
}
