/* Shows that each row of the tables has the class that it is listed under (see words.h). */
#include "words.h"

#include "../../config/config_test.h"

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

int main(void)
{
	struct settings *settings = parse("{}");
	struct arena mem;
	struct fixture fixture = {settings, &mem};
	struct CMUnitTest tests[] = {
		cmocka_unit_test(a_restart_sends_only_these_requests_again),
		cmocka_unit_test(a_carrier_separates_accounts_and_data_does_not),
		cmocka_unit_test(secret_parameters_decide_the_account),
		cmocka_unit_test(a_tenant_header_separates_writes),
		cmocka_unit_test(only_a_header_of_the_attempt_may_change),
		cmocka_unit_test(a_tool_has_the_kind_of_its_name),
		cmocka_unit_test(its_name_limits_what_a_hint_allows),
		cmocka_unit_test(sdks_are_told_from_other_programs),
		cmocka_unit_test(csrf_fields_are_left_out_of_a_form),
		cmocka_unit_test(an_edit_is_final_if_nothing_undoes_it),
		cmocka_unit_test(only_the_code_of_an_aws_error_means_throttling),
	};
	int r;

	arena_init(&mem, MEMORY_MAX);
	for (size_t i = 0; i < sizeof(tests) / sizeof(tests[0]); i++)
		tests[i].initial_state = &fixture;
	r = cmocka_run_group_tests(tests, NULL, NULL);
	arena_fini(&mem);
	settings_free(settings);
	return r;
}
