/*
 * The operator of a job, who acts between two runs. They wait until nothing is in flight, look up
 * each unknown write in the upstream's log, and resolve it with the response that it had.
 *
 * They leave a write to the gateway if its action can reconcile it. Some jobs have no operator.
 */
#include "job.h"

enum { QUIET_MS = 300, FAILURES_MAX = 10, DAY_MS = 24 * 3600 * 1000 };

static struct recovery {
	struct socket *connection;
	void (*then)(struct str body);
	struct span_cursor list;
	struct str to_repeat; /* an operation; or empty */
	bool leaves_open;     /* some operation */
	int failures, days;
} recovery;

static void begin(void *unused);
static void examine_next(struct str unused);

static void on_response(void *argument)
{
	struct socket *socket = argument;
	struct str response = http_take(socket);

	if (!response.len && !socket->has_eof)
		return;
	socket_close(socket);
	if (http_status(response) == 200 && gateway_is_ready()) {
		recovery.then(http_body(response));
		return;
	}
	trace("operator", "fails with status %d", http_status(response));
	if (++recovery.failures > FAILURES_MAX)
		job_report_stuck();
	event_after(QUIET_MS * MS, begin, NULL);
}

static void ask(struct str path, struct str body, void (*then)(struct str body))
{
	recovery.then = then;
	recovery.connection = operator_request(path, body, on_response, NULL);
}

static struct str path_of(struct str operation, const char *command)
{
	return text_of("/%.*s%s", STR_ARG(unquoted(SPAN_AT(operation, "id"))), command);
}

/* As a JSON string. */
static struct str response_of(const struct effect *effect)
{
	if (effect->write->route->method)
		return text_of("\"{\\\"id\\\":\\\"effect-%d\\\"}\"", effect->id);
	return text_of("\"{\\\"content\\\":[{\\\"type\\\":\\\"text\\\",\\\"text\\\":\\\"effect-%"
		       "d\\\"}]}\"",
		       effect->id);
}

static struct str verdict_on(struct str operation)
{
	struct span_cursor attempts = {.rest = SPAN_AT(operation, "attempts")};

	while (span_next(&attempts)) {
		int label = number_after(attempts.value, "\"step\":\"");

		if (str_contains(world.deletions, text_of("\"%d\"", label)))
			return STR("true");
		for (int i = 0; i < world.effect_count; i++) {
			if (world.effects[i].label == label)
				return text_of("true,\"response\":%s",
					       response_of(&world.effects[i]).at);
		}
	}
	return STR("false,\"retry\":true");
}

static void resolve(struct str operation)
{
	struct str verdict = verdict_on(operation);

	trace("operator", "resolves a write: happened=%s", verdict.at);
	count(str_contains(verdict, STR("response")) ? "operator: supplies a response"
						     : "operator: resolves");
	ask(path_of(operation, "/resolve"),
	    text_of("{\"why\":\"checked\",\"epoch\":%d,\"happened\":%s}",
		    number_after(operation, "\"epoch\":"), verdict.at),
	    examine_next);
}

static void restart(struct str unused)
{
	job_restart();
}

static void examine_next(struct str unused)
{
	while (span_next(&recovery.list)) {
		struct str operation = recovery.list.value, state = SPAN_AT(operation, "state");
		const struct endpoint *route =
			route_named(str_from_index(unquoted(SPAN_AT(operation, "path")), 1));
		bool is_unknown = span_is(state, "unknown");

		if (route && route->kind == IDEMPOTENT)
			continue;
		if (is_unknown && !(route && (route->has_probe || route->deduplicates))) {
			ask(path_of(operation, ""), STR(""), resolve);
			return;
		}
		recovery.leaves_open |= is_unknown || span_is(state, "running");
	}
	if (!recovery.leaves_open)
		job_note_recovery();
	job_restart();
}

static void read_list(struct str body)
{
	recovery.list = (struct span_cursor){.rest = SPAN_AT(body, "operations")};
	recovery.leaves_open = false;
	examine_next(body);
}

/* A running gateway would distrust such a step of its clock. */
static void restart_days_later(void)
{
	trace("gateway", "is stopped for %d days", recovery.days);
	count("job: restarts days later");
	gateway_crash();
	clock_step_wall((int64_t)recovery.days * DAY_MS);
	gateway_start();
	job_restart();
}

static void begin(void *unused)
{
	if (!upstream_is_idle() || !gateway_is_ready() ||
	    traps_active_until() >= now() - QUIET_MS * MS)
		event_after(QUIET_MS * MS, begin, NULL);
	else if (recovery.days)
		restart_days_later();
	else if (recovery.to_repeat.len)
		ask(text_of("/%.*s/repeat", STR_ARG(recovery.to_repeat)),
		    STR("{\"why\":\"intended\"}"), restart);
	else if (job_option(QUEUE) || job_option(UNATTENDED))
		job_restart();
	else
		ask(STR("?limit=200"), STR(""), read_list);
}

void recovery_resolve(void)
{
	recovery_wait(0);
}

void recovery_wait(int days)
{
	recovery = (struct recovery){.days = days};
	event_after(QUIET_MS * MS, begin, NULL);
}

void recovery_allow_repeat(struct str operation)
{
	trace("operator", "allows a repeat");
	count("operator: allows a repeat");
	recovery = (struct recovery){.to_repeat = operation};
	event_after(QUIET_MS * MS, begin, NULL);
}

void recovery_cancel(void)
{
	event_cancel(begin, NULL);
	socket_close(recovery.connection);
	recovery.connection = NULL;
}
