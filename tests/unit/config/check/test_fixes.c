/* Shows that a rule in a common spelling that cannot work gets one error, which names the fix. */
#include "base/buf.h"
#include "config/settings.h"
#include "version_2.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define ACTION(rules) "actions: {a: {route: POST /a, " rules "}}"

enum { TEXT_MAX = 4096 };

__attribute__((format(printf, 2, 3))) static void assert_fix(const char *fix, const char *format,
							     ...)
{
	char text[TEXT_MAX] = "upstreams:\n  default: {url: \"http://127.0.0.1:9\"}\n";
	size_t len = strlen(text);
	struct settings *settings = NULL;
	struct settings_report report = {};
	va_list arguments;
	bool has_fix;

	va_start(arguments, format);
	(void)vsnprintf(text + len, sizeof(text) - len, format, arguments);
	va_end(arguments);
	has_fix = parse_version_2(str_from(text), "gate.yaml", NULL, &settings, &report) > 0 &&
		  report.count == 1 && strstr(report.errors[0].mend, fix);
	if (!has_fix)
		settings_report_print(&report, stderr);
	settings_report_fini(&report);
	settings_free(settings);
	if (!has_fix)
		fail_msg("expected one error with the fix `%s` for:\n%s", fix, text);
}

static void routes_of_other_frameworks(void **state)
{
	static const char *const paths[] = {
		"/payments/:id/refunds",
		"/servers/:serverId",
		"/a/:id?",
		"/a/<id>",
		"/a/<int:id>",
		"/admin/*",
		"/admin/**",
		"/a/*rest",
		"/a*",
		"/a/[id]",
		"/a/[...slug]",
		"/a/$id",
		"/a/(.+)",
		"/a/[0-9]+",
		"/a/(?P<id>\\d+)",
		"/a/{id:int}",
		"/a/{rest...}",
		"/a/{proxy+}",
		"/a/{{id}}",
		"/a(.:format)",
		"/a/(b|c)",
		"/a$",
		"/a/%s",
		"/v:version/a",
		"/caf\u00e9",
		"/orders/$order/refunds",
		"/companies/$company",
		"/orders/$(id)/refunds",
	};

	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++)
		assert_fix("/{", "actions: {a: {route: 'POST %s'}}\n", paths[i]);
}

static void templates_of_other_languages(void **state)
{
	static const char *const targets[] = {
		"/pay?invoice=${v}",	 "/pay/${v}",
		"/pay?invoice=${/v}",	 "/shops/:shop/pay?invoice={v}",
		"/pay/{v}?key=:token",	 "/pay/{v}?shop=$SHOP",
		"/pay/{v}?shop=$(SHOP)", "/pay/{v}?invoice=$v",
		"/pay/[v]?key={token}",	 "/pay/:v",
	};
	static const char *const rules[][2] = {
		{"probe", "found: {status: 200}"},
		{"unique: {by: [v]}, lookup", "found: {status: 200}, absent: {status: 404}"},
		{"job", "state: /s, completed: [done]"},
	};

	for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++) {
		for (size_t j = 0; j < sizeof(targets) / sizeof(targets[0]); j++)
			assert_fix("%24", ACTION("%s, %s: {get: \"%s\", %s}") "\n",
				   "fields: {v: {type: string, required: true}}", rules[i][0],
				   targets[j], rules[i][1]);
	}
}

static void aliases_that_expand_too_far(void **state)
{
	struct buf wide, deep;

	buf_init(&wide, TEXT_MAX);
	buf_init(&deep, TEXT_MAX);
	for (int i = 0; i < 40; i++)
		buf_printf(&wide, "x-%d: &a%d [*a%d, *a%d]\n", i + 1, i + 1, i, i);
	for (int i = 0; i < 70; i++)
		buf_printf(&deep, "x-%d: &a%d [*a%d]\n", i + 1, i + 1, i);
	assert_fix("fewer aliases", "x-0: &a0 [x]\n%.*s\n", STR_ARG(buf_str(&wide)));
	assert_fix("64 levels", "x-0: &a0 [x]\n%.*s\n", STR_ARG(buf_str(&deep)));
	buf_fini(&wide);
	buf_fini(&deep);
}

static const struct {
	const char *text, *fix;
} mistakes[] = {
	{"defaults: &defaults {timeout: 5s}", "x-"},
	{"tokens: {<<: {max_wait: 1s}, <<: {max_wait: 2s}}", "[*a, *b]"},
	{"tokens: {retention: 6M}", "months"},
	{"limits: {max_body: 10M}", "powers of 1024"},
	{ACTION("approval: ~"), "when"},
	{"reads: [POST /search/*]", "{name}"},
	{"graphql: [\"/:tenant/graphql\"]", "{id}"},
	{"actions: {a: {route: ANY /a}}", "each method"},
	{"reads: [POST /a]\nactions: {a: {route: POST /a, approval: {when: "
	 "always}}}",
	 "remove it from reads"},
	{ACTION("fields: {v: {type: string}}, approval: {when: [{field: v, matches: "
		"\"\\d\"}]}"),
	 "single quotes"},
	{ACTION("fields: {v: {type: string}}, approval: {when: [{field: v, matches: "
		"'/prod/i'}]}"),
	 "regular expression"},
	{ACTION("fields: {v: {type: string}}, approval: {when: [{field: v, matches: "
		"'^prod-\\\\d+$'}]}"),
	 "regular expression"},
	{ACTION("fields: {v: {type: string, required: true}}, approval: {when: [{field: "
		"v, is: }]}"),
	 "add the value"},
	{ACTION("fields: {v: {type: string}}, approval: {when: [{field: v, is: $STAGE}]}"),
	 "${NAME}"},
	{ACTION("fields: {v: {type: string}}, approval: {when: [{field: v, in: "
		"[\u201cproduction\u201d]}]}"),
	 "straight quotes"},
	{ACTION("fields: {v: {type: string}}, approval: {when: [{field: v, is: "
		"production\u00a0}]}"),
	 "ordinary spaces"},
	{"log:\n  level:\u00a0info\n  requests: true", "no-break spaces"},
	{"log:\n  level:\u00a0info", "no-break spaces"},
	{"log:\n  level\u00a0: info", "no-break spaces"},
	{"log:\n  level: \u202finfo", "no-break spaces"},
	{"log:\u00a0\n  level: info", "no-break spaces"},
	{"log: {level:\u00a0info, requests: true}", "no-break spaces"},
	{"log:\n  level:\u00a0[a, {b: c}]", "no-break spaces"},
	{ACTION("failed_when: [{at: /errors/*/code}]"), "/errors/0/code"},
	{"actions:\n a:\n  route: POST /a\n  fields:\n   v:\n    type: string\n    "
	 "pattern: |\n     ^a$\n",
	 "|-"},
	{ACTION("job: {state: /s}"), "add completed"},
	{ACTION("job: {state: /s, completed: [done], failed: [done]}"), "one of the lists"},
	{ACTION("statuses: {unknown: [302], completed: [302]}"), "one of the lists"},
	{ACTION("fields: {a: {type: string}, b: {type: string}}, unique: {by: [a], "
		"ignore_case: [b]}"),
	 "unique.by"},
	{ACTION("fields: {a: {type: string}}, probe: {get: \"/a/{/b/c}\", found: {status: "
		"200}}"),
	 "declare"},
	{"  b: {url: \"http://127.0.0.1:9\", currency_digits: {idr: 0}}", "upper-case"},
	{"  b: {url: \"http://127.0.0.1:9\", currency_digits: {IDR: 5}}", "0 to 4"},
	{"  b: {url: \"http://127.0.0.1:9\", proxy: \"127.0.0.1:3128\"}", "http://"},
};

static void other_mistakes(void **state)
{
	for (size_t i = 0; i < sizeof(mistakes) / sizeof(mistakes[0]); i++)
		assert_fix(mistakes[i].fix, "%s\n", mistakes[i].text);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(routes_of_other_frameworks),
		cmocka_unit_test(templates_of_other_languages),
		cmocka_unit_test(aliases_that_expand_too_far),
		cmocka_unit_test(other_mistakes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
