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
#include "gate/flow/inquiry.h"

#include "gate/background/background.h"
#include "gate/background/plan.h"
#include "gate/caller/access.h"
#include "gate/caller/caller.h"
#include "gate/caller/header_check.h"
#include "gate/flow/declared/status.h"
#include "gate/restore_hold.h"
#include "store/logic/rules.h"

enum { HOLDERS_MAX = 50 }; /* of one value, in any action, path and account */

static int64_t now_ms(const struct inquiry *inquiry)
{
	return env_wall_ms(inquiry->worker->gate->env);
}

static void ask(struct inquiry *inquiry, store_done done)
{
	inquiry->command.mem = inquiry->mem;
	inquiry->command.caller.legacy_account = inquiry->caller.evidence.legacy_account;
	inquiry->command.caller.headers = inquiry->headers;
	inquiry->command.caller.task = inquiry->caller.task;
	inquiry->command.done = done;
	inquiry->command.owner = inquiry;
	gate_ask(&inquiry->worker->station, &inquiry->command);
}

/* False: the query was refused. */
static bool digest_headers(struct inquiry *inquiry)
{
	const struct header_request subject = {
		.settings = inquiry->generation->settings,
		.vault = inquiry->worker->gate->vault,
		.caller = &inquiry->caller,
		.fields = inquiry->fields,
		.field_count = inquiry->field_count,
		.target = inquiry->target,
		.flags = HEADERS_RECORDED,
		.may_be_in_mesh = true,
	};

	if (header_check_make(&subject, inquiry->mem, &inquiry->headers) == 0)
		return true;
	inquiry->refuse(inquiry, PROBLEM_OVERLOADED, MEMORY_EXHAUSTED);
	return false;
}

/* False: the query was refused. */
static bool admit(struct inquiry *inquiry)
{
	if (memory_admit(&inquiry->worker->gate->memory, inquiry->mem,
			 fair_account(inquiry->caller.account)))
		return digest_headers(inquiry);
	inquiry->refuse(inquiry, PROBLEM_OVERLOADED, MEMORY_EXHAUSTED);
	return false;
}

static void refuse_other_headers(struct inquiry *inquiry)
{
	const struct header_difference *difference = &inquiry->command.caller.difference;

	inquiry->command.operation.state = 0;
	inquiry->refuse(
		inquiry, header_check_problem(difference),
		header_check_explain(difference,
				     "That write may have executed, but its operation is shown "
				     "only to a caller with the same headers.",
				     inquiry->mem));
}

/* Removes the response of a private operation, and what was copied from it. True if it is one. */
static bool conceal(const struct inquiry *inquiry, struct store_operation *operation)
{
	if (!header_digests_are_private(operation->header_digests, &inquiry->headers))
		return false;
	operation->answer.headers = operation->answer.body = STR("");
	operation->reference = operation->resource = STR("");
	return true;
}

static void answer(struct inquiry *inquiry)
{
	struct store_command *command = &inquiry->command;

	if (command->kind == STORE_LIST) {
		for (size_t i = 0; i < command->list.found_count; i++)
			conceal(inquiry, &command->list.found[i]);
	} else {
		plan_mark(inquiry->generation->settings, &command->operation,
			  &store_found(command)->request, now_ms(inquiry));
		inquiry->is_response_withheld = conceal(inquiry, &command->operation);
	}
	inquiry->answer(inquiry);
}

/* True: the command was answered otherwise, and so is the inquiry. */
static bool failed(struct inquiry *inquiry)
{
	if (memory_set_mode(inquiry->mem, MEMORY_COUNT)) {
		inquiry->command.operation.state = 0;
		inquiry->refuse(inquiry, PROBLEM_OVERLOADED, MEMORY_EXHAUSTED);
		return true;
	}
	switch (inquiry->command.result) {
	case 0:
		return false;
	case STORE_ABSENT:
		inquiry->command.operation.state = 0;
		inquiry->refuse(inquiry, PROBLEM_NOT_FOUND, "Operation not found.");
		return true;
	case STORE_WITHHELD:
		refuse_other_headers(inquiry);
		return true;
	case STORE_HELD:
		inquiry->refuse(inquiry, PROBLEM_RESTORE_HOLD, RESTORE_HOLD_DETAIL);
		return true;
	case STORE_LOST:
		inquiry->refuse(
			inquiry, PROBLEM_NOT_CANCELLABLE,
			inquiry->command.operation.was_uncertain &&
					plan_will_send(inquiry->generation->settings,
						       &inquiry->command.operation, NULL,
						       now_ms(inquiry))
				? "It may have been made, and the gateway may still send it. "
				  "Only an operator can stop that."
				: NULL);
		return true;
	default:
		inquiry->command.operation.state = 0;
		inquiry->refuse(inquiry, PROBLEM_STORE_UNAVAILABLE, NULL);
		return true;
	}
}

/* Checking. */

static void show(struct inquiry *inquiry);

/* Is anything of that service among what was found? */
static bool is_of_upstream(const struct inquiry *inquiry, size_t upstream)
{
	const struct store_command *command = &inquiry->command;
	struct str name = inquiry->generation->settings->upstreams[upstream].name;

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
	struct inquiry *inquiry = check->owner;
	enum check_verdict verdict = check->verdict;

	credential_check_fini(check);
	inquiry->checked++;
	if (verdict == CHECK_HOLDS) {
		show(inquiry);
		return;
	}
	inquiry->command.operation.state = 0;
	if (verdict == CHECK_ENDED)
		inquiry->refuse(inquiry, PROBLEM_UNAUTHENTICATED,
				"The upstream no longer accepts this credential.");
	else
		inquiry->refuse(inquiry, PROBLEM_CREDENTIAL_UNCHECKED, NULL);
}

/* True: a service is being asked; `show` goes on when it has said yes. */
static bool must_check(struct inquiry *inquiry)
{
	const struct settings *settings = inquiry->generation->settings;

	for (; inquiry->checked < settings->upstream_count; inquiry->checked++) {
		if (!credential_check_is_asked(settings, inquiry->checked) ||
		    !is_of_upstream(inquiry, inquiry->checked))
			continue;
		inquiry->check = (struct credential_check){
			.worker = inquiry->worker,
			.generation = inquiry->generation,
			.upstream = inquiry->checked,
			.account = fair_account(inquiry->caller.account),
			.owner = inquiry,
			.done = checked,
		};
		inquiry->start_check(inquiry, &inquiry->check);
		return true;
	}
	return false;
}

static void find(struct inquiry *inquiry);

static void woken(struct waiter *waiter)
{
	struct inquiry *inquiry = list_entry(waiter, struct inquiry, waiter);

	inquiry->wait_until_ms = 0;
	inquiry->is_leaving = true;
	waiting_leave(&inquiry->worker->gate->waiting, waiter);
}

static void left(struct waiter *waiter)
{
	struct inquiry *inquiry = list_entry(waiter, struct inquiry, waiter);

	inquiry->has_waiter = false;
	find(inquiry);
}

/* True: it waits, or looks once more before it does. */
static bool wait_for_end(struct inquiry *inquiry)
{
	struct loop *loop = &inquiry->worker->station.loop;
	unsigned max = inquiry->generation->settings->tokens.max_waiters;

	if (inquiry->has_waiter) {
		inquiry->waiter.seen_state = inquiry->command.operation.state;
		waiting_sit(&inquiry->waiter, inquiry->wait_until_ms - loop->now_ms);
		return true;
	}
	inquiry->waiter.credential = inquiry->caller.credential;
	inquiry->waiter.account = fair_account(inquiry->caller.account);
	inquiry->waiter.woken = woken;
	inquiry->waiter.left = left;
	if (!waiting_enter(&inquiry->worker->gate->waiting, &inquiry->waiter, loop, &inquiry->id,
			   max))
		return false;
	inquiry->has_waiter = true;
	find(inquiry);
	return true;
}

static void found(struct store_command *command)
{
	struct inquiry *inquiry = command->owner;
	bool is_open = command->result == 0 && operation_is_open(command->operation.state);
	bool may_wait = inquiry->wait_until_ms > inquiry->worker->station.loop.now_ms;

	if (command->makes_due)
		background_poke(inquiry->worker->gate);
	if (is_open && may_wait && !inquiry->is_gone && wait_for_end(inquiry))
		return;
	if (inquiry->has_waiter) {
		woken(&inquiry->waiter);
		return;
	}
	if (!failed(inquiry))
		show(inquiry);
}

/* It may have waited: whoever has been revoked meanwhile is told nothing. */
static void find(struct inquiry *inquiry)
{
	if (!caller_holds(inquiry->worker->gate, &inquiry->caller)) {
		if (inquiry->has_waiter) { /* leave first: the refusal frees the waiter */
			woken(&inquiry->waiter);
			return;
		}
		inquiry->command.operation.state = 0;
		inquiry->refuse(inquiry, PROBLEM_UNAUTHENTICATED,
				"The credential has expired or was revoked.");
		return;
	}
	inquiry->command = (struct store_command){
		.kind = STORE_FIND,
		.find.by_id = true,
		.operation = {.id = inquiry->id, .account = inquiry->caller.account},
		.caller.credentials = inquiry->caller.credential_lines,
		.attempt = {.agent = inquiry->caller.agent},
	};
	inquiry->caller.credential_lines = STR(""); /* after a wait they may be outdated */
	memory_set_mode(inquiry->mem, MEMORY_REPLAY);
	ask(inquiry, found);
}

static void cancelled(struct store_command *command)
{
	struct inquiry *inquiry = command->owner;

	if (failed(inquiry))
		return;
	waiting_call(&inquiry->worker->gate->waiting, &inquiry->id);
	if (command->makes_due)
		background_poke(inquiry->worker->gate);
	answer(inquiry);
}

static void cancel(struct inquiry *inquiry)
{
	inquiry->command = (struct store_command){
		.kind = STORE_MOVE,
		.move.event = EVENT_CANCELLED,
		.move.any_epoch = true,
		.move.retention_ms = inquiry->generation->settings->tokens.retention_ms,
		.operation =
			{
				.id = inquiry->id,
				.account = inquiry->caller.account,
				.reason = STR("cancelled by the client"),
				.decided_by = STR("caller"),
			},
	};
	ask(inquiry, cancelled);
}

/* Withholds the operations of upstreams that the account may not use. True: it was refused. */
static bool withhold_forbidden(struct inquiry *inquiry)
{
	struct store_command *command = &inquiry->command;
	bool is_list = command->kind == STORE_LIST;
	struct store_operation *all = is_list ? command->list.found : &command->operation;
	size_t count = is_list ? command->list.found_count : 1, kept = 0;

	for (size_t i = 0; i < count; i++) {
		if (access_allows(inquiry->generation, all[i].upstream, inquiry->caller.account)) {
			all[kept++] = all[i];
		} else if (is_list && !command->list.filter_token.len) {
			command->list.found_count--;
			command->list.withheld_count++;
		} else {
			command->operation.state = 0;
			inquiry->refuse(inquiry, PROBLEM_FORBIDDEN,
					access_explain(all[i].upstream, inquiry->caller.account,
						       inquiry->mem));
			return true;
		}
	}
	return false;
}

static void holders_listed(struct store_command *holders)
{
	struct inquiry *inquiry = holders->owner;

	inquiry->command.result = holders->result;
	if (failed(inquiry))
		return;
	for (size_t i = 0; i < holders->list.found_count; i++) {
		if (!declared_status_is_others(inquiry, &holders->list.found[i]))
			continue;
		inquiry->refuse(inquiry, PROBLEM_OTHER_CALLER,
				"The write with this business key was made by another account, "
				"task or credential, and may have executed. Ask with its API key "
				"and credential, or ask an operator for its outcome.");
		return;
	}
	show(inquiry);
}

/* The caller has no write with its business key, but another caller may. */
static void list_holders(struct inquiry *inquiry)
{
	struct store_command *holders = arena_alloc(inquiry->mem, sizeof(*holders));

	if (!holders) {
		inquiry->refuse(inquiry, PROBLEM_OVERLOADED, MEMORY_EXHAUSTED);
		return;
	}
	*holders = (struct store_command){
		.kind = STORE_LIST,
		.mem = inquiry->mem,
		.done = holders_listed,
		.owner = inquiry,
		.page.limit = HOLDERS_MAX,
		.list = {.filter_term = inquiry->command.list.filter_term,
			 .filter_action = inquiry->command.list.filter_action,
			 .filter_keys = KEYS_HELD},
	};
	gate_ask(&inquiry->worker->station, holders);
}

/* An empty result for a key would suggest that the write never arrived. */
static void listed(struct store_command *command)
{
	struct inquiry *inquiry = command->owner;
	/* The key may also have an earlier failure, under a credential that has since expired. */
	bool lacks_result =
		command->result == 0 && command->list.filter_token.len &&
		!(command->list.found_count && command->list.found[0].state == STATE_COMPLETED);

	if (lacks_result && command->caller.met_other_task) {
		inquiry->refuse(inquiry, PROBLEM_FORBIDDEN,
				"A write outside this API key's task has that idempotency key, and "
				"may have executed. Ask an operator for its outcome.");
		return;
	}
	if (lacks_result && command->list.withheld_count)
		command->result = STORE_WITHHELD;
	if (failed(inquiry))
		return;
	if (inquiry->business_key.len && !declared_status_select(inquiry) &&
	    !command->page.has_more &&
	    operation_id_equal(&command->page.before, &(struct operation_id){0}))
		list_holders(inquiry);
	else
		show(inquiry);
}

static void result_reported(struct store_command *note)
{
	answer(note->owner);
}

static bool gives_success(const struct inquiry *inquiry, const struct store_operation *write)
{
	return write->is_per_content && !write->is_reported_twice && write->answer.is_kept &&
	       record_is_done(write) &&
	       inquiry->returns >= (record_is_running_job(write) ? RETURNS_ANY_RESPONSE
								 : RETURNS_FINAL_RESPONSE) &&
	       !header_digests_are_private(write->header_digests, &inquiry->headers);
}

/*
 * A client that learns of a background failure, or gets the response of a write that is unique per
 * content, makes a new write with its next request. A list without a key does not count. True: the
 * answer follows once that is stored.
 */
static bool report_result(struct inquiry *inquiry)
{
	const struct store_command *found = &inquiry->command;
	const struct store_operation *write = &found->operation;
	struct store_command *note;

	if (found->kind == STORE_LIST) {
		if (!found->list.found_count ||
		    !(found->list.filter_token.len || inquiry->business_key.len))
			return false;
		write = &found->list.found[0];
	}
	if (inquiry->is_gone ||
	    !(record_has_unreported_failure(write) || gives_success(inquiry, write) ||
	      (record_awaits_report(write) && operation_is_terminal(write->state))))
		return false;
	note = arena_alloc(inquiry->mem, sizeof(*note));
	if (!note)
		return false;
	*note = (struct store_command){
		.kind = STORE_FIND,
		.mem = inquiry->mem,
		.done = result_reported,
		.owner = inquiry,
		.find = {.by_id = true,
			 .report = record_is_done(write) ? REPORTS_SUCCESS : REPORTS_FAILURE},
		.operation.id = write->id};
	gate_ask(&inquiry->worker->station, note);
	return true;
}

/* What was found is its caller's to see, as far as we know. */
static void show(struct inquiry *inquiry)
{
	if (withhold_forbidden(inquiry) || must_check(inquiry))
		return;
	if (inquiry->is_cancel)
		cancel(inquiry);
	else if (!report_result(inquiry))
		answer(inquiry);
}

void inquiry_find(struct inquiry *inquiry, int64_t wait_ms)
{
	int64_t max_ms = inquiry->generation->settings->tokens.max_wait_ms;

	inquiry->wait_until_ms =
		inquiry->worker->station.loop.now_ms + (wait_ms < max_ms ? wait_ms : max_ms);
	if (admit(inquiry))
		find(inquiry);
}

void inquiry_cancel(struct inquiry *inquiry)
{
	inquiry->is_cancel = true;
	inquiry->caller.credential_lines = STR(""); /* a renewal would hurry the write */
	if (digest_headers(inquiry))
		find(inquiry);
}

void inquiry_list(struct inquiry *inquiry)
{
	if (inquiry->caller.evidence.is_anonymous && !inquiry->command.list.filter_token.len) {
		inquiry->refuse(inquiry, PROBLEM_UNAUTHENTICATED,
				"Listing operations needs a credential. Without one, look up a "
				"single operation by its id or with ?token=IDEMPOTENCY_KEY.");
		return;
	}
	if (!caller_may_name(&inquiry->caller, inquiry->command.list.filter_task)) {
		inquiry->refuse(inquiry, PROBLEM_FORBIDDEN,
				caller_explain_task(&inquiry->caller, inquiry->mem));
		return;
	}
	if (inquiry->caller.task.len && !inquiry->command.list.filter_token.len)
		inquiry->command.list.filter_task = inquiry->caller.task; /* it has an index */
	inquiry->command.page.filter_account = inquiry->caller.account;
	if (!admit(inquiry))
		return;
	if (declared_status_add_filters(inquiry) == 0)
		ask(inquiry, listed);
	else
		inquiry->refuse(inquiry, PROBLEM_OVERLOADED, MEMORY_EXHAUSTED);
}

void inquiry_gone(struct inquiry *inquiry)
{
	inquiry->is_gone = true;
	if (inquiry->has_waiter && inquiry->waiter.is_sitting && !inquiry->is_leaving) {
		loop_timer_cancel(&inquiry->waiter.timer);
		woken(&inquiry->waiter);
	}
}
