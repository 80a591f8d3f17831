/*
 * Approvals: what waits for people, and their answers.
 *
 * An answer is read whole, then the operation's record; then it is judged by what is declared now:
 * who may answer, and whether the rule that asked is still the one in force. Where it is another
 * one, people are asked anew and the answer counts for nothing: it was given to another question.
 * Everything that two people could do at once (who is first, who has answered already, whether the
 * time is over) the store judges, in one transaction.
 */
#include "admin/api/api.h"

#include "config/project.h"
#include "core/rules/approval.h"
#include "core/rules/recovery_record.h"
#include "gate/approval/question.h"
#include "gate/background/background.h"
#include "gate/caller/account.h"
#include "gate/message/query.h"
#include "gate/peers/peers.h"
#include "gate/policy/policy.h"
#include "gate/project/adoption.h"
#include "gate/project/project.h"
#include "gate/server/offers.h"
#include "gate/view/approval_json.h"

#include <stdio.h>

enum {
	WHY_MAX = 2000, /* bytes of a reason */
	PAGE_DEFAULT = 50,
};

/* An answer under way. */
struct answering {
	bool is_approval;  /* else a denial */
	bool has_question; /* and names the question by more than its fingerprint */
	struct store_consent consent;
};

/* -- looking ----------------------------------------------------------------------- */

/* Keeps the requests of a page that were created in the wanted time range. */
static void filter_by_time(struct store_command *page)
{
	size_t kept = 0;

	for (size_t i = 0; i < page->list.found_count; i++) {
		int64_t created_ms = page->list.found[i].created_ms;
		bool is_last_part = page->list.filter_state ||
				    page->list.found[i].state != STATE_AWAITING_APPROVAL;

		if (created_ms < page->list.filter_from_ms) {
			page->page.has_more = page->page.has_more && !is_last_part;
		} else if (!page->list.filter_to_ms || created_ms < page->list.filter_to_ms) {
			page->list.found[kept] = page->list.found[i];
			page->list.approvals[kept++] = page->list.approvals[i];
		}
	}
	page->list.found_count = kept;
}

static void listed(struct store_command *command)
{
	struct api_call *call = api_call_of(command);

	if (api_operation_failed(call))
		return;
	api_find_obstacles(call);
	filter_by_time(command);
	approval_list_json(&call->json, command, call->admin->gate, &call->caller);
	api_json_end(call, 200);
}

static const char *read_parameter(void *state, struct str name, struct str value)
{
	struct store_command *command = state;

	if (str_equal(name, STR("state"))) {
		if (str_equal(value, STR("waiting")))
			command->list.filter_state = STATE_AWAITING_APPROVAL;
		else if (str_equal(value, STR("past")))
			command->list.is_past = true;
		else if (!str_equal(value, STR("all")))
			return "state must be waiting, past or all.";
	} else if (str_equal(name, STR("account"))) {
		command->page.filter_account = value;
	} else if (str_equal(name, STR("limit"))) {
		return query_limit(value, &command->page.limit);
	} else if (str_equal(name, STR("cursor"))) {
		size_t part = 0;

		if (!query_cursor(value, approval_cursor_prefixes, APPROVAL_CURSOR_PARTS, command,
				  &part))
			return "cursor must be the `next` value of an earlier page.";
		command->list.is_past = part == 1;
	} else if (!str_equal(name, STR("from")) && !str_equal(name, STR("to"))) {
		return "The filters are state, account, from, to, limit and cursor.";
	}
	return NULL;
}

void api_list_approvals(struct api_call *call)
{
	const char *wrong;

	call->command = (struct store_command){.kind = STORE_APPROVALS, .page.limit = PAGE_DEFAULT};
	wrong = query_read_all(call->exchange->request.parts.query, &call->exchange->mem,
			       read_parameter, &call->command);
	if (!wrong)
		wrong = query_times(call->exchange->request.parts.query, &call->exchange->mem,
				    &call->command);
	if (wrong)
		api_problem(call, PROBLEM_QUERY_MALFORMED, wrong);
	else if (api_keep_to_scope(call))
		api_ask(call, listed);
}

/* True: nobody was ever asked about it, and that has been answered. */
static bool is_no_question(struct api_call *call)
{
	if (call->command.approval.needed)
		return false;
	api_problem(call, PROBLEM_NOT_FOUND, "This operation has no approval request.");
	return true;
}

static void found(struct store_command *command)
{
	struct api_call *call = api_call_of(command);

	if (api_operation_failed(call) || is_no_question(call))
		return;
	api_find_obstacles(call);
	approval_found_json(&call->json, command,
			    gate_settings_of(call->admin->gate, &command->operation),
			    env_wall_ms(call->admin->gate->env), &call->caller);
	api_json_end(call, 200);
}

void api_show_approval(struct api_call *call)
{
	api_find_operation(call, &call->id, found);
}

/* -- refusing an answer ------------------------------------------------------------ */

static void answer_over(struct api_call *call)
{
	char detail[160];

	snprintf(detail, sizeof(detail),
		 "The approval request is no longer pending: the operation is %s.",
		 operation_state_name(call->command.operation.state));
	api_problem(call, PROBLEM_APPROVAL_OVER, detail);
}

/* What the store said no for. */
static void answer_refusal(struct api_call *call)
{
	switch (call->command.result) {
	case STORE_OWN:
		api_problem(call, PROBLEM_APPROVAL_OWN, NULL);
		break;
	case STORE_AGAIN:
		api_problem(call, PROBLEM_APPROVAL_TWICE, NULL);
		break;
	case STORE_OTHER:
		api_problem(call, PROBLEM_APPROVAL_OTHER,
			    "The fingerprint differs, or approval was requested again after you "
			    "reviewed it. Review the current request.");
		break;
	case STORE_LAPSED:
		api_problem(call, PROBLEM_APPROVAL_OVER,
			    "The approval request has expired; nothing was sent.");
		break;
	default:
		answer_over(call);
		break;
	}
}

/* -- an answer that counts --------------------------------------------------------- */

static void log_answer(struct api_call *call, const struct answering *answering)
{
	struct log_line line;

	log_begin(&line, call->admin->gate->log, LOG_INFO, "approval-answered");
	log_text(&line, "operation", FORMAT_ID(&call->id));
	log_str(&line, "by", call->caller.credential);
	log_text(&line, "verdict", answering->is_approval ? "approved" : "denied");
	log_text(&line, "state", operation_state_name(call->command.operation.state));
	log_int(&line, "given", call->command.approval.given);
	log_int(&line, "needed", call->command.approval.needed);
	log_end(&line);
}

static void consented(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	const struct answering *answering = call->state;
	struct gate *gate = call->admin->gate;
	bool is_lapsed = command->result == STORE_LAPSED;

	if (api_operation_failed(call))
		return;
	if (command->result == 0 || is_lapsed) {
		waiting_call(&gate->waiting, &call->id);
		background_wake(gate);
	}
	if (command->result != 0) {
		answer_refusal(call);
		return;
	}
	log_answer(call, answering);
	api_find_operation(call, &call->id, found);
}

static void consent(struct api_call *call)
{
	const struct answering *answering = call->state;

	call->command = (struct store_command){
		.kind = answering->is_approval ? STORE_APPROVE : STORE_DENY,
		.operation = {.id = call->id, .account = api_scope(call)},
		.consent = answering->consent,
	};
	api_ask(call, consented);
}

/* -- what does not stand any more is asked anew -------------------------------------- */

static void asked_again(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	struct gate *gate = call->admin->gate;

	if (api_operation_failed(call))
		return;
	if (command->result != 0) {
		answer_over(call);
		return;
	}
	waiting_call(&gate->waiting, &call->id);
	background_wake(gate);
	api_problem(
		call, PROBLEM_APPROVAL_OTHER,
		arena_printf(
			&call->exchange->mem,
			"Approval was requested again because %.*s. Review the current request.",
			STR_ARG(command->attempt.note))
			.at);
}

static void ask_again(struct api_call *call, const struct store_approval *question, struct str why)
{
	struct gate *gate = call->admin->gate;

	call->command = (struct store_command){
		.kind = STORE_ASK_AGAIN,
		.operation = {.id = call->id, .account = api_scope(call)},
		.approval = *question,
		.attempt =
			{
				.at_ms = env_wall_ms(gate->env),
				.outcome = OUTCOME_AWAITING_APPROVAL,
				.delivered = -1,
				.by = ACTOR_OPERATOR,
				.note = why,
			},
	};
	api_ask(call, asked_again);
}

/* -- judging it -------------------------------------------------------------------- */

/*
 * Is the very credential shown that the write was made with? Where accounts are digests of it
 * (accounts.from: credential) the data listener does not know keys by their ids.
 */
static bool shows_what_asked(const struct api_call *call, const struct store_approval *approval)
{
	const struct http_request *request = &call->exchange->request;

	if (!http_field_find(request->fields, request->field_count, STR("Authorization")))
		return false;
	return str_equal(account_of(call->exchange), approval->asked_by);
}

static void judge(struct api_call *call, const struct store_command *seen)
{
	struct answering *answering = call->state;
	const struct settings *settings = gate_settings_of(call->admin->gate, &seen->operation);
	struct store_approval question;
	int judged;

	if (!answering->is_approval) {
		consent(call);
		return;
	}
	if (!answering->has_question)
		answering->consent.policy = seen->approval.policy;
	if (shows_what_asked(call, &seen->approval)) {
		api_problem(call, PROBLEM_APPROVAL_OWN, NULL);
		return;
	}
	if (settings_stored_without_file(seen->operation.upstream) &&
	    !settings_upstream(settings, seen->operation.upstream)) {
		api_problem(call, PROBLEM_APPROVAL_OVER,
			    "The call cannot be sent, because its MCP server ran without a file. "
			    "Deny it, and have the agent call again.");
		return;
	}
	judged = question_judge(settings, call->admin->gate->callers, &seen->operation,
				&seen->find.request, &seen->approval, &call->exchange->mem,
				&question);
	if (judged != QUESTION_STANDS && peers_status(call->admin->gate).is_outdated) {
		api_problem(call, PROBLEM_STORE_UNAVAILABLE,
			    "Another gateway has a newer configuration. Approve the request there, "
			    "or update this gateway.");
		return;
	}
	switch (judged) {
	case QUESTION_STANDS:
		consent(call);
		break;
	case QUESTION_CHANGED:
	case QUESTION_REVOKED:
		ask_again(call, &question, question_why_anew((enum question_rule)judged));
		break;
	case QUESTION_GONE:
		api_problem(call, PROBLEM_APPROVAL_OVER,
			    settings == call->admin->gate->no_settings
				    ? "The run or MCP server that made this request is not "
				      "attached. Start it again with the same file and variables, "
				      "or deny the request."
				    : "The action is no longer configured, so the request cannot "
				      "be sent. "
				      "Deny it, or restore the action.");
		break;
	case QUESTION_UNREADABLE:
		api_problem(call, PROBLEM_APPROVAL_OVER,
			    "The action's configuration has changed and no longer accepts this "
			    "request. Deny it, or restore the configuration.");
		break;
	default:
		api_problem(call, PROBLEM_OVERLOADED, NULL);
		break;
	}
}

/* Its run may have ended on another machine, so whoever approves the write also sends it. */
static void adopt(struct gate *gate, const struct store_operation *write)
{
	const struct settings_upstream *own =
		adoption_match(gate_settings_of(gate, write), write->upstream,
			       recovery_record_read(write->probe).rules);

	if (own && write->state == STATE_AWAITING_APPROVAL)
		adoption_add(gate, write->upstream, own->name, own->rules);
}

static void considered(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	struct store_command seen;

	if (api_operation_failed(call) || is_no_question(call))
		return;
	seen = *command;
	if (gate_settings_of(call->admin->gate, &seen.operation) == call->admin->gate->no_settings)
		offers_load(call->admin->gate); /* its name may have expired */
	adopt(call->admin->gate, &seen.operation);
	if (seen.operation.state != STATE_AWAITING_APPROVAL)
		answer_over(call);
	else if (!approval_may_decide(
			 operation_action(gate_settings_of(call->admin->gate, &seen.operation),
					  &seen.operation),
			 &call->caller))
		api_problem(call, PROBLEM_FORBIDDEN, "You are not one of this action's approvers.");
	else
		judge(call, &seen);
}

/* -- reading it -------------------------------------------------------------------- */

/* NULL, or what is wrong with the body. */
static const char *read_answer(const struct api_call *call, struct answering *answering)
{
	struct store_consent *consent = &answering->consent;

	*consent = (struct store_consent){
		.by = call->caller.credential,
		.agent = call->caller.agent,
		.account = call->caller.account,
		.role = call->caller.role,
		.why = api_text(call, "why"),
	};
	if (!hex_read(api_text(call, "fingerprint"), consent->fingerprint.bytes, HASH_SIZE))
		return "\"fingerprint\" must be the 64 hexadecimal digits from the request you "
		       "reviewed.";
	answering->has_question = api_text(call, "question").len != 0;
	if (answering->has_question &&
	    !hex_read(api_text(call, "question"), consent->policy.bytes, HASH_SIZE))
		return "\"question\" must be the 64 hexadecimal digits from the request you "
		       "reviewed.";
	if (consent->why.len > WHY_MAX)
		return "\"why\" must be a string of at most 2000 bytes.";
	if (!answering->is_approval && consent->why.len == 0)
		return "\"why\" must be a string of 1 to 2000 bytes. It is returned to the "
		       "requester.";
	return NULL;
}

void api_answer_approval(struct api_call *call)
{
	struct answering *answering = api_state_new(call, sizeof(*answering));
	const char *wrong;

	if (!answering)
		return;
	answering->is_approval = call->endpoint->kind == STORE_APPROVE;
	wrong = read_answer(call, answering);
	if (wrong)
		api_problem(call, PROBLEM_BODY_MALFORMED, wrong);
	else
		api_find_operation(call, &call->id, considered);
}
