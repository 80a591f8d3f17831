/*
 * Shows what a loaded configuration holds of the rules of its actions, and that every rule
 * that could not keep its promise is refused where it stands.
 */
#include "base/err.h"
#include "config_test.h"

/* One action, POST /a/{p}/{q}, with every kind of field; `rules` are lines of it. */
#define FIELDS                                                                                     \
	"    fields:\n"                                                                            \
	"      s: {type: string, required: true}\n"                                                \
	"      t: {type: string}\n"                                                                \
	"      d: {type: string, default: x}\n"                                                    \
	"      dn: {type: string, default: x, nullable: true}\n"                                   \
	"      i: {type: integer}\n"                                                               \
	"      m: {type: money, currency: EUR, unit: minor, required: true}\n"                     \
	"      mo: {type: money, currency: EUR, unit: minor}\n"                                    \
	"      ms: {type: money, currency: EUR, unit: minor, required: true, secret: true}\n"      \
	"      k: {type: string, secret: true}\n"                                                  \
	"      ks: {type: integer, secret: true}\n"                                                \
	"      a: {type: string, server_assigned: true}\n"                                         \
	"      o: {type: object, required: true, fields: {x: {type: string, required: true},\n"    \
	"        y: {type: string}, 'b/c': {type: money, currency: EUR, unit: minor, required: "   \
	"true}}}\n"                                                                                \
	"      oa: {type: object, server_assigned: true, fields: {x: {type: string}}}\n"           \
	"      l: {type: array}\n"                                                                 \
	"      'e~/f': {type: string, required: true}\n"
#define HEAD "actions:\n  act:\n    route: 'POST /a/{p}/{q}'\n" FIELDS

enum { FIRST_LINE = 21 }; /* of what follows HEAD */

static struct settings *parse_rules(const char *rules)
{
	char text[4096];

	snprintf(text, sizeof(text), HEAD "%s", rules);
	return parse(text);
}

static void without_rules_there_are_none(void **state)
{
	static const struct rule_inquiry no_inquiry;
	struct settings *settings = parse_rules("");
	const struct action *action = &settings->actions[0];

	assert_int_equal(action->unique.count + action->lock.count, 0);
	assert_int_equal(action->unique.for_ms, 0);
	assert_false(action->budget.is_declared || action->opens_budget.is_declared);
	assert_int_equal(action->response.reference.len + action->response.resource.len, 0);
	assert_int_equal(action->response.failed_when.count, 0);
	assert_int_equal(action->downstream_key.header.len + action->downstream_key.field.len, 0);
	assert_memory_equal(&action->probe, &no_inquiry, sizeof(no_inquiry));
	assert_memory_equal(&action->lookup, &no_inquiry, sizeof(no_inquiry));
	assert_false(action->inbox.is_declared || action->is_outbox);
	settings_free(settings);
}

static void identities_are_made_of_parts(void **state)
{
	struct settings *settings =
		parse_rules("    unique: {by: [s, q, /o/y, 'e~/f', p, t], for: forever}\n");
	const struct rule_unique *unique = &settings->actions[0].unique;

	assert_int_equal(unique->count, 6);
	assert_int_equal(unique->for_ms, SETTINGS_FOREVER_MS);
	assert_string_equal(unique->by[0].name.at, "s");
	assert_string_equal(unique->by[0].pointer.at, "/s");
	assert_int_equal(unique->by[1].pointer.len, 0);
	assert_int_equal(unique->by[1].parameter, 1);
	assert_string_equal(unique->by[2].pointer.at, "/o/y");
	assert_string_equal(unique->by[3].pointer.at, "/e~0~1f");
	assert_int_equal(unique->by[4].parameter, 0);
	settings_free(settings);

	settings = parse_rules("    unique: {by: [s]}\n");
	assert_int_equal(settings->actions[0].unique.for_ms, INT64_C(30) * 86400000);
	settings_free(settings);
}

static void a_field_goes_before_a_parameter_of_its_name(void **state)
{
	struct settings *settings = parse("actions: {a: {route: 'POST /{s}', unique: {by: [s]},\n"
					  "  fields: {s: {type: string}}}}");

	assert_string_equal(settings->actions[0].unique.by[0].pointer.at, "/s");
	settings_free(settings);
}

static void parameters_are_named_without_fields(void **state)
{
	struct settings *settings =
		parse("actions: {a: {route: 'POST /x/{id}/y/{n}', lock: {on: [n]}}}");

	assert_int_equal(settings->actions[0].lock.on[0].parameter, 1);
	settings_free(settings);
}

static void locks_hold_what_the_file_says(void **state)
{
	struct settings *settings = parse_rules("    lock:\n"
						"      on: [s, d, /o/x, p]\n"
						"      held: queue\n"
						"      version: i\n"
						"      fencing: X-Fence\n"
						"      resource: deployments\n");
	const struct rule_lock *lock = &settings->actions[0].lock;

	assert_int_equal(lock->count, 4);
	assert_string_equal(lock->on[2].pointer.at, "/o/x");
	assert_true(lock->is_queue);
	assert_string_equal(lock->version.at, "/i");
	assert_string_equal(lock->fencing.at, "X-Fence");
	assert_string_equal(lock->resource.at, "deployments");
	settings_free(settings);

	settings = parse_rules("    lock: {on: [s]}\n");
	lock = &settings->actions[0].lock;
	assert_false(lock->is_queue);
	assert_int_equal(lock->version.len + lock->fencing.len + lock->resource.len, 0);
	settings_free(settings);
}

static void budgets_hold_what_the_file_says(void **state)
{
	struct settings *settings = parse_rules(
		"    budget: {of: p, amount: m, if_unknown: allow}\n"
		"    opens_budget: {id: response/data/id, amount: /o/b~1c, for: 90d}\n");
	const struct action *action = &settings->actions[0];

	assert_true(action->budget.is_declared && action->budget.lets_unknown);
	assert_int_equal(action->budget.of.pointer.len, 0);
	assert_string_equal(action->budget.amount.at, "/m");
	assert_true(action->opens_budget.is_declared);
	assert_string_equal(action->opens_budget.id.at, "/data/id");
	assert_string_equal(action->opens_budget.amount.at, "/o/b~1c");
	assert_int_equal(action->opens_budget.for_ms, INT64_C(90) * 86400000);
	settings_free(settings);

	settings = parse_rules("    budget: {of: s, amount: m}\n"
			       "    opens_budget: {id: /id, amount: m}\n");
	action = &settings->actions[0];
	assert_false(action->budget.lets_unknown);
	assert_string_equal(action->budget.of.pointer.at, "/s");
	assert_string_equal(action->opens_budget.id.at, "/id");
	assert_int_equal(action->opens_budget.for_ms, SETTINGS_FOREVER_MS);
	settings_free(settings);
}

static void a_budget_is_known_as_long_as_what_opened_it(void **state)
{
	struct settings *settings = parse_rules("    opens_budget: {id: /id, amount: m, for: 1h}\n"
						"    retention: 7d\n");

	assert_int_equal(settings->actions[0].opens_budget.for_ms, 604800000);
	settings_free(settings);
}

static void answers_are_read_by_pointers_and_conditions(void **state)
{
	struct settings *settings =
		parse_rules("    response: {reference: response/id, resource: /u}\n"
			    "    failed_when:\n"
			    "    - {at: /status, is: failed}\n"
			    "    - at: response/error\n"
			    "    - {at: /code, in: [7, \"7\", ~, false]}\n"
			    "    - {at: response, is: no}\n");
	const struct rule_response *response = &settings->actions[0].response;

	assert_string_equal(response->reference.at, "/id");
	assert_string_equal(response->resource.at, "/u");
	assert_int_equal(response->failed_when.count, 4);
	assert_string_equal(response->failed_when.items[0].pointer.at, "/status");
	assert_int_equal(response->failed_when.items[0].choice_count, 1);
	assert_true(str_equal(response->failed_when.items[0].choices[0]->string, STR("failed")));
	assert_string_equal(response->failed_when.items[1].pointer.at, "/error");
	assert_int_equal(response->failed_when.items[1].choice_count, 0);
	assert_int_equal(response->failed_when.items[2].choice_count, 4);
	assert_int_equal(response->failed_when.items[2].choices[0]->type, JSON_NUMBER);
	assert_int_equal(response->failed_when.items[2].choices[1]->type, JSON_STRING);
	assert_int_equal(response->failed_when.items[2].choices[2]->type, JSON_NULL);
	assert_int_equal(response->failed_when.items[2].choices[3]->type, JSON_FALSE);
	assert_int_equal(response->failed_when.items[3].pointer.len, 0);
	settings_free(settings);
}

/* Header and time of the first action's key. */
static void expect_key(const char *text, const char *header, const char *field, int64_t hours)
{
	struct settings *settings = parse(text);
	const struct rule_downstream_key *key = &settings->actions[0].downstream_key;

	assert_true(str_equal(key->header, str_from(header)));
	assert_true(str_equal(key->field, str_from(field)));
	assert_int_equal(key->for_ms, hours * 3600000);
	settings_free(settings);
}

#define KEYED "upstreams: {pay: {url: http://b, downstream_key: X-Up, downstream_key_for: 2h}}\n"

static void keys_are_the_actions_own_or_the_upstreams(void **state)
{
	expect_key(HEAD "    downstream_key: X-Once\n", "X-Once", "", 24);
	expect_key(HEAD "    downstream_key: {header: X-Once, for: 1h}\n", "X-Once", "", 1);
	expect_key(HEAD "    downstream_key: {field: reference}\n", "", "reference", 24);
	expect_key(HEAD "    upstream: pay\n" KEYED, "X-Up", "", 2);
	expect_key(HEAD "    upstream: pay\n    downstream_key: X-Own\n" KEYED, "X-Own", "", 24);
	expect_key(HEAD "    upstream: pay\n    downstream_key: {field: f}\n" KEYED, "", "f", 24);
	expect_key("actions: {a: {route: 'PUT /{a}', natural: true, upstream: pay}}\n" KEYED, "",
		   "", 0);
	expect_key("actions: {a: {route: POST /a, downstream_key: Idempotency-Key}}\n",
		   "Idempotency-Key", "", 24);
}

static void probes_hold_what_the_file_says(void **state)
{
	struct settings *settings = parse_rules(
		"    downstream_key: X-Once\n"
		"    probe:\n"
		"      get: '/v1/{p}?r={downstream_key}&o={operation}&t={token}&s={s}&m={m}'\n"
		"      found: {status: [200, 203], at: response/data/0, as: 201}\n"
		"      absent: {status: 200, empty: /data}\n"
		"      settle: 0s\n"
		"      every: 100ms\n"
		"      give_up: 7d\n"
		"      timeout: 1s\n");
	const struct rule_inquiry *probe = &settings->actions[0].probe;

	assert_true(str_starts_with(probe->get, STR("/v1/{p}?r={downstream_key}&")));
	assert_true(status_class_has(probe->found, 200) && status_class_has(probe->found, 203));
	assert_false(status_class_has(probe->found, 201));
	assert_string_equal(probe->found_at.at, "/data/0");
	assert_int_equal(probe->found_as, 201);
	assert_true(status_class_has(probe->absent, 200));
	assert_false(status_class_has(probe->absent, 404));
	assert_true(probe->has_absent_empty);
	assert_string_equal(probe->absent_empty.at, "/data");
	assert_int_equal(probe->settle_ms, 0);
	assert_int_equal(probe->every_ms, 100);
	assert_int_equal(probe->give_up_ms, 604800000);
	assert_int_equal(probe->timeout_ms, 1000);
	settings_free(settings);
}

static void questions_have_defaults(void **state)
{
	struct settings *settings = parse_rules(
		"    unique: {by: [s]}\n"
		"    probe: {get: '/{s}', found: {status: 200}, absent: {status: [404, 410]}}\n"
		"    lookup: {get: '/{s}', found: {status: 200, at: /0},\n"
		"      absent: {status: 200, empty: response}, timeout: 3s}\n");
	const struct action *action = &settings->actions[0];

	assert_int_equal(action->probe.found_at.len, 0);
	assert_int_equal(action->probe.found_as, 200);
	assert_true(status_class_has(action->probe.absent, 410));
	assert_false(action->probe.has_absent_empty);
	assert_int_equal(action->probe.settle_ms, 120000);
	assert_int_equal(action->probe.every_ms, 5000);
	assert_int_equal(action->probe.give_up_ms, 86400000);
	assert_int_equal(action->probe.timeout_ms, 10000);
	assert_string_equal(action->lookup.found_at.at, "/0");
	assert_true(action->lookup.has_absent_empty);
	assert_int_equal(action->lookup.absent_empty.len, 0);
	assert_int_equal(action->lookup.timeout_ms, 3000);
	settings_free(settings);
}

static void dispatch_is_by_the_request_or_by_the_outbox(void **state)
{
	struct settings *settings = parse_rules("    dispatch: outbox\n");

	assert_true(settings->actions[0].is_outbox);
	settings_free(settings);
	settings = parse_rules("    dispatch: sync\n");
	assert_false(settings->actions[0].is_outbox);
	settings_free(settings);
}

/* What may stand beside natural, and a rule beside errors of others, says nothing. */
static void what_can_be_is_not_refused(void **state)
{
	static const char *const texts[] = {
		"actions: {a: {route: 'PUT /{a}', natural: true, dispatch: sync,\n"
		"  response: {reference: /id}, failed_when: [{at: /error}]}}",
		"actions: {a: {route: POST /a, token: {from: body, pointer: /o/t},\n"
		"  fields: {o: {type: object, required: true, fields: {n: {type: string}}}},\n"
		"  unique: {by: [/o/n]}, downstream_key: {field: t}}}",
		"actions: {a: {route: POST /a, token: {from: body, pointer: /t}, fields: {},\n"
		"  downstream_key: Idempotency-Key, probe: {get: '/?t={token}',\n"
		"  found: {status: 200}, absent: {status: 404}}}}",
		"actions: {a: {route: POST /a, unknown_fields: keep, fields: {},\n"
		"  downstream_key: {field: reference}}}",
	};

	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		settings_free(parse(texts[i]));
}

struct wrong {
	const char *text;
	size_t line, column; /* line 1: the first after HEAD */
	const char *what, *mend;
};

static const struct wrong wrong_names[] = {
	{"    unique: {}", 1, 13, "unique has no by", "add by: [project, source_event_id]"},
	{"    unique: {for: 1d}", 1, 13, "unique has no by", NULL},
	{"    unique: [s]", 1, 13, "unique is not a mapping",
	 "indent its settings below it, or put them in braces, as in {by: [project, "
	 "source_event_id]}"},
	{"    unique: {by: s}", 1, 18, "unique.by is a single value, but must be a list of fields",
	 "use a list of fields, such as [project, source_event_id]"},
	{"    unique: {by: []}", 1, 18, "unique.by is empty", "list 1 to 16"},
	{"    unique: {by: [[s]]}", 1, 19, "not a single value", NULL},
	{"    unique: {by: [s, t, s]}", 1, 25, "unique.by has `s`, which is a duplicate",
	 "remove one of them"},
	{"    unique: {by: [s, /s]}", 1, 22, "unique.by refers to `/s`, which is a duplicate",
	 "remove one of them"},
	{"    unique: {by: [sx]}", 1, 19, "unique.by refers to `sx`, which is not declared",
	 "did you mean s?"},
	{"    unique: {by: [zebra]}", 1, 19, "which is not declared",
	 "use a declared field or a route parameter"},
	{"    unique: {by: [/o/z]}", 1, 19, "which points to an undeclared field",
	 "declare every field along the pointer"},
	{"    unique: {by: [/l/0]}", 1, 19, "which points to an undeclared field", NULL},
	{"    unique: {by: [/]}", 1, 19,
	 "unique.by has `/`, which is not a valid name or JSON pointer",
	 "use a field name, a route parameter, or a JSON pointer such as /customer/id"},
	{"    unique: {by: [/a~2]}", 1, 19,
	 "unique.by has `/a~2`, which is not a valid name or JSON pointer", NULL},
	{"    unique: {by: [a]}", 1, 19, "`a`, which is server_assigned",
	 "use a field that the caller sets"},
	{"    unique: {by: [/oa/x]}", 1, 19, "which is server_assigned",
	 "use a field that the caller sets"},
	{"    unique: {by: [s], for: 0s}", 1, 28, "which is out of range", "1s to forever"},
	{"    unique: {by: [s], fors: 1d}", 1, 23, "`fors` in unique", "did you mean for?"},
	{"    token: {from: body, pointer: /t}\n    unique: {by: [t]}", 2, 19,
	 "unique.by refers to `t`, which contains the idempotency key and so differs for every "
	 "operation",
	 "use a field that describes the request"},
	{"    token: {from: body, pointer: /o/y}\n    unique: {by: [o]}", 2, 19,
	 "unique.by refers to `o`, which contains the idempotency key and so differs for every "
	 "operation",
	 NULL},
	{"    lock: {held: queue}", 1, 11, "lock has no on", "add on: [environment, service]"},
	{"    lock: {on: [t]}", 1, 17, "lock.on refers to `t`, which may be missing or null",
	 "required"},
	{"    lock: {on: [dn]}", 1, 17, "lock.on refers to `dn`, which may be missing or null",
	 NULL},
	{"    lock: {on: [/o/y]}", 1, 17, "lock.on refers to `/o/y`, which may be missing or null",
	 NULL},
	{"    lock: {on: [s], held: wait}", 1, 27, "which is not an allowed value",
	 "refuse | queue"},
	{"    lock: {on: [s], version: s}", 1, 30,
	 "lock.version refers to `s`, which is not an integer field", "of type integer"},
	{"    lock: {on: [s], version: ks}", 1, 30, "`ks`, which is secret", "remove secret"},
	{"    lock: {on: [s], version: p}", 1, 30,
	 "lock.version refers to `p`, which is not an integer field", NULL},
	{"    lock: {on: [s], version: x}", 1, 30, "which is not declared", NULL},
	{"    lock: {on: [s], fencing: Host}", 1, 30, "lock.fencing is a reserved header", NULL},
	{"    lock: {on: [s], fencing: Via}", 1, 30, "lock.fencing is a reserved header", NULL},
	{"    lock: {on: [s], fencing: 'a b'}", 1, 30, "lock.fencing is not a valid header name",
	 NULL},
	{"    lock: {on: [s], fencing: idempotency-key}", 1, 30,
	 "lock.fencing is the same header as tokens.header",
	 "use a separate header for the fencing token, such as X-Fencing-Token"},
	{"    lock: {on: [s], fencing: X-K}\n    downstream_key: x-k", 1, 30,
	 "lock.fencing is the same header as downstream_key", NULL},
	{"    lock: {on: [s], fencing: X_A}\n    downstream_key: X-A", 1, 30,
	 "lock.fencing is the same header as downstream_key", NULL},
	{"    lock: {on: [s], fencing: Idempotency_Key}", 1, 30,
	 "lock.fencing is the same header as tokens.header", NULL},
	{"    lock: {on: [s], fencing: X-F}\n    headers: [x_f]", 1, 30, "headers lists it", NULL},
	{"    lock: {on: [s], fencing: X-F}\n    headers: [x-f]", 1, 30, "headers lists it", NULL},
	{"    budget: {amount: m}", 1, 13, "budget has no of", "add of: payment_id"},
	{"    budget: {of: s}", 1, 13, "budget has no amount", "add amount: amount"},
	{"    budget: {of: t, amount: m}", 1, 18,
	 "budget.of refers to `t`, which may be missing or null", NULL},
	{"    budget: {of: m, amount: m}", 1, 18,
	 "budget.of refers to `m`, which has type money and cannot be a resource ID",
	 "use a string or integer field"},
	{"    budget: {of: s, amount: d}", 1, 29,
	 "budget.amount refers to `d`, which is not a money field", "money"},
	{"    budget: {of: s, amount: p}", 1, 29, "which is not a money field", NULL},
	{"    budget: {of: s, amount: mo}", 1, 29,
	 "budget.amount refers to `mo`, which may be missing or null", "required"},
	{"    budget: {of: s, amount: ms}", 1, 29, "`ms`, which is secret", "remove secret"},
	{"    budget: {of: s, amount: m, if_unknown: pass}", 1, 44, "which is not an allowed value",
	 NULL},
	{"    opens_budget: {amount: m}", 1, 19, "opens_budget has no id", "add id: response/id"},
	{"    opens_budget: {id: /id}", 1, 19, "opens_budget has no amount", NULL},
	{"    opens_budget: {id: id, amount: m}", 1, 24,
	 "which is not a JSON pointer into the response", "/id"},
	{"    opens_budget: {id: responses/id, amount: m}", 1, 24, "not a JSON pointer into", NULL},
	{"    opens_budget: {id: response, amount: m}", 1, 24,
	 "opens_budget.id points to the whole response",
	 "use a JSON pointer to one value, such as /id"},
	{"    opens_budget: {id: /id, amount: s}", 1, 37, "which is not a money field", NULL},
};

static const struct wrong wrong_answers[] = {
	{"    response: {reference: response}", 1, 27,
	 "response.reference points to the whole response", NULL},
	{"    response: {resource: url}", 1, 26, "which is not a JSON pointer into the response",
	 NULL},
	{"    failed_when: {at: /a}", 1, 18,
	 "failed_when is a mapping, but must be a list of conditions", "[{at: /st"},
	{"    failed_when: []", 1, 18, "failed_when is empty", "list 1 to 16 conditions"},
	{"    failed_when: [failed]", 1, 19, "an item that is not a condition",
	 "use a mapping such as"},
	{"    failed_when: [{}]", 1, 19, "condition has no",
	 "add a JSON pointer, such as at: /status"},
	{"    failed_when: [{is: a}]", 1, 19, "condition has no", NULL},
	{"    failed_when: [{at: a}]", 1, 24, "at has `a`, which is not a JSON pointer", NULL},
	{"    failed_when: [{at: /a, is: b, in: [c]}]", 1, 35,
	 "the condition has both `is` and `in`", "list all the values under `in`"},
	{"    failed_when: [{at: /a, is: {b: c}}]", 1, 32,
	 "a condition can only compare with a string, a number, a boolean or null",
	 "point `at` to a single value and compare that"},
	{"    failed_when: [{at: /a, in: [b, [c]]}]", 1, 36,
	 "a condition can only compare with a string, a number, a boolean or null", NULL},
	{"    failed_when: [{at: /a, in: []}]", 1, 32, "in is empty", NULL},
	{"    failed_when: [{at: /a, si: b}]", 1, 28, "`si` in failed_when", NULL},
	{"    failed_when: [{at: /a}]\nlimits: {max_response: 0}", 1, 18,
	 "failed_when requires stored responses, but limits.max_response is 0",
	 "set max_response on the action, such as 64KiB"},
	{"    downstream_key: Host", 1, 21, "downstream_key is a reserved header",
	 "Idempotency-Key"},
	{"    downstream_key: X-Forwarded-For", 1, 21, "downstream_key is a reserved header", NULL},
	{"    downstream_key: [a]", 1, 21, "downstream_key is a list, but must be a header name",
	 NULL},
	{"    downstream_key: {}", 1, 21, "downstream_key has neither header nor field",
	 "add header:"},
	{"    downstream_key: {for: 1h}", 1, 21, "downstream_key has neither header nor field",
	 NULL},
	{"    downstream_key: {header: X, field: f}", 1, 40,
	 "downstream_key has both header and field", NULL},
	{"    downstream_key: {field: /f}", 1, 29,
	 "downstream_key.field has `/f`, which is not a field name",
	 "use the name of a top-level field, such as reference"},
	{"    downstream_key: {field: s}", 1, 29,
	 "downstream_key.field is also declared as a field that callers send", "remove it from"},
	{"    downstream_key: {field: a}", 1, 29,
	 "downstream_key.field is also declared as a field that callers send", NULL},
	{"    downstream_key: {field: r}\n    token: {from: body, pointer: /r/k}\n    "
	 "unknown_fields: keep",
	 1, 29, "downstream_key.field is a parent of token.pointer",
	 "use the same field for both, or two separate fields"},
	{"    downstream_key: {heder: X}", 1, 22, "`heder` in downstream_key", "header?"},
	{"    downstream_key: X-K\n    headers: [X-K]", 1, 21, "headers lists it", NULL},
	{"    dispatch: later", 1, 15, "which is not an allowed value", "sync | outbox"},
	{"outbox: {first_pause: 1h, max_pause: 1m}", 1, 38, "first_pause is longer", NULL},
	{"audit: {origin: a b}", 1, 17,
	 "audit.origin contains a space or a +, or is longer than 255 bytes",
	 "use a name such as counterfoil.example.com/payments"},
	{"audit: {anchors: []}", 1, 18, "is empty", "list 1 to"},
	{"audit: {checkpoint_entries: 0}", 1, 29, "which is out of range", "1 to 1000000"},
	{"outbox: {attempts: 0}", 1, 20, "which is out of range", "1 to 1000"},
};

#define FOUND  " found: {status: 200}, absent: {status: 404}}"
#define UNIQUE "\n    unique: {by: [s]}"
static const struct wrong wrong_questions[] = {
	{"    probe: {" FOUND, 1, 12, "probe has no get", "add get: "},
	{"    probe: {get: '/{s}', absent: {status: 404}}", 1, 12, "has no found.status",
	 "status: 200"},
	{"    probe: {get: '/{s}', found: {status: 200}, absent: {}}", 1, 56,
	 "probe has no absent.status", NULL},
	{"    probe: {get: '{s}'," FOUND, 1, 18, "probe.get does not start with a slash",
	 "path and query"},
	{"    probe: {get: '/ {s}'," FOUND, 1, 18,
	 "probe.get contains a character that is not allowed in a URL",
	 "percent-encode it, such as %20 for a space"},
	{"    probe: {get: '/{s}#a'," FOUND, 1, 18,
	 "probe.get contains a character that is not allowed in a URL", NULL},
	{"    probe: {get: '/{s'," FOUND, 1, 18, "probe.get has an unclosed {",
	 "add the closing brace, as in {invoice_id}"},
	{"    probe: {get: '/{s}}'," FOUND, 1, 18, "probe.get has an unmatched brace", "%7D"},
	{"    probe: {get: '/{{s}'," FOUND, 1, 18, "probe.get has an unmatched brace", NULL},
	{"    probe: {get: '/all'," FOUND, 1, 18,
	 "probe.get has no placeholder, so it is the same for every operation", "{invoice_id}"},
	{"    probe: {get: '/{}{s}'," FOUND, 1, 18, "probe.get has an empty placeholder",
	 "{invoice_id}"},
	{"    probe: {get: '/{token}'," FOUND
	 "\n  b: {route: POST /b, fields: {token: {type: any}},\n"
	 "    probe: {get: '/{token}'," FOUND "}",
	 3, 18,
	 "probe.get uses {token}, which is both a built-in placeholder and a name that the action "
	 "declares",
	 "refer to the field by JSON pointer, as in {/token}, or rename the route parameter"},
	{"    probe: {get: '/{zz}'," FOUND, 1, 18, "probe.get uses {zz}, which is not declared",
	 "or operation"},
	{"    probe: {get: '/{k}'," FOUND, 1, 18,
	 "probe.get would put the secret field {k} in a URL", "use a different field"},
	{"    probe: {get: '/{a}'," FOUND, 1, 18, "{a}, which is server_assigned", NULL},
	{"    probe: {get: '/{o}'," FOUND, 1, 18,
	 "probe.get uses {o}, which is an object or an array", NULL},
	{"    probe: {get: '/{l}'," FOUND, 1, 18,
	 "probe.get uses {l}, which is an object or an array", NULL},
	{"    probe: {get: '/{downstream_key}'," FOUND, 1, 18,
	 "probe.get uses {downstream_key}, which the upstream never receives",
	 "add downstream_key: Idempotency-Key to the action or its upstream, or use a field"},
	{"    downstream_key: Idempotency-Key\n    probe: {get: '/{token}'," FOUND, 2, 18,
	 "probe.get uses {token}, which the upstream never receives: the downstream key replaces "
	 "it",
	 "{downstream_key}"},
	{"    probe: {get: '/{s}', found: {status: 404}, absent: {status: 404}}", 1, 42,
	 "which is out of range", "200 to 299"},
	{"    probe: {get: '/{s}', found: {status: []}, absent: {status: 404}}", 1, 42, "is empty",
	 NULL},
	{"    probe: {get: '/{s}', found: {status: x}, absent: {status: 404}}", 1, 42,
	 "not a status or a list of them", "use status codes, such as 200 or [429, 503]"},
	{"    probe: {get: '/{s}', found: {status: {}}, absent: {status: 404}}", 1, 42,
	 "probe.found.status is a mapping, but must be a status or a list of them", NULL},
	{"    probe: {get: '/{s}', found: {status: 200}, absent: {status: 401}}", 1, 65,
	 "probe.absent.status lists 401, which does not prove that the resource is absent",
	 "list only statuses that mean not found, such as 404"},
	{"    probe: {get: '/{s}', found: {status: 200}, absent: {status: [404, 302]}}", 1, 65,
	 "probe.absent.status lists 302, which does not prove that the resource is absent", NULL},
	{"    probe: {get: '/{s}', found: {status: 200}, absent: {status: 500}}", 1, 65,
	 "which is out of range", NULL},
	{"    probe: {get: '/{s}', found: {status: 200}, absent: {status: 200}}", 1, 65,
	 "probe.absent.status lists 200, which is also in found.status, so absent.empty is "
	 "required",
	 "add a pointer to the result list, such as empty: /data"},
	{"    probe: {get: '/{s}', found: {status: 200}, absent: {status: 200, empty: /d}}", 1, 42,
	 "probe.found.status lists 200, which is also in absent.status, so found.at is required",
	 "add a pointer to the resource, such as at: /data/0"},
	{"    probe: {get: '/{s}', found: {status: 200, at: d}, absent: {status: 404}}", 1, 51,
	 "which is not a JSON pointer into the response", NULL},
	{"    probe: {get: '/{s}', found: {status: 200, as: 205}, absent: {status: 404}}", 1, 51,
	 "probe.found.as is 205, which cannot carry a complete response body", "200, 201"},
	{"    probe: {get: '/{s}', settle: 1h, give_up: 1m," FOUND, 1, 34,
	 "probe.settle is too long: probing would stop before an absent result counts",
	 "shorter than give_up"},
	{"    probe: {get: '/{s}', settle: 24h," FOUND, 1, 34,
	 "probe.settle is too long: probing would stop before an absent result counts", NULL},
	{"    probe: {get: '/{s}', evry: 5s," FOUND, 1, 26, "`evry` in probe", "every?"},
	{"    lookup: {get: '/{s}'," FOUND, 1, 13,
	 "lookup requires unique, or two concurrent requests could both find nothing and both be "
	 "sent",
	 "add the business key, as in unique: {by: [invoice_id]}"},
	{"    lookup: {get: '/{zz}'," FOUND UNIQUE, 1, 19,
	 "lookup.get uses {zz}, which is not declared", "or token"},
	{"    lookup: {get: '/{operation}'," FOUND UNIQUE, 1, 19, "cannot know before", NULL},
	{"    lookup: {get: '/{downstream_key}'," FOUND UNIQUE, 1, 19, "cannot know before", NULL},
	{"    lookup: {get: '/{s}', settle: 1s," FOUND UNIQUE, 1, 27, "`settle` in lookup", NULL},
};

#define WHEN "    approval: {when: "
static const struct wrong wrong_approvals[] = {
	{"    approval: {}", 1, 15, "approval has no when", "add when: always"},
	{"    approval: always", 1, 15, "approval is not a mapping", NULL},
	{WHEN "never}", 1, 22, "approval.when has `never`, which is neither always nor a list",
	 "a list of conditions"},
	{WHEN "[]}", 1, 22, "when is empty", "1 to 16 conditions"},
	{WHEN "[s]}", 1, 23, "an item that is not a condition", "use a mapping such as"},
	{WHEN "[{}]}", 1, 23, "condition has no",
	 "use a field with one of is, in, over or matches, as in {field: amount, over: 100000}, or "
	 "{first_use: agent} alone"},
	{WHEN "[{field: s}]}", 1, 23, "has no test", NULL},
	{WHEN "[{field: s, is: a, matches: b}]}", 1, 23, "has more than one test", NULL},
	{WHEN "[{field: s, is: a, in: [b]}]}", 1, 23, "has more than one test", NULL},
	{WHEN "[{first_use: agent, field: s}]}", 1, 23,
	 "an approval.when condition combines first_use with a field or another test", NULL},
	{WHEN "[{first_use: person}]}", 1, 35, "which is not an allowed value", "agent"},
	{WHEN "[{field: zz, is: a}]}", 1, 31, "approval.when refers to `zz`, which is not declared",
	 NULL},
	{WHEN "[{feld: s, is: a}]}", 1, 24, "`feld` in approval.when", "field?"},
	{WHEN "[{field: s, over: 1}]}", 1, 40,
	 "an approval.when condition uses `over` on a field that is not numeric", "money, integer"},
	{WHEN "[{field: m, is: 1}]}", 1, 38,
	 "an approval.when condition uses `is` or `in` on a money, timestamp, object or array "
	 "field",
	 "use `over`"},
	{WHEN "[{field: m, matches: a}]}", 1, 43,
	 "an approval.when condition uses `matches` on a field that is not a string", NULL},
	{WHEN "[{field: s, matches: '('}]}", 1, 43,
	 "matches is invalid: missing closing parenthesis", "regular expression"},
	{WHEN "[{field: s, is: 1}]}", 1, 38,
	 "an approval.when condition compares a string field with another type", NULL},
	{WHEN "[{field: s, in: [a, {b: c}]}]}", 1, 38,
	 "an approval.when condition compares with a list or a mapping", NULL},
	{WHEN "[{field: m, over: 1, currency: XXY}]}", 1, 53,
	 "an approval.when condition has an unknown currency", "ISO 4217"},
	{WHEN "[{field: s, is: a, currency: EUR}]}", 1, 23, "without `over`", NULL},
	{WHEN "always, approvers: 3}", 1, 41, "which is out of range", "1 to 2"},
	{WHEN "always, expires: 0s}", 1, 39, "which is out of range", "1s to 30d"},
	{WHEN "always, by: {roles: [agent]}}", 1, 43,
	 "approval.by.roles lists a role that cannot approve", "approver"},
	{WHEN "always, by: {roles: []}}", 1, 42, "roles is empty", NULL},
	{WHEN "always, summary: 'Pay {zz}'}", 1, 39,
	 "approval.summary uses {zz}, which is not declared", NULL},
};

/* What a natural action cannot have: `rule` is the only thing wrong. */
static const char *const unnatural[] = {
	"unique: {by: [p]}",
	"lock: {on: [p]}",
	"budget: {of: p, amount: m}",
	"opens_budget: {id: /id, amount: m}",
	"downstream_key: X-Key",
	"dispatch: outbox",
	"probe: {get: '/{p}', found: {status: 200}, absent: {status: 404}}",
	"lookup: {get: '/{p}', found: {status: 200}, absent: {status: 404}}",
	"inbox: {secrets: [a]}",
	"approval: {when: always}",
};

static void expect_alone(const char *text, size_t line, const struct wrong *wrong)
{
	struct settings *settings = NULL;
	struct settings_report report = {};
	const struct settings_error *error = &report.errors[0];
	int r;

	r = parse_version_2(str_from(text), "gate.yaml", &upstream_alone, &settings, &report);
	if (r != SETTINGS_WRONG || report.count != 1) {
		settings_report_print(&report, stderr);
		fail_msg("%zu errors in %s", report.count, wrong->text);
	}
	if (error->line != line || error->column != wrong->column ||
	    !strstr(error->what, wrong->what) || (wrong->mend && !strstr(error->mend, wrong->mend)))
		fail_msg("expected %zu:%zu %s (%s); got %zu:%zu: %s; %s", line, wrong->column,
			 wrong->what, wrong->mend ? wrong->mend : "", error->line, error->column,
			 error->what, error->mend);
	assert_true(strlen(error->mend) > 5);
	settings_report_fini(&report);
}

static void expect_each_alone(const struct wrong *wrongs, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		char text[4096];

		snprintf(text, sizeof(text), HEAD "%s\n", wrongs[i].text);
		expect_alone(text, FIRST_LINE - 1 + wrongs[i].line, &wrongs[i]);
	}
}

static void each_wrong_name_is_said_where_it_stands(void **state)
{
	expect_each_alone(wrong_names, sizeof(wrong_names) / sizeof(wrong_names[0]));
}

static void each_wrong_answer_is_said_where_it_stands(void **state)
{
	expect_each_alone(wrong_answers, sizeof(wrong_answers) / sizeof(wrong_answers[0]));
}

static void each_wrong_approval_is_said_where_it_stands(void **state)
{
	expect_each_alone(wrong_approvals, sizeof(wrong_approvals) / sizeof(wrong_approvals[0]));
}

static void each_wrong_question_is_said_where_it_stands(void **state)
{
	expect_each_alone(wrong_questions, sizeof(wrong_questions) / sizeof(wrong_questions[0]));
}

static void natural_actions_have_none_of_these(void **state)
{
	for (size_t i = 0; i < sizeof(unnatural) / sizeof(unnatural[0]); i++) {
		size_t colon = strcspn(unnatural[i], ":");
		struct wrong wrong = {unnatural[i], 0, 5 + colon + 2,
				      "a natural action can be sent repeatedly without an "
				      "idempotency key, so it cannot use",
				      "natural: true"};
		char text[4096];

		snprintf(text, sizeof(text), HEAD "    natural: true\n    %s\n", unnatural[i]);
		expect_alone(text, FIRST_LINE + 1, &wrong);
	}
}

/* A wrong field alone is reported, and not the rules that name it. */
static void a_rule_is_silent_about_fields_that_are_wrong(void **state)
{
	static const struct wrong wrong = {"", 0, 29, "which is not an allowed value", NULL};

	expect_alone("actions:\n  a:\n    route: POST /a\n    fields: {amount: {type: mony}}\n"
		     "    budget: {of: x, amount: amount}\n    unique: {by: [y]}\n",
		     4, &wrong);
}

static void lists_have_bounds(void **state)
{
	static const struct wrong parts = {"parts", 0, 18, "too many items", "1 to 16"};
	static const struct wrong conditions = {"conditions", 0, 18, "too many items", "1 to 16"};
	struct buf text;

	buf_init(&text, 4096);
	buf_append_str(&text, STR("actions:\n  a:\n    route: POST /a\n    unique: {by: ["));
	for (int i = 0; i <= RULE_PARTS_MAX; i++)
		buf_printf(&text, "f%d, ", i);
	buf_append(&text, "]}", 3);
	expect_alone(text.at, 4, &parts);
	buf_clear(&text);
	buf_append_str(&text, STR("actions:\n  a:\n    route: POST /a\n    failed_when: ["));
	for (int i = 0; i <= RULE_CONDITIONS_MAX; i++)
		buf_append_str(&text, STR("{at: /a}, "));
	buf_append(&text, "]", 2);
	expect_alone(text.at, 4, &conditions);
	buf_fini(&text);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(without_rules_there_are_none),
		cmocka_unit_test(identities_are_made_of_parts),
		cmocka_unit_test(a_field_goes_before_a_parameter_of_its_name),
		cmocka_unit_test(parameters_are_named_without_fields),
		cmocka_unit_test(locks_hold_what_the_file_says),
		cmocka_unit_test(budgets_hold_what_the_file_says),
		cmocka_unit_test(a_budget_is_known_as_long_as_what_opened_it),
		cmocka_unit_test(answers_are_read_by_pointers_and_conditions),
		cmocka_unit_test(keys_are_the_actions_own_or_the_upstreams),
		cmocka_unit_test(probes_hold_what_the_file_says),
		cmocka_unit_test(questions_have_defaults),
		cmocka_unit_test(dispatch_is_by_the_request_or_by_the_outbox),
		cmocka_unit_test(what_can_be_is_not_refused),
		cmocka_unit_test(each_wrong_name_is_said_where_it_stands),
		cmocka_unit_test(each_wrong_answer_is_said_where_it_stands),
		cmocka_unit_test(each_wrong_approval_is_said_where_it_stands),
		cmocka_unit_test(each_wrong_question_is_said_where_it_stands),
		cmocka_unit_test(natural_actions_have_none_of_these),
		cmocka_unit_test(a_rule_is_silent_about_fields_that_are_wrong),
		cmocka_unit_test(lists_have_bounds),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
