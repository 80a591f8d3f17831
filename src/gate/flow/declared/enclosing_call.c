/* Ties a wrapped server's HTTP writes to its open tool calls (see enclosing_call.h). */
#include "gate/flow/declared/enclosing_call.h"

#include "gate/flow/declared/declared.h"
#include "json/json.h"

#include <stdio.h>
#include <sys/param.h>

/* The server needs a moment to return a refusal before mcp.wait ends. */
enum { RETURN_MS = 1000, ERROR_QUOTE_MAX = 200 };

#define MAY_BE_MADE "This write may have been made. "

static struct str describe(const struct request *request, enum problem problem);

/* The request's next call after `call`, or its first for NULL; or NULL. */
static struct enclosing_call *next_call(const struct request *request, struct enclosing_call *call)
{
	const struct list *head = request->input.calls;

	if (!head)
		return NULL;
	for (struct list *link = call ? call->link.next : head->next; link != head;
	     link = link->next) {
		call = list_entry(link, struct enclosing_call, link);
		if (str_equal(call->run, request->input.calls_run) &&
		    call->sent_us <= request->input.began_us)
			return call;
	}
	return NULL;
}

/* NOLINTBEGIN(bugprone-macro-parentheses): `call` is a new name */
#define for_each_call(call, request)                                                               \
	for (struct enclosing_call *call = next_call(request, NULL); call;                         \
	     call = next_call(request, call))
/* NOLINTEND(bugprone-macro-parentheses) */

void enclosing_call_find(struct request *request, struct list *calls, struct str run)
{
	struct request_input *input = &request->input;
	int64_t ends_us = 0;

	input->calls = calls;
	input->calls_run = run;
	for_each_call (call, request) {
		ends_us = MAX(ends_us, call->ends_us);
		input->call_count++;
	}
	if (!input->call_count)
		input->calls = NULL;
	if (!enclosing_call_decides(request))
		return;
	input->wait_ms = MAX((ends_us - input->began_us) / 1000 - RETURN_MS, 1);
	input->waits_by_default = false;
}

bool enclosing_call_decides(const struct request *request)
{
	return request->input.calls && request->policy.action &&
	       request->policy.action->is_implicit;
}

bool enclosing_call_is_open(const struct request *request)
{
	return next_call(request, NULL) != NULL;
}

bool enclosing_call_was_refused(const struct request *request, const struct operation_id *write)
{
	for_each_call (call, request) {
		if (call->problem == PROBLEM_POSSIBLE_REPEAT &&
		    operation_id_equal(&call->operation, write))
			return true;
	}
	return false;
}

/* A write of the file's own action keeps the upstream's error, and any advice for an operator. */
static enum problem refusal_of(const struct request *request)
{
	const struct request_result *result = &request->result;
	enum problem problem = result->problem.problem;

	if (!result->has_operation || request->must_settle || result->problem.finish_by_ms)
		return PROBLEM_NONE;
	if (problem == PROBLEM_POSSIBLE_REPEAT || problem == PROBLEM_OPERATION_RUNNING)
		return problem;
	if (result->outcome != OUTCOME_UNKNOWN)
		return PROBLEM_NONE;
	if (enclosing_call_decides(request) &&
	    (request->role == AS_SENDER || request->command.operation.has_hold))
		return PROBLEM_OUTCOME_UNKNOWN;
	return problem && request->recovers_itself ? PROBLEM_OUTCOME_UNKNOWN : PROBLEM_NONE;
}

static void note(const struct request *request, struct enclosing_call *call, enum problem problem,
		 struct str refusal)
{
	const struct request_result *result = &request->result;
	const struct store_operation *write = &request->command.operation;
	bool is_replay = result->is_replay && !result->problem.problem && record_is_done(write);

	if (is_replay) {
		call->replayed_ms = write->sent_ms ? write->sent_ms : write->created_ms;
		call->is_by_profile |= enclosing_call_decides(request);
	}
	if (is_replay || problem)
		call->is_shared |= request->input.call_count > 1;
	if (problem || operation_id_equal(&call->operation, &result->id)) {
		call->problem = problem;
		call->operation = result->id;
		snprintf(call->refusal, sizeof(call->refusal), "%.*s",
			 STR_ARG(str_cut(refusal, sizeof(call->refusal) - 1)));
	}
}

void enclosing_call_note(struct request *request)
{
	enum problem problem;
	struct str refusal;

	if (!request->input.calls || !request->result.has_operation)
		return;
	problem = refusal_of(request);
	refusal = problem ? describe(request, problem) : STR("");
	if (!refusal.at)
		return;
	if (problem && enclosing_call_decides(request))
		request->result.problem.brief = refusal.at;
	for_each_call (call, request)
		note(request, call, problem, refusal);
}

static const char *lead_of(const struct request *request, enum problem problem)
{
	if (problem == PROBLEM_POSSIBLE_REPEAT)
		return request->result.problem.lead ? request->result.problem.lead : MAY_BE_MADE;
	if (problem == PROBLEM_OPERATION_RUNNING)
		return "This write is still in progress. Calling again, unchanged, waits for its "
		       "result.";
	return MAY_BE_MADE "Do not reword it or make it another way. Call again, unchanged, "
			   "to find out.";
}

static struct str quote_error(const struct request *request)
{
	const struct store_answer *error = &request->command.operation.answer;
	struct str line = str_cut(error->body, MIN(str_find(error->body, '\n'), ERROR_QUOTE_MAX));

	if (!error->status)
		return STR("\nThe earlier call got no response.");
	return arena_printf(request->mem, "\nThe earlier call returned: HTTP %d %.*s",
			    error->status, STR_ARG(json_is_utf8(line) ? line : STR("")));
}

static struct str describe(const struct request *request, enum problem problem)
{
	bool is_repeat = problem == PROBLEM_POSSIBLE_REPEAT;
	char id[OPERATION_ID_TEXT + 1];

	operation_id_write(&request->result.id, id);
	return arena_printf(request->mem, "%s Counterfoil: %s (operation %s).%.*s%.*s",
			    lead_of(request, problem), problem_kind(problem)->slug, id,
			    STR_ARG(is_repeat ? request->declared->equal_item : STR("")),
			    STR_ARG(is_repeat ? quote_error(request) : STR("")));
}
