/*
 * Traces the writes that the gateway answers itself, and tells the drill when it has nothing left
 * to do. A probe can lead to another attempt after the command has ended, which must be counted.
 */
#include "drill/command/tap.h"

#include "core/text.h"
#include "drill/command/recovered.h"
#include "gate/flow/request.h"

#include <errno.h>
#include <poll.h>

enum { AFTER_SETTLE_MS = 2000, RESEND_WAIT_MS = 10000 };
enum { HEADERS_MAX = 1024 * 1024, REQUEST_SHOWN = 1000 };

/* Without a `policy`, it is no longer watched. */
static void watch(struct drill_tap *tap, const struct operation_id *id, const struct policy *policy)
{
	const struct action *action = policy ? policy->action : NULL;
	size_t i = 0;

	pthread_mutex_lock(&tap->lock);
	while (i < tap->watched_count && !operation_id_equal(&tap->watched[i].id, id))
		i++;
	if (!policy && i < tap->watched_count) {
		tap->watched[i] = tap->watched[--tap->watched_count];
	} else if (policy && i < TAP_WATCHED_MAX) {
		tap->watched[i] = (struct watched_operation){
			*id, env_monotonic_ms(&env_machine),
			action && action->probe.get.len ? action->probe.settle_ms : 0,
			describe_is_resent_if_absent(policy)};
		tap->watched_count += i == tap->watched_count;
	}
	pthread_mutex_unlock(&tap->lock);
}

static bool is_pending(struct drill_tap *tap, const struct watched_operation *watched)
{
	struct store_command find = {
		.kind = STORE_FIND, .find.by_id = true, .operation.id = watched->id};
	const struct store_operation *operation = &find.operation;
	const struct trace *trace = tap->trace;
	int64_t settle_ms = tap->hooks.never_left(&tap->hooks, &watched->id) ? TAP_SETTLE_MS
									     : watched->settle_ms;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = TRACE_PARSE_MEMORY};

	if (env_monotonic_ms(&env_machine) >
	    watched->since_ms + settle_ms +
		    (watched->may_be_resent ? RESEND_WAIT_MS : AFTER_SETTLE_MS))
		return false;
	find.mem = &mem;
	gate_ask_now(tap->gate->store, &find);
	/* A local server has ended with its client, so the first probe needs the next start. */
	if (operation->state == STATE_UNKNOWN && !operation->tries && trace->has_fired &&
	    trace->fault == FAULT_ERROR_AFTER && trace->events[trace->fault_event].request.is_local)
		return false;
	return find.result == 0 && (operation->state == STATE_RUNNING ||
				    (operation->due_ms && operation->due_ms != INT64_MAX &&
				     operation->state != STATE_AWAITING_APPROVAL));
}

static void *report_quiet(void *owner)
{
	struct drill_tap *tap = owner;

	while (poll(NULL, 0, TAP_POLL_MS) <= 0) {
		bool is_quiet = tap->trace->awaits_quiet && !tap->open_calls;

		pthread_mutex_lock(&tap->lock);
		for (size_t i = 0; is_quiet && i < tap->watched_count; i++)
			is_quiet = !is_pending(tap, &tap->watched[i]);
		pthread_mutex_unlock(&tap->lock);
		if (is_quiet && !tap->open_calls)
			tap->trace->awaits_quiet = false;
	}
	return NULL;
}

static struct traced_request describe_withheld(const struct request *request, struct arena *mem)
{
	const struct request_input *input = &request->input;
	struct call call = {.method = input->method, .target = input->target, .body = input->body};
	struct tapped_call tapped = {
		.call = &call, .policy = request->policy, .access = ACCESS_WRITE};
	struct str path = str_from_index(input->target, 1), tool = str_after(path, STR("/"));
	struct buf lines;

	if (str_equal(input->method, STR(TOOL_CALL_METHOD))) {
		(void)text_unescape_all(tool, mem, &tool);
		return (struct traced_request){
			.kind = TRACED_TOOL,
			.server = str_cut(path, str_find(path, '/')),
			.route = arena_printf(mem, PATTERN_TOOL "%.*s", STR_ARG(tool)),
			.action = policy_action_name(&request->policy)};
	}
	buf_init(&lines, HEADERS_MAX);
	for (size_t i = 0; i < input->field_count; i++)
		http_copy_field(&lines, &input->fields[i]);
	tapped.headers = text_take(&lines, mem);
	return describe_request(&tapped, mem);
}

static void note_withheld(struct trace *trace, const struct request *request, enum problem problem)
{
	bool waits = request->step != STEP_ANSWER && problem == PROBLEM_OUTCOME_UNKNOWN;
	struct traced_request described;
	struct trace_event *event;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = TRACE_PARSE_MEMORY};

	described = describe_withheld(request, &mem);
	event = trace_note(trace, DRILL_WIRE_TO_CLIENT,
			   waits ? "the gateway holds %.*s as %s"
				 : "the gateway answers %.*s with %s",
			   STR_ARG(described.route),
			   problem ? problem_kind(problem)->slug : "an earlier result");
	if (event) {
		describe_keep(trace, &described);
		event->request = described;
		event->problem = problem;
		event->waiter = waits ? request : NULL;
		event->request.operation = request->result.id;
		if (problem == PROBLEM_REQUEST_DIFFERS)
			event->differing = trace_copy(trace, request->decided.differing);
		event->detail = trace_copy(trace, str_from(request->result.problem.detail));
		event->remedy_len = request->result.problem.remedy_len;
		event->kind = TRACE_WITHHELD;
	}
}

/*
 * A client may leave unnoticed, and the case may end before its wait does. So a retry of an unknown
 * write counts as held from the start of its wait, until its answer says what it got.
 */
static void track_wait(struct trace *trace, const struct request *request, bool is_own)
{
	bool begins = (request->step == STEP_WAIT || request->step == STEP_FIND_OUT ||
		       request->step == STEP_SCAN) &&
		      !is_own && request->result.state == STATE_UNKNOWN;
	bool ends = (request->step == STEP_ANSWER || request->step == STEP_FINISH) &&
		    (request->has_waited || request_has_reconciled(request));
	struct trace_event *held = NULL;

	for (size_t i = 0; (begins || ends) && i < trace_count(trace); i++)
		held = trace->events[i].waiter == request ? &trace->events[i] : held;
	if (begins && !held) {
		note_withheld(trace, request, PROBLEM_OUTCOME_UNKNOWN);
	} else if (ends && held) {
		held->kind = TRACE_NOTE;
		held->problem = PROBLEM_NONE;
		held->waiter = NULL;
	}
}

static void supply_key(struct request *request)
{
	struct request_input *input = &request->input;
	unsigned long long random;

	if (input->token.len ||
	    (input->token_problem && input->token_problem != PROBLEM_KEY_MISSING))
		return;
	env_random(&env_machine, &random, sizeof(random));
	input->token = arena_printf(request->mem, "drill-%016llx", random);
	input->token_problem = PROBLEM_NONE;
	input->has_fallback_token = true;
}

static bool met_fault(const struct trace *trace, const struct operation_id *id)
{
	return trace->has_fired &&
	       operation_id_equal(&trace->events[trace->fault_event].request.operation, id);
}

/* Adds what only the flow knows to a write that has just been sent. */
static void note_own_write(struct trace *trace, const struct request *request)
{
	const struct action *action = request->policy.action;
	const struct operation_id *follows = &request->decided.follows;
	bool is_edited = action->marker.at.len || action->downstream_key.field.len;

	if (action->unique.has_hold && !operation_id_equal(follows, &(struct operation_id){0}) &&
	    met_fault(trace, follows))
		trace->follower = request->result.id;
	for (size_t i = trace_count(trace); is_edited && i-- > 0;) {
		struct traced_request *sent = &trace->events[i].request;

		if (trace->events[i].kind != TRACE_SENT ||
		    !operation_id_equal(&sent->operation, &request->result.id))
			continue;
		if (trace->text_len + request->input.body.len < TRACE_TEXT_SIZE / 2)
			sent->client_body = trace_copy(trace, request->input.body);
		return;
	}
}

static void before_step(struct gate_tap *hooks, struct request *request)
{
	struct drill_tap *tap = list_entry(hooks, struct drill_tap, hooks);
	const struct request_result *result = &request->result;
	bool is_own = request_owns_write(request) || request->forward.transport;

	if (tap->supplies_keys && request->step == STEP_IDENTIFY)
		supply_key(request);
	if (result->has_operation && result->state >= STATE_COMPLETED)
		watch(tap, &result->id, NULL);
	else if (result->has_operation && is_own && request->step != STEP_FINISH)
		watch(tap, &result->id, &request->policy);
	if (request->step == STEP_SETTLE && request_has_business_key(request))
		note_own_write(tap->trace, request);
	if (result->outcome == OUTCOME_AWAITING_APPROVAL && request->step != STEP_FINISH)
		note_withheld(tap->trace, request, PROBLEM_APPROVAL_PENDING);
	else if (request->step == STEP_ANSWER && !request->forward.transport &&
		 request->role != AS_SUBMITTER)
		note_withheld(tap->trace, request,
			      result->state == STATE_UNKNOWN ? PROBLEM_OUTCOME_UNKNOWN
							     : result->problem.problem);
	track_wait(tap->trace, request, is_own);
}

static bool never_left(struct gate_tap *hooks, const struct operation_id *id)
{
	const struct trace *trace = list_entry(hooks, struct drill_tap, hooks)->trace;

	if (trace->fault != FAULT_ERROR_BEFORE || !met_fault(trace, id))
		return false;
	for (size_t i = 0; i < trace_count(trace); i++) {
		const struct trace_event *event = &trace->events[i];

		if (event->kind == TRACE_SENT && i != trace->fault_event &&
		    operation_id_equal(&event->request.operation, id))
			return false;
	}
	return true;
}

/* A command's further arguments and its input may hold secrets. */
static struct trace_event *note_probe(struct trace *trace, const struct ask *ask, struct str why)
{
	const struct rule_inquiry *probe = ask->inquiry;
	struct str target = str_cut(ask->target, REQUEST_SHOWN),
		   body = str_cut(ask->arguments, REQUEST_SHOWN);
	const char *method = probe->post.len ? "POST " : "GET ";
	char status[sizeof(" (status -2147483648)")] = "";

	if (probe->command) {
		method = "command ";
		body = str_from(probe->command->words[1]);
	} else if (probe->call.len) {
		method = PATTERN_TOOL;
		target = probe->call;
	} else if (ask->status) {
		snprintf(status, sizeof(status), " (status %d)", ask->status);
	}
	return trace_note(trace, DRILL_WIRE_TO_SERVER, "probe %s%.*s%s%.*s%s: %.*s", method,
			  STR_ARG(target), body.len ? " " : "", STR_ARG(body), status,
			  STR_ARG(why));
}

static void keep_found_body(struct trace *trace, const struct ask *ask, struct trace_event *event)
{
	struct str text;

	if (!ask->inquiry->found_body ||
	    json_canonical_str(ask->inquiry->found_body, ask->mem, &text) != 0)
		return;
	event->found_body = trace_copy(trace, text);
	event->search_response = trace_copy(trace, buf_str(&ask->body));
}

static void after_probe(struct gate_tap *hooks, const struct ask *ask,
			const struct store_command *conclusion)
{
	struct drill_tap *tap = list_entry(hooks, struct drill_tap, hooks);
	const struct trace_event *last = recovered_last_probe(tap->trace);
	const struct operation_id *id = &conclusion->operation.id;
	bool is_move = conclusion->kind == STORE_MOVE;
	struct trace *trace = tap->trace;
	struct trace_event *event =
		ask->inquiry ? note_probe(trace, ask, conclusion->attempt.note) : NULL;

	if (!event || !met_fault(trace, id))
		return;
	/* A local server ends with its client. Only a search that may lag is worth the wait. */
	if (ask->had_no_turn && ask->inquiry->call.len && !never_left(hooks, id) &&
	    !(last && last->finding == PROBE_TOO_EARLY))
		watch(tap, id, NULL);
	if (ask->had_no_turn && last)
		return;
	if (is_move && conclusion->move.answer.status) {
		event->finding = PROBE_FOUND;
		event->request.status = conclusion->move.answer.status;
		event->request.response = trace_copy(trace, conclusion->move.answer.body);
		keep_found_body(trace, ask, event);
	} else if (is_move &&
		   (conclusion->move.event == EVENT_FOUND_NOT_DONE || conclusion->finish.resends)) {
		event->finding = PROBE_ABSENT;
		if (tap_skipped_ms(hooks, ask->policy->action, id))
			trace->real_settle_ms = ask->inquiry->settle_ms;
	} else if (ask->verdict == INQUIRY_ABSENT) {
		event->finding = PROBE_TOO_EARLY;
	}
	trace->probe_event = (size_t)(event - trace->events);
}

static void on_found_result(struct gate_tap *hooks, const struct operation_id *id,
			    struct str result)
{
	struct trace *trace = list_entry(hooks, struct drill_tap, hooks)->trace;

	if (met_fault(trace, id))
		trace->tool_result = trace_copy(trace, result);
}

bool drill_tap_install(struct drill_tap *tap, struct gate *gate, struct trace *trace)
{
	pthread_t thread;

	*tap = (struct drill_tap){
		.hooks = {drill_tap_call, before_step}, .gate = gate, .trace = trace};
	tap->hooks.before_tool = drill_tap_before_tool;
	tap->hooks.after_tool = drill_tap_after_tool;
	tap->hooks.never_left = never_left;
	tap->hooks.after_probe = after_probe;
	tap->hooks.on_found_result = on_found_result;
	tap->hooks.edits_bodies = trace->marker_of != NULL;
	pthread_mutex_init(&tap->lock, NULL);
	gate->tap = &tap->hooks;
	errno = pthread_create(&thread, NULL, report_quiet, tap);
	return !errno;
}
