/* What a claim and an event mean for a record (see rules.h). */
#include "store/logic/rules.h"

#include "core/outcome.h"
#include "core/rules/downstream_key.h"

#include <stdckdint.h>

static bool claim_has_tenant(const struct store_command *claim,
			     const struct store_operation *record)
{
	return !record->tenant || record->tenant == claim->operation.tenant;
}

bool claim_repeats(const struct store_command *claim, const struct store_operation *record)
{
	return hash_equal(&claim->operation.fingerprint, &record->fingerprint) &&
	       claim_has_tenant(claim, record) &&
	       !header_digests_differ(record->header_digests, &claim->caller.headers,
				      HEADERS_FOR_RETRY, NULL);
}

/* A header that the gateway does not know may be a credential, and so may an anonymous body. */
bool claim_may_reuse(const struct store_command *claim, const struct store_operation *record)
{
	return str_equal(record->account, claim->operation.account) &&
	       claim_has_tenant(claim, record) &&
	       !header_digests_differ(record->header_digests, &claim->caller.headers,
				      HEADERS_FOR_REUSE, NULL) &&
	       (!header_digests_are_private(record->header_digests, &claim->caller.headers) ||
		hash_equal(&claim->operation.fingerprint, &record->fingerprint));
}

enum write_state record_write_state(const struct store_operation *record, enum approval_stand stand)
{
	switch (record->state) {
	case STATE_AWAITING_APPROVAL:
		return WRITE_UNAPPROVED;
	case STATE_QUEUED:
		return record_is_unsent(record) ? WRITE_UNSENT : WRITE_QUEUED;
	case STATE_RUNNING:
		return record->job.accepted_ms ? WRITE_ACCEPTED : WRITE_IN_FLIGHT;
	case STATE_COMPLETED:
		return WRITE_SUCCEEDED;
	case STATE_FAILED:
		return record_is_forbidden(record) ? WRITE_FORBIDDEN : WRITE_FAILED;
	case STATE_CANCELLED:
		if (record->blocks_retries)
			return WRITE_FORBIDDEN;
		return stand == APPROVAL_DENIED ? WRITE_DENIED : WRITE_FAILED;
	default:
		return WRITE_UNKNOWN;
	}
}

bool record_is_dormant(const struct store_operation *record)
{
	return record_awaits_retry(record) && !record->was_uncertain &&
	       (!record->is_suspended ||
		record->is_unacknowledged); /* else an operator may send it */
}

bool record_failed_in_background(const struct store_operation *record)
{
	return record->state == STATE_FAILED && record->was_sent_in_background &&
	       !record->job.accepted_ms && !record_is_forbidden(record);
}

bool record_has_unreported_failure(const struct store_operation *record)
{
	return record_failed_in_background(record) && !record->is_reported;
}

/* Under `finish`, the client was told to go on, unless its first probe found a failure. */
bool record_awaits_report(const struct store_operation *record)
{
	return record->is_unfinished && record->state != STATE_UNKNOWN &&
	       (!record->has_finish || !record->was_uncertain ||
		(record->state == STATE_FAILED && record->epoch == 1));
}

bool record_is_stoppable(const struct store_operation *record)
{
	return record_is_finishing(record) ||
	       (record->is_version_2 && record->state == STATE_UNKNOWN && !record->job.accepted_ms);
}

/* Only an operator's verdict clears was_uncertain, and a response names nobody who decided. */
bool record_is_forbidden(const struct store_operation *record)
{
	return record->state == STATE_FAILED && record->decider && !record->was_uncertain &&
	       record->decider != DECIDER_JOB && record->decider != DECIDER_GATEWAY;
}

bool record_is_refusal(const struct store_operation *record)
{
	return record->state == STATE_FAILED && !record->decider && !record->was_uncertain &&
	       !record->is_dispatched && record->answer.status &&
	       !outcome_is_inconclusive(record->answer.status);
}

/* A recorded or older write can have failed with a status such as 499, which proves nothing. */
static bool may_take_effect(const struct store_operation *record)
{
	if (record->state == STATE_FAILED)
		return outcome_is_inconclusive(record->answer.status) && !record->decider;
	return record->state != STATE_CANCELLED && !record_is_dormant(record);
}

bool claim_may_duplicate(const struct store_command *claim, const struct store_operation *other,
			 int64_t now_ms)
{
	return !str_equal(claim->operation.account, other->account) && may_take_effect(other) &&
	       (operation_is_open(other->state) || other->expires_ms > now_ms);
}

bool claim_changes_credential(const struct store_command *claim,
			      const struct store_operation *other)
{
	const struct store_origin *origin = &claim->operation.origin;
	uint64_t shared = origin->flags & other->origin.flags;
	bool is_open = operation_is_open(other->state);

	if (origin->principal == other->origin.principal && !(shared & ORIGIN_PASSWORD))
		return true;
	return (shared & (ORIGIN_IMPLICIT | ORIGIN_ONE_SENDER)) ||
	       ((shared & ORIGIN_RANDOM_KEY) && is_open && other->was_uncertain);
}

bool claim_may_retry(const struct store_operation *record)
{
	return record->state == STATE_FAILED || record->state == STATE_CANCELLED;
}

int64_t lapse_now(struct lapse *lapse, const struct env *env)
{
	int64_t uptime_ms = env_uptime_ms(env), boot_ms = env_wall_ms(env) - uptime_ms;
	bool is_ahead = lapse->boot_ms && boot_ms - lapse->trusted_boot_ms > LAPSE_STEP_MS;

	if (is_ahead && boot_ms - lapse->boot_ms > LAPSE_STEP_MS)
		lapse->doubted_until_ms = uptime_ms + LAPSE_BELIEVED_MS;
	if (!is_ahead || uptime_ms >= lapse->doubted_until_ms) {
		lapse->trusted_boot_ms = boot_ms;
		lapse->doubted_until_ms = 0;
	}
	lapse->boot_ms = boot_ms;
	return lapse->trusted_boot_ms + uptime_ms;
}

uint32_t claim_epoch(const struct store_operation *record, uint32_t doubts)
{
	return record->epoch + 1 + doubts;
}

bool identity_is_taken(const struct store_operation *record, int64_t until_ms, int64_t now_ms)
{
	return !claim_may_retry(record) && until_ms > now_ms;
}

bool version_is(int64_t expected, uint64_t version)
{
	return expected >= 0 && (uint64_t)expected == version;
}

bool version_may_come(int64_t expected, uint64_t version)
{
	return expected >= 0 && (uint64_t)expected >= version;
}

int budget_judge_spending(const struct budget_facts *budget, const struct money *spends)
{
	int64_t left;

	if (memcmp(budget->currency, spends->currency, sizeof(budget->currency)) != 0)
		return STORE_OTHER_CURRENCY;
	if (ckd_sub(&left, budget->total, budget->used))
		return STORE_OVER_BUDGET;
	return spends->minor_units >= 0 && spends->minor_units <= left ? 0 : STORE_OVER_BUDGET;
}

struct store_attempt attempt_of_claim(const struct store_command *claim, enum operation_state state)
{
	struct store_attempt attempt = claim->attempt;

	if (!attempt.outcome && state == STATE_QUEUED)
		attempt.outcome = OUTCOME_QUEUED;
	if (!attempt.outcome && state == STATE_AWAITING_APPROVAL)
		attempt.outcome = OUTCOME_AWAITING_APPROVAL;
	return attempt;
}

int64_t record_due(bool is_dispatched, enum operation_state next, int64_t next_ms)
{
	bool is_the_gates = next == STATE_UNKNOWN || (next == STATE_QUEUED && is_dispatched);

	return is_the_gates ? next_ms : 0;
}

int64_t command_next_ms(const struct store_schedule *schedule, int64_t changed_ms, int64_t now_ms)
{
	int64_t next_ms = schedule->next_ms, planned_ms = schedule->planned_ms;

	if (changed_ms > planned_ms && changed_ms <= next_ms)
		planned_ms = changed_ms;
	if (!next_ms || next_ms == INT64_MAX || planned_ms <= now_ms)
		return next_ms;
	return next_ms > planned_ms ? now_ms + (next_ms - planned_ms) : now_ms;
}

bool record_keeps_response(const struct store_operation *record)
{
	return record->job.accepted_ms ? !claim_may_retry(record) : record->state == STATE_UNKNOWN;
}

/*
 * How long a record is kept that ends in `state`: as `command` says, and a success at least as long
 * as its claim has taken the identity for, whatever the settings are by now.
 */
static int64_t record_expiry(const struct store_command *command, enum operation_state state,
			     int64_t taken_until_ms, int64_t now_ms)
{
	bool is_plain = state == STATE_FAILED || state == STATE_CANCELLED;
	int64_t until_ms = time_add(now_ms, is_plain && command->move.plain_retention_ms
						    ? command->move.plain_retention_ms
						    : command->move.retention_ms);

	return is_plain || until_ms > taken_until_ms ? until_ms : taken_until_ms;
}

/* Do its tries begin to count anew where `command` leads to `next`? They go on while it is sent
 * again and again, and while the reconciler asks and sends in turns. */
static bool record_tries_anew(const struct store_command *command, enum operation_state next)
{
	if (command->move.event == EVENT_ACCEPTED)
		return true;
	if (next == STATE_UNKNOWN)
		return command->attempt.by != ACTOR_RECONCILER;
	return next == STATE_QUEUED && command->move.event != EVENT_NOT_SENT;
}

/* Was the pick-up that `command` ends by leading to `next` no try, since nothing left? */
static bool record_was_untried(const struct store_command *command, enum operation_state next)
{
	return command->kind == STORE_SETTLE && command->move.is_untried && next == STATE_QUEUED &&
	       command->move.event == EVENT_NOT_SENT;
}

/* Is the reason of one that `command` leads to `next`, and who decided, what the command says and
 * nothing else? So where a sending has come to something: what was known before it is over then. */
static bool record_says_anew(const struct store_command *command, enum operation_state next)
{
	return command->kind == STORE_SETTLE && next != STATE_QUEUED;
}

void record_send(struct store_operation *record, uint32_t doubts, int64_t now_ms)
{
	record->epoch = claim_epoch(record, doubts);
	record->state = STATE_RUNNING;
	record->tries++;
	record->due_ms = 0;
	record->updated_ms = now_ms;
	if (!record->sent_ms)
		record->sent_ms = now_ms;
}

static void replace_if_given(struct str *text, struct str given)
{
	if (given.len)
		*text = given;
}

static void replace_reason_if_given(struct store_operation *record,
				    const struct store_operation *given)
{
	if (!given->reason.len)
		return;
	record_set_reason(record, given->reason_code, given->reason);
	record->retry_after = given->retry_after;
	if (given->probe_doubt.len)
		record->probe_doubt = given->probe_doubt;
}

/* Asking is one command, answering another; and what was asked about is sent by the dispatcher
 * alone, which looks at what was agreed to. */
static bool is_for_people(const struct store_operation *record, enum operation_event event)
{
	bool is_answer = event == EVENT_APPROVED || event == EVENT_DENIED;

	return event == EVENT_ASKED_AGAIN ||
	       (record->is_asked && (is_answer || event == EVENT_PICKED_UP));
}

/* A job exists at the upstream: its request is never sent again, nor accepted twice. */
static bool conflicts_with_job(const struct store_operation *record, enum operation_event event)
{
	return record->job.accepted_ms &&
	       (event == EVENT_RESENT || event == EVENT_NOT_SENT || event == EVENT_ACCEPTED);
}

/*
 * An operator resolves a running job like an unknown write. But a verdict on an attempt that was
 * unknown must not end the job that a probe has found since, unless that job is stalled.
 */
static bool resolves_job(const struct store_operation *record, const struct store_command *command)
{
	return record->is_version_2 && record_is_running_job(record) &&
	       command->attempt.by == ACTOR_OPERATOR &&
	       (command->move.any_epoch || !record->was_uncertain || record_is_stalled(record));
}

static void move_job(struct store_job *job, const struct store_command *command, int64_t now_ms)
{
	if (command->move.event == EVENT_FOUND_NOT_DONE)
		*job = (struct store_job){0};
	if (command->move.event == EVENT_ACCEPTED)
		*job = (struct store_job){.accepted_ms = now_ms};
	replace_if_given(&job->state, command->operation.job.state);
}

int record_move(struct store_operation *record, const struct store_command *command,
		int64_t taken_until_ms, int64_t now_ms)
{
	const struct store_operation *given = &command->operation;
	bool any_epoch = command->kind == STORE_MOVE && command->move.any_epoch;
	enum operation_state from = resolves_job(record, command) ? STATE_UNKNOWN : record->state;
	enum operation_state next;

	if (!any_epoch && record->epoch != given->epoch)
		return STORE_LOST;
	if (is_for_people(record, command->move.event) ||
	    conflicts_with_job(record, command->move.event))
		return STORE_LOST;
	if (command->kind == STORE_SETTLE && record->state != STATE_RUNNING)
		return STORE_LOST;
	if (operation_move(from, command->move.event, &next) != 0)
		return STORE_LOST;
	if (from == STATE_UNKNOWN)
		record->was_uncertain = command->attempt.by != ACTOR_OPERATOR;
	if (next == STATE_UNKNOWN)
		record->was_uncertain = true;
	move_job(&record->job, command, now_ms);
	record->state = next;
	record->blocks_nothing = false;
	if (next == STATE_RUNNING && command->move.event != EVENT_ACCEPTED) {
		record->epoch++;
		record->tries++;
	}
	if (record_tries_anew(command, next))
		record->tries = 0;
	if (record_was_untried(command, next) && record->tries)
		record->tries--;
	record->due_ms = command_next_ms(&command->move.schedule, record->updated_ms, now_ms);
	if (command->move.event != EVENT_ACCEPTED)
		record->due_ms = record_due(record->is_dispatched, next, record->due_ms);
	record->updated_ms = now_ms;
	if (operation_is_terminal(next))
		record->expires_ms = record_expiry(command, next, taken_until_ms, now_ms);
	if (record_is_unconfirmed(record) &&
	    (next == STATE_UNKNOWN || command->move.event == EVENT_RESENT)) {
		if (record_is_unconfirmed(given))
			replace_reason_if_given(record, given);
		return 0;
	}
	if (record_says_anew(command, next)) {
		record_set_reason(record, REASON_OTHER, STR(""));
		record_set_decider(record, DECIDER_NONE);
	}
	if (command->kind == STORE_SETTLE && next == STATE_FAILED && !record->was_uncertain)
		record->refusal = given->refusal;
	replace_if_given(&record->reference, given->reference);
	replace_if_given(&record->resource, given->resource);
	replace_reason_if_given(record, given);
	if (given->decider && given->decider != DECIDER_OPERATOR)
		record_set_decider(record, given->decider);
	else if (given->decided_by.len)
		record_set_operator(record, given->decided_by);
	return 0;
}

void record_start(struct store_operation *record, int64_t now_ms, int64_t retention_ms)
{
	if (record->state != STATE_QUEUED && record->state != STATE_AWAITING_APPROVAL)
		record->state = STATE_RUNNING;
	record->epoch = record->tries = record->state == STATE_RUNNING ? 1 : 0;
	record->attempts = 0;
	record->sent_ms = record->state == STATE_RUNNING ? now_ms : 0;
	record->due_ms = record_due(record->is_dispatched, record->state, now_ms);
	record->created_ms = record->updated_ms = now_ms;
	record->expires_ms = time_add(now_ms, retention_ms);
}

int64_t attempt_time(const struct store_attempt *attempt, int64_t created_ms)
{
	return attempt->at_ms > created_ms ? attempt->at_ms : created_ms;
}

int record_postpone(struct store_operation *record, const struct store_command *command,
		    int64_t now_ms)
{
	bool is_job = record_is_running_job(record);

	if ((record->state != STATE_UNKNOWN && !is_job) ||
	    record->epoch != command->operation.epoch)
		return STORE_LOST;
	replace_if_given(&record->job.state, command->operation.job.state);
	replace_reason_if_given(record, &command->operation);
	record->due_ms = command_next_ms(&command->postpone, record->updated_ms, now_ms);
	if (!is_job || !record->is_version_2 || command->poll == POLL_FAILED) {
		record->tries++;
	} else if (command->poll == POLL_ANSWERED && record->tries) {
		record->tries = 0;
		record_set_reason(record, REASON_OTHER, STR(""));
	}
	return 0;
}

bool is_referred_to(const struct operation_id *id, struct str reference, struct str wanted)
{
	char key[DOWNSTREAM_KEY_TEXT + 1];

	if (!wanted.len || str_equal(wanted, reference))
		return true;
	if (wanted.len != DOWNSTREAM_KEY_TEXT)
		return false;
	downstream_key_write(id, key);
	return str_equal(wanted, str_from(key));
}

bool document_fits(const struct store_document *document)
{
	return document->name.len && document->name.len <= STORE_DOCUMENT_NAME_MAX &&
	       document->value.len <= (document->kind == DOCUMENT_DEFINITION
					       ? DEFINITION_INDEX_MAX
					       : STORE_DOCUMENT_VALUE_MAX);
}

const char *store_actor_name(enum store_actor actor)
{
	switch (actor) {
	case ACTOR_CALLER:
		return "caller";
	case ACTOR_DISPATCHER:
		return "dispatcher";
	case ACTOR_RECONCILER:
		return "reconciler";
	case ACTOR_OPERATOR:
		return "operator";
	}
	return "?";
}
