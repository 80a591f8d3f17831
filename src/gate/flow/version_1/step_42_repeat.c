/*
 * Repeat: the claim has no idempotency key of its own, and the store has matched it to an earlier
 * operation. This step carries out the verdict of repeat_decide().
 *
 * To join or replay that operation, the request claims again as that operation. A request that has
 * joined comes back here whenever the operation's state changes.
 * To run the write, it claims again as itself and names the operation that it has passed. The store
 * then reports any other match, so two requests that pass the same operation cannot both run.
 *
 * An HTTP client's receipt can trail its next request, if another worker or gateway has it.
 * So while the operation is awaited, the request pauses briefly and claims again. If its own worker
 * has a receipt that contradicts the claim, it does so until that receipt is stored.
 */
#include "gate/flow/request.h"

#include "base/err.h"
#include "gate/caller/header_check.h"
#include "gate/flow/version_1/delivery.h"
#include "gate/flow/version_1/task.h"
#include "store/logic/rules.h"

#include <sys/param.h>

enum {
	PAUSE_FIRST_MS = 4,
	PAUSE_OPEN_MS = 250,	  /* has the client just left? */
	PAUSE_ENDED_MS = 1000,	  /* its response is on the way, unless its gateway has stopped */
	PAUSE_IDEMPOTENT_MS = 60, /* running it does no harm */
	/* The earlier attempt may hang. Few HTTP clients give up on their retry this soon. */
	WAIT_IDEMPOTENT_MS = 8000,
};

static enum step carry_out(struct request *request);
static bool pause_for_receipt(struct request *request);
static enum step run(struct request *request);
static enum step claim_as_itself(struct request *request);
static void adopt(struct request *request);
static enum step retry(struct request *request);
static enum step hold(struct request *request);
static enum step hold_other_caller(struct request *request);

/* A tool call is told `running` instead, and can come back for the result. */
bool step_repeat_is_overdue(const struct request *request)
{
	return request->input.cannot_poll && request->input.repeat_kind == REPEAT_IDEMPOTENT &&
	       request->repeat.own.token.len && !request->is_gone && !step_wait_is_wished(request);
}

/* Everything that can change the verdict on an operation that the request has joined. */
static unsigned progress_of(const struct request *request)
{
	return (unsigned)request->command.operation.state << 2 |
	       (unsigned)request->has_looked << 1 | (unsigned)step_repeat_is_overdue(request);
}

bool step_repeat_is_due(const struct request *request)
{
	const struct store_command *command = &request->command;

	return command->result == STORE_EXISTS &&
	       (command->claim.earlier.found_by ||
		(request->repeat.decision.verdict == REPEAT_JOIN &&
		 request->repeat.progress != progress_of(request) &&
		 operation_id_equal(&command->operation.id, &request->result.id)));
}

bool step_repeat_is_due_for_task(const struct request *request)
{
	return step_repeat_is_due(request) &&
	       (request->command.claim.earlier.found_by == FOUND_IN_TASK ||
		request->input.repeat.task_use == TASK_JOINS);
}

enum step step_repeat_start(struct request *request)
{
	struct request_repeat *repeat = &request->repeat;
	enum store_found_by found_by = request->command.claim.earlier.found_by;

	/* Another request has sent the unsent write that it joined, so its task now lists that. */
	if (!found_by && request->input.repeat.task &&
	    repeat->decision.reason == REASON_NO_EFFECT) {
		repeat->parallel = repeat->earlier;
		repeat->decision = (struct repeat_decision){0};
		return claim_as_itself(request);
	}
	if (found_by)
		repeat->task = request->command.claim.earlier.task;
	repeat->task.has_other_credential |=
		request->command.claim.earlier.task.has_other_credential;
	/* The claim that resumes this credential's unsent write will not search the task again. */
	if (request->command.claim.earlier.again == AGAIN_OTHER_CREDENTIAL)
		repeat->again = AGAIN_OTHER_CREDENTIAL;
	/* Its run has moved on to the next creation, so the pauses start again. */
	if (repeat->match.task.matches &&
	    !operation_id_equal(&repeat->earlier, &request->command.operation.id))
		repeat->paused_ms = 0;
	repeat->is_confirmed |= found_by == FOUND_BY_CONFIRMATION;
	repeat->earlier = request->command.operation.id;
	step_repeat_read_facts(request);
	if (pause_for_receipt(request))
		return FLOW_WAITS;
	repeat->progress = progress_of(request);
	repeat->decision = repeat_decide(&repeat->facts);
	return carry_out(request);
}

/* The next claim may not find the same match, whose facts must not apply to another operation. */
enum step step_repeat_finish(struct request *request)
{
	struct request_repeat *repeat = &request->repeat;

	repeat->facts.task.matches = false;
	if (!repeat->own.token.len) {
		repeat->match.is_foreign = false;
	} else if (!operation_id_equal(&repeat->earlier, &request->result.id)) {
		repeat->decision = (struct repeat_decision){0};
		return claim_as_itself(request);
	}
	return STEP_CLAIM;
}

/* Otherwise a queue that keeps retrying would get a guarded write through in the end. */
static bool restarts_window(const struct request *request)
{
	const struct store_operation *operation = &request->command.operation;
	const struct repeat_facts *it = &request->repeat.facts;
	enum repeat_verdict verdict = request->repeat.decision.verdict;

	if (request->input.repeat_kind != REPEAT_GUARDED ||
	    (operation->state != STATE_COMPLETED && operation->state != STATE_FAILED) ||
	    (it->task.matches && it->task.obstacle != TASK_REPLAYED))
		return false;
	return verdict == REPEAT_HOLD || (verdict == REPEAT_REPLAY && !operation->answer.is_kept);
}

static enum step carry_out(struct request *request)
{
	const struct repeat_decision decision = request->repeat.decision;
	const struct store_receipt held = {.kind = STORE_RECEIPT_HELD,
					   .held = request->repeat.earlier,
					   .window_ms = request->input.repeat.window_ms};

	if (restarts_window(request))
		delivery_store(request->worker, &held, &(struct operation_id){0});
	if (request->command.caller.met_other_task && decision.verdict != REPEAT_RUN)
		return request_refuse_other_task(request);
	switch (decision.verdict) {
	case REPEAT_RUN:
		return run(request);
	case REPEAT_JOIN:
	case REPEAT_REPLAY:
	case REPEAT_CONFLICT: /* claiming by key refuses a caller with other headers */
		return retry(request);
	case REPEAT_HOLD:
		return decision.reason == REASON_OTHER_CALLER ? hold_other_caller(request)
							      : hold(request);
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
	unreachable("the rule always decides");
}

static int64_t longest_pause_ms(const struct request *request, bool is_open)
{
	if (request->input.repeat_kind == REPEAT_IDEMPOTENT)
		return PAUSE_IDEMPOTENT_MS;
	if (request->repeat.facts.task.obstacle == TASK_DIFFERS)
		return TASK_PAUSE_DIFFERS_MS;
	return is_open ? PAUSE_OPEN_MS : PAUSE_ENDED_MS;
}

/* A missed response may be arriving, or another worker may have seen that after this claim. */
static bool may_be_acknowledged_late(const struct request *request)
{
	const struct gate *gate = request->worker->gate;

	return (gate->overdue_acks && request->repeat.paused_ms < PAUSE_OPEN_MS) ||
	       (gate->late_ack_ms &&
		env_monotonic_ms(gate->env) - gate->late_ack_ms < PAUSE_ENDED_MS);
}

static bool expects_news(const struct request *request)
{
	const struct store_earlier *earlier = &request->command.claim.earlier;

	if (earlier->found_by == FOUND_IN_TASK)
		return earlier->is_awaited || earlier->task.obstacle == TASK_DIFFERS;
	if (request->repeat.facts.is_separate) /* a cancellation may trail the retry */
		return !earlier->is_delivered;
	if (request->repeat.facts.request.is_once && !request->repeat.facts.is_similar)
		return false;
	if (!earlier->is_delivered && !request->repeat.facts.is_open &&
	    may_be_acknowledged_late(request))
		return true;
	return earlier->is_awaited && !request->repeat.facts.had_no_effect &&
	       !request->repeat.facts.is_unknown;
}

/* Notes what the request saw first, because the operation may end during the pause. */
static bool pause_for_receipt(struct request *request)
{
	struct request_repeat *repeat = &request->repeat;
	bool is_open = repeat->facts.is_open;
	int64_t pause_ms = MIN(repeat->paused_ms + PAUSE_FIRST_MS, PAUSE_ENDED_MS);
	bool is_outdated = delivery_is_pending(request->worker, &repeat->earlier,
					       !request->command.claim.earlier.is_delivered);

	if (repeat->facts.is_awaited) /* its client may have left */
		is_outdated |= delivery_is_pending(request->worker, &repeat->earlier, false);
	if (!is_outdated && !expects_news(request))
		return false;
	if (is_open)
		repeat->parallel = repeat->earlier;
	if (!is_outdated && repeat->paused_ms >= longest_pause_ms(request, is_open))
		return false;
	repeat->paused_ms += pause_ms;
	flow_wake_after(request, pause_ms);
	return true;
}

/* Undoes retry(). */
static void leave_operation(struct request *request)
{
	struct request_identity *own = &request->repeat.own;

	request->token = own->token;
	request->account = own->account;
	request->fingerprint = own->fingerprint;
	request->input.caller.tenant = own->tenant;
	request->headers.digests = own->header_digests;
	request->input.repeat.match = own->match;
	request->input.repeat.task_use = TASK_MATCHES;
	request->wait_until_ms = own->wait_until_ms;
	request->result = (struct request_result){0};
	request->has_looked = request->has_waited = request->has_reported = false;
	*own = (struct request_identity){0};
}

static void note_again(struct request_repeat *repeat)
{
	enum repeat_again again = AGAIN_IDENTICAL;

	if (repeat->facts.is_similar)
		again = AGAIN_VARIANT;
	else if (repeat->facts.is_stale && !repeat->facts.is_delivered)
		again = AGAIN_LATE;
	if (repeat->facts.had_no_effect || again <= repeat->again ||
	    (repeat->facts.has_other_key && repeat->facts.is_separate))
		return;
	repeat->again = again;
	repeat->again_of = repeat->earlier;
}

static bool differs_only_in_account(const struct request *request)
{
	const struct store_operation *operation = &request->command.operation;
	const struct store_digests *digests = request->input.repeat.digests;

	return digests && digests->is_one_user && !request->repeat.facts.task.matches &&
	       !str_equal(operation->account, request->account) &&
	       header_digests_match_but_credentials(operation->header_digests, &request->headers);
}

static enum step run(struct request *request)
{
	const struct store_command *command = &request->command;
	struct request_repeat *repeat = &request->repeat;

	if (repeat->decision.reason == REASON_CONFIRMED) { /* it needs the confirmation's key */
		*repeat = (struct request_repeat){0};
		request->input.repeat.match = MATCH_AGAIN;
		return STEP_CLAIM;
	}
	if (repeat->decision.withheld)
		request->input.repeat.task_use = TASK_ONLY_ADDS;
	if (repeat->decision.withheld && !repeat->observed.withheld) {
		repeat->observed = repeat->decision;
		repeat->observed_id = repeat->earlier;
	}
	/* A write that is no creation may still have executed, so the ordinary rule must see it. */
	if (repeat->decision.reason != REASON_TASK_NO_CREATION) {
		note_again(repeat);
		if (differs_only_in_account(request))
			repeat->other_account = repeat->earlier;
		request->input.repeat.passed[command->claim.earlier.candidate] =
			(struct store_pass){repeat->earlier,
					    record_awaits_retry(&command->operation),
					    command->claim.earlier.has_waiter};
	}
	return claim_as_itself(request);
}

static enum step claim_as_itself(struct request *request)
{
	request->repeat.match = (struct repeat_facts){0};
	if (request->repeat.own.token.len)
		leave_operation(request);
	return request->has_waiter ? step_wait_leave(request) : STEP_CLAIM;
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
	request->input.repeat.task_use =
		request_is_decided_by_task(request) ? TASK_JOINS : TASK_ONLY_ADDS;
	request->token = operation->token;
	if (request_is_decided_by_task(request)) { /* whatever its credential */
		request->account = operation->account;
		request->headers.digests = operation->header_digests;
	}
}

void step_repeat_guard_resume(struct request *request)
{
	struct store_repeat *repeat = &request->command.claim.repeat;
	const struct store_task *task = request->input.repeat.task;
	bool has_random_key = request->input.tasks[TASK_OF_RUN].is_exact &&
			      !request->input.observes_repeats && task && task->is_key_random;
	bool waits_by_key = has_random_key && !request->repeat.own.token.len &&
			    !request->is_reuse && !request->is_maker;

	repeat->resumes = repeat->match == MATCH_KEY && request->result.state == STATE_QUEUED &&
			  request->repeat.decision.reason == REASON_NO_EFFECT;
	/* Only the task knows whether a parallel run has made the write under its own key since. */
	if ((repeat->resumes && has_random_key) ||
	    (waits_by_key && request->result.state == STATE_QUEUED))
		repeat->task_use = TASK_MATCHES;
	if ((request->repeat.own.token.len && request->result.state == STATE_RUNNING) ||
	    (waits_by_key &&
	     (request->result.state == STATE_RUNNING || request->result.state == STATE_UNKNOWN)))
		request->command.claim.may_pick_up = false; /* the rule must first see it unsent */
}

/* HTTP has no other way to ask for the result, so it waits in native mode too. */
void step_repeat_allow_wait(struct request *request)
{
	if (request->input.cannot_poll && !request->input.is_transparent &&
	    !request->wait_until_ms && !request->has_waited &&
	    request->command.operation.state == STATE_RUNNING &&
	    !request->command.operation.job.accepted_ms)
		request->wait_until_ms =
			request->loop->now_ms + request->generation->settings->tokens.max_wait_ms;
}

/* Its digests match, but other settings, a CSRF token or a signature change the rest. */
static void pass_for_operation(struct request *request)
{
	const struct store_operation *operation = &request->command.operation;
	int64_t limit_ms = request->loop->now_ms + WAIT_IDEMPOTENT_MS;

	request->account = operation->account;
	request->fingerprint = operation->fingerprint;
	request->input.caller.tenant = operation->tenant;
	step_repeat_allow_wait(request);
	if (request->input.repeat_kind == REPEAT_IDEMPOTENT && !request->repeat.facts.is_pending &&
	    !request->repeat.facts.task.matches && request->wait_until_ms > limit_ms)
		request->wait_until_ms = limit_ms;
}

/*
 * Only a replay binds the call id to the operation: resending a held call must not replay it.
 * Under --once, that would add a row for each of any number of repeats.
 */
static enum step retry(struct request *request)
{
	/* Its task remembers the key. Elsewhere, or after a permit, the key must still be free. */
	bool is_lent = request_is_decided_by_task(request) &&
		       request->input.repeat.matches_new_key && request->input.repeat.task->key;

	if (!request->repeat.own.token.len)
		request->repeat.own = (struct request_identity){
			.token = request->token,
			.account = request->account,
			.fingerprint = request->fingerprint,
			.tenant = request->input.caller.tenant,
			.header_digests = request->headers.digests,
			.match = request->input.repeat.match,
			.wait_until_ms = request->wait_until_ms,
		};
	adopt(request);
	request->result.replayed_run = request->repeat.task.run;
	if (!request->input.is_tool_call || request_is_decided_by_task(request))
		pass_for_operation(request);
	else if (request->repeat.facts.is_foreign)
		request->fingerprint = request->command.operation.fingerprint;
	request->input.repeat.binds_call_id = request->repeat.decision.verdict == REPEAT_REPLAY &&
					      !request->rules.has_once && !is_lent;
	return STEP_CLAIM;
}

/* A write that has not executed yet may still fail, and then its retry is needed. */
static enum step refuse_as_repeat(struct request *request)
{
	enum operation_state state = request->command.operation.state;
	struct problem_facts *problem = &request->result.problem;

	request->result.outcome = OUTCOME_REFUSED;
	request_problem(request, PROBLEM_POSSIBLE_REPEAT, NULL);
	if (request->repeat.facts.task.matches)
		problem->title = "This may repeat an earlier write";
	problem->has_advice = state != STATE_COMPLETED;
	if (operation_is_open(state) && state != STATE_UNKNOWN) {
		problem->advice = ADVICE_WAIT;
		problem->after_s = problem_kind(PROBLEM_OPERATION_RUNNING)->after_s;
	} else {
		problem->advice = request->result.has_operation ? ADVICE_QUERY : ADVICE_HUMAN;
	}
	return STEP_ANSWER;
}

static enum step hold(struct request *request)
{
	const struct store_operation *operation = &request->command.operation;

	adopt(request);
	if (!request->repeat.facts.is_elsewhere && operation->answer.is_kept) {
		request->result.status = operation->answer.status;
		request->result.headers = operation->answer.headers;
		request->result.body = operation->answer.body;
	}
	return refuse_as_repeat(request);
}

/* The response shows nothing of the operation. */
static enum step hold_other_caller(struct request *request)
{
	struct header_difference difference;

	request->result.has_operation = false;
	if (!header_digests_differ(request->command.operation.header_digests, &request->headers,
				   HEADERS_FOR_LIST, &difference) ||
	    difference.role == HEADER_CREDENTIAL ||
	    !str_equal(request->command.operation.account, request->account))
		return refuse_as_repeat(request);
	request->result.outcome = OUTCOME_CONFLICT;
	return request_problem(
		request, PROBLEM_HEADERS_CHANGED,
		header_check_explain(&difference, HEADER_CHECK_NOT_SENT, request->mem));
}

int64_t step_repeat_until_ms(const struct request *request)
{
	const struct store_command *command = &request->command;
	int64_t since_ms = env_wall_ms(request->loop->env);

	if (request_is_decided_by_task(request))
		return 0;
	if (request->repeat.decision.reason == REASON_ONCE && !request->repeat.facts.is_open)
		return request->result.expires_ms;
	if (restarts_window(request))
		return time_add(since_ms, request->input.repeat.window_ms);
	if (command->kind != STORE_CLAIM || command->operation.state == STATE_UNKNOWN) {
		int64_t once_ms = request->policy.plain_retention_ms;

		if (request->rules.has_once && !request->input.repeat.task)
			return command->kind == STORE_CLAIM
				       ? record_once_end_ms(&command->operation, once_ms)
				       : time_add(since_ms, once_ms);
		if (request->input.repeat_kind == REPEAT_GUARDED ||
		    request->input.repeat_kind == REPEAT_AFTER_WRITE || request->rules.has_unique)
			return 0;
		if (command->kind == STORE_CLAIM)
			since_ms = command->operation.updated_ms;
	} else if (command->claim.earlier.delivered_ms) {
		since_ms = command->claim.earlier.delivered_ms;
	} else if (operation_is_open(command->operation.state)) {
		return 0;
	} else if (!request->repeat.facts.is_stale) {
		since_ms = command->operation.updated_ms;
	}
	return time_add(since_ms, request->input.repeat.window_ms);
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
	request->token = arena_printf(
		request->mem, STORE_AGAIN_PREFIX "%s-%s-%llx", id, variant,
		request->input.is_scope_renewable ? 0 : (unsigned long long)repeat->scope);
	return request->token.at ? STEP_CLAIM : request_problem(request, PROBLEM_OVERLOADED, NULL);
}

const char *step_repeat_reason(const struct request *request)
{
	return repeat_reason_name(request->repeat.decision.reason);
}
