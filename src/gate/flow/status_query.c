/*
 * Finds, lists and cancels a caller's operations, for any face.
 *
 * Every look-up is limited to the caller's own account inside the store; for anybody else an
 * operation is simply not there (404). The store also withholds an operation from a caller of its
 * account whose identifying headers differ. With ?wait=N the answer waits for the operation's end,
 * in the same waiting room as duplicates do. What is found is shown, or cancelled, once the
 * services that it is of have said that the caller's credential still holds, where they are asked
 * that.
 */
#include "gate/flow/status_query.h"

#include "gate/background/background.h"
#include "gate/caller/access.h"
#include "gate/caller/caller.h"
#include "gate/caller/header_check.h"
#include "gate/caller/sender.h"
#include "gate/flow/declared/status.h"
#include "gate/flow/withholding.h"
#include "gate/message/restore_hold.h"
#include "gate/next/next_action.h"
#include "store/logic/rules.h"

enum { HOLDERS_MAX = 50 }; /* of one value, in any action, path and account */

static int64_t now_ms(const struct status_query *query)
{
	return env_wall_ms(query->worker->gate->env);
}

static void ask(struct status_query *query, store_done done)
{
	query->command.mem = query->mem;
	query->command.caller.legacy_account = query->caller.evidence.legacy_account;
	query->command.caller.headers = query->headers;
	query->command.caller.task = query->caller.task;
	query->command.done = done;
	query->command.owner = query;
	gate_ask(&query->worker->station, &query->command);
}

/* False: the query was refused. */
static bool digest_headers(struct status_query *query)
{
	const struct request_sender sender = {.task = caller_task(&query->caller, query->task),
					      .attempt = query->attempt,
					      .headers = query->fields,
					      .header_count = query->field_count};
	const struct header_request subject = {
		.sender = &sender,
		.settings = query->generation->settings,
		.vault = query->worker->gate->vault,
		.caller = &query->caller,
		.fields = query->fields,
		.field_count = query->field_count,
		.target = query->target,
		.flags = HEADERS_RECORDED,
		.may_be_in_mesh = true,
		.secrets = str_after(query->target, STR("?")),
	};

	if (header_check_make(&subject, query->mem, &query->headers) == 0)
		return true;
	query->refuse(query, PROBLEM_OVERLOADED, MEMORY_EXHAUSTED);
	return false;
}

/* False: the query was refused. */
static bool admit(struct status_query *query)
{
	if (memory_admit(&query->worker->gate->memory, query->mem,
			 fair_account(query->caller.account)))
		return digest_headers(query);
	query->refuse(query, PROBLEM_OVERLOADED, MEMORY_EXHAUSTED);
	return false;
}

static void refuse_other_headers(struct status_query *query)
{
	const struct header_difference *difference = &query->command.caller.difference;

	query->command.operation.state = 0;
	query->refuse(
		query, header_check_problem(difference),
		header_check_explain(difference,
				     "That write may have executed, but its operation is shown "
				     "only to a caller that sends the same headers.",
				     query->mem));
}

static bool is_withheld(const struct status_query *query, const struct store_operation *write)
{
	const struct settings *settings = query->generation->settings;

	return withholding_needs_request(settings, write) ||
	       withholding_applies(settings, query->worker->gate->vault, write, &query->headers,
				   query->mem);
}

/* A client that is told to repeat its request must not make a second write with that. */
static void withhold_found(struct status_query *query)
{
	struct store_operation *write = &query->command.operation;

	query->is_response_withheld = is_withheld(query, write);
	if (!query->is_response_withheld)
		return;
	write->answer.is_kept &= withholding_is_replayable(query->generation->settings, write,
							   &query->command.view, now_ms(query));
	if (header_digests_flags(write->header_digests) & HEADERS_RANDOM_KEY)
		write->token = STR(""); /* it would stand in for a missing header */
	withhold_response(write);
}

static void answer(struct status_query *query)
{
	struct store_command *command = &query->command;

	if (command->kind == STORE_LIST) {
		for (size_t i = 0; i < command->list.found_count; i++) {
			if (is_withheld(query, &command->list.found[i]))
				withhold_response(&command->list.found[i]);
		}
	} else {
		withhold_found(query);
	}
	query->answer(query);
}

/* True: the command was answered otherwise, and so is the query. */
static bool failed(struct status_query *query)
{
	if (memory_set_mode(query->mem, MEMORY_COUNT)) {
		query->command.operation.state = 0;
		query->refuse(query, PROBLEM_OVERLOADED, MEMORY_EXHAUSTED);
		return true;
	}
	switch (query->command.result) {
	case 0:
		return false;
	case STORE_ABSENT:
		query->command.operation.state = 0;
		query->refuse(query, PROBLEM_NOT_FOUND, "Operation not found.");
		return true;
	case STORE_WITHHELD:
		refuse_other_headers(query);
		return true;
	case STORE_HELD:
		query->refuse(query, PROBLEM_RESTORE_HOLD, RESTORE_HOLD_DETAIL);
		return true;
	case STORE_LOST:
		query->refuse(query, PROBLEM_NOT_CANCELLABLE,
			      query->command.operation.was_uncertain &&
					      next_action_of(query->generation->settings,
							     &query->command.operation,
							     now_ms(query))
						      .send
				      ? "It may have been made, and the gateway may still send it. "
					"Only an operator can stop that."
				      : NULL);
		return true;
	default:
		query->command.operation.state = 0;
		query->refuse(query, PROBLEM_STORE_UNAVAILABLE, NULL);
		return true;
	}
}

/* Checking. */

static void show(struct status_query *query);

/* Is anything of that service among what was found? */
static bool is_of_upstream(const struct status_query *query, size_t upstream)
{
	const struct store_command *command = &query->command;
	struct str name = query->generation->settings->upstreams[upstream].name;

	if (command->kind != STORE_LIST)
		return str_equal(upstream_plain_name(command->operation.upstream), name);
	for (size_t i = 0; i < command->list.found_count; i++) {
		if (str_equal(upstream_plain_name(command->list.found[i].upstream), name))
			return true;
	}
	return false;
}

static void checked(struct credential_check *check)
{
	struct status_query *query = check->owner;
	enum check_verdict verdict = check->verdict;

	credential_check_fini(check);
	query->checked++;
	if (verdict == CHECK_HOLDS) {
		show(query);
		return;
	}
	query->command.operation.state = 0;
	if (verdict == CHECK_ENDED)
		query->refuse(query, PROBLEM_UNAUTHENTICATED,
			      "The upstream no longer accepts this credential.");
	else
		query->refuse(query, PROBLEM_CREDENTIAL_UNCHECKED, NULL);
}

/* True: a service is being asked; `show` goes on when it has said yes. */
static bool must_check(struct status_query *query)
{
	const struct settings *settings = query->generation->settings;

	for (; query->checked < settings->upstream_count; query->checked++) {
		if (!credential_check_is_asked(settings, query->checked) ||
		    !is_of_upstream(query, query->checked))
			continue;
		query->check = (struct credential_check){
			.worker = query->worker,
			.generation = query->generation,
			.upstream = query->checked,
			.account = fair_account(query->caller.account),
			.owner = query,
			.done = checked,
		};
		query->start_check(query, &query->check);
		return true;
	}
	return false;
}

static void find(struct status_query *query);

static void woken(struct waiter *waiter)
{
	struct status_query *query = list_entry(waiter, struct status_query, waiter);

	query->wait_until_ms = 0;
	query->is_leaving = true;
	waiting_leave(&query->worker->gate->waiting, waiter);
}

static void left(struct waiter *waiter)
{
	struct status_query *query = list_entry(waiter, struct status_query, waiter);

	query->has_waiter = false;
	find(query);
}

/* True: it waits, or looks once more before it does. */
static bool wait_for_end(struct status_query *query)
{
	struct loop *loop = &query->worker->station.loop;
	unsigned max = query->generation->settings->tokens.max_waiters;

	if (query->has_waiter) {
		query->waiter.seen_state = query->command.operation.state;
		waiting_sit(&query->waiter, query->wait_until_ms - loop->now_ms);
		return true;
	}
	query->waiter.credential = query->caller.credential;
	query->waiter.account = fair_account(query->caller.account);
	query->waiter.woken = woken;
	query->waiter.left = left;
	if (!waiting_enter(&query->worker->gate->waiting, &query->waiter, loop, &query->id, max))
		return false;
	query->has_waiter = true;
	find(query);
	return true;
}

static void found(struct store_command *command)
{
	struct status_query *query = command->owner;
	bool is_open = command->result == 0 && operation_is_open(command->operation.state);
	bool may_wait = query->wait_until_ms > query->worker->station.loop.now_ms;

	if (command->makes_due)
		background_poke(query->worker->gate);
	if (is_open && may_wait && !query->is_gone && wait_for_end(query))
		return;
	if (query->has_waiter) {
		woken(&query->waiter);
		return;
	}
	if (!failed(query))
		show(query);
}

/* It may have waited: whoever has been revoked meanwhile is told nothing. */
static void find(struct status_query *query)
{
	if (!caller_holds(query->worker->gate, &query->caller)) {
		if (query->has_waiter) { /* leave first: the refusal frees the waiter */
			woken(&query->waiter);
			return;
		}
		query->command.operation.state = 0;
		query->refuse(query, PROBLEM_UNAUTHENTICATED,
			      "The credential has expired or was revoked.");
		return;
	}
	query->command = (struct store_command){
		.kind = STORE_FIND,
		.find.by_id = true,
		.operation = {.id = query->id, .account = query->caller.account},
		.caller.credentials = query->caller.credential_lines,
		.attempt = {.agent = query->caller.agent},
	};
	query->caller.credential_lines = STR(""); /* after a wait they may be outdated */
	memory_set_mode(query->mem, MEMORY_REPLAY);
	ask(query, found);
}

static void cancelled(struct store_command *command)
{
	struct status_query *query = command->owner;

	if (failed(query))
		return;
	waiting_call(&query->worker->gate->waiting, &query->id);
	if (command->makes_due)
		background_poke(query->worker->gate);
	answer(query);
}

static void cancel(struct status_query *query)
{
	query->command = (struct store_command){
		.kind = STORE_MOVE,
		.move.event = EVENT_CANCELLED,
		.move.any_epoch = true,
		.move.retention_ms = query->generation->settings->tokens.retention_ms,
		.operation =
			{
				.id = query->id,
				.account = query->caller.account,
				.reason = STR("cancelled by the client"),
				.decider = DECIDER_CLIENT,
			},
	};
	ask(query, cancelled);
}

/* Withholds the operations of upstreams that the account may not use. True: it was refused. */
static bool withhold_forbidden(struct status_query *query)
{
	struct store_command *command = &query->command;
	bool is_list = command->kind == STORE_LIST;
	struct store_operation *all = is_list ? command->list.found : &command->operation;
	size_t count = is_list ? command->list.found_count : 1, kept = 0;

	for (size_t i = 0; i < count; i++) {
		if (access_allows(query->generation, all[i].upstream, query->caller.account)) {
			all[kept++] = all[i];
		} else if (is_list && !command->list.filter_token.len) {
			command->list.found_count--;
			command->list.withheld_count++;
		} else {
			command->operation.state = 0;
			query->refuse(
				query, PROBLEM_FORBIDDEN,
				access_explain(all[i].upstream, query->caller.account, query->mem));
			return true;
		}
	}
	return false;
}

static void holders_listed(struct store_command *holders)
{
	struct status_query *query = holders->owner;

	query->command.result = holders->result;
	if (failed(query))
		return;
	for (size_t i = 0; i < holders->list.found_count; i++) {
		if (!declared_status_is_others(query, &holders->list.found[i]))
			continue;
		query->refuse(query, PROBLEM_OTHER_CALLER,
			      "The write with this business key was made by another account, "
			      "task or credential, and may have executed. Ask with its API key "
			      "and credential, or ask an operator for its outcome.");
		return;
	}
	show(query);
}

/* The caller has no write with its business key, but another caller may. */
static void list_holders(struct status_query *query)
{
	struct store_command *holders = arena_alloc(query->mem, sizeof(*holders));

	if (!holders) {
		query->refuse(query, PROBLEM_OVERLOADED, MEMORY_EXHAUSTED);
		return;
	}
	*holders = (struct store_command){
		.kind = STORE_LIST,
		.mem = query->mem,
		.done = holders_listed,
		.owner = query,
		.page.limit = HOLDERS_MAX,
		.list = {.filter_term = query->command.list.filter_term,
			 .filter_action = query->command.list.filter_action,
			 .filter_keys = KEYS_HELD},
	};
	gate_ask(&query->worker->station, holders);
}

/* An empty result for a key would suggest that the write never arrived. */
static void listed(struct store_command *command)
{
	struct status_query *query = command->owner;
	/* The key may also have an earlier failure, under a credential that has since expired. */
	bool lacks_result =
		command->result == 0 && command->list.filter_token.len &&
		!(command->list.found_count && command->list.found[0].state == STATE_COMPLETED);

	if (lacks_result && command->caller.met_other_task) {
		query->refuse(query, PROBLEM_FORBIDDEN,
			      "A write outside this API key's task has that idempotency key, and "
			      "may have executed. Ask an operator for its outcome.");
		return;
	}
	if (lacks_result && command->list.withheld_count)
		command->result = STORE_WITHHELD;
	if (failed(query))
		return;
	if (query->business_key.len && !declared_status_select(query) && !command->page.has_more &&
	    operation_id_equal(&command->page.before, &(struct operation_id){0}))
		list_holders(query);
	else
		show(query);
}

static void result_reported(struct store_command *note)
{
	answer(note->owner);
}

static bool gives_success(const struct status_query *query, const struct store_operation *write)
{
	return write->is_per_content && !write->is_reported_twice && write->answer.is_kept &&
	       record_is_done(write) &&
	       query->returns >= (record_is_running_job(write) ? RETURNS_ANY_RESPONSE
							       : RETURNS_FINAL_RESPONSE);
}

/*
 * A client that learns of a background failure, or gets the response of a write that is unique per
 * content, makes a new write with its next request. A list without a key does not count. True: the
 * answer follows once that is stored.
 */
static bool report_result(struct status_query *query)
{
	const struct store_command *found = &query->command;
	const struct store_operation *write = &found->operation;
	struct store_command *note;

	if (found->kind == STORE_LIST) {
		if (!found->list.found_count ||
		    !(found->list.filter_token.len || query->business_key.len))
			return false;
		write = &found->list.found[0];
	}
	if (query->is_gone ||
	    !(record_has_unreported_failure(write) || gives_success(query, write) ||
	      (record_awaits_report(write) && operation_is_terminal(write->state))) ||
	    (write->answer.status && is_withheld(query, write)))
		return false;
	note = arena_alloc(query->mem, sizeof(*note));
	if (!note)
		return false;
	*note = gate_find_command(write->id, query->mem, result_reported, query);
	note->find.report = record_is_done(write) ? REPORTS_SUCCESS : REPORTS_FAILURE;
	gate_ask(&query->worker->station, note);
	return true;
}

/* What was found is its caller's to see, as far as we know. */
static void show(struct status_query *query)
{
	if (withhold_forbidden(query) || must_check(query))
		return;
	if (query->is_cancel)
		cancel(query);
	else if (!report_result(query))
		answer(query);
}

void status_query_find(struct status_query *query, int64_t wait_ms)
{
	int64_t max_ms = query->generation->settings->tokens.max_wait_ms;

	query->wait_until_ms =
		query->worker->station.loop.now_ms + (wait_ms < max_ms ? wait_ms : max_ms);
	if (admit(query))
		find(query);
}

void status_query_cancel(struct status_query *query)
{
	query->is_cancel = true;
	query->caller.credential_lines = STR(""); /* a renewal would hurry the write */
	if (digest_headers(query))
		find(query);
}

void status_query_list(struct status_query *query)
{
	if (query->caller.evidence.is_anonymous && !query->command.list.filter_token.len) {
		query->refuse(query, PROBLEM_UNAUTHENTICATED,
			      "Listing operations needs a credential. Without one, look up a "
			      "single operation by its id or with ?token=IDEMPOTENCY_KEY.");
		return;
	}
	if (!caller_may_name(&query->caller, query->command.list.filter_task)) {
		query->refuse(query, PROBLEM_FORBIDDEN,
			      caller_explain_task(&query->caller, query->mem));
		return;
	}
	if (query->caller.task.len && !query->command.list.filter_token.len)
		query->command.list.filter_task = query->caller.task; /* it has an index */
	query->command.page.filter_account = query->caller.account;
	if (!admit(query))
		return;
	if (declared_status_add_filters(query) == 0)
		ask(query, listed);
	else
		query->refuse(query, PROBLEM_OVERLOADED, MEMORY_EXHAUSTED);
}

void status_query_gone(struct status_query *query)
{
	query->is_gone = true;
	if (query->has_waiter && query->waiter.is_sitting && !query->is_leaving) {
		loop_timer_cancel(&query->waiter.timer);
		woken(&query->waiter);
	}
}
