/* The defaults, settings and example of a file without `version: 2`. */
#include "config/settings.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

static const struct settings_override upstream_alone = {.upstream = "http://127.0.0.1:9000"};

static struct settings *parse_with(const char *text, const struct settings_override *overrides)
{
	struct settings *settings = NULL;
	struct settings_report report;
	int r;

	settings_report_init(&report);
	r = settings_parse(str_from(text), "gate.yaml", overrides, &settings, &report);
	settings_report_print(&report, stderr);
	settings_report_fini(&report);
	assert_int_equal(r, 0);
	return settings;
}

/* All of a stream that `write` fills; the caller frees it. */
static char *written_by(void (*write)(FILE *out), size_t *out_len)
{
	char *text = NULL;
	FILE *out = open_memstream(&text, out_len);

	assert_non_null(out);
	write(out);
	assert_int_equal(fclose(out), 0);
	return text;
}

static void expect_defaults(const struct settings *settings)
{
	assert_int_equal(settings->accounts.from, SETTINGS_ACCOUNTS_CREDENTIAL);
	assert_true(settings->tokens.required);
	assert_int_equal(settings->undeclared, SETTINGS_UNDECLARED_PROTECT);
	assert_int_equal(settings->protect.count, 2);
	assert_true(settings_protects(settings, STR("POST")));
	assert_true(settings_protects(settings, STR("PATCH")));
	assert_false(settings_protects(settings, STR("PUT")));
	assert_false(settings_protects(settings, STR("post")));
}

static void without_a_file_all_is_default(void **state)
{
	struct settings *settings = NULL;
	struct settings_report report;

	settings_report_init(&report);
	assert_int_equal(settings_load(NULL, &upstream_alone, &settings, &report), 0);
	assert_int_equal(report.count, 0);
	expect_defaults(settings);
	settings_free(settings);
	settings_report_fini(&report);
}

static void files_without_settings_are_default(void **state)
{
	size_t len;
	char *example = written_by(settings_write_example, &len);
	const char *const texts[] = {"", "# nothing\n", "---\n", "{}", example};

	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
		struct settings *settings = parse_with(texts[i], &upstream_alone);

		expect_defaults(settings);
		settings_free(settings);
	}
	free(example);
}

static void its_own_settings_are_read(void **state)
{
	struct settings *settings =
		parse_with("protect: [PUT]\ntokens: {required: false}\n", &upstream_alone);

	assert_false(settings->tokens.required);
	assert_true(settings_protects(settings, STR("PUT")));
	assert_false(settings_protects(settings, STR("POST")));
	settings_free(settings);
}

static void its_own_errors_are_reported(void **state)
{
	static const char *const rows[][2] = {
		{"protect: [POST, get]", "protect lists `get`, which is not an HTTP method"},
		{"protect: [GET]", "which is not a write method and is never protected"},
		{"protect: [POST, POST]", "protect lists `POST`, which is a duplicate"},
		{"accounts: {from: key, credential_headers: [X-Key]}", "has no effect"},
		{"actions: {a: {route: POST /a, fields: {}, unique: {by: [/p]}}}",
		 "which points to an undeclared field"},
		{"actions: {a: {route: POST /a, downstream_key: {field: f}}}",
		 "downstream_key.field requires the action to declare fields"},
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		struct settings *settings = NULL;
		struct settings_report report;

		settings_report_init(&report);
		assert_int_equal(settings_parse(str_from(rows[i][0]), "gate.yaml", &upstream_alone,
						&settings, &report),
				 SETTINGS_WRONG);
		assert_int_equal(report.count, 1);
		if (!strstr(report.errors[0].what, rows[i][1]))
			fail_msg("%s gave %s", rows[i][0], report.errors[0].what);
		settings_report_fini(&report);
	}
}

static void its_defaults_get_a_warning_until_they_are_confirmed(void **state)
{
	static const char *const rows[][2] = {
		{"unique: {by: [id]}", "unique: {by: [id], scope: account}"},
		{"approval: {when: always}", "approval: {when: always}, client_mode: auto"},
		{"dispatch: outbox", "dispatch: outbox, client_mode: auto"},
		{"lock: {on: [id], held: queue, scope: global}",
		 "lock: {on: [id], held: queue, scope: global}, client_mode: auto"},
	};

	for (size_t i = 0; i < 2 * sizeof(rows) / sizeof(rows[0]); i++) {
		struct settings *settings;
		char text[256];

		(void)snprintf(text, sizeof(text), "actions: {a: {route: 'POST /{id}', %s}}",
			       rows[i / 2][i % 2]);
		settings = parse_with(text, &upstream_alone);
		assert_int_equal(settings->warnings != NULL, i % 2 == 0);
		settings_free(settings);
	}
}

static void the_example_in_the_repository_is_the_written_one(void **state)
{
	const char *folder = getenv("EXAMPLES");
	struct settings *settings = NULL;
	struct settings_report report;
	char file[512], kept[131072];
	size_t len, kept_len;
	char *text;
	FILE *in;

	if (!folder)
		skip();
	snprintf(file, sizeof(file), "%s/gate.yaml", folder);
	in = fopen(file, "r");
	assert_non_null(in);
	kept_len = fread(kept, 1, sizeof(kept), in);
	fclose(in);
	text = written_by(settings_write_example, &len);
	assert_int_equal(len, kept_len);
	assert_memory_equal(text, kept, len);
	free(text);

	settings_report_init(&report);
	assert_int_equal(settings_load(file, NULL, &settings, &report), 0);
	settings_free(settings);
	settings_report_fini(&report);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(without_a_file_all_is_default),
		cmocka_unit_test(files_without_settings_are_default),
		cmocka_unit_test(its_own_settings_are_read),
		cmocka_unit_test(its_own_errors_are_reported),
		cmocka_unit_test(its_defaults_get_a_warning_until_they_are_confirmed),
		cmocka_unit_test(the_example_in_the_repository_is_the_written_one),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
