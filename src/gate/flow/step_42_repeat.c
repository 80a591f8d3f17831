/*
 * Repeat: the claim has no idempotency key of its own, and the store has matched it to an earlier
 * operation. This step gathers the facts and carries out the verdict of repeat.c.
 *
 * To join or replay that operation, the request claims again with its key.
 * To run the write, it claims again and names the operation that it has passed. The store then
 * reports any other match, so two requests that pass the same operation cannot both run.
 *
 * News of an HTTP client can trail that client's next request, if another worker or gateway has it.
 * So while the operation is awaited, the request pauses briefly and claims again.
 */
#include "gate/flow/request.h"

#include "base/err.h"
#include "store/logic/rules.h"

enum {
	PAUSE_FIRST_MS = 4,
	PAUSE_OPEN_MS = 250,   /* has the client just left? */
	PAUSE_ENDED_MS = 1000, /* its response is on the way, unless its gateway has stopped */
};

static enum step carry_out(struct request *request);
static bool pause_for_news(struct request *request);
static bool is_only_observed(const struct request *request);
static unsigned match_facts(const struct request *request);
static unsigned route_facts(const struct request *request);
static unsigned state_facts(const struct request *request);
static enum step run(struct request *request);
static void adopt(struct request *request);
static enum step retry(struct request *request);
static enum step hold(struct request *request);

static bool is_same_id(const struct operation_id *a, const struct operation_id *b)
{
	return memcmp(a, b, sizeof(*a)) == 0;
}

bool step_repeat_is_due(const struct request *request)
{
	const struct store_command *command = &request->command;

	return command->result == STORE_EXISTS &&
	       (command->claim.earlier.found_by ||
		(request->repeat.verdict == REPEAT_JOIN &&
		 operation_is_terminal(command->operation.state) &&
		 is_same_id(&command->operation.id, &request->result.id)));
}

enum step step_repeat_start(struct request *request)
{
	struct request_repeat *repeat = &request->repeat;
	enum store_found_by found_by = request->command.claim.earlier.found_by;

	/* A write that arrives during the wait does not come between the two requests. */
	repeat->match_facts = found_by ? match_facts(request) : repeat->match_facts | REPEAT_JOINED;
	repeat->is_confirmed |= found_by == FOUND_BY_CONFIRMATION;
	repeat->earlier = request->command.operation.id;
	repeat->facts = repeat->match_facts | state_facts(request);
	if (repeat_is_route(request->input.repeat_kind)) {
		if (pause_for_news(request))
			return FLOW_WAITS;
		repeat->facts = route_facts(request);
	}
	if (request->face->repeat_facts)
		repeat->facts |= request->face->repeat_facts(request);
	repeat->verdict = repeat_decide(
		repeat->is_confirmed ? REPEAT_GUARDED : request->input.repeat_kind, repeat->facts);
	if (is_only_observed(request)) {
		if (!repeat->observed && !request->rules.has_unique) {
			repeat->observed = repeat->verdict;
			repeat->observed_facts = repeat->facts;
			repeat->observed_id = repeat->earlier;
		}
		repeat->verdict = REPEAT_RUN;
	}
	return carry_out(request);
}

enum step step_repeat_finish(struct request *request)
{
	return STEP_CLAIM;
}

static enum step carry_out(struct request *request)
{
	struct request_repeat *repeat = &request->repeat;

	/* Claiming by key refuses a caller with other headers, without disclosing the operation. */
	if (repeat->verdict != REPEAT_RUN &&
	    header_digests_differ(request->command.operation.header_digests, &request->headers,
				  HEADERS_FOR_LIST, NULL)) {
		repeat->verdict = REPEAT_BLOCK;
		return retry(request);
	}
	switch (repeat->verdict) {
	case REPEAT_RUN:
		return run(request);
	case REPEAT_JOIN:
	case REPEAT_REPLAY:
		return retry(request);
	case REPEAT_HOLD:
		return hold(request);
	case REPEAT_BLOCK:
		adopt(request);
		request->result.outcome = OUTCOME_UNKNOWN;
		return request_problem(request, PROBLEM_OUTCOME_UNKNOWN, NULL);
	case REPEAT_BUSY:
		adopt(request);
		request->result.outcome = OUTCOME_RUNNING;
		return request_problem(request, PROBLEM_OPERATION_RUNNING, NULL);
	case REPEAT_UNDECIDED:
		break;
	}
	unreachable("the table always decides");
}

static void pause_over(struct loop_timer *timer)
{
	flow_wake(list_entry(timer, struct request, pause));
}

/* Notes what the request saw first, because the operation may end during the pause. */
static bool pause_for_news(struct request *request)
{
	struct request_repeat *repeat = &request->repeat;
	bool is_open = repeat->facts & REPEAT_OPEN;
	int64_t pause_ms = repeat->paused_ms + PAUSE_FIRST_MS;

	if (!request->command.claim.earlier.is_awaited ||
	    repeat->facts & (REPEAT_NO_EFFECT | REPEAT_UNKNOWN))
		return false;
	if (is_open && !request->command.operation.job.accepted_ms)
		repeat->parallel = repeat->earlier;
	if (repeat->paused_ms >= (is_open ? PAUSE_OPEN_MS : PAUSE_ENDED_MS))
		return false;
	repeat->paused_ms += pause_ms;
	loop_timer_init(&request->pause, pause_over);
	loop_timer_start(request->loop, &request->pause, pause_ms);
	return true;
}

/*
 * The gateway itself may still send an operation that is queued or that it can reconcile. A second
 * one would be a duplicate of the gateway's making, so observing does not apply to them.
 */
static bool is_only_observed(const struct request *request)
{
	unsigned facts = request->repeat.facts;

	return request->input.observes_repeats && request->repeat.verdict != REPEAT_RUN &&
	       !(facts & (REPEAT_NO_EFFECT | REPEAT_JOINED | REPEAT_PROMISED)) &&
	       !(facts & REPEAT_OPEN && request->command.operation.was_uncertain &&
		 policy_first_look_ms(&request->policy) > 0);
}

static unsigned route_facts(const struct request *request)
{
	const struct store_operation *operation = &request->command.operation;
	const struct store_earlier *earlier = &request->command.claim.earlier;
	unsigned facts = request->repeat.facts;

	if (facts & REPEAT_JOINED)
		facts &= ~(unsigned)REPEAT_STALE;
	if (earlier->is_awaited)
		facts |= facts & REPEAT_OPEN ? REPEAT_AWAITED : REPEAT_UNREAD;
	if (earlier->is_unsure)
		facts |= REPEAT_UNREAD;
	if (is_same_id(&request->repeat.parallel, &operation->id))
		facts |= REPEAT_PARALLEL;
	if (operation->is_dispatched &&
	    !(facts & (REPEAT_DELIVERED | REPEAT_AWAITED | REPEAT_NO_EFFECT)))
		facts |= REPEAT_PROMISED;
	return facts;
}

static unsigned match_facts(const struct request *request)
{
	const struct store_earlier *earlier = &request->command.claim.earlier;
	const struct store_repeat *own = &request->input.repeat;
	unsigned facts = 0;

	if (repeat_is_route(request->input.repeat_kind))
		return (earlier->found_by == FOUND_ANYWHERE ? REPEAT_SIMILAR : 0u) |
		       (earlier->is_followed ? REPEAT_FOLLOWED : 0u);
	if (!hash_equal(&request->command.operation.fingerprint, &request->fingerprint))
		facts |= REPEAT_SIMILAR;
	/* A business key identifies the write in every scope, whatever has happened since. */
	if (request->rules.has_unique)
		return facts;
	if (earlier->is_followed)
		facts |= REPEAT_FOLLOWED;
	if (earlier->found_by != FOUND_BY_CONFIRMATION && earlier->scope != own->scope)
		facts |= earlier->scope ? REPEAT_ELSEWHERE : REPEAT_UNSCOPED;
	if (own->connection && earlier->connection == own->connection)
		facts |= REPEAT_SAME_CONNECTION;
	return facts;
}

/* A client that was told to come back first learns why its write was cancelled. */
static bool route_had_no_effect(const struct request *request)
{
	const struct store_operation *operation = &request->command.operation;
	const struct store_earlier *earlier = &request->command.claim.earlier;

	if (operation->state == STATE_FAILED)
		return operation->decided_by.len ||
		       !outcome_is_inconclusive(operation->answer.status);
	if (operation->state == STATE_CANCELLED)
		return !operation->is_dispatched || earlier->is_delivered ||
		       earlier->age_ms >= request->input.repeat.window_ms;
	return operation->state == STATE_QUEUED && !operation->is_dispatched;
}

static bool had_no_effect(const struct request *request)
{
	const struct store_operation *operation = &request->command.operation;
	int rejection = request->input.rejection_status;

	if (repeat_is_route(request->input.repeat_kind))
		return route_had_no_effect(request);
	if (operation->state == STATE_FAILED)
		return rejection && operation->answer.status == rejection;
	if (operation->state == STATE_CANCELLED)
		return !operation->action.len && !operation->is_asked;
	return record_is_dormant(operation);
}

static unsigned state_facts(const struct request *request)
{
	const struct store_command *command = &request->command;
	enum operation_state state = command->operation.state;
	unsigned facts = 0;

	if (operation_is_open(state))
		facts |= REPEAT_OPEN;
	if (state == STATE_UNKNOWN)
		facts |= REPEAT_UNKNOWN;
	if (had_no_effect(request) && !request->repeat.is_confirmed)
		facts |= REPEAT_NO_EFFECT;
	if (command->claim.earlier.is_delivered)
		facts |= REPEAT_DELIVERED;
	if (command->claim.earlier.age_ms >= request->input.repeat.window_ms)
		facts |= REPEAT_STALE;
	return facts;
}

static enum step run(struct request *request)
{
	const struct store_command *command = &request->command;

	request->input.repeat.passed[command->claim.earlier.found_by == FOUND_ANYWHERE] =
		command->operation.id;
	return STEP_CLAIM;
}

/* From here on, the request has the operation's idempotency key. */
static void adopt(struct request *request)
{
	const struct store_operation *operation = &request->command.operation;

	request->result.id = operation->id;
	request->result.state = operation->state;
	request->result.expires_ms = operation->expires_ms;
	request->result.has_operation = true;
	request->input.repeat.match = MATCH_KEY;
	request->token = operation->token;
}

/* Only a replay binds the call id to the operation: resending a held call must not replay it. */
static enum step retry(struct request *request)
{
	adopt(request);
	if (request->input.keyless) /* it may differ in a CSRF token or a persisted query's text */
		request->fingerprint = request->command.operation.fingerprint;
	/* HTTP has no other way to ask for the result, so it waits in native mode too. */
	if (request->input.keyless && !request->input.is_transparent && !request->wait_until_ms &&
	    request->result.state == STATE_RUNNING)
		request->wait_until_ms =
			request->loop->now_ms + request->generation->settings->tokens.max_wait_ms;
	request->input.repeat.binds_call_id = request->repeat.verdict == REPEAT_REPLAY;
	return STEP_CLAIM;
}

static enum step hold(struct request *request)
{
	const struct store_operation *operation = &request->command.operation;
	struct store_repeat *repeat = &request->input.repeat;

	if (repeat->match == MATCH_TWIN && is_same_id(&repeat->named, &operation->id)) {
		request->repeat = (struct request_repeat){0};
		repeat->match = MATCH_AGAIN;
		return STEP_CLAIM;
	}
	request->result.outcome = OUTCOME_REFUSED;
	if (request->input.keyless && request->repeat.facts & REPEAT_SIMILAR)
		return request_problem(request, PROBLEM_POSSIBLE_REPEAT,
				       NULL); /* maybe another's */
	adopt(request);
	if (!(request->repeat.facts & REPEAT_ELSEWHERE) && operation->answer.is_kept) {
		request->result.status = operation->answer.status;
		request->result.headers = operation->answer.headers;
		request->result.body = operation->answer.body;
	}
	return request_problem(request, PROBLEM_POSSIBLE_REPEAT, NULL);
}

/* Each confirmation has its own key, so it runs the write once, however often it is sent. */
enum step step_repeat_set_key(struct request *request)
{
	enum { VARIANT_BYTES = 8 };
	const struct store_repeat *repeat = &request->input.repeat;
	char id[OPERATION_ID_TEXT + 1], variant[2 * VARIANT_BYTES + 1] = "";

	operation_id_write(&repeat->named, id);
	hex_write(request->fingerprint.bytes, VARIANT_BYTES, variant);
	request->repeat.has_key = true;
	request->token = arena_printf(request->mem, STORE_AGAIN_PREFIX "%s-%s-%llx", id, variant,
				      (unsigned long long)repeat->scope);
	return request->token.at ? STEP_CLAIM : request_problem(request, PROBLEM_OVERLOADED, NULL);
}
