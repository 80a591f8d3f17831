/*
 * The operator, who works while the clients go on. A command reads the operation that a response
 * named, or else the newest one, and may be outdated when it arrives. A resolution is truthful.
 */
#include "contract.h"

enum { PATIENCE_MS = 20 };

static const char premature[] = "47. A write that is being finished needs no operator";

struct command {
	enum option kind;
	int value, delay_ms;
	bool accepts_risk;
	int64_t listed; /* when `--needs-operator` showed its operation; or 0 */
	int64_t sent;
	void (*then)(struct command *command, struct str body);
	struct str id, operation; /* as it was read */
	struct str path, body;
	struct submission *first, *effect; /* of the operation's requests; `effect` may be NULL */
};

static void begin(void *argument);
static void note_stop(const struct command *command, bool is_confirmed);

static void on_response(void *argument)
{
	struct socket *socket = argument;
	struct command *command = socket->owner;
	struct str response = http_take(socket);

	if (!response.len && !socket->has_eof)
		return;
	socket_close(socket);
	world.pending--;
	if (http_status(response) == 200)
		command->then(command, http_body(response));
	else if (command->kind == CANCEL && str_contains(response, STR("no longer send it")))
		note_stop(command,
			  true); /* the outbox's write may have been made, so this is a 409 */
	else
		trace("operator", "gets %d for '%s'", http_status(response),
		      option_name(command->kind));
}

static void ask(struct command *command, struct str path, struct str body,
		void (*then)(struct command *command, struct str body))
{
	if (world.is_gateway_down)
		return;
	command->then = then;
	world.pending++;
	admin_request(gateway_admin_token(), path, body, on_response, command);
}

static void later(struct command *command, int delay_ms, event_fn *run)
{
	world.pending++;
	event_after(delay_ms * MS + jitter(), run, command);
}

static bool is_listed(const struct command *command, const struct submission *request)
{
	return str_contains(command->operation, text_of("\"step\":\"%d\"", request->number));
}

/* NULL: no check needs the time of this command. */
static struct command_times *times_of(const struct command *command)
{
	struct submission *write = command->effect ? command->effect : command->first;

	if (command->kind == APPROVE)
		return &write->approved;
	if (command->kind == DENY)
		return &write->denied;
	if (command->kind == CANCEL)
		return &write->cancelled;
	if (command->kind == RELEASE)
		return &write->unlocked;
	if (command->kind == ERASE)
		return &command->first->erased;
	if (command->kind == REPLACE)
		return &write->replaced;
	if (command->kind == FREE_KEY)
		return &write->freed;
	return command->kind == RESOLVE && command->value == WITHOUT_RESPONSE && !command->effect
		       ? &write->blocked
		       : NULL;
}

static bool forbids_retry(const struct command *command)
{
	return command->kind == CANCEL && command->value == WITHOUT_RETRY;
}

/* `op resolve --did-not` tells the outbox to send the write, but it ends `finish`. */
static bool stops_resends(const struct command *command)
{
	return command->kind == CANCEL || (command->kind == RESOLVE && !command->effect);
}

static void note_stop(const struct command *command, bool is_confirmed)
{
	for_each_submission (each) {
		struct aftermath *after = &each->after;

		if (!is_listed(command, each))
			continue;
		if (!after->stopped.is_sent)
			after->stopped = (struct command_times){true, now()};
		if (is_confirmed && !after->stopping &&
		    (command->kind == CANCEL ||
		     (each->action->has_finish && had_setting(each, CERTAINLY)))) {
			trace("operator", "has stopped #%d", each->number);
			count("command: stops a resend");
			after->stopping = now();
			after->is_resolved = command->kind == RESOLVE;
		}
	}
}

static void inspect_erased(struct command *command, struct str operation)
{
	erasure_check_operation(operation);
}

static void confirm(struct command *command, struct str body)
{
	struct command_times *times = times_of(command);
	bool is_unknown = span_is(SPAN_AT(body, "state"), "unknown") ||
			  span_is(SPAN_AT(body, "state"), "running");

	trace("operator", "has done '%s' for #%d", option_name(command->kind),
	      command->first->number);
	count(text_of("command: %s", option_name(command->kind)).at);
	if (stops_resends(command))
		note_stop(command, command->kind == RESOLVE || is_unknown);
	/* It has only stopped the resends, and the write may have been resolved since. */
	if (command->kind == CANCEL &&
	    (is_unknown || span_is(SPAN_AT(body, "state"), "completed") ||
	     span_is(SPAN_AT(body, "state"), "queued")))
		return;
	if (command->kind == CANCEL && !times->confirmed)
		command->first->cancelling = command->sent;
	if (command->kind == RELEASE && span_is(SPAN_AT(body, "state"), "unknown"))
		command->first->unlocking = command->sent;
	if (forbids_retry(command))
		command->first->blocked.confirmed = moment();
	if (times && !times->confirmed)
		times->confirmed = moment();
	if (command->kind == RESOLVE && command->effect && !command->effect->recorded)
		command->effect->recorded = moment();
	if (command->kind == REPLACE)
		replacement_confirm(command->effect);
	if (command->kind == DENY || command->kind == CANCEL)
		command->first->released = moment();
	if (command->kind == ERASE)
		ask(command, text_of("/operations/%.*s", STR_ARG(command->id)), STR(""),
		    inspect_erased);
}

static void send_command(void *argument)
{
	struct command *command = argument;
	struct command_times *times = times_of(command);

	world.pending--;
	trace("operator", "sends '%s=%d' for #%d", option_name(command->kind), command->value,
	      command->first->number);
	if (times)
		*times = (struct command_times){true, now(), times->confirmed};
	command->sent = now();
	command->first->blocked.is_sent |= forbids_retry(command);
	command->first->is_requeued |=
		command->kind == SEND || (command->kind == RESOLVE && command->value != BY_PROBE);
	for_each_submission (each) { /* a retry can have continued the operation */
		if (command->kind == SEND && (each == command->first || is_listed(command, each)))
			each->after.is_sent_by_operator = true;
	}
	if (stops_resends(command))
		note_stop(command, false);
	if (command->kind == RESOLVE) /* which tells the outbox to send it now */
		command->first->next_send.until = 0;
	if (command->kind == RESOLVE && command->effect) {
		shop_reveal(command->effect);
		command->effect->is_resolved_by_hand = true;
		command->effect->may_lack_response |= command->value > 1;
	}
	ask(command, command->path, command->body, confirm);
}

static void prepare(struct command *command, const char *collection, const char *verb,
		    struct str members)
{
	command->path = text_of("/%s/%.*s/%s", collection, STR_ARG(command->id), verb);
	command->body = text_of("{\"why\":\"checked\"%s}", members.at);
	later(command, command->delay_ms, send_command);
}

static void decide(struct command *command, struct str approval)
{
	prepare(command, "approvals", option_name(command->kind),
		text_of(",\"fingerprint\":%.*s,\"question\":%.*s",
			STR_ARG(SPAN_AT(approval, "fingerprint")),
			STR_ARG(SPAN_AT(approval, "question"))));
}

static struct str response_of(const struct submission *effect, const char *mark)
{
	return text_of("\"response\":\"%s{\\\"id\\\":\\\"effect-%d\\\",\\\"%s\\\":1%s}%s\"",
		       contract.has_tools ? "{\\\"content\\\":[],\\\"structuredContent\\\":" : "",
		       effect->number, mark,
		       effect->action->has_job ? ",\\\"stage\\\":\\\"done\\\"" : "",
		       contract.has_tools ? "}" : "");
}

/* Also tried on the upstream's own response, which must stay. */
static void replace(struct command *command)
{
	command->effect->replaced_operation = command->id;
	prepare(command, "operations", "resolve",
		text_of(",\"happened\":true,%s",
			response_of(command->effect, REPLACEMENT_MARK).at));
}

/* A value over 1 supplies no response, or forbids the retry. */
static void resolve(struct command *command)
{
	struct str verdict = text_of("false,\"retry\":%s", command->value > 1 ? "false" : "true");

	if (command->effect)
		verdict = text_of("true,\"reference\":\"effect-%d\"", command->effect->number);
	if (command->effect && command->value == 1)
		verdict = text_of("%s,%s", verdict.at, response_of(command->effect, "supplied").at);
	prepare(command, "operations", "resolve",
		text_of(",\"epoch\":%d,\"happened\":%s",
			number_after(command->operation, "\"epoch\":"), verdict.at));
}

static void confirm_probe(struct command *command, struct str body)
{
	trace("operator", "has probed #%d", command->first->number);
	count("command: resolve by a probe");
}

/* The operator knows nothing of the write, so this must be safe at any time. */
static void resolve_by_probe(struct command *command)
{
	ask(command, STR("/operations/resolve"),
	    text_of("{\"probe\":true,\"why\":\"checked\",\"operations\":[\"%.*s\"]}",
		    STR_ARG(command->id)),
	    confirm_probe);
}

static void note_listed(const struct command *command)
{
	for_each_submission (each) {
		if (!is_listed(command, each))
			continue;
		each->was_listed = true;
		if (is_being_finished(each) && each->after.began < command->listed &&
		    is_undisturbed())
			violate(premature, text_of("#%d is being finished", each->number));
	}
}

static void examine(struct command *command, struct str operation)
{
	struct str state = SPAN_AT(operation, "state");
	bool is_job = span_is(state, "running") && span_opens(SPAN_AT(operation, "job"), '{');
	bool is_unknown = span_is(state, "unknown") || is_job,
	     is_done = span_is(state, "completed");
	bool has_ended = is_done || span_is(state, "failed") || span_is(state, "cancelled");
	bool is_idle = traps_active_until() < now();
	enum option kind = command->kind;
	struct submission *hit = NULL;

	command->operation = operation;
	command->first = submission_after(operation, "\"step\":\"");
	if (!command->first)
		return;
	command->first->examined = command->id;
	if (command->listed)
		note_listed(command);
	for_each_submission (each) {
		if (each->has_hit && !each->arrivals && is_done && is_listed(command, each))
			hit = each;
		if (!each->arrivals || !is_listed(command, each))
			continue;
		is_idle = is_idle && !each->in_progress;
		if (each->executed && !command->effect && (is_unknown || is_done))
			command->effect = each;
	}
	if (!command->effect)
		command->effect = hit;
	if ((kind == APPROVE || kind == DENY) && span_is(state, "awaiting_approval"))
		ask(command, text_of("/approvals/%.*s", STR_ARG(command->id)), STR(""), decide);
	else if (kind == CANCEL && !has_ended)
		prepare(command, "operations", "cancel",
			forbids_retry(command) ? STR(",\"no_retry\":true") : STR(""));
	else if ((kind == RELEASE && is_unknown && command->first->action->lock) ||
		 (kind == SEND && span_is(state, "queued")) || kind == ERASE || kind == DISMISS)
		prepare(command, "operations", option_name(kind), STR(""));
	else if (kind == FREE_KEY && has_ended && command->first->action->key != BY_CLIENT_KEY)
		prepare(command, "operations", "repeat", STR(",\"free_key\":true"));
	else if (kind == RESOLVE && command->value == BY_PROBE)
		resolve_by_probe(command);
	else if (kind == RESOLVE && is_unknown && is_idle)
		resolve(command);
	else if (kind == REPLACE && is_done && command->effect &&
		 str_contains(operation, STR("\"kept\":true")))
		replace(command);
}

static void choose_newest(struct command *command, struct str body)
{
	struct span_cursor list = {.rest = SPAN_AT(body, "operations")};

	if (!span_next(&list))
		return;
	command->id = unquoted(SPAN_AT(list.value, "id"));
	later(command, 0, begin);
}

static void begin(void *argument)
{
	struct command *command = argument;

	world.pending--;
	if (command->kind == EDIT) {
		if (!(command->accepts_risk ? file_edit_accepting : file_edit)(command->value))
			later(command, PATIENCE_MS, begin);
	} else if (world.is_gateway_down) {
		later(command, PATIENCE_MS, begin);
	} else if (command->id.len) {
		ask(command, text_of("/operations/%.*s", STR_ARG(command->id)), STR(""), examine);
	} else {
		ask(command, STR("/operations?limit=1"), STR(""), choose_newest);
	}
}

void command_start_for(struct str operation, enum option kind, int value)
{
	struct command *command = scratch(sizeof(*command));

	*command = (struct command){kind, value, .id = operation,
				    .listed = kind == APPROVE ? 0 : now()};
	later(command, 0, begin);
}

/* Another caller is not told which operation blocks it, so the operator tries each in turn. */
static struct str operation_of(const struct submission *cause)
{
	const struct submission *blocking[REQUESTS_MAX];
	int total = 0;

	if (cause->operation.len ||
	    !(has_problem(cause, "write-blocked") || has_problem(cause, "approval-denied")))
		return cause->operation;
	for_each_submission (each) {
		if ((each->blocked.is_sent || each->denied.is_sent) && !each->freed.confirmed &&
		    has_same_key(each, cause, POSSIBLY))
			blocking[total++] = each;
	}
	return total ? blocking[cause->client->tries % total]->examined : cause->operation;
}

void command_start(const struct submission *cause, enum option kind, int value)
{
	struct command *command = scratch(sizeof(*command));

	if ((kind == APPROVE || kind == DENY) && !cause->action->has_approval)
		return;
	if (cause->result && !has_state(cause, "running") && kind != EDIT && kind != FREE_KEY &&
	    kind != ERASE && kind != REPLACE)
		return;
	*command = (struct command){kind, value, cause->faults->option[HESITATE],
				    cause->faults->option[ACCEPT], .id = operation_of(cause)};
	later(command, kind == EDIT ? command->delay_ms : 0, begin);
}
