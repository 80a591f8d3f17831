/* Calls inquiry_judge() with the input that ask_judge() builds, at a fixed time. */
#include "probe_case.h"

#include "core/rules/template.h"
#include "version_2.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MEDIA "Content-Type: application/json\r\n"

enum { FILE_MAX = 1 << 18, MEMORY_MAX = 256 << 20 };

static const struct operation_id operation;

int probes_setup(void **state)
{
	static const struct settings_override upstream = {.upstream = "http://127.0.0.1:9"};
	static char text[FILE_MAX];
	static struct probes probes;
	const char *path = getenv("PROBE_VECTORS");
	FILE *file = path ? fopen(path, "rb") : NULL;
	struct settings_report report = {};
	struct json_error error;
	struct str config;
	size_t len;
	int r;

	*state = &probes;
	arena_init(&probes.mem, MEMORY_MAX);
	if (!file)
		return -1;
	len = fread(text, 1, sizeof(text), file);
	(void)fclose(file);
	if (json_read(str_of(text, len), &json_limits_default, &probes.mem, &probes.vectors,
		      &error) != 0)
		fail_msg("%s:%zu: %s", path, error.line, error.detail);
	r = json_canonical_str(json_member(probes.vectors, STR("config")), &probes.mem, &config);
	assert_int_equal(r, 0);
	r = parse_version_2(config, path, &upstream, &probes.settings, &report);
	settings_report_print(&report, stderr);
	settings_report_fini(&report);
	return r;
}

int probes_teardown(void **state)
{
	struct probes *probes = *state;

	if (probes) {
		settings_free(probes->settings);
		arena_fini(&probes->mem);
	}
	return 0;
}

static struct fingerprint_command read_request(const struct ask *ask)
{
	struct fingerprint_command reading = {0};

	assert_int_equal(ask_read_request(ask->policy, &ask->request, ask->mem, &reading), 0);
	return reading;
}

struct ask probes_ask(struct probes *probes, const char *name, const char *body)
{
	struct arena *mem = &probes->mem;
	const struct action *action =
		settings_action(probes->settings, arena_printf(mem, "%s.create", name));
	struct policy *policy = arena_alloc(mem, sizeof(*policy));
	struct ask ask = {
		.inquiry = action->lookup.get.len ? &action->lookup : &action->probe,
		.policy = policy,
		.request = {.target = arena_printf(mem, "/%s/101", name),
			    .headers = STR("Authorization: Bearer a\r\n" MEDIA),
			    .body = str_from(body)},
		.token = STR(PROBE_TOKEN),
		.mem = mem,
	};
	int r;

	*policy = (struct policy){
		.settings = probes->settings, .action = action, .max_body = FILE_MAX};
	r = template_fill_question(ask.inquiry->get, action,
				   &(struct template_values){ask.request.target, ask.token,
							     .command = read_request(&ask).command},
				   mem, &ask.target);
	assert_int_equal(r, 0);
	assert_int_equal(template_finish(ask.target, &operation, mem, &ask.target), 0);
	return ask;
}

static struct inquiry_result judge(struct probes *probes, const struct probe_case *given)
{
	const struct ask ask = probes_ask(probes, given->action, given->request);
	bool is_probe = ask.inquiry == &ask.policy->action->probe;
	struct str headers =
		arena_printf(ask.mem, "Date: Mon, 15 Jun 2026 12:00:30 GMT\r\n" MEDIA "%s",
			     given->headers ? given->headers : "");
	struct freshness freshness = freshness_of(ask.inquiry, headers, PROBE_NOW_S * 1000);
	const struct inquiry_input input = {
		.status = 200,
		.headers = headers,
		.content_type = STR("application/json"),
		.body = str_from(given->response),
		.action = ask.policy->action,
		.target = ask.target,
		.request = read_request(&ask).body,
		.path = ask.request.target,
		.token = ask.token,
		.id = is_probe ? &operation : NULL,
		.sent_ms = is_probe ? PROBE_NOW_S * 1000 : 0,
		.now_ms = PROBE_NOW_S * 1000,
		.clock_offset_ms = freshness.clock_offset_ms,
		.has_clock_offset = freshness.has_clock_offset,
	};

	if (freshness.age_ms)
		fail_msg("%s: stale according to %.*s", given->name, STR_ARG(freshness.header));
	return inquiry_judge(ask.inquiry, &input, ask.mem);
}

void probes_check(struct probes *probes, const struct probe_case *expected)
{
	static const char *const verdicts[] = {
		[INQUIRY_FOUND] = "found",
		[INQUIRY_ABSENT] = "absent",
		[INQUIRY_DOUBT] = "inconclusive",
	};
	struct inquiry_result result = judge(probes, expected);
	const struct json_value *id = json_member(result.found, STR("id"));

	if (strcmp(verdicts[result.verdict], expected->verdict) != 0 ||
	    (expected->field && !str_equal(result.field, str_from(expected->field))) ||
	    (expected->why && !strstr(result.why, expected->why)) ||
	    (expected->id && !(id && str_equal(id->string, str_from(expected->id)))))
		fail_msg("%s (%s)\nrequest: %s\nresponse: %s\nexpected %s %s, got %s: %s %.*s",
			 expected->name, expected->action, expected->request, expected->response,
			 expected->verdict, expected->field ? expected->field : "",
			 verdicts[result.verdict], result.why, STR_ARG(result.body));
}
