/* Turns what a claim has found into the facts of the repeat rule. A face adds its own. */
#include "gate/flow/request.h"

#include "store/logic/rules.h"
#include "store/logic/version_1/task.h"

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

static void read_tool_match(const struct request *request, struct repeat_facts *it)
{
	const struct store_operation *operation = &request->command.operation;
	const struct store_earlier *earlier = &request->command.claim.earlier;
	const struct store_repeat *own = &request->input.repeat;

	if (!hash_equal(&operation->fingerprint, &request->fingerprint)) {
		it->is_foreign =
			!str_equal(operation->action, policy_action_name(&request->policy)) &&
			request_matches_without_rules(request, operation);
		it->is_similar = !it->is_foreign;
		it->has_other_key = earlier->has_other_key;
	}
	/* A business key identifies the write in every scope, whatever has happened since. */
	if (request->rules.has_unique && !it->is_foreign) {
		it->is_followed = false;
		return;
	}
	if (earlier->found_by != FOUND_BY_CONFIRMATION && earlier->scope != own->scope) {
		it->is_elsewhere = earlier->scope != 0;
		it->is_unscoped = earlier->scope == 0;
	}
	it->is_same_connection = own->connection && earlier->connection == own->connection;
}

static void read_match(const struct request *request, struct repeat_facts *it)
{
	const struct store_earlier *earlier = &request->command.claim.earlier;
	/* That write may have overwritten it, which only matters for a write that sets state. */
	bool is_overwritten =
		earlier->is_overlapped && request->input.repeat_kind == REPEAT_IDEMPOTENT;

	*it = (struct repeat_facts){.is_followed = earlier->is_followed || is_overwritten};
	if (earlier->found_by == FOUND_IN_TASK) {
		it->task.matches = true;
		it->is_foreign = !earlier->task.may_resume;
	} else if (request->input.is_tool_call) {
		read_tool_match(request, it);
	} else {
		it->is_similar = earlier->found_by == FOUND_ANYWHERE;
		it->is_foreign = is_foreign(request);
	}
}

/* A tool's error may come after its effect. */
static bool is_rejection(const struct request *request, int status)
{
	if (!request->input.is_tool_call)
		return !outcome_is_inconclusive(status);
	return status && status == request->input.rejection_status;
}

static bool had_no_effect(const struct request *request)
{
	const struct store_operation *operation = &request->command.operation;
	const struct store_earlier *earlier = &request->command.claim.earlier;

	/* Having waited for a queued write, a request gets its result, whatever that is. */
	if (operation->is_dispatched && request->repeat.match.request.is_parallel)
		return false;
	if (operation->state == STATE_FAILED)
		return operation->decided_by.len || is_rejection(request, operation->answer.status);
	/* A client that was told to come back first learns why its write was cancelled. */
	if (operation->state == STATE_CANCELLED)
		return !operation->is_dispatched || earlier->is_delivered ||
		       (str_equal(operation->decided_by, STR("gate")) &&
			request->repeat.match.is_similar &&
			!str_equal(operation->account, request->account)) ||
		       earlier->age_ms >= request->input.repeat.window_ms;
	if (request->input.is_tool_call)
		return record_is_dormant(operation);
	return record_awaits_retry(operation);
}

/* A probe that finds nothing leaves the resend to the client, unless the write was queued. */
static bool is_being_reconciled(const struct request *request)
{
	const struct store_operation *operation = &request->command.operation;
	const struct policy *policy = &request->policy;
	bool is_due = operation->due_ms && operation->due_ms != INT64_MAX;

	if (request->repeat.match.is_foreign || request->repeat.match.is_similar ||
	    request->repeat.match.is_elsewhere)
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

static void read_state(const struct request *request, struct repeat_facts *it)
{
	const struct store_operation *operation = &request->command.operation;
	const struct store_earlier *earlier = &request->command.claim.earlier;
	/* The 202 of a running job is the result that its HTTP client asked for. */
	bool is_job = !request->input.is_tool_call && operation->state == STATE_RUNNING &&
		      operation->job.accepted_ms;

	it->is_open = operation_is_open(operation->state) && !is_job;
	it->is_unknown = operation->state == STATE_UNKNOWN;
	it->had_no_effect = !request->repeat.is_confirmed && had_no_effect(request);
	it->is_stale = earlier->age_ms >= request->input.repeat.window_ms && !is_job &&
		       (it->is_open || !it->request.is_parallel);
	it->is_delivered = earlier->is_delivered;
	if (it->is_delivered)
		return;
	it->is_awaited = earlier->is_awaited && it->is_open && !it->is_unknown;
	it->may_be_unread = earlier->is_unsure || (earlier->is_awaited && !it->is_open);
	/* A confirmation has its own key, so it can never become a new write. */
	it->is_promised = operation->is_dispatched || request->repeat.is_confirmed;
	it->is_recovered = !it->is_open && (operation->was_uncertain || operation->decided_by.len);
}

/* Outside a run, a variant with the same account and headers comes from another address. */
static bool is_other_caller(const struct request *request, bool is_similar)
{
	const struct store_operation *operation = &request->command.operation;
	const struct store_digests *digests = request->input.repeat.digests;

	if (digests && is_similar &&
	    (!digests->is_one_user || !str_equal(operation->account, request->account)))
		return true;
	return header_digests_differ(operation->header_digests, &request->headers, HEADERS_FOR_LIST,
				     NULL);
}

void step_repeat_read_facts(struct request *request)
{
	const struct store_operation *operation = &request->command.operation;
	const struct store_earlier *earlier = &request->command.claim.earlier;
	const struct request_input *input = &request->input;
	struct request_repeat *repeat = &request->repeat;
	struct repeat_facts *it = &repeat->facts;

	/* A write that arrives during the wait does not come between the two requests. */
	if (earlier->found_by)
		read_match(request, &repeat->match);
	if (!earlier->found_by || operation_id_equal(&repeat->parallel, &operation->id))
		repeat->match.request.is_parallel = true;
	*it = repeat->match;
	it->request.kind = repeat->is_confirmed ? REPEAT_GUARDED : input->repeat_kind;
	it->request.is_once = request->rules.has_once && !claim_may_retry(operation) &&
			      earlier->task.obstacle != TASK_ERROR;
	it->request.is_tool_call = input->is_tool_call;
	it->request.is_overdue = step_repeat_is_overdue(request);
	it->request.is_observed = input->observes_repeats && earlier->found_by;
	it->request.is_confirmed = input->repeat.match == MATCH_CONTENT &&
				   operation_id_equal(&input->repeat.named, &operation->id);
	it->is_pending = is_pending(request);
	if (it->task.matches) {
		task_read_facts(earlier, operation, it);
	} else {
		read_state(request, it);
		if (request->face->repeat_facts)
			request->face->repeat_facts(request, it);
	}
	it->may_be_resent = it->is_open && operation->was_uncertain &&
			    policy_first_look_ms(&request->policy) > 0;
	it->is_other_caller =
		request->command.caller.met_other_task || is_other_caller(request, it->is_similar);
	it->is_foreign |= request->command.caller.met_other_task;
}
