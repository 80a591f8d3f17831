/* Shows the warnings about risky settings, and the errors in markers, probes and MCP actions. */
#include "config/settings.h"

#include "version_2.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define UPSTREAM   "url: 'http://127.0.0.1:9'"
#define WHEN(test) "client_mode: auto, approval: {when: [{field: env, " test "}]}"
#define PROBE(get) "probe: {get: \"" get "\", found: {status: 200}}"

enum { TEXT_MAX = 4096 };

/* What varies in a configuration with one action. Each is optional. */
struct parts {
	const char *upstream, *accounts, *route, *rules;
};

static const struct {
	struct parts risky, addressed;
	const char *fix;
} risks[] = {
	{{.rules = WHEN("matches: '/admin/'")}, {.rules = WHEN("matches: '[/]admin/'")}, "[/]"},
	{{.rules = WHEN("matches: '/prod/gm'")}, {.rules = WHEN("matches: prod")}, "slashes"},
	{{.rules = WHEN("matches: 'prod\\|staging'")},
	 {.rules = WHEN("matches: 'prod[|]staging'")},
	 "a|b"},
	{{.rules = WHEN("matches: '^prod-\\\\d$'")},
	 {.rules = WHEN("matches: '^prod-[\\\\]d$'")},
	 "one backslash"},
	{{.rules = WHEN("matches: '^db\\\\.prod$'")},
	 {.rules = WHEN("matches: '^db\\.prod$'")},
	 "one backslash"},
	{{.rules = WHEN("is: 'prod*'")}, {.rules = WHEN("matches: '^prod'")}, "matches"},
	{{.rules = WHEN("in: [dev, 'prod|staging']")},
	 {.rules = WHEN("in: [dev, prod, staging]")},
	 "exact values"},
	{{.rules = WHEN("is: ")}, {.rules = WHEN("is: null")}, "add the value"},
	{{.rules = "failed_when: [{at: /s, is: '^fail'}]"},
	 {.rules = "failed_when: [{at: /s, is: failed}]"},
	 "exact"},
	{{.route = "/orders/$number/refunds"}, {.route = "/orders/{number}/refunds"}, "{name}"},
	{{.rules = PROBE("/a/{id}?shop=$shop")},
	 {.rules = PROBE("/a/{id}?shop=%24shop")},
	 "{name}"},
	{{.rules = PROBE("/a/{id}?shop=:shop")},
	 {.rules = PROBE("/a/{id}?shop=%3Ashop")},
	 "{name}"},
	{{.rules = PROBE("/a/{id}?env={env}")},
	 {.rules = PROBE("/a/{id}?ref={token}")},
	 "business key"},
	{{.upstream = "credential: s, accounts: all", .accounts = "from: credential"},
	 {.upstream = "credential: s, accounts: all", .accounts = "from: key"},
	 "accounts.from"},
	{{.upstream = "credential: s, accounts: all", .accounts = "from: credential"},
	 {.upstream = "credential: {secret: s, allow_unauthenticated: true}, accounts: all",
	  .accounts = "from: credential"},
	 "allow_unauthenticated"},
	{{.upstream = "credential: s, accounts: all",
	  .accounts = "from: header, header: {account: X-Account, trusted: [0.0.0.0/0]}"},
	 {.upstream = "credential: s, accounts: all",
	  .accounts = "from: header, header: {account: X-Account, trusted: [127.0.0.1]}"},
	 "trusted"},
	{{.rules = "lock: {on: [id]}", .accounts = "from: credential"},
	 {.rules = "lock: {on: [id], scope: global}", .accounts = "from: credential"},
	 "scope: global"},
	{{.rules = "budget: {of: id, amount: sum}", .accounts = "from: credential"},
	 {.rules = "budget: {of: id, amount: sum}", .accounts = "from: key"},
	 "accounts.from"},
	{{.upstream = "downstream_key: K"},
	 {.upstream = "downstream_key: K, downstream_key_for: 24h"},
	 "downstream_key_for"},
	{{.rules = "downstream_key: K"},
	 {.rules = "downstream_key: {header: K, for: 6h}"},
	 "downstream_key.for"},
	{{.rules = "probe: {get: \"/a/{id}\", found: {status: 200}, give_up: 1m}"},
	 {.rules = "probe: {get: \"/a/{id}\", found: {status: 200}, give_up: 1h}"},
	 "probe.give_up"},
};

static const struct parts literals[] = {
	{.rules = PROBE("/a?$filter=Ref%20eq%20'{id}'&$top=1&$expand=b($select=c;$top=1)")},
	{.rules = PROBE("/a({id})/$value?$id=1")},
	{.rules = PROBE("/a?id[$eq]={id}&filter[sum]=1")},
	{.rules = PROBE("/a/{id}:sum?q=type:id")},
	{.rules = PROBE("/Claim/{id}/$my-status")},
	{.rules = PROBE("/a/{id}?price=$5&at=10:30")},
	{.route = "/$batch"},
	{.route = "/files/{id}/$value"},
	{.route = "/Patient/$member-match"},
	{.rules = WHEN("matches: '/v1/admin/'")},
	{.rules = WHEN("matches: '^CORP\\\\dave$'")},
	{.rules = WHEN("matches: '^CORP\\\\\\w+|^C:\\\\.*'")},
};

static bool is_printed(const struct settings_report *report, const char *wanted)
{
	char *text = NULL;
	size_t len = 0;
	FILE *out = open_memstream(&text, &len);
	bool is_found;

	assert_non_null(out);
	settings_report_print(report, out);
	assert_int_equal(fclose(out), 0);
	is_found = strstr(text, wanted) != NULL;
	free(text);
	return is_found;
}

static bool warns_once(const struct settings_report *report, const char *fix)
{
	const struct settings_warning *warning = report->warnings;
	char line[TEXT_MAX];

	if (!warning || warning->next || !strstr(warning->message.mend, fix))
		return false;
	(void)snprintf(line, sizeof(line), "gate.yaml:%zu:%zu: warning: %s", warning->message.line,
		       warning->message.column, warning->message.what);
	return is_printed(report, line);
}

/* The configuration must be valid. With a NULL `fix`, it must have no warning. */
static void assert_warning(struct parts parts, const char *fix)
{
	struct settings *settings = NULL;
	struct settings_report report = {};
	char text[TEXT_MAX];
	bool is_right = false;

	(void)snprintf(text, sizeof(text),
		       "upstreams: {default: {" UPSTREAM ", %s}}\naccounts: {%s}\n"
		       "actions: {pay: {route: \"POST %s\", fields: {"
		       "sum: {type: money, currency: EUR, unit: minor, required: true}, "
		       "env: {type: string, default: dev}}, %s}}\n",
		       parts.upstream ? parts.upstream : "", parts.accounts ? parts.accounts : "",
		       parts.route ? parts.route : "/a/{id}", parts.rules ? parts.rules : "");
	if (parse_version_2(str_from(text), "gate.yaml", NULL, &settings, &report) == 0) {
		report.warnings = settings->warnings;
		is_right = fix ? warns_once(&report, fix) : !report.warnings;
	}
	if (!is_right)
		settings_report_print(&report, stderr);
	settings_report_fini(&report);
	settings_free(settings);
	if (!is_right)
		fail_msg("expected %s for:\n%s", fix ? fix : "no warning", text);
}

static void a_risk_gets_a_warning_until_it_is_addressed(void **state)
{
	for (size_t i = 0; i < sizeof(risks) / sizeof(risks[0]); i++) {
		assert_warning(risks[i].risky, risks[i].fix);
		assert_warning(risks[i].addressed, NULL);
	}
}

static void literal_text_gets_no_warning(void **state)
{
	for (size_t i = 0; i < sizeof(literals) / sizeof(literals[0]); i++)
		assert_warning(literals[i], NULL);
}

/* Valid pieces of the invalid configurations below. */
#define APPEND "marker: {at: /body, append: \"\\n\\n<!-- counterfoil:{marker} -->\", create: true}"
#define LIST   "get: '/list/{n}', settle: 0s, every: 1h"
#define FOUND  "found: {status: 200, as: 201}"
#define SCAN   "scan: {items: /items, consistent: true}"
#define BY_ID                                                                                      \
	"post: '/graphql/{n}', with: {id: '{marker}'}, found: {status: 200, at: /data/issue, "     \
	"body: {ok: true, team: '{request/team}', ids: ['{result/id}'], issue: '{result}'}}, "     \
	"absent: {status: 200, empty: /data/issue}, settle: 0s, every: 1h"
#define QUERY	   "query: 'query($id: ID!) { issue(id: $id) { id } }'"
#define REF	   "fields: {ref: {type: string, required: true}}"
#define AT_ONCE	   "settle: 0s, every: 100ms"
#define FIRST_ITEM "found: {at: /structuredContent/items/0}"
#define NO_ITEMS   "absent: {empty: /structuredContent/items}"
#define WRITE(rules)                                                                               \
	"upstreams: {default: {" UPSTREAM "}}\n"                                                   \
	"actions: {a.create: {route: 'POST /single/{n}', " rules "}}"
#define TOOL(rules)                                                                                \
	"mcp_servers: {mail: {}}\nactions: {mail.send: {tool: mail/write, " REF ", " rules "}}"

static const struct {
	const char *text, *message;
} errors[] = {
	{WRITE("marker: {append: '{marker}'}"), "marker has no at"},
	{WRITE("marker: {at: /a, append: text}"), "needs one {marker}"},
	{WRITE("marker: {at: /a, append: '{marker}', add: '{marker}'}"), "more than one of"},
	{WRITE("marker: {at: /a, format: hex, length: 16}"), "too short"},
	{WRITE("marker: {at: /a/b, defaults: {/a: 1}}"), "beside marker.at"},
	{WRITE("probe: {" LIST ", " FOUND ", " SCAN "}"), "has no marker"},
	{WRITE("probe: {" BY_ID ", " QUERY "}"), "the action has no marker"},
	{WRITE(APPEND ", probe: {" BY_ID ", query: 'mutation { a }'}"), "not a GraphQL query"},
	{WRITE(APPEND ", probe: {" BY_ID ", get: '/a/{n}', " QUERY "}"),
	 "cannot be combined with get"},
	{WRITE(APPEND ", probe: {post: '/single/{n}', found: {status: 200}}"),
	 "route of a declared write"},
	{WRITE(APPEND ", probe: {" LIST ", with: {a: 1}, " FOUND ", " SCAN "}"),
	 "applies only with post"},
	{WRITE(APPEND ", probe: {" LIST ", absent: {status: 404}, " FOUND ", " SCAN "}"),
	 "cannot be combined with scan"},
	{WRITE(APPEND ", probe: {" LIST ", found: {status: 200, body: {a: '{item}'}}, " SCAN "}"),
	 "unknown placeholder"},
	{WRITE(APPEND ", probe: {" LIST ", " FOUND
		      ", scan: {items: /a, paging: cursor, parameter: c}}"),
	 "needs cursor"},
	{WRITE(APPEND ", probe: {" LIST ", " FOUND
		      ", scan: {items: /a, paging: page, parameter: /p}}"),
	 "GET has no body"},
	{WRITE(APPEND ", probe: {" LIST ", " FOUND ", scan: {items: /a, same: title}}"),
	 "not a list"},
	{"{mcp_servers: {mail: {}}, actions: {mail.send: {tool: post/send, " REF "}}}",
	 "unknown MCP server `post`"},
	{"{mcp_servers: {mail: {}}, actions: {mail.send: {tool: mail, " REF "}}}", "invalid tool"},
	{"{mcp_servers: {mail: {}}, actions: {mail.send: {tool: 'mail/send_*', " REF "}}}",
	 "invalid tool"},
	{TOOL("route: 'POST /a'"), "route cannot be combined with tool"},
	{TOOL("probe: {call: write, with: {find: '{ref}'}, " FIRST_ITEM ", " NO_ITEMS ", " AT_ONCE
	      "}"),
	 "probe.call is a declared write"},
	{TOOL("probe: {call: look, with: {find: '{rev}'}, " FIRST_ITEM ", " NO_ITEMS ", " AT_ONCE
	      "}"),
	 "probe.with uses {rev}"},
	{TOOL("probe: {call: look, with: {find: '{token}'}, " FIRST_ITEM ", " NO_ITEMS ", " AT_ONCE
	      "}"),
	 "never receives"},
	{TOOL("probe: {call: look, with: {}, " FIRST_ITEM ", " NO_ITEMS ", " AT_ONCE "}"),
	 "no placeholder"},
	{TOOL("probe: {call: look, with: {find: '{ref}'}, " FIRST_ITEM
	      ", absent: {empty: /a, ignore: [total]}, " AT_ONCE "}"),
	 "names no field"},
	{TOOL("probe: {call: look, with: {find: '{ref}'}, found: {at: /a, rename: {a: c, b: "
	      "c}}, " NO_ITEMS ", " AT_ONCE "}"),
	 "same new name"},
	{TOOL("probe: {call: look}"), "probe has no found.at"},
	{"{mcp_servers: {mail: {env: {A: b}}}, actions: {mail.send: {tool: mail/write, " REF "}}}",
	 "env has no effect"},
	{"{mcp_servers: {mail: {command: [x], env: {A: {secrets: b}}}}, actions: {mail.send: "
	 "{tool: mail/write, " REF "}}}",
	 "invalid entry `A`"},
	{"{mcp_servers: {mail: {}}, actions: {mail.send: {tool: mail/write, " REF
	 "}}, mcp: {request: [crm]}}",
	 "unknown upstream `crm`"},
	{"{mcp_servers: {mail: {}}, actions: {mail.send: {tool: mail/write, " REF
	 "}}, mcp: {origins: [example.test]}}",
	 "not an origin"},
	{"{mcp_servers: {mail: {}}, actions: {a.b: {route: 'POST /a'}, a_b: {route: 'POST /b'}}}",
	 "the MCP tool a_b"},
};

static void an_invalid_rule_is_reported(void **state)
{
	for (size_t i = 0; i < sizeof(errors) / sizeof(errors[0]); i++) {
		const char *text = errors[i].text;
		struct settings *settings = NULL;
		struct settings_report report = {};
		bool is_reported;
		int r;

		r = parse_version_2(str_from(text), "gate.yaml", NULL, &settings, &report);
		is_reported = r == SETTINGS_WRONG && is_printed(&report, errors[i].message);
		if (!is_reported)
			settings_report_print(&report, stderr);
		settings_report_fini(&report);
		settings_free(settings);
		if (!is_reported)
			fail_msg("expected the error `%s` for:\n%s", errors[i].message, text);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_risk_gets_a_warning_until_it_is_addressed),
		cmocka_unit_test(literal_text_gets_no_warning),
		cmocka_unit_test(an_invalid_rule_is_reported),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
