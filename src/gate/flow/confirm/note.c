/*
 * Stores what a client has learnt, once its response is delivered (see confirm.h).
 *
 * A note that is lost costs only another refusal, unless it says that a client lacks its result.
 * That one is retried. The sender of a write without faults needs none.
 */
#include "gate/flow/confirm/confirm.h"

#include "core/rules/tool_call.h"
#include "gate/flow/declared/enclosing_call.h"
#include "store/logic/ledger.h"

#include <stdlib.h>

enum { RETRIES_MAX = 3 };

static void on_noted(struct store_command *command);

static struct store_command command_of(struct request *request, struct store_confirm_note note)
{
	return (struct store_command){.kind = STORE_CONFIRM_NOTE,
				      .done = on_noted,
				      .owner = request,
				      .confirm_note = note};
}

static void on_noted(struct store_command *command)
{
	struct request *request = command->owner;

	if (command->result < 0 && command->confirm_note.is_lost &&
	    request->note_retries++ < RETRIES_MAX) {
		*command = command_of(request, command->confirm_note);
		gate_ask(&request->worker->station, command);
		return;
	}
	free(command);
	if (!--request->notes && request->step == STEP_FINISH)
		flow_wake(request);
}

static void store(struct request *request, struct store_confirm_note note)
{
	/* The store may be using the request's memory. */
	struct store_command *command = malloc(sizeof(*command));

	if (!command)
		return;
	note.place = request->place;
	*command = command_of(request, note);
	request->notes++;
	gate_ask(&request->worker->station, command);
}

void confirm_note_left(struct request *request, bool is_told)
{
	if (!request->is_watched || !request_owns_write(request))
		return;
	request->is_watched = false;
	store(request, (struct store_confirm_note){.op = id_op(&request->result.id),
						   .is_lost = true,
						   .is_known = is_told});
}

static bool is_pending(const struct request_result *result)
{
	return result->outcome == OUTCOME_RUNNING || result->outcome == OUTCOME_QUEUED ||
	       result->outcome == OUTCOME_AWAITING_APPROVAL;
}

static bool has_result(const struct request_result *result)
{
	return (result->outcome == OUTCOME_CREATED || result->outcome == OUTCOME_REPLAYED ||
		result->outcome == OUTCOME_REUSED) &&
	       (result->state == STATE_COMPLETED || result->state == STATE_RUNNING);
}

/* Could its attempt be stopped by the write that it is now told of? */
static bool is_news(const struct request *request)
{
	const struct store_operation *write = &request->command.operation;
	const struct sender_rules rules = {request->policy.settings, request->policy.action};

	if (request_owns_write(request))
		return request->is_watched &&
		       (write->was_uncertain || write->decider != DECIDER_NONE ||
			request->recover_phase != RECOVER_BEGINS ||
			request->result.outcome ==
				OUTCOME_AWAITING_APPROVAL || /* may outlast a restart */
			((request->place.spans_sessions || request->input.is_tool_call) &&
			 is_pending(&request->result)));
	return !request->declared || request->declared->claim.confirm.applies ||
	       sender_compare(&rules, header_digests_split(write->header_digests).sender,
			      header_digests_split(request->headers.digests).sender)
		       .is_other_attempt;
}

/* Beneath a tool call, a refusal has left only once the call's result has. */
static void prepare_refusal(struct request *request)
{
	int64_t refusal = request->declared->claim.confirm.result.refusal;
	struct operation_id id;

	if (enclosing_call_defers(request) && enclosing_call_can_tell(request)) {
		id_make(refusal, 0, &id);
		enclosing_call_give(request, &id, REPORTS_REFUSAL);
	} else if (!enclosing_call_defers(request) && !enclosing_call_decides(request)) {
		request->note.refusal = refusal;
		request->note.left_ms = env_wall_ms(request->loop->env);
	}
}

/* If a call's result tells of an open HTTP write, that write's rule alone decides the retry. */
static bool is_left_to_server(const struct request *request)
{
	return request->role == AS_SENDER && request_confirms(request) &&
	       (request->result.state != STATE_UNKNOWN || request->declared->claim.has_hold) &&
	       request->face->has_open_write && request->face->has_open_write(request);
}

void confirm_prepare_note(struct request *request)
{
	const struct request_result *result = &request->result;

	if (!request->place.scope || request->input.intake)
		return;
	/* The store has just failed, so this is stored again once the write is settled. */
	if (request->must_settle) {
		bool is_watched = request->is_watched;

		confirm_note_left(request, false);
		request->is_watched = is_watched;
		return;
	}
	if (request_has_left(request)) {
		if (!request->declared || !request->declared->stored_report)
			confirm_note_left(request, false);
		return;
	}
	if (request->declared &&
	    request->declared->claim.confirm.result.verdict == CONFIRM_REFUSE) {
		if (result->problem.problem == PROBLEM_POSSIBLE_REPEAT) /* or its commit failed */
			prepare_refusal(request);
		return;
	}
	request->note.op = id_op(&result->id);
	request->note.is_known = result->has_operation &&
				 (is_pending(result) || has_result(result)) && is_news(request);
	request->note.is_lost =
		request->note.is_known && request_owns_write(request) && is_pending(result);
	request->note.is_left_to_server = is_left_to_server(request);
}

/* After a tool's own error, or a success that misses `succeeded_when`, a correction is ordinary. */
static bool gives_own_response(const struct request *request)
{
	const struct store_operation *write = &request->command.operation;
	const struct forward *forward = &request->forward;

	if (!request->is_watched || !request_owns_write(request) ||
	    request->result.state != STATE_UNKNOWN)
		return false;
	if (request->role == AS_SUBMITTER) /* such a success is not stored */
		return record_has_tool_error(write, &write->answer);
	if (request->policy.transport)
		return forward->sending == SENDING_ANSWERED &&
		       forward->status != MCP_STORED_UNCLEAR;
	return forward->is_unconfirmed && (request->relays_own_attempt || request->is_piped);
}

bool confirm_has_note(const struct request *request)
{
	const struct store_confirm_note *note = &request->note;

	return note->refusal || note->is_known || note->is_left_to_server ||
	       (note->op && gives_own_response(request));
}

void confirm_store_note(struct request *request)
{
	request->note.has_response = request->note.op && gives_own_response(request);
	if (request->delivery == DELIVERY_FAILED || request->must_settle)
		confirm_note_left(request, false);
	else if (confirm_has_note(request))
		store(request, request->note);
}
