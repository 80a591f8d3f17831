/*
 * Fuzzing the import of OpenAPI documents.
 *
 * Whatever is taken becomes a configuration that passes the check; whatever is refused says
 * why and leaves nothing behind.
 */
#include "base/err.h"
#include "config/openapi/import.h"
#include "drill/scenario/sample.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

static void expect_good(struct str text)
{
	struct settings *settings = NULL;
	struct settings_report report = {};

	require(settings_parse(text, "imported.yaml", NULL, &settings, &report) == 0);
	settings_free(settings);
	settings_report_fini(&report);
}

static void try_import(struct str text, const struct import_options *options)
{
	struct settings_report report = {};
	struct buf out;
	int r;

	buf_init(&out, SETTINGS_FILE_MAX);
	r = import_openapi_text(text, "fuzz.yaml", options, &out, &report);
	if (r == 0)
		expect_good(buf_str(&out));
	else
		require(r == SETTINGS_WRONG && report.count > 0);
	buf_fini(&out);
	settings_report_fini(&report);
}

static int expect_sample(void *context, const struct action *action)
{
	char why[SAMPLE_WHY_MAX];
	struct sample sample;

	if (sample_make(action, context, &sample, why) == 0)
		require(str_starts_with(sample.path, STR("/")) &&
			str_starts_with(sample.body, STR("{")));
	return 0;
}

static void try_description(struct str text)
{
	struct settings_report report = {};
	struct arena mem;
	int r;

	arena_init(&mem, SETTINGS_FILE_MAX);
	r = import_describe_writes(&text, "fuzz.yaml",
				   &(struct import_visitor){expect_sample, &mem}, &report);
	require(r == 0 || (r == SETTINGS_WRONG && report.count > 0));
	arena_fini(&mem);
	settings_report_fini(&report);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct rule_part part = {.name = STR("id"), .pointer = STR("/id")};
	const struct import_rule rule = {
		{STR("POST /*s by id"), "POST\0/*s\0", {.by = &part, .count = 1}},
		STR("    unique: {by: [id]}\n")};
	const struct import_options with_rule = {.rules = &rule, .rule_count = 1};
	struct str text = str_of((const char *)bytes, size);

	try_import(text, NULL);
	try_import(text, &with_rule);
	try_description(text);
	return 0;
}
