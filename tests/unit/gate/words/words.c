/* Reads the tables, and compares each row's class (see words.h). */
#include "words.h"

enum { FILE_MAX = 1 << 16, MEMORY_MAX = 64 << 20 };

static const struct json_value *read_table(const char *name, const char *table, struct arena *mem)
{
	char *text = arena_alloc(mem, FILE_MAX);
	FILE *file = fopen(name, "rb");
	size_t len;

	require(text && file);
	len = fread(text, 1, FILE_MAX, file);
	(void)fclose(file);
	return json_member(json_from(str_of(text, len), mem), str_from(table));
}

void assert_table(void **state, const char *file, const char *table, classify_row *classify,
		  int expected)
{
	const struct fixture *fixture = *state;
	const struct json_value *rows = read_table(file, table, fixture->mem);
	size_t wrong = 0;

	require(rows && rows->array.count > 0);
	for (size_t i = 0; i < rows->array.count; i++) {
		int found = classify(fixture, rows->array.items[i]);
		struct str row = text_of(rows->array.items[i], fixture->mem);

		if (found != expected) {
			print_error("%s: wanted %d, got %d: %.*s\n", table, expected, found,
				    STR_ARG(row));
			wrong++;
		}
	}
	assert_int_equal(wrong, 0);
}

struct str text_of(const struct json_value *value, struct arena *mem)
{
	struct str text;

	if (!value || value->type == JSON_STRING)
		return value ? value->string : STR("");
	assert_int_equal(json_canonical_str(value, mem, &text), 0);
	return text;
}

struct str lines_of(const struct json_value *headers, struct arena *mem)
{
	struct str lines = STR("");

	for (size_t i = 0; headers && i < headers->object.count; i++) {
		const struct json_member *header = &headers->object.members[i];

		lines = arena_printf(mem, "%s%.*s: %.*s\r\n", lines.at, STR_ARG(header->name),
				     STR_ARG(header->value->string));
	}
	return lines;
}

int run_word_tests(const char *file, struct CMUnitTest *tests, size_t count)
{
	static const struct settings_override upstream = {.upstream = "http://127.0.0.1:9000"};
	struct settings_report report = {};
	struct settings *settings;
	struct arena mem;
	struct fixture fixture = {.mem = &mem};
	int r;

	require(settings_parse(str_from(file), "test", &upstream, &settings, &report) == 0);
	settings_report_fini(&report);
	fixture.settings = settings;
	arena_init(&mem, MEMORY_MAX);
	for (size_t i = 0; i < count; i++)
		tests[i].initial_state = &fixture;
	r = _cmocka_run_group_tests("words", tests, count, NULL, NULL);
	arena_fini(&mem);
	settings_free(settings);
	return r;
}
