/*
 * One question to a service.
 *
 * Its transport sends it. Nothing but a whole answer is judged: a broken one, one that is too large
 * and one that cannot be decoded are doubt.
 */
#include "gate/upstream/ask.h"

#include "gate/gate.h"
#include "gate/upstream/transport.h"

static enum inquiry_verdict doubt(struct ask *ask, const char *why)
{
	struct str copy = arena_str(ask->mem, str_from(why));

	ask->why = copy.at ? copy.at : "the upstream did not respond";
	return INQUIRY_DOUBT;
}

void ask_doubt(struct ask *ask, const char *before, struct str field, const char *after)
{
	struct str why;

	ask->field = inquiry_show(field, ask->mem);
	why = arena_printf(ask->mem, "%s `%.*s`%s", before, STR_ARG(ask->field), after);
	ask->why = why.at ? why.at : "the response is too large to inspect";
	ask->verdict = INQUIRY_DOUBT;
}

void ask_doubt_age(struct ask *ask)
{
	ask_doubt(ask, "The response is not fresh enough, according to", ask->freshness.header,
		  ". To rely on it anyway, list that header in absent.ignore.");
}

static struct store_answer answer_of(const struct ask *ask, struct str lines)
{
	struct str body = ask->found_body;
	struct store_answer answer = {
		.status = ask->inquiry->found_as,
		.is_kept = body.len <= ask->policy->max_response,
		.headers = lines,
		.length = body.len,
	};

	if (answer.is_kept)
		answer.body = body;
	hash_bytes(body.at, body.len, &answer.digest);
	return answer;
}

static bool is_location(struct str resource)
{
	for (size_t i = 0; i < resource.len; i++) {
		if (resource.at[i] <= ' ' || resource.at[i] > '~')
			return false;
	}
	return str_starts_with(resource, STR("/")) || str_starts_with(resource, STR("http://")) ||
	       str_starts_with(resource, STR("https://"));
}

/* Prepare the response that replays will return. */
static enum inquiry_verdict keep(struct ask *ask, const struct inquiry_result *result)
{
	const struct action *action = ask->policy->action;
	struct str lines = STR("Content-Type: application/json\r\n");

	ask->found_body = result->body;
	ask->is_own = result->is_own;
	response_read_value(action, result->found, ask->mem, &ask->facts);
	if (ask->facts.is_unclear)
		return doubt(ask, "the result is ambiguous at failed_when or job.state");
	if (ask->inquiry == &action->lookup && action->job.is_declared &&
	    ask->facts.job == JOB_PENDING)
		return doubt(ask, "the lookup found a job that has not finished");
	if (is_location(ask->facts.resource))
		lines = arena_printf(ask->mem, "%.*sLocation: %.*s\r\n", STR_ARG(lines),
				     STR_ARG(ask->facts.resource));
	if (!lines.at)
		return doubt(ask, "the result is too large to store");
	ask->answer = answer_of(ask, lines);
	return INQUIRY_FOUND;
}

int ask_read_request(const struct policy *policy, const struct store_request *request,
		     struct arena *mem, struct fingerprint_command *out_reading)
{
	const struct fingerprint_request facts = {
		.method = policy->action->name,
		.path = str_of(request->target.at, str_find(request->target, '?')),
		.content_type = http_line_value(request->headers, STR("Content-Type")),
		.content_encoding = http_line_value(request->headers, STR("Content-Encoding")),
		.body = request->body,
		.max_body = policy->max_body,
		.action = policy->action,
	};
	struct fingerprint_error error;
	struct hash unused;
	int r = fingerprint_of(&facts, mem, &unused, out_reading, &error);

	/* The body is still readable if a reload has made its fields invalid. */
	return r == FINGERPRINT_COMMAND ? 0 : r;
}

static struct inquiry_input input_of(const struct ask *ask, struct str headers, int64_t now_ms)
{
	const struct store_operation *operation = ask->operation;

	return (struct inquiry_input){
		.status = ask->status,
		.headers = headers,
		.content_type = http_line_value(headers, STR("Content-Type")),
		.action = ask->policy->action,
		.target = ask->target,
		.token = ask->token,
		.id = operation ? &operation->id : NULL,
		.reference = operation ? operation->reference : STR(""),
		.sent_ms = operation ? operation->sent_ms : 0,
		.now_ms = now_ms,
		.clock_offset_ms = ask->freshness.clock_offset_ms,
		.has_clock_offset = ask->freshness.has_clock_offset,
	};
}

static enum inquiry_verdict judge(struct ask *ask, struct inquiry_input input)
{
	struct str path = str_of(ask->request.target.at, str_find(ask->request.target, '?'));
	struct fingerprint_command reading = {0};
	struct fingerprint_error unused;
	struct inquiry_result result;

	if (ask->body.is_spoiled)
		return doubt(ask, "the response is too large to inspect");
	if (!forward_decode(input.headers, buf_str(&ask->body), ASK_ANSWER_MAX, ask->mem,
			    &input.body))
		return doubt(ask, "the response has a Content-Encoding that cannot be decoded");
	if (ask->request.body.len &&
	    ask_read_request(ask->policy, &ask->request, ask->mem, &reading) != 0)
		return doubt(ask,
			     "the stored request cannot be parsed to compare it with the result");
	input.request = reading.body;
	if (path_normalise(path, ask->mem, &input.path, &unused) != 0)
		input.path = path;
	result = inquiry_judge(ask->inquiry, &input, ask->mem);
	ask->why = result.why;
	ask->field = result.field;
	return result.verdict == INQUIRY_FOUND ? keep(ask, &result) : result.verdict;
}

void ask_judge(struct ask *ask, int status, struct str headers)
{
	int64_t now_ms = env_wall_ms(generation_gate(ask->generation)->env);

	ask->status = status;
	ask->field = STR("");
	ask->freshness = freshness_of(ask->inquiry, headers, now_ms);
	ask->freshness.header = inquiry_show(ask->freshness.header, ask->mem);
	ask->verdict = judge(ask, input_of(ask, headers, now_ms));
	/* A probe weighs the age against `settle`; a lookup has no such margin. */
	if (ask->verdict == INQUIRY_ABSENT && ask->freshness.is_cached &&
	    ask->inquiry == &ask->policy->action->lookup)
		ask_doubt_age(ask);
}

void ask_answered(struct ask *ask, int status, struct str headers)
{
	ask_judge(ask, status, headers);
	ask->done(ask);
}

void ask_failed(struct ask *ask, const char *why)
{
	ask->status = 0;
	ask->verdict = doubt(ask, why ? why : "the upstream did not respond");
	ask->done(ask);
}

void ask_start(struct generation *generation, struct ask *ask)
{
	ask->generation = generation;
	buf_init(&ask->body, ASK_ANSWER_MAX);
	ask->transport = transport_of(generation, ask->policy->upstream);
	ask->transport->ask(ask);
}

void ask_break_off(struct ask *ask)
{
	ask->is_broken_off = true;
	if (ask->transport->abandon_ask)
		ask->transport->abandon_ask(ask);
}

bool ask_was_broken_off(const struct ask *ask)
{
	return ask->is_broken_off && ask->verdict == INQUIRY_DOUBT;
}

void ask_settlement(const struct ask *ask, struct str account, struct store_command *command)
{
	const struct policy *policy = ask->policy;
	const struct response_facts *facts = &ask->facts;

	command->move.answer = ask->answer;
	command->operation.reference = facts->reference;
	command->operation.resource = facts->resource;
	if (!response_shows_failure(facts) && facts->budget_id.len)
		budget_hash(account, policy->settings->upstreams[policy->upstream].name,
			    facts->budget_id, &command->move.opens);
}

void ask_fini(struct ask *ask)
{
	if (ask->call.client)
		call_fini(&ask->call);
	buf_fini_wiped(&ask->call_headers);
	buf_fini_wiped(&ask->call_target);
	buf_fini(&ask->body);
}
