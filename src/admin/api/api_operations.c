/*
 * Operations from the operator's side: looking at them, and deciding about one.
 *
 * A decision is read whole, then the operation's record (what it opens and how long it is kept is
 * written there), then the store is told; its answer is the operation as it is then. Between the
 * two somebody else may move it: the store judges again and refuses (STORE_LOST).
 */
#include "admin/api/api.h"

#include "admin/api/decision.h"
#include "core/query.h"
#include "gate/background/background.h"
#include "gate/message/caps.h"
#include "gate/message/query.h"
#include "gate/next/next_action.h"
#include "gate/project/project.h"
#include "gate/view/operation_json.h"
#include "gate/view/story_json.h"

#include <stdio.h>
#include <sys/param.h>

/* A decision under way. */
struct deciding {
	struct decision decision;
	struct store_command seen; /* the find of its operation */
	struct arena owners;
};

/* -- looking ----------------------------------------------------------------------- */

/* How far back a search could look. Projects may differ in retention, so the shortest counts. */
static void write_reach(struct json_writer *json, const struct api_call *call)
{
	const struct store_list *list = &call->command.list;
	const struct settings *settings = NULL;
	int64_t retention_ms = INT64_MAX;

	while ((settings = gate_next_settings(call->admin->gate, settings)))
		retention_ms = MIN(retention_ms, settings->tokens.retention_ms);
	json_put_object(json, "searched");
	if (list->oldest_ms && call->caller.has_all_accounts && !call->command.page.has_more &&
	    !list->filter_from_ms)
		json_put_time(json, "oldest", list->oldest_ms);
	json_put_integer(json, "retention_ms", retention_ms);
	json_close_object(json);
}

static void write_refusals(struct json_writer *json, const struct api_call *call)
{
	const struct store_list *list = &call->command.list;

	json_put_array(json, "refused_requests");
	for (size_t i = 0; i < list->refusal_count; i++) {
		const struct store_operation like = {.upstream = list->refusals[i].upstream};

		refused_request_json(json, &list->refusals[i],
				     gate_settings_of(call->admin->gate, &like), api_viewer(call));
	}
	json_close_array(json);
}

static void listed(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	struct json_writer *json = &call->json;

	if (api_operation_failed(call))
		return;
	api_find_obstacles(call);
	json_open_object(json);
	operation_list_with_hosts_json(json, command, call->admin->gate, api_viewer(call));
	if (command->list.with_refusals)
		write_refusals(json, call);
	if (command->list.with_oldest)
		write_reach(json, call);
	api_end_object(call);
}

/* Keeps the client's `limit` of the entries that remain of a full page. */
static void listed_full_page(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	size_t limit = *(const size_t *)call->state;

	api_find_obstacles(call);
	if (command->result == 0 && command->list.found_count > limit) {
		command->list.found_count = limit;
		command->page.has_more = true;
		command->page.next_before = command->list.found[limit - 1].id;
	}
	listed(command);
}

/* Tool errors that need no operator are common, and would leave a small page empty. */
static void ask_list(struct api_call *call)
{
	struct store_command *command = &call->command;

	if (!command->list.filter_blocking || !gate_has_short_hold(call->admin->gate)) {
		api_ask(call, listed);
	} else if (api_state_new(call, sizeof(size_t))) {
		*(size_t *)call->state = command->page.limit;
		command->page.limit = STORE_LIST_MAX;
		api_ask(call, listed_full_page);
	}
}

void api_list_operations(struct api_call *call)
{
	struct str query = call->exchange->request.parts.query, text;

	if (!api_read_filter(call, query))
		return;
	call->command.list.with_oldest =
		call->command.list.filter_business || query_find(query, STR("search"), &text);
	if (!query_find(query, STR("search"), &text))
		ask_list(call);
	else if (query_unescape(text, true, &call->exchange->mem, &text) && text.len)
		api_search(call, text, listed);
	else
		api_problem(call, PROBLEM_QUERY_MALFORMED,
			    "search must be a percent-encoded ID, key, reference or value.");
}

static void found(struct store_command *command)
{
	struct api_call *call = api_call_of(command);

	if (api_operation_failed(call))
		return;
	api_complete_preview(call);
	api_find_obstacles(call);
	operation_found_json(&call->json, command,
			     gate_settings_of(call->admin->gate, &command->operation),
			     env_wall_ms(call->admin->gate->env), api_viewer(call));
	api_json_end(call, 200);
}

void api_show_operation(struct api_call *call)
{
	api_find_with_preview(call, found);
}

/* -- deciding ---------------------------------------------------------------------- */

/* What a decision came too late for, or was never for. */
static void answer_lost(struct api_call *call, const struct decision *decision)
{
	static const struct {
		enum problem problem;
		const char *text;
	} kinds[] = {
		[DECISION_CANCEL] = {PROBLEM_NOT_CANCELLABLE,
				     "only an unsent operation can be cancelled"},
		[DECISION_RESOLVE] = {PROBLEM_NOT_RESOLVABLE,
				      "only an unknown operation can be resolved"},
		[DECISION_RELEASE] = {PROBLEM_NOT_RELEASABLE, "it owns no lock"},
		[DECISION_REFERENCE] =
			{PROBLEM_NOT_RESOLVABLE,
			 "only a completed one without a reference can be given one"},
		[DECISION_RESPONSE] = {PROBLEM_NOT_RESOLVABLE,
				       "only a response that an operator supplied can be replaced"},
		[DECISION_REPLACE] = {PROBLEM_NOT_RESOLVABLE,
				      "its response has just changed, so check it again"},
		[DECISION_SEND] = {PROBLEM_NOT_SENDABLE,
				   "only a background write that has left its queue can be sent"},
		[DECISION_STOP] = {PROBLEM_NOT_CANCELLABLE, "it has changed, so check it again"},
		[DECISION_DISMISS] =
			{PROBLEM_NOT_RESOLVABLE,
			 "only one that has ended and needs an operator can be dismissed"},
	};
	const struct store_operation *operation = &call->command.operation;
	char detail[128];

	if (decision->has_epoch && decision->epoch != operation->epoch)
		snprintf(detail, sizeof(detail),
			 "The operation was sent again and its epoch is now %u. Check the outcome "
			 "again.",
			 (unsigned)operation->epoch);
	else if (decision->has_epoch && record_has_supplied_response(operation))
		snprintf(detail, sizeof(detail),
			 "An operator has already supplied its response. To replace that, leave "
			 "out the epoch.");
	else if (decision->kind <= DECISION_RESOLVE && operation->is_version_2 &&
		 record_is_running_job(operation))
		snprintf(detail, sizeof(detail),
			 "The upstream has accepted it as a job. Check that job, and then use op "
			 "resolve without an epoch.");
	else if (decision->kind <= DECISION_RESOLVE && operation->state == STATE_RUNNING &&
		 !operation->job.accepted_ms)
		snprintf(detail, sizeof(detail),
			 "The operation is running. Without a response, it becomes unknown at the "
			 "upstream's `timeout`. Use op resolve then.");
	else
		snprintf(detail, sizeof(detail), "The operation is %s; %s.",
			 operation_state_name(operation->state), kinds[decision->kind].text);
	api_problem(call, kinds[decision->kind].problem, detail);
}

/* A lock that is taken away ends nothing that somebody in the waiting room waits for. */
void api_announce_decision(struct api_call *call, const struct decision *decision)
{
	const struct store_command *command = &call->command;
	struct gate *gate = call->admin->gate;
	struct log_line line;

	log_begin(&line, call->admin->gate->log, LOG_INFO, "operation-moved");
	log_text(&line, "operation", FORMAT_ID(&command->operation.id));
	log_str(&line, "by", decision->by);
	log_text(&line, "verb", decision_kind_name(decision->kind));
	log_text(&line, "state", operation_state_name(call->command.operation.state));
	log_end(&line);
	if (decision->kind != DECISION_RELEASE)
		waiting_call(&gate->waiting, &command->operation.id);
	if (command->makes_due)
		background_wake(gate);
}

/* Other writes have spent the budget that this one returned. */
static void answer_over_budget(struct api_call *call)
{
	const struct store_rule_view *view = &call->command.view;
	struct money asked = {.minor_units = view->spends};
	char detail[256];

	memcpy(asked.currency, view->currency, sizeof(asked.currency));
	problem_budget_detail(PROBLEM_BUDGET_EXCEEDED, view, &asked, detail, sizeof(detail));
	api_problem(call, PROBLEM_NOT_SENDABLE, detail);
}

static void decided(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	const struct deciding *deciding = call->state;

	if (command->result == STORE_OVER_BUDGET) {
		answer_over_budget(call);
		return;
	}
	if (command->result == STORE_OVER_CAP) {
		struct str cause = str_from(cap_exceeded_detail(command->view.cap, command->mem));

		cap_warn(call->admin->gate->log, command->view.cap, STR(""));
		api_problem(call, PROBLEM_NOT_SENDABLE,
			    arena_printf(command->mem, "%.*s " CAP_REMEDY, STR_ARG(cause)).at);
		return;
	}
	if (command->result == STORE_CAP_AMOUNT) {
		api_problem(call, PROBLEM_NOT_SENDABLE, CAP_STORED_AMOUNT_DETAIL);
		return;
	}
	if (command->result == STORE_NO_BUDGET) {
		api_problem(call, PROBLEM_NOT_SENDABLE,
			    "Its budget has expired. Cancel it instead.");
		return;
	}
	if (command->result == STORE_OTHER) {
		api_problem(call, PROBLEM_NOT_CANCELLABLE,
			    "Nothing was cancelled. --no-retry does not apply to a write from "
			    "version 1. "
			    "Cancel it without that option.");
		return;
	}
	if (api_operation_failed(call))
		return;
	if (command->result == STORE_REUSED) {
		api_problem(call, PROBLEM_NOT_RESOLVABLE,
			    "Another operation of this account and action has that reference.");
		return;
	}
	if (command->result == STORE_LOST) {
		answer_lost(call, &deciding->decision);
		return;
	}
	api_announce_decision(call, &deciding->decision);
	/* For the outbox, a success has always meant that the write was not made. */
	if (deciding->decision.kind == DECISION_STOP && !command->operation.has_finish)
		api_problem(call, PROBLEM_NOT_CANCELLABLE,
			    "The operation is unknown, so it may have been made. The gateway will "
			    "no longer send it by itself. Check the upstream, and use op resolve.");
	else
		api_find_operation(call, &call->id, found);
}

/* The history and the audit log keep what the operator overruled. */
static const char *weigh_confirmation(struct decision *decision, struct arena *mem)
{
	struct str difference = decision->difference, text;

	if (decision->is_dry_run || (!decision->is_confirmed && !difference.len))
		return NULL;
	if (decision->is_confirmed)
		text = decision->why = arena_printf(
			mem, "%.*s (Confirmed despite a warning.%s%.*s)", STR_ARG(decision->why),
			difference.len ? " " : "", STR_ARG(difference));
	else
		text = arena_printf(mem, "%.*s %s", STR_ARG(difference),
				    decision->owner.id[0]
					    ? "If it is this write's too, confirm it in a terminal "
					      "or the console."
					    : "It may be another write's. If the upstream changes "
					      "such values, confirm it "
					      "in a terminal or the console, or mark the field "
					      "server_assigned.");
	if (!text.at)
		return "The gateway is out of memory.";
	return decision->is_confirmed ? NULL : text.at;
}

static void carry_out(struct api_call *call)
{
	struct deciding *deciding = call->state;
	struct decision *decision = &deciding->decision;
	const struct store_operation *write = &deciding->seen.operation;
	const struct settings *settings = gate_settings_of(call->admin->gate, write);
	struct arena *mem = &call->exchange->mem;
	const char *wrong = weigh_confirmation(decision, mem);

	if (wrong) {
		api_problem(call, PROBLEM_BODY_MALFORMED, wrong);
		return;
	}
	if (decision->is_dry_run) {
		api_check_response(call, write, decision);
		return;
	}
	/* The same verdict again, now with the reference that it lacked. */
	if (decision->kind == DECISION_RESOLVE && decision->has_happened &&
	    decision->reference.len && write->state == STATE_COMPLETED && !write->reference.len &&
	    !write->answer.status)
		decision->kind = DECISION_REFERENCE;
	decision_command(decision, settings, &deciding->seen, env_wall_ms(call->admin->gate->env),
			 mem, &call->command);
	if (decision->kind == DECISION_SEND &&
	    cap_request_of(operation_action(settings, write), NULL, mem,
			   &call->command.move.caps) != 0)
		api_problem(call, PROBLEM_OVERLOADED, NULL);
	else
		api_ask(call, decided);
}

static void owners_listed(struct store_command *list)
{
	struct api_call *call = api_call_of(list);
	struct deciding *deciding = call->state;
	struct decision *decision = &deciding->decision;

	if (list->result == 0)
		decision->owner =
			decision_find_owner(&deciding->seen.operation, decision->result_id,
					    &list->list, &call->exchange->mem);
	arena_fini(&deciding->owners);
	if (decision->owner.id[0])
		decision->difference = decision->owner.sentence;
	if (!api_operation_failed(call))
		carry_out(call);
}

static void considered(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	struct deciding *deciding = call->state;
	struct decision *decision = &deciding->decision;
	struct gate *gate = call->admin->gate;
	const struct store_command seen = deciding->seen = *command;
	const struct settings *settings;
	const char *wrong = NULL;

	if (api_operation_failed(call))
		return;
	if (decision->response && record_is_erased(&seen.operation)) {
		api_problem(call, PROBLEM_NOT_RESOLVABLE,
			    "The operation was erased, so it stores no response.");
		return;
	}
	settings = gate_settings_of(gate, &seen.operation);
	if (decision->kind == DECISION_CANCEL &&
	    next_action_of(settings, &seen.operation, env_wall_ms(gate->env)).cancel_only_stops)
		decision->kind = DECISION_STOP;
	if (decision->kind == DECISION_STOP && decision->blocks_retries) {
		api_problem(
			call, PROBLEM_NOT_CANCELLABLE,
			"Nothing was changed, and the gateway may still send it. Its outcome is "
			"unknown, so cancel it without --no-retry, check the upstream, and then "
			"use op resolve.");
		return;
	}
	if (decision->response)
		wrong = decision_read_response(decision,
					       operation_action(settings, &seen.operation),
					       &seen.operation, &call->exchange->mem);
	if (decision->response && !wrong)
		wrong = decision_compare_response(decision, settings, &seen,
						  json_member_str(call->body, "business_key"));
	if (decision->response && seen.operation.state == STATE_COMPLETED)
		decision->kind = DECISION_RESPONSE;
	/* With an epoch, the operator saw an unknown write, and not this response. */
	if (decision->response && !wrong && !decision->has_epoch &&
	    record_has_supplied_response(&seen.operation))
		wrong = decision_replace(decision, settings, &seen);
	if (wrong)
		api_problem(call, PROBLEM_BODY_MALFORMED, wrong);
	else if (decision->result_id.len)
		api_list_owners(call, &seen.operation, decision, &deciding->owners, owners_listed);
	else
		carry_out(call);
}

void api_decide(struct api_call *call)
{
	struct deciding *deciding = api_state_new(call, sizeof(*deciding));
	const char *wrong;

	if (!deciding)
		return;
	wrong = decision_read((enum decision_kind)call->endpoint->kind, call->body,
			      &deciding->decision);
	if (!wrong)
		wrong = decision_read_checks(call->body, &deciding->decision);
	if (wrong)
		api_problem(call, PROBLEM_BODY_MALFORMED, wrong);
	else if (!decision_by(&deciding->decision, &call->caller, &call->exchange->mem))
		exchange_abort(call->exchange);
	else
		api_find_operation(call, &call->id, considered);
}
