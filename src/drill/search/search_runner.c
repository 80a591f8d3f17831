/* Sends searches from one loop and one generation of settings (see search_runner.h). */
#include "drill/search/search_runner.h"

#include "core/name.h"
#include "core/probe/json_edit.h"
#include "core/query.h"
#include "core/rules/named_key.h"
#include "core/rules/template.h"
#include "drill/wire/session.h"
#include "gate/probe/key_values.h"
#include "gate/upstream/marking.h"
#include "mcp/process/tool_list.h"
#include "proxy/egress.h"
#include "proxy/process/roots.h"

#include <ctype.h>
#include <sys/mman.h>
#include <unistd.h>

enum { HEADERS_MAX = 128, RANDOM_MIN = 7, RANDOM_MAX = 16, PLACES_MAX = 256 };

/* In a session of its own, because the write's may have ended. */
static const char *call_remote(struct search_runner *runner, struct str *out_result)
{
	const struct traced_request *write = runner->write;
	struct scenario_pair headers[HEADERS_MAX];
	struct scenario scenario = {.target = arena_printf(runner->mem, "http%s://%s%s%s%s",
							   write->is_https ? "s" : "",
							   write->host.at, write->path.at,
							   write->payload.query.len ? "?" : "",
							   write->payload.query.at),
				    .write.headers.items = headers,
				    .mcp.tool = runner->ask.inquiry->call,
				    .server.ready_within_ms = runner->ask.inquiry->timeout_ms,
				    .tls = {runner->ca_file, true}};
	struct drill_session session = {&scenario};
	struct target_answer answer = {0};
	struct str lines = write->headers;
	char why[SHELL_WHY_MAX] = "";
	struct http_field field;

	while (scenario.write.headers.count < HEADERS_MAX && http_next_line(&lines, &field)) {
		if (!str_starts_with_nocase(field.name, STR("Mcp-")) &&
		    !str_starts_with_nocase(field.name, STR("Content-")) &&
		    !str_starts_with_nocase(field.name, STR("Accept")))
			headers[scenario.write.headers.count++] =
				(struct scenario_pair){field.name, field.value};
	}
	if (drill_session_open(&session, why) &&
	    drill_session_call(&session, runner->ask.arguments, runner->mem, &answer) != 0)
		answer = (struct target_answer){.why = STR("it could not be completed")};
	drill_session_close(&session);
	*out_result = answer.body;
	if (answer.status == 200)
		return NULL;
	return arena_printf(runner->mem, "the call failed: %s%.*s", why,
			    STR_ARG(answer.label.len ? answer.label : answer.why))
		.at;
}

static void call_tool(struct loop_task *task)
{
	struct search_runner *runner = list_entry(task, struct search_runner, ask.unstarted);
	struct ask *ask = &runner->ask;
	struct str result = {0}, name = json_quote(ask->inquiry->call, ask->mem);
	struct str params = arena_printf(ask->mem, "{\"name\":%.*s,\"arguments\":%.*s}",
					 STR_ARG(name), STR_ARG(ask->arguments));
	const char *why = runner->write->is_local
				  ? mcp_tool_call(runner->write->launch, params, ask->mem, &result)
				  : call_remote(runner, &result);

	buf_append_str(&ask->body, result);
	if (why || str_equal(SPAN_AT(result, "isError"), STR("true")))
		ask_failed(ask, why ? why : "the tool returned an error");
	else
		ask_answered(ask, 200, STR(""));
}

static void start_tool(struct ask *ask)
{
	loop_task_init(&ask->unstarted, call_tool);
	loop_soon(ask->generation->home->loop, &ask->unstarted);
}

bool search_runner_open(struct search_runner *runner)
{
	int64_t digest = 0;

	runner->tools.ask = start_tool;
	runner->gate.tool_transport = &runner->tools;
	runner->gate.env = &env_machine;
	generations_init(&runner->generations, &runner->gate.control.loop, 1);
	runner->roots_fd = memfd_create("roots", MFD_CLOEXEC);
	if (roots_write_all(runner->roots_fd, &digest) && digest)
		runner->ca_file = arena_printf(runner->mem, "/proc/self/fd/%d", runner->roots_fd);
	return station_init(&runner->gate.control, &runner->gate) == 0;
}

void search_runner_close(struct search_runner *runner)
{
	ask_fini(&runner->ask);
	generations_free(&runner->generations);
	loop_fini(&runner->gate.control.loop);
	close(runner->roots_fd);
}

const char *search_runner_load(struct search_runner *runner, struct str file, const char *file_name,
			       struct str action)
{
	struct settings *settings = NULL;
	struct settings_report report = {};
	struct settings_hold *hold;
	struct egress egress = {0};
	char why[1024] = "there is not enough memory";

	settings_parse(file, file_name, &(struct settings_override){.is_background = true},
		       &settings, &report);
	if (report.count)
		snprintf(why, sizeof(why), "%s; %s", report.errors->what, report.errors->mend);
	settings_report_fini(&report);
	egress_read(&egress);
	for (size_t i = 0; settings && i < settings->upstream_count; i++) { /* as in a run */
		struct settings_upstream *upstream = &settings->upstreams[i];
		const struct host host = host_of_url(&upstream->url);
		struct str proxy = str_from(egress_proxy(&egress, &host, upstream->url.is_tls));

		upstream->proxy = proxy.len ? arena_str(runner->mem, proxy) : upstream->proxy;
		upstream->ca_file = runner->ca_file;
	}
	if (!settings || settings_hold_new(settings, NULL, &hold, why, sizeof(why)) != 0 ||
	    !(runner->generation = generation_new(&runner->generations, hold))) {
		file = arena_str(runner->mem, str_from(why));
		return file.at ? file.at : "there is not enough memory";
	}
	runner->policy = policy_of(settings, settings_action(settings, action));
	return runner->policy.action ? NULL : "the file lacks the action";
}

static void stop(struct ask *ask)
{
	loop_stop(ask->generation->home->loop);
}

/* As the claim does. False: the request cannot carry the action's marker. */
static bool plan_marker(struct search_runner *runner, const struct store_request *request,
			const struct json_value *body)
{
	const struct marker_request sent = {request->target, request->headers, request->body};
	struct recovery_record plan = {0};

	if (marking_plan(runner->policy.action, &sent, body, runner->mem, &plan) != 0)
		return false;
	runner->operation.probe = recovery_record_write(&plan, runner->mem);
	return !plan.unmarked.len;
}

static const struct json_value *read_answer(struct ask *ask)
{
	struct str body = {0};

	(void)forward_decode(buf_str(&ask->call.answer.fields), buf_str(&ask->body), ask->body.max,
			     ask->mem, &body);
	return response_json(STR("application/json"), arena_str(ask->mem, body), ask->mem, NULL);
}

static void keep_page(struct ask *ask)
{
	struct search_runner *runner = list_entry(ask, struct search_runner, ask);

	if (runner->page_count < SEARCH_PAGES_MAX)
		runner->pages[runner->page_count++] = read_answer(ask);
}

static struct str without_values(struct str target, struct arena *mem)
{
	struct str query = str_after(target, STR("?")), kept = STR("");
	struct query_pair pair;

	while (query_pair_next(&query, &pair)) {
		if (name_is_sensitive(pair.name))
			kept = arena_join(mem, kept, "&", pair.text);
	}
	return arena_printf(mem, "%.*s?%.*s", (int)str_find(target, '?'), target.at, STR_ARG(kept));
}

/* Sets the request of runner->ask, and what follows from it. False: it lacks a value. */
static bool aim(struct search_runner *runner, const struct store_request *request)
{
	const struct action *action = runner->policy.action;
	struct fingerprint_command reading = {0};
	struct ask *ask = &runner->ask;
	struct template_values values = {.key = ask->key};
	struct payload payload;

	ask->request = *request;
	if (runner->omits_query)
		ask->request.target = without_values(request->target, ask->mem);
	if (ask_read_request(ask->policy, request, ask->mem, &reading) != 0 ||
	    !plan_marker(runner, request, reading.body) ||
	    key_values_read_payload(ask->policy, request, ask->mem, &payload) != 0 ||
	    key_values_read(&action->unique, &payload, request->headers, ask->mem, ask->key) != 0)
		return false;
	ask->call_arguments = payload.arguments;
	values.path = reading.path;
	values.command = action->mutation.len && reading.command ? reading.command : reading.body;
	return template_fill_question(action->probe.get, action, &values, ask->mem, &ask->target) ==
	       0;
}

const struct json_value *search_runner_ask(struct search_runner *runner,
					   const struct store_request *request)
{
	const struct action *action = runner->policy.action;
	struct loop *loop = &runner->gate.control.loop;
	struct ask *ask = &runner->ask;
	int64_t began_ms = env_monotonic_ms(&env_machine);

	ask_fini(ask);
	runner->new_items = (struct new_items){0};
	runner->page_count = 0;
	*ask = (struct ask){
		.inquiry = &action->probe,
		.new_items = action_has_deciding_probe(action) ? NULL : &runner->new_items,
		.policy = &runner->policy,
		.operation = &runner->operation,
		.mem = runner->mem,
		.done = stop,
		.on_page = keep_page,
		.verdict = INQUIRY_DOUBT,
		.why = runner->has_timed_out
			       ? "the search timed out"
			       : "the write lacks a string or number for a placeholder"};
	if (runner->has_timed_out || !aim(runner, request))
		return NULL;
	uv_update_time(&loop->uv);
	loop->now_ms = began_ms;
	ask_start(runner->generation, ask);
	loop_run(loop);
	ask->why = ask_with_error_line(ask, ask->why);
	runner->has_timed_out = !ask->status && env_monotonic_ms(&env_machine) - began_ms >=
							action->probe.timeout_ms * 9 / 10;
	return read_answer(ask);
}

void search_runner_rejudge(struct search_runner *runner, const struct store_request *request)
{
	struct ask *ask = &runner->ask;

	if (!aim(runner, request))
		return;
	ask->question = ask->target;
	if (ask_rewind(ask))
		ask_judge(ask, ask->status, buf_str(&ask->call.answer.fields));
}

static struct str value_of(struct search_runner *runner, const struct rule_part *part,
			   const struct store_request *request)
{
	struct payload payload;
	const struct named_request named = {
		.path = str_cut(request->target, str_find(request->target, '?')),
		.route = &runner->policy.action->route,
		.payload = &payload};
	struct str unused, value = {0};

	if (part->header.len)
		return http_line_value(request->headers, part->header);
	if (key_values_read_payload(&runner->policy, request, runner->mem, &payload) != 0 ||
	    named_key_part(part, &named, runner->mem, &unused, &value) != 0)
		return (struct str){0};
	return value;
}

/* The end of the longest word with a digit, or else of the first. No encoding changes a word. */
static struct str choose_word(struct str value)
{
	struct str first = {0}, best = {0};

	for (size_t i = 0; i < value.len; i++) {
		struct str word = str_of(value.at + i, 0);
		bool has_digit = false;

		for (; i < value.len && isalnum((unsigned char)value.at[i]); i++, word.len++)
			has_digit |= ascii_is_digit(value.at[i]);
		first = first.len ? first : word;
		best = has_digit && word.len > best.len ? word : best;
	}
	best = best.len ? best : first.len ? first : value;
	return str_from_index(best, best.len > RANDOM_MAX ? best.len - RANDOM_MAX : 0);
}

/* Digits stay digits, and letters keep their case and stay hexadecimal. */
static void scramble(struct str word, bool is_longer, char out[RANDOM_MAX + RANDOM_MIN + 1])
{
	size_t len = word.len;
	uint8_t random[RANDOM_MAX + RANDOM_MIN];

	env_random(&env_machine, random, sizeof(random));
	if (!isalnum((unsigned char)word.at[0]))
		len += RANDOM_MIN;
	for (size_t i = 0; i < len || (is_longer && i < RANDOM_MIN); i++) {
		int c = (unsigned char)word.at[i < word.len ? i : word.len - 1];
		int first = islower(c) ? 'a' : isupper(c) ? 'A' : '1', count = isalpha(c) ? 6 : 9;

		out[i] = (char)(i < word.len && !isalnum(c) ? c
							    : first + (c + 64 * count - first + 1 +
								       random[i] % (count - 1)) %
									      count);
	}
}

/* Tries each place of the word, so that JSON, forms, GraphQL, URLs and headers need no editors. */
bool search_runner_vary(struct search_runner *runner, const struct rule_part *part, bool is_longer,
			struct store_request *request)
{
	struct str *texts[] = {&request->body, &request->target, &request->headers};
	struct str value = value_of(runner, part, request), word = choose_word(value), wanted;
	char other[RANDOM_MAX + RANDOM_MIN + 1] = "";

	if (!word.len)
		return false;
	scramble(word, is_longer, other);
	wanted = arena_printf(runner->mem, "%.*s%s", (int)(word.at - value.at), value.at, other);
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
		const struct str text = *texts[i];
		struct str rest = text;

		for (int tries = 0; tries < PLACES_MAX && str_contains(rest, word); tries++) {
			rest = str_after(rest, word);
			*texts[i] = arena_printf(runner->mem, "%.*s%s%.*s",
						 (int)(text.len - rest.len - word.len), text.at,
						 other, STR_ARG(rest));
			if (str_starts_with(value_of(runner, part, request), wanted))
				return true;
		}
		*texts[i] = text;
	}
	return false;
}
