/* Shows which version 2 file an OpenAPI document becomes, and that it passes the check. */
#include "config/openapi/import.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define HEAD "openapi: 3.0.3\n"

/* Imports every POST with the business key `id`. The caller frees the settings. */
static struct settings *import(const char *document)
{
	struct import_rule rule = {.lines = STR("    unique: {by: [id]}\n")};
	const struct import_options options = {.rules = &rule, .rule_count = 1};
	struct rule_part id = {.name = STR("id"), .pointer = STR("/id")};
	struct settings *settings = NULL;
	struct settings_report report = {};
	struct buf text;
	int r;

	rule.named =
		(struct named_pattern){STR("POST /* by id"), "POST\0/*\0", {.by = &id, .count = 1}};
	buf_init(&text, SETTINGS_FILE_MAX);
	r = import_openapi_text(str_from(document), "api.yaml", &options, &text, &report);
	if (r == 0)
		r = settings_parse(buf_str(&text), "imported.yaml", NULL, &settings, &report);
	settings_report_print(&report, stderr);
	settings_report_fini(&report);
	buf_fini(&text);
	assert_int_equal(r, 0);
	return settings;
}

static void named_writes_become_actions(void **state)
{
	struct settings *settings = import(HEAD "servers: [{url: https://shop.test/api}]\n"
						"paths:\n"
						"  /orders:\n"
						"    get: {}\n"
						"    post: {operationId: create order!}\n"
						"  /orders/{order-id}:\n"
						"    post: {operationId: create order?}\n"
						"    delete: {}\n");

	assert_string_equal(settings->upstreams[0].url.text.at, "https://shop.test/api");
	assert_int_equal(settings->action_count, 2);
	assert_false(str_equal(settings->actions[0].name, settings->actions[1].name));
	assert_true(route_matches(&settings->actions[0].route, STR("/orders"), NULL));
	assert_true(route_matches(&settings->actions[1].route, STR("/orders/7"), NULL));
	assert_int_equal(settings->actions[1].unique.count, 1);
	settings_free(settings);
}

static void json_anchors_and_references_are_read(void **state)
{
	static const char *const documents[] = {
		"{\"openapi\": \"3.1.0\", \"servers\": [{\"url\": \"/\"}], \"paths\": "
		"{\"/a\":\n\t{\"post\": {}}}}",
		HEAD "x-item: &item {post: {}}\npaths: {/a: *item}\n",
		HEAD "x-items: {A/B C: {post: {}}}\npaths: {/a: {$ref: '#/x-items/A~1B%20C'}}\n",
	};

	for (size_t i = 0; i < sizeof(documents) / sizeof(documents[0]); i++) {
		struct settings *settings = import(documents[i]);

		assert_int_equal(settings->action_count, 1);
		assert_true(route_matches(&settings->actions[0].route, STR("/a"), NULL));
		assert_string_equal(settings->upstreams[0].url.text.at, "http://127.0.0.1:9000");
		settings_free(settings);
	}
}

static void paths_that_cannot_be_routes_are_left_out(void **state)
{
	struct settings *settings = import(HEAD "paths:\n"
						"  /a/{b}.json: {post: {}}\n"
						"  /c/{d}: {post: {}}\n"
						"  /c/{e}: {post: {}}\n"
						"  /f/../g: {post: {}}\n"
						"  \"/h\\n  evil: 1\": {post: {}}\n");

	assert_int_equal(settings->action_count, 2);
	assert_true(route_matches(&settings->actions[0].route, STR("/a/1.json"), NULL));
	settings_free(settings);
}

static void other_documents_are_refused(void **state)
{
	static const struct import_options options;
	static const struct {
		const char *text, *what;
	} cases[] = {
		{"swagger: '2.0'", "nothing was imported"},
		{HEAD, "nothing was imported"},
		{"openapi: 2.9", "this is not a Swagger 2.0 or OpenAPI 3 document"},
		{"- a", "this is not a Swagger 2.0 or OpenAPI 3 document"},
		{"", "this is not a Swagger 2.0 or OpenAPI 3 document"},
		{"{openapi: 3", "invalid YAML"},
		{"a: &a [*a]", "the alias (*name) is undefined or recursive"},
		{"a: *b", "the alias (*name) is undefined or recursive"},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct settings_report report = {};
		struct buf out;

		buf_init(&out, SETTINGS_FILE_MAX);
		assert_int_equal(import_openapi_text(str_from(cases[i].text), "api.yaml", &options,
						     &out, &report),
				 SETTINGS_WRONG);
		assert_int_equal(report.count, 1);
		if (!strstr(report.errors[0].what, cases[i].what))
			fail_msg("%s gave %s", cases[i].text, report.errors[0].what);
		assert_int_equal(out.len, 0);
		buf_fini(&out);
		settings_report_fini(&report);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(named_writes_become_actions),
		cmocka_unit_test(json_anchors_and_references_are_read),
		cmocka_unit_test(paths_that_cannot_be_routes_are_left_out),
		cmocka_unit_test(other_documents_are_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
