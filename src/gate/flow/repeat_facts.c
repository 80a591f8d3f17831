/* The facts that both protocols share (see repeat_facts.h). A face adds those that only it knows.
 */
#include "gate/flow/repeat_facts.h"

#include "store/logic/rules.h"
#include "store/logic/task.h"

/* Sending an operation that other settings made would skip this request's rules. */
static bool is_foreign(const struct request *request)
{
	const struct store_operation *operation = &request->command.operation;

	return request->input.repeat.matches_new_key ||
	       !str_equal(operation->account, request->account) ||
	       !str_equal(operation->action, policy_action_name(&request->policy)) ||
	       settings_upstream(request->policy.settings, operation->upstream) !=
		       policy_upstream(&request->policy);
}

static unsigned tool_identity_facts(const struct request *request)
{
	const struct store_operation *operation = &request->command.operation;

	if (hash_equal(&operation->fingerprint, &request->fingerprint))
		return 0;
	if (!str_equal(operation->action, policy_action_name(&request->policy)) &&
	    request_matches_without_rules(request, operation))
		return REPEAT_FOREIGN;
	return REPEAT_SIMILAR;
}

unsigned repeat_match_facts(const struct request *request)
{
	const struct store_earlier *earlier = &request->command.claim.earlier;
	const struct store_repeat *own = &request->input.repeat;
	unsigned facts = earlier->is_followed ? REPEAT_FOLLOWED : 0u;

	if (earlier->found_by == FOUND_IN_TASK)
		return REPEAT_IN_TASK | (earlier->task.may_resume ? 0u : REPEAT_FOREIGN);
	/* That write may have overwritten it, which only matters for a write that sets state. */
	if (earlier->is_overlapped && request->input.repeat_kind == REPEAT_IDEMPOTENT)
		facts |= REPEAT_FOLLOWED;
	if (request->input.keyless)
		return facts | (earlier->found_by == FOUND_ANYWHERE ? REPEAT_SIMILAR : 0u) |
		       (is_foreign(request) ? REPEAT_FOREIGN : 0u);
	facts |= REPEAT_TOOL_CALL | tool_identity_facts(request);
	/* A business key identifies the write in every scope, whatever has happened since. */
	if (request->rules.has_unique && !(facts & REPEAT_FOREIGN))
		return facts & ~(unsigned)REPEAT_FOLLOWED;
	if (earlier->found_by != FOUND_BY_CONFIRMATION && earlier->scope != own->scope)
		facts |= earlier->scope ? REPEAT_ELSEWHERE : REPEAT_UNSCOPED;
	if (own->connection && earlier->connection == own->connection)
		facts |= REPEAT_SAME_CONNECTION;
	return facts;
}

/* A tool's error may come after its effect. */
static bool is_rejection(const struct request *request, int status)
{
	if (request->input.keyless)
		return !outcome_is_inconclusive(status);
	return status && status == request->input.rejection_status;
}

static bool had_no_effect(const struct request *request)
{
	const struct store_operation *operation = &request->command.operation;
	const struct store_earlier *earlier = &request->command.claim.earlier;

	/* Having waited for a queued write, a request gets its result, whatever that is. */
	if (operation->is_dispatched && request->repeat.match_facts & REPEAT_JOINED)
		return false;
	if (operation->state == STATE_FAILED)
		return operation->decided_by.len || is_rejection(request, operation->answer.status);
	/* A client that was told to come back first learns why its write was cancelled. */
	if (operation->state == STATE_CANCELLED)
		return !operation->is_dispatched || earlier->is_delivered ||
		       earlier->age_ms >= request->input.repeat.window_ms;
	if (!request->input.keyless)
		return record_is_dormant(operation);
	return record_awaits_retry(operation);
}

/* A probe that finds nothing leaves the resend to the client, unless the write was queued. */
static bool is_being_reconciled(const struct request *request)
{
	const struct store_operation *operation = &request->command.operation;
	const struct policy *policy = &request->policy;
	bool is_due = operation->due_ms && operation->due_ms != INT64_MAX;

	if (request->repeat.match_facts & (REPEAT_FOREIGN | REPEAT_SIMILAR | REPEAT_ELSEWHERE))
		return is_due;
	if (!request->has_looked && policy_first_look_ms(policy) > 0)
		return true;
	return is_due && (operation->is_dispatched || policy_has_downstream_key(policy));
}

static bool is_pending(const struct request *request)
{
	const struct store_operation *operation = &request->command.operation;

	switch (operation->state) {
	case STATE_AWAITING_APPROVAL:
		return true;
	case STATE_QUEUED:
		return operation->is_dispatched;
	case STATE_RUNNING:
		return operation->is_dispatched && !operation->job.accepted_ms;
	case STATE_UNKNOWN:
		return is_being_reconciled(request);
	default:
		return false;
	}
}

/* The 202 of a running job is the result that its HTTP client asked for. */
static bool is_accepted_job(const struct request *request)
{
	const struct store_operation *operation = &request->command.operation;

	return request->input.keyless && operation->state == STATE_RUNNING &&
	       operation->job.accepted_ms;
}

static unsigned client_facts(const struct request *request, bool is_open)
{
	const struct store_operation *operation = &request->command.operation;
	const struct store_earlier *earlier = &request->command.claim.earlier;
	unsigned facts = earlier->is_unsure ? REPEAT_UNREAD : 0u;

	if (earlier->is_delivered)
		return REPEAT_DELIVERED;
	if (earlier->is_awaited)
		facts |= is_open ? REPEAT_AWAITED : REPEAT_UNREAD;
	/* A confirmation has its own key, so it can never become a new write. */
	if (operation->is_dispatched || request->repeat.is_confirmed)
		facts |= REPEAT_PROMISED;
	if (!is_open && (operation->was_uncertain || operation->decided_by.len))
		facts |= REPEAT_RECOVERED;
	return facts;
}

static unsigned task_facts(const struct request *request)
{
	const struct store_operation *operation = &request->command.operation;
	bool is_unsent = record_awaits_retry(operation);
	unsigned facts = operation_is_open(operation->state) ? REPEAT_OPEN : 0u;

	if (operation->state == STATE_UNKNOWN)
		facts |= REPEAT_UNKNOWN;
	if (request->command.claim.earlier.is_awaited)
		facts |= REPEAT_AWAITED;
	if (!task_is_creation(operation) ||
	    (is_unsent && request->repeat.match_facts & REPEAT_FOREIGN))
		facts |= REPEAT_NO_EFFECT;
	if (request->repeat.task.obstacle ||
	    (operation->state == STATE_COMPLETED && !operation->answer.is_kept))
		return facts | REPEAT_PARTIAL;
	return facts | (is_pending(request) ? REPEAT_PENDING : 0u);
}

unsigned repeat_state_facts(const struct request *request)
{
	const struct store_command *command = &request->command;
	enum operation_state state = command->operation.state;
	bool is_open = operation_is_open(state) && !is_accepted_job(request);
	bool is_new = !is_open &&
		      (is_accepted_job(request) || request->repeat.match_facts & REPEAT_JOINED);
	unsigned facts = client_facts(request, is_open);

	if (request->repeat.match_facts & REPEAT_IN_TASK)
		return task_facts(request);
	if (is_open)
		facts |= REPEAT_OPEN;
	if (is_pending(request))
		facts |= REPEAT_PENDING;
	if (state == STATE_UNKNOWN)
		facts |= REPEAT_UNKNOWN;
	if (had_no_effect(request))
		facts |= REPEAT_NO_EFFECT;
	if (!is_new && command->claim.earlier.age_ms >= request->input.repeat.window_ms)
		facts |= REPEAT_STALE;
	return facts;
}
