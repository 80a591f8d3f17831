/*
 * Claim, second half: interpret the result from the store.
 *
 * When the token or the identity is taken, core/outcome.h says what
 * that means for this attempt; when the other attempt is still running and the caller wishes to
 * wait, the request sits down in the waiting room and looks again; when nobody knows what became
 * of it, the gate tries to find out first.
 *
 * When the store cannot say whether the claim was committed, the caller is told that nothing
 * was sent, which is true, and the claim, should it exist, is settled as not sent.
 */
#include "gate/background/background.h"
#include "gate/flow/request.h"

#include "base/err.h"
#include "core/rules/downstream_key.h"
#include "core/rules/template.h"
#include "gate/background/plan.h"
#include "gate/caller/header_check.h"
#include "gate/flow/declared/declared.h"
#include "gate/flow/declared/earlier.h"
#include "gate/flow/declared/promise.h"
#include "gate/flow/inbox.h"
#include "gate/flow/keys/claim_server.h"
#include "gate/flow/keys/client_key.h"
#include "gate/flow/preview.h"
#include "gate/flow/recognise.h"
#include "gate/profile_key.h"
#include "gate/restore_hold.h"
#include "store/logic/rules.h"
#include "store/outage.h"

#include <inttypes.h>
#include <stdio.h>

void request_take_operation(struct request *request)
{
	const struct store_operation *operation = &request->command.operation;

	request->result.id = operation->id;
	request->result.state = operation->state;
	request->epoch = operation->epoch;
	request->result.expires_ms = operation->expires_ms;
	request->result.changed_ms = operation->updated_ms;
	request->result.has_operation = true;
}

/* It has ended. Who made it and waited for its end is told so as the first; others as a replay. */
static void tell_end(struct request *request)
{
	request->result.is_replay = !request->is_maker;
	if (request->is_maker)
		request->result.outcome = OUTCOME_CREATED;
	else
		request->result.outcome = request->is_reuse ? OUTCOME_REUSED : OUTCOME_REPLAYED;
}

static enum step replay(struct request *request)
{
	const struct store_answer *answer = &request->command.operation.answer;

	tell_end(request);
	request->result.status = answer->status;
	request->result.headers = answer->headers;
	request->result.body = answer->body;
	if (request->face->review && request->result.is_replay && !request->has_waited &&
	    request->result.state != STATE_FAILED &&
	    (request->rules.has_unique || policy_is_declared_write(&request->policy)))
		return STEP_REVIEW;
	return STEP_ANSWER;
}

static enum step not_retained(struct request *request)
{
	struct str reference = request->command.operation.reference, detail = {0};

	if (reference.len)
		detail = arena_printf(request->mem, "%s Its reference is %.*s.",
				      problem_kind(PROBLEM_RESPONSE_NOT_RETAINED)->help,
				      STR_ARG(reference));
	tell_end(request);
	request->result.headers = request->command.operation.answer.headers;
	return request_problem(request, PROBLEM_RESPONSE_NOT_RETAINED, detail.at);
}

/* It is over, and the service never answered: its reason is all there is to tell. */
static enum step ended(struct request *request, enum problem problem)
{
	struct str reason = arena_str(request->mem, request->command.operation.reason);

	tell_end(request);
	return request_problem(request, problem, reason.at);
}

/* Nothing was sent: who asked, or an operator, took it back; or people did not agree. */
static enum step cancelled(struct request *request)
{
	if (request->is_maker && request->declared &&
	    (record_is_replaced(&request->command.operation) ||
	     str_equal(request->command.operation.reason, STR(REASON_LAPSED))))
		return request_report_unsent(request); /* its retry meets the new write */
	switch (request->command.approval.stand) {
	case APPROVAL_DENIED:
		ended(request, PROBLEM_APPROVAL_DENIED);
		break;
	case APPROVAL_LAPSED:
		ended(request, PROBLEM_APPROVAL_EXPIRED);
		break;
	default:
		return ended(request, PROBLEM_OPERATION_CANCELLED);
	}
	request->result.outcome = OUTCOME_DENIED;
	request->result.is_replay = false;
	return STEP_ANSWER;
}

static enum step resolved(struct request *request)
{
	if (request->result.state == STATE_COMPLETED)
		return not_retained(request);
	if (!str_starts_with(request->command.operation.reason, STR(ASK_OTHER_AMOUNT)))
		return ended(request, PROBLEM_OPERATION_FAILED);
	ended(request, PROBLEM_REQUEST_DIFFERS);
	request->result.outcome = OUTCOME_CONFLICT;
	request->result.is_replay = false;
	return STEP_ANSWER;
}

static enum step open_problem(struct request *request, enum outcome outcome, enum problem problem)
{
	request->result.outcome = outcome;
	return request_problem(request, problem, NULL);
}

/* Another caller's operation is in the way. The response shows nothing of it. */
static enum step blocked(struct request *request, enum outcome outcome, enum problem problem)
{
	request->result.has_operation = false;
	return open_problem(request, outcome, problem);
}

/* Compares the request with the operation that its claim met. */
static bool headers_differ(const struct request *request, enum header_purpose purpose,
			   struct header_difference *out)
{
	return header_digests_differ(request->command.operation.header_digests, &request->headers,
				     purpose, out);
}

/* Another attempt runs it: wait for its end, if that is wished and not done already. */
static enum step running(struct request *request)
{
	const struct store_operation *operation = &request->command.operation;
	bool is_accepted = operation->job.accepted_ms && operation->answer.is_kept;

	if (step_find_out_polls_job(request))
		return STEP_FIND_OUT;
	if (step_wait_is_wished(request) &&
	    !(is_accepted && (request->input.waits_by_default || request->declared)))
		return STEP_WAIT;
	if (is_accepted)
		return replay(request);
	if (request->declared && operation->job.accepted_ms)
		return not_retained(request);
	return open_problem(request, OUTCOME_RUNNING, PROBLEM_OPERATION_RUNNING);
}

static bool may_be_resent_only_on_retry(const struct request *request)
{
	const struct policy *policy = &request->policy;

	return (policy_is_declared_write(policy) && policy_has_downstream_key(policy)) ||
	       policy->downstream_key.is_retry_only || profile_key_applies(policy) ||
	       (policy->action && policy->action->rejects_repeat);
}

static int64_t upstream_wait_ms(const struct request *request)
{
	int64_t now_ms = env_wall_ms(request->loop->env);

	return retry_after_read(request->command.operation.reason, now_ms).until_ms - now_ms;
}

static bool can_find_out(const struct request *request)
{
	return policy_first_look_ms(&request->policy) > 0 ||
	       request->command.operation.job.accepted_ms;
}

/* Waits for a probe or resend that is due in time, or else says how long to wait. */
static enum step await_recovery(struct request *request, enum problem problem)
{
	const struct store_operation *write = &request->command.operation;
	int64_t now_ms = env_wall_ms(request->loop->env);
	int64_t left_ms = promise_time_left_ms(request, *write);

	request->probe_doubt = probe_doubt_read(write->reason);
	/* After a crash, a write is due even if nothing can recover it. */
	if (!request->probe_doubt.len && !promise_is_due(request) && step_wait_is_wished(request) &&
	    can_find_out(request) && write->due_ms &&
	    (write->due_ms - now_ms < request->wait_until_ms - request->loop->now_ms ||
	     plan_is_probing(&request->policy, write, now_ms)))
		return STEP_WAIT;
	open_problem(request, OUTCOME_UNKNOWN,
		     request->is_maker ? PROBLEM_OUTCOME_UNKNOWN_NOW : problem);
	request->recovers_itself = left_ms >= 0 && !request->probe_doubt.len;
	if (request->probe_doubt.len)
		request->result.problem.detail =
			arena_printf(request->mem,
				     "The probe is inconclusive: %.*s. Each retry runs it again.",
				     STR_ARG(request->probe_doubt))
				.at;
	if (left_ms >= 0)
		request->result.problem.after_s = left_ms ? (int)((left_ms + 999) / 1000) : 1;
	return STEP_ANSWER;
}

/* Nobody knows what became of it: find out, where that is possible and not done already. */
static enum step unknown(struct request *request)
{
	enum problem problem = !request->declared && request->input.is_transparent &&
					       client_key_was_passed_on(request)
				       ? PROBLEM_OUTCOME_UNKNOWN_NOW
				       : PROBLEM_OUTCOME_UNKNOWN;
	bool is_declared = policy_is_declared_write(&request->policy);
	int64_t asked_ms = is_declared ? upstream_wait_ms(request) : 0;

	/* If the upstream's wait ends in time, the look below makes the write due at its end. */
	if (asked_ms > 0 && asked_ms >= request->wait_until_ms - request->loop->now_ms)
		return await_recovery(request, problem);
	/* It may have joined a background look, which does not resend such a write. */
	if (request->has_looked && !request->has_looked_twice &&
	    request->epoch == request->looked_epoch && may_be_resent_only_on_retry(request)) {
		request->has_looked = false;
		request->has_looked_twice = true;
	}
	if (!request->has_looked && can_find_out(request))
		return STEP_FIND_OUT;
	return is_declared ? await_recovery(request, problem)
			   : open_problem(request, OUTCOME_UNKNOWN, problem);
}

/* The upstream would get this request's key, while the probe would search for the operation's. */
static bool is_probed_by_key(const struct policy *policy)
{
	return policy->action && !policy_has_downstream_key(policy) &&
	       template_has(policy->action->probe.get, STR(TEMPLATE_TOKEN));
}

/*
 * It was not sent yet. Where its own caller has to send it and we met it by its identity, nobody
 * might ever come to: with the same command we are as good as its caller, and send it under its
 * token; with another one, ours takes its place. Where it is our own and the store has not let us
 * pick it up, people have to be asked by now, and it is not sent any more.
 */
static enum step queued(struct request *request)
{
	const struct store_operation *operation = &request->command.operation;

	if (operation->is_dispatched)
		return step_queued_or_wait(request);
	if (request->is_maker)
		return request_report_unsent(request);
	if (!request->is_reuse || !hash_equal(&operation->fingerprint, &request->fingerprint) ||
	    headers_differ(request, HEADERS_FOR_REPEAT, NULL))
		return record_is_dormant(operation)
			       ? STEP_REPLACE
			       : open_problem(request, OUTCOME_UNKNOWN, PROBLEM_OUTCOME_UNKNOWN);
	if (is_probed_by_key(&request->policy))
		return STEP_REPLACE;
	request->token = operation->token;
	return STEP_CLAIM;
}

static enum step judge(struct request *request)
{
	const struct store_operation *operation = &request->command.operation;
	const struct verdict_facts facts = {
		.stored = &operation->fingerprint,
		.asked = request->is_reuse || request->declared ? &operation->fingerprint
								: &request->fingerprint,
		.state = operation->state,
		.has_answer = operation->answer.status != 0,
		.is_answer_kept = operation->answer.is_kept,
	};

	switch (outcome_recognise(&facts)) {
	case VERDICT_REPLAY:
		return replay(request);
	case VERDICT_NOT_RETAINED:
		return not_retained(request);
	case VERDICT_CONFLICT:
		return open_problem(request, OUTCOME_CONFLICT, PROBLEM_KEY_REUSED);
	case VERDICT_RUNNING:
		return running(request);
	case VERDICT_QUEUED:
		return queued(request);
	case VERDICT_AWAITING_APPROVAL:
		return step_approve_or_wait(request);
	case VERDICT_UNKNOWN:
		return unknown(request);
	case VERDICT_CANCELLED:
		return cancelled(request);
	case VERDICT_RESOLVED:
		return resolved(request);
	case VERDICT_PICK_UP:
		break;
	}
	unreachable("a queued operation that may be picked up is picked up by the store");
}

static enum step other_tenant(struct request *request)
{
	struct header_difference difference;

	blocked(request, OUTCOME_CONFLICT, PROBLEM_KEY_REUSED);
	request->result.problem.detail =
		headers_differ(request, HEADERS_FOR_RETRY, &difference)
			? arena_printf(
				  request->mem,
				  "This idempotency key was first used with another %s header, "
				  "so for another tenant or operation. That write may have "
				  "executed. Use a new key for a different request.",
				  header_check_name(&difference, request->mem))
				  .at
			: "This idempotency key was first used with other tenant or operation "
			  "headers, such as Stripe-Account or X-Amz-Target. Use a new key for a "
			  "different request.";
	return STEP_ANSWER;
}

/* The idempotency key or the business key has an operation. */
static enum step met_operation(struct request *request)
{
	const struct store_operation *operation = &request->command.operation;
	struct header_difference difference;

	if (operation->tenant && operation->tenant != request->input.caller.tenant)
		return other_tenant(request);
	if (request->is_reuse || !headers_differ(request, HEADERS_FOR_RETRY, &difference)) {
		request_take_operation(request);
		return judge(request);
	}
	if (!hash_equal(&operation->fingerprint, &request->fingerprint))
		return blocked(request, OUTCOME_CONFLICT, PROBLEM_KEY_REUSED);
	blocked(request, OUTCOME_CONFLICT, header_check_problem(&difference));
	request->result.problem.detail =
		header_check_explain(&difference, HEADER_CHECK_NOT_SENT, request->mem);
	return STEP_ANSWER;
}

/* The store grants the key only while that operation is its newest, which decides races. */
static enum step start_anew(struct request *request)
{
	request->replaces = request->command.operation.id;
	request->input.retry_of = request->command.operation.retry_of; /* keeps corrected forms */
	return request->command.operation.state == STATE_QUEUED ? STEP_REPLACE : STEP_CLAIM;
}

/*
 * The dispatcher's write got 401, and this retry of it has a credential that is another account.
 * It cannot inherit the approval, so it replaces the write.
 */
static bool renews_credential(const struct request *request)
{
	const struct store_operation *queued = &request->command.operation;

	return request->command.result > 0 && request->command.result != STORE_LOCKED &&
	       queued->state == STATE_QUEUED && queued->answer.status == 401 &&
	       (queued->is_dispatched || queued->is_suspended) && !queued->was_uncertain &&
	       !request->policy.transport &&
	       request->policy.settings->accounts.from == SETTINGS_ACCOUNTS_CREDENTIAL &&
	       !str_equal(queued->account, request->account) &&
	       !policy_upstream(&request->policy)->credential.secret.len;
}

static enum step store_unavailable(struct request *request)
{
	const char *cause = store_outage_text(store_find_outage(request->worker->gate->store));

	return request_problem(
		request, PROBLEM_STORE_UNAVAILABLE,
		cause ? arena_printf(request->mem, "This request was not sent. %s", cause).at
		      : NULL);
}

static enum step uncertain(struct request *request)
{
	request->result.id = request->command.operation.id;
	request->epoch = request->command.operation.epoch;
	request->attempt_number = request->command.attempt_number;
	request->must_settle = request->epoch > 0;
	request->is_untried = true;
	request->event = EVENT_NOT_SENT;
	if (!request->command.operation.is_dispatched && !policy_first_look_ms(&request->policy))
		return store_unavailable(request);
	request->result.outcome = OUTCOME_UNKNOWN;
	return request_problem(request, PROBLEM_STORE_UNAVAILABLE,
			       "This write may have been stored, and may still be sent. To find "
			       "out, retry it unchanged.");
}

/* It is ours: to send now, or made for the dispatcher to send, or for people to agree to first. */
static enum step claimed(struct request *request)
{
	request_take_operation(request);
	if (request->declared)
		request->token = request->command.operation.token;
	request->attempt_number = request->command.attempt_number;
	request->did_pick_up = request->command.claim.did_pick_up;
	request->follows_absence |=
		request->did_pick_up && request->command.operation.was_uncertain;
	if (request->did_pick_up && profile_key_applies(&request->policy))
		downstream_key_put_at(&request->policy.downstream_key,
				      request->command.claim.request.key_place);
	request->is_dispatched = request->command.operation.is_dispatched; /* as it was made */
	if (request->command.makes_due || request->result.state == STATE_QUEUED ||
	    request->result.state == STATE_AWAITING_APPROVAL)
		background_poke(request->worker->gate);
	if (request->result.state == STATE_QUEUED) {
		request->is_maker = true;
		request->made = request->command.operation;
		if (request->did_pick_up)
			step_wait_for_resumed(request);
		return step_queued_or_wait(request);
	}
	if (request->result.state == STATE_AWAITING_APPROVAL) {
		request->is_maker = true;
		return step_approve_or_wait(request);
	}
	request->is_claimed = true;
	return request->lookup.len ? STEP_LOOKUP : STEP_SEND;
}

/* A rule of its action says no. Nothing was recorded. */
static enum step refused(struct request *request, enum outcome outcome, enum problem problem)
{
	request->result.outcome = outcome;
	request_problem(request, problem, NULL);
	request->result.problem.view = &request->command.view;
	return STEP_ANSWER;
}

static enum step locked(struct request *request)
{
	const struct store_operation *holder = &request->command.operation;
	struct store_rule_view *view = &request->command.view;

	if (!str_equal(holder->account, request->account) ||
	    headers_differ(request, HEADERS_FOR_LIST, NULL))
		return blocked(request, OUTCOME_LOCKED, PROBLEM_LOCK_HELD);
	view->holder = holder->id;
	refused(request, OUTCOME_LOCKED, PROBLEM_LOCK_HELD);
	request->result.problem.holder_state = holder->state;
	return STEP_ANSWER;
}

static enum step other_version(struct request *request)
{
	refused(request, OUTCOME_REFUSED, PROBLEM_VERSION_MISMATCH);
	snprintf(request->detail, sizeof(request->detail),
		 "The resource is at version %" PRIu64 "; the request expects %" PRId64 ".",
		 request->command.view.lock_version, request->rules.version);
	request->result.problem.detail = request->detail;
	return STEP_ANSWER;
}

static enum step over_budget(struct request *request, enum problem problem)
{
	refused(request, OUTCOME_REFUSED, problem);
	problem_budget_detail(problem, &request->command.view, &request->rules.spends,
			      request->detail, sizeof(request->detail));
	request->result.problem.detail = request->detail;
	return STEP_ANSWER;
}

/* Not done: what the rules said, or that there is no place, or no store. */
static enum step not_claimed(struct request *request)
{
	switch (request->command.result) {
	case STORE_RETRY_REFUSED:
		request->result.outcome = OUTCOME_REFUSED;
		return request_problem(
			request, PROBLEM_RETRY_REFUSED,
			request->command.operation.is_corrected
				? "A corrected retry has taken over that operation's idempotency "
				  "key and may have executed. Look up the key to see its newest "
				  "operation. This request was not sent."
				: NULL);
	case STORE_KEY_FREE:
		if (request->generation->settings->undeclared == SETTINGS_UNDECLARED_DENY)
			return request_problem(request, PROBLEM_UNDECLARED, NULL);
		return request_problem(request, PROBLEM_REQUEST_MALFORMED, POLICY_PATH_DETAIL);
	case STORE_LEGACY:
		if (claim_adopt_legacy(request))
			return STEP_CLAIM;
		return blocked(request, OUTCOME_CONFLICT, PROBLEM_CREDENTIAL_CHANGED);
	case STORE_CREDENTIAL_CHANGED:
		return blocked(request, OUTCOME_CONFLICT, PROBLEM_CREDENTIAL_CHANGED);
	case STORE_FOREIGN:
		return blocked(request, OUTCOME_REFUSED, PROBLEM_BUSINESS_KEY_TAKEN);
	case STORE_SERVER_UNCLEAR:
		blocked(request, OUTCOME_REFUSED, PROBLEM_BUSINESS_KEY_TAKEN);
		request->result.problem.detail = SERVER_UNCLEAR_DETAIL;
		return STEP_ANSWER;
	case STORE_LOCKED:
		return locked(request);
	case STORE_VERSION:
		return other_version(request);
	case STORE_OVER_BUDGET:
		return over_budget(request, PROBLEM_BUDGET_EXCEEDED);
	case STORE_NO_BUDGET:
		return over_budget(request, PROBLEM_BUDGET_UNKNOWN);
	case STORE_OTHER_CURRENCY:
		return over_budget(request, PROBLEM_BUDGET_CURRENCY);
	case STORE_OVER_CAP:
	case STORE_CAP_AMOUNT:
		return declared_refuse_for_cap(request);
	case STORE_HELD:
		return request_problem(request, PROBLEM_RESTORE_HOLD, RESTORE_HOLD_DETAIL);
	case STORE_FULL:
		return request_problem(
			request, PROBLEM_OVERLOADED,
			"The queue of operations waiting to be sent is full (outbox.max_waiting).");
	default:
		return store_unavailable(request);
	}
}

/* The claim met an operation that the caller's key may not read. Shows nothing of it. */
static enum step refuse_other_task(struct request *request)
{
	request->command = (struct store_command){.kind = STORE_CLAIM, .result = STORE_FOREIGN};
	request->result = (struct request_result){.outcome = OUTCOME_REFUSED};
	return request_problem(request, PROBLEM_FORBIDDEN,
			       "A write outside this API key's task has the same idempotency key, "
			       "and may have executed. This request was not sent, and cannot get "
			       "that result. Use a new key for a different write.");
}

static enum step met_other_task(struct request *request)
{
	switch (request->command.result) {
	case STORE_EXISTS:
		return refuse_other_task(request);
	case STORE_LOCKED:
		return blocked(request, OUTCOME_LOCKED, PROBLEM_LOCK_HELD);
	default:
		return not_claimed(request);
	}
}

static enum step met_business_key(struct request *request)
{
	enum step step;

	if (request->command.makes_due)
		background_poke(request->worker->gate);
	return declared_decide(request, &step) ? judge(request) : step;
}

/* How the request's sender relates to that of its idempotency key's write. */
static struct sender_comparison compare_senders(const struct request *request)
{
	const struct sender_rules rules = {request->policy.settings, request->policy.action};
	struct str stored = header_digests_split(request->command.operation.header_digests).sender;

	if (request->command.result != STORE_EXISTS || !stored.len)
		return (struct sender_comparison){SENDER_SAME};
	return sender_compare(&rules, stored,
			      header_digests_split(request->headers.digests).sender);
}

/* A write that was never sent, as after a 401, must not lock out the renewed token. */
static enum step met_other_sender(struct request *request, const struct sender_comparison *sender)
{
	const struct store_operation *operation = &request->command.operation;
	bool is_replaced = operation->state == STATE_CANCELLED &&
			   (!operation->is_dispatched || operation->is_suspended) &&
			   str_equal(operation->decided_by, STR("gate"));

	if ((record_is_unsent(operation) || is_replaced) && !request->is_maker &&
	    hash_equal(&operation->fingerprint, &request->fingerprint))
		return start_anew(request);
	request->decided = (struct declared_result){CONTRACT_OTHER_CALLER, operation->id};
	return declared_refuse_caller(request, sender);
}

enum step step_claim_finish(struct request *request)
{
	bool lacked_memory = memory_set_mode(request->mem, MEMORY_COUNT);
	enum step step;
	struct sender_comparison sender;

	if (lacked_memory && request->command.result != 0 &&
	    request->command.result != FAIL_UNCERTAIN)
		return request_problem(request, PROBLEM_OVERLOADED, MEMORY_EXHAUSTED);
	if (request->command.result == STORE_PAUSED)
		return STEP_ADMIT;
	if (earlier_handle_result(request, &step))
		return step;
	if (request->declared && request->command.result == STORE_EXISTS)
		return met_business_key(request);
	request->is_reuse = request->command.result == STORE_REUSED;
	if (request->command.result > 0 && request->command.caller.met_other_task)
		return met_other_task(request);
	sender = compare_senders(request);
	if (sender.relation != SENDER_SAME)
		return met_other_sender(request, &sender);
	if (renews_credential(request))
		return STEP_REPLACE;
	switch (request->command.result) {
	case 0:
		return claimed(request);
	case STORE_REUSED:
	case STORE_EXISTS:
		if (request->command.makes_due)
			background_poke(request->worker->gate);
		if (inbox_adopt_fingerprint(request) || recognise_adopt_fingerprint(request))
			return STEP_CLAIM;
		if (step_check_is_due(request))
			return STEP_CHECK;
		if (client_key_starts_anew(request))
			return start_anew(request);
		request_preview_retry(request);
		return step_correct_review(request) ? STEP_RECLAIM : met_operation(request);
	case STORE_EXPIRED:
		request->result.outcome = OUTCOME_EXPIRED;
		return request_problem(request, PROBLEM_KEY_EXPIRED, NULL);
	case FAIL_UNCERTAIN:
		return uncertain(request);
	default:
		return step_pause_awaits_store(request) ? STEP_PAUSE : not_claimed(request);
	}
}
