/* Checks the names in names.json and secret-names.json, whose paths are the arguments. */
#ifndef TESTS_UNIT_CORE_NAME_TABLES_H
#define TESTS_UNIT_CORE_NAME_TABLES_H

#include "core/name.h"
#include "json/json.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { FILE_MAX = 1 << 18, MEMORY_MAX = 16 << 20 };

static struct json_value *files[2];

/* Reports every wrong name before it fails. */
static inline void assert_names(const char *section, bool (*has_class)(struct str name),
				bool expected)
{
	const struct json_value *names = json_member(files[0], str_from(section));
	size_t wrong = 0;

	if (!names)
		names = json_member(files[1], str_from(section));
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

static inline struct json_value *read_file(const char *path, struct arena *mem)
{
	char *text = arena_alloc(mem, FILE_MAX);
	FILE *file = text ? fopen(path, "rb") : NULL;
	struct json_value *value;
	struct json_error error;
	size_t len;

	if (!file)
		return NULL;
	len = fread(text, 1, FILE_MAX, file);
	(void)fclose(file);
	return json_read(str_of(text, len), &json_limits_default, mem, &value, &error) == 0 ? value
											    : NULL;
}

#endif
