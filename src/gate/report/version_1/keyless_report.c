/*
 * What clients and operators are told about repeat detection.
 *
 * The reader of an error is often a model that sees only its message. So each message says whether
 * the request was sent, what became of the earlier one, and how to repeat it on purpose. A client
 * that prints the whole body gets that text once, and a summary in the other fields.
 */
#include "gate/report/version_1/keyless_report.h"

#include "core/fingerprint/coding.h"
#include "gate/caller/account.h"
#include "gate/flow/secret_path.h"
#include "gate/flow/version_1/named.h"
#include "gate/flow/version_1/task.h"
#include "gate/interception.h"
#include "gate/report/intercepted.h"
#include "gate/upstream/unmarking.h"
#include "gate/upstream/version_1/edits.h"
#include "gate/version_1/request_kind.h"

#include <sys/param.h>

enum { EARLIER_BODY_MAX = 16 * 1024, TEXT_MAX = 4096 };

/* The start of a stored body, without its content encoding; empty unless it is text. */
static struct str readable_body(struct request *request, const struct store_answer *answer)
{
	struct fingerprint_error unused;
	struct str body, text = STR("");
	struct buf room = {0};

	if (answer->is_kept &&
	    coding_decode(http_line_value(answer->headers, STR("Content-Encoding")), answer->body,
			  request->policy.max_response, &room, &body, &unused) == 0 &&
	    json_is_utf8(str_cut(body, EARLIER_BODY_MAX)) && str_find(body, '\0') == body.len)
		text = arena_str(request->mem, str_cut(body, EARLIER_BODY_MAX));
	buf_fini(&room);
	return text.at ? text : STR("");
}

static void unmark_quotes(struct request *request)
{
	struct unmarking_request origin = unmarking_request_of(&request->policy, request->owner);
	struct store_answer *answer = &request->command.operation.answer;
	struct store_task_match *match = &request->repeat.task;
	struct str lines = STR("Content-Type: application/json\r\n");

	unmarking_whole(&origin, request->mem, &answer->headers, &answer->body);
	for (size_t i = 0; i < match->quote_count; i++)
		unmarking_whole(&origin, request->mem, &lines, &match->quotes[i].body);
}

static void attach_earlier(struct request *request)
{
	struct store_answer *answer = &request->command.operation.answer;
	struct problem_facts *problem = &request->result.problem;

	if (request->command.kind != STORE_CLAIM || !answer->status)
		return;
	if (request->scan)
		unmark_quotes(request);
	problem->earlier_status = answer->status;
	problem->earlier_body = readable_body(request, answer);
}

static void advise_key(const struct request *request, struct buf *out)
{
	const struct policy *policy = &request->policy;

	buf_printf(out, " Only if you intend a second write, send the request with ");
	if (policy_token_in_body(policy))
		buf_printf(out, "a new idempotency key in the body at %.*s",
			   STR_ARG(policy->action->token_pointer));
	else
		buf_printf(out, "a new, unique %.*s header",
			   STR_ARG(policy->settings->tokens.header));
	if (keyless_has_doubtful_key(request) || request->rules.has_once ||
	    (request->input.job.run && request->input.repeat.task))
		buf_printf(out, " that is not a bare UUID");
}

static bool is_operator(const struct request *request)
{
	return exchange_shown_data(request->owner) != NULL;
}

static bool is_remote(const struct request *request)
{
	return adoption_is_remote(((struct exchange *)request->owner)->adoption);
}

static void advise_command(const struct request *request, const char *verb, const char *id,
			   struct buf *out)
{
	buf_printf(out, "%srun `counterfoil op %s %s",
		   is_operator(request) ? "" : "ask the gateway's operator to ", verb, id);
	report_end_command(exchange_shown_data(request->owner), out);
}

/* A new idempotency key does not get a write past its task. */
static void advise_task(const struct request *request, const char *id, struct buf *out)
{
	enum operation_state state = request->result.state;

	if (state != STATE_UNKNOWN && !operation_is_terminal(state)) {
		buf_printf(out, " It has not finished. Send this request again later.");
	} else if (request->repeat.task.kind == TASK_OF_RUN) { /* a call is confirmed as a whole */
		buf_printf(out, " Only if you intend a further write, ");
		advise_command(request, "repeat", id, out);
		buf_printf(out, " and then send it again. New work needs a new task ID.");
	}
}

static void advise_idempotent(const struct request *request, struct buf *out)
{
	struct report_place place;

	if (!keyless_suggests_idempotent(request) || is_remote(request))
		return;
	intercepted_describe_place(request->owner, NULL, &place);
	buf_append_byte(out, ' ');
	report_advise_idempotent(&place, out);
	buf_printf(out, " to the counterfoil command.");
}

/* `id` is NULL if the response must not name the operation. */
static void advise_repeat(const struct request *request, const char *id, struct buf *out)
{
	enum operation_state state = id ? request->result.state : request->command.operation.state;

	advise_idempotent(request, out);
	if (request_is_decided_by_task(request)) {
		advise_task(request, id, out);
		return;
	}
	if (request->rules.has_unique)
		return; /* neither way gets past a business key */
	advise_key(request, out);
	if ((state == STATE_UNKNOWN || operation_is_terminal(state)) &&
	    (id || is_operator(request))) {
		buf_printf(out, ", or ");
		advise_command(request, id ? "repeat" : "list", id ? id : "--held", out);
		buf_printf(out, "%s and then send it again",
			   id ? "" : ", pass its ID to op repeat,");
	}
	buf_append_byte(out, '.');
}

static void explain_block(const struct request *request, struct buf *out)
{
	int64_t until_ms = step_repeat_until_ms(request);
	char until[25];

	time_format(until_ms, until);
	if (!until_ms || request->repeat.facts.is_pending)
		buf_printf(out, " A retry is held until that operation is resolved.");
	else if (request->input.repeat_kind == REPEAT_GUARDED &&
		 request->result.state != STATE_UNKNOWN &&
		 request->repeat.decision.reason != REASON_ONCE)
		buf_printf(out, " A retry is held until %s, and each one extends that.", until);
	else if (request->repeat.facts.is_stale && !request->repeat.facts.is_delivered &&
		 !request->rules.has_once)
		buf_printf(out, request->result.has_operation
					? " No client had fetched its result; a later request is a "
					  "new write."
					: " A retry is held until that operation expires.");
	else
		buf_printf(out, " A retry is held until %s; after that it is a new write.", until);
}

/* Only a write that has executed makes its retry unnecessary. */
static const char *retry_advice(const struct request *request)
{
	switch (problem_advice(&request->result.problem)) {
	case ADVICE_WAIT:
		return "It has not finished, and may still fail. Send this request again later.";
	case ADVICE_STOP:
		if (is_remote(request) && request_task_needs_attempt(request))
			return TASK_ATTEMPT_ADVICE ".";
		return "If this is a retry, do not send it again.";
	default:
		return "It may or may not have taken effect, so check the upstream.";
	}
}

static void advise_held(const struct request *request, struct buf *out)
{
	buf_printf(out, " %s", retry_advice(request));
	if (problem_advice(&request->result.problem) != ADVICE_WAIT)
		explain_block(request, out);
}

static const char *hold_reason(const struct request *request)
{
	enum repeat_reason reason = request->repeat.decision.reason;

	if (reason == REASON_SIMILAR && keyless_has_doubtful_key(request))
		return "It had another idempotency key, but the SDK draws one for each call, and "
		       "its response reached no client.";
	if (reason == REASON_SIMILAR)
		return "It differs only in white space, and its response reached no client.";
	if (reason == REASON_PARALLEL || reason == REASON_ABANDONED)
		return "It ran at the same time, and its own client got the response.";
	if (reason == REASON_DELIVERED)
		return is_remote(request) ? "Its response was sent, but may not have arrived."
					  : "Its response was delivered.";
	if (reason == REASON_FOLLOWED)
		return "No client got its response, and another write followed, so its "
		       "result may be out of date.";
	return "Its client may not have received the response.";
}

static void name_reference(const struct request *request, struct buf *out)
{
	struct str reference = request->command.operation.reference;

	if (reference.len)
		buf_printf(out, " Its reference is %.*s.", STR_ARG(reference));
}

/* The reference replaces a response that the client may see, but that was not stored. */
static bool hold_names_reference(const struct request *request)
{
	if (request_is_decided_by_task(request))
		return request->repeat.facts.task.obstacle == TASK_NOT_STORED;
	return request->repeat.decision.reason != REASON_OTHER_CALLER &&
	       !request->command.operation.answer.is_kept;
}

static void advise_repeatable(const struct request *request, struct buf *out)
{
	const struct action *action = request->policy.action;

	if (action && !action->is_repeatable && settings_has_proxy(request->policy.settings))
		buf_printf(
			out,
			"If agents repeat it on purpose, give the action %s `repeatable: true`. ",
			action->name.at);
	else if (request->input.job.run && request->policy.is_named)
		buf_printf(out, "If jobs repeat it on purpose, declare it repeatable. ");
}

static void explain_hold(struct request *request, const char *id, struct buf *out)
{
	char when[25];

	buf_printf(out, "This request was not sent. It is held as a possible repeat. ");
	if (request->repeat.decision.reason == REASON_DELIVERED ||
	    request->repeat.facts.task.obstacle == TASK_REPLAYED)
		advise_repeatable(request, out);
	if (request_is_decided_by_task(request)) {
		request_task_explain(request, "write", exchange_shown_data(request->owner), out);
		advise_task(request, id, out);
		attach_earlier(request);
		request_task_quote(request, out);
		return;
	}
	if (request->repeat.decision.reason == REASON_OTHER_CALLER) {
		buf_printf(out, "The same one came %s, and its response reached no client.",
			   interception_of(request->owner)
				   ? "with another credential or session"
				   : "without credentials from another address");
		advise_held(request, out);
		advise_repeat(request, NULL, out);
		return;
	}
	time_format(request->command.operation.created_ms, when);
	buf_printf(out, "The earlier one was made at %s (operation %s, %s). %s", when, id,
		   operation_state_name(request->result.state), hold_reason(request));
	if (hold_names_reference(request))
		name_reference(request, out);
	advise_held(request, out);
	advise_repeat(request, id, out);
	attach_earlier(request);
}

/* A guarded write is blocked while it is unknown, and its recovered result lasts until it expires.
 */
static void explain_retry(const struct request *request, struct buf *out)
{
	int64_t until_ms = step_repeat_until_ms(request);
	bool is_over = until_ms && until_ms <= env_wall_ms(request->loop->env);
	char until[25];

	time_format(until_ms ? until_ms : request->result.expires_ms, until);
	if (policy_first_look_ms(&request->policy) > 0 && !is_over)
		buf_printf(out, " Sending the identical request again is safe until %s.", until);
	else if (!request->input.observes_repeats || request->repeat.facts.is_pending)
		explain_block(request, out);
}

/* The retry has the key of an unknown write, so the repeat rule did not see it. */
static bool is_blocked_by_key(const struct request *request)
{
	return request->input.intercepted && !request->repeat.decision.verdict &&
	       request->result.outcome == OUTCOME_UNKNOWN && !request->is_claimed &&
	       !policy_keeps_request(&request->policy) &&
	       request_kind_of(request) != REPEAT_GUARDED;
}

static void explain_unknown(struct request *request, const char *id, struct buf *out)
{
	if (request->is_claimed)
		buf_printf(out, "The request was sent (operation %s)", id);
	else
		buf_printf(out, "This request was not sent. %s was sent earlier (operation %s)",
			   request->named && request->is_reuse ? "One with its business key"
							       : "An identical one",
			   id);
	buf_printf(out, ", and may or may not have taken effect.");
	if (request->input.repeat_kind == REPEAT_IDEMPOTENT) {
		buf_printf(out, " It is idempotent, so sending it again is safe at any time.");
	} else {
		buf_printf(out, " Check the upstream for its result before you do anything else.");
		if (request->input.tasks[TASK_OF_RUN].run) {
			buf_printf(out, " If it took effect, an operator can ");
			report_advise_response(id, exchange_shown_data(request->owner), out);
		}
		if (is_blocked_by_key(request)) {
			buf_printf(
				out,
				" A retry with its key is held until that operation is resolved.");
			advise_idempotent(request, out);
		} else {
			explain_retry(request, out);
			advise_repeat(request, id, out);
		}
	}
	if (request->result.problem.detail)
		buf_printf(out, " Cause: %s", request->result.problem.detail);
	attach_earlier(request);
}

static void explain_running(const struct request *request, const char *id, struct buf *out)
{
	buf_printf(out, "This request was not sent. An identical one is in progress (operation %s)",
		   id);
	if (request->repeat.decision.verdict != REPEAT_BUSY) {
		buf_printf(out, ". Send the identical request again to get its result.");
		return;
	}
	buf_printf(out, ", and its client is still waiting for the response. If this is a retry, "
			"use that response, and try again only if it is an error.");
	advise_repeat(request, id, out);
}

/* The usual texts tell a client to reuse its key. Leaves `out` empty if they do no harm. */
static void explain(struct request *request, const char *id, struct buf *out)
{
	const struct problem_facts *problem = &request->result.problem;
	enum advice advice = problem_advice(problem);

	switch (problem->problem) {
	case PROBLEM_POSSIBLE_REPEAT:
		if (!problem->detail)
			explain_hold(request, id, out);
		break;
	case PROBLEM_OUTCOME_UNKNOWN:
	case PROBLEM_OUTCOME_UNKNOWN_NOW:
		explain_unknown(request, id, out);
		break;
	case PROBLEM_OPERATION_RUNNING:
		explain_running(request, id, out);
		break;
	case PROBLEM_RESPONSE_NOT_RETAINED:
		if (!request->result.is_replay || request->is_reuse)
			break;
		buf_printf(out,
			   "This request was not sent. An identical one has finished (operation "
			   "%s), so check the upstream for its result.",
			   id);
		name_reference(request, out);
		explain_block(request, out);
		advise_repeat(request, id, out);
		break;
	case PROBLEM_APPROVAL_PENDING:
	case PROBLEM_OPERATION_QUEUED:
		buf_printf(
			out,
			"The write has not run yet. The gateway has stored it (operation %s) and "
			"will send it%s. Send the identical request again later to get its "
			"result; a changed one would %s.",
			id,
			problem->problem == PROBLEM_APPROVAL_PENDING ? " once it is approved" : "",
			request->rules.has_unique ? "not replace it" : "be a second write");
		break;
	case PROBLEM_HEADERS_CHANGED:
		buf_printf(out, "%s", problem->detail ? problem->detail : "");
		advise_key(request, out);
		buf_append_byte(out, '.');
		break;
	default:
		if (!problem->detail && (advice == ADVICE_SAME_KEY || advice == ADVICE_WAIT))
			buf_printf(out, "This request did not execute. Send it again later.");
	}
}

/* One way to repeat the write on purpose, preferably one that the client can take itself. */
static void summarise_repeat(const struct request *request, const char *id, struct buf *out)
{
	const struct request_result *result = &request->result;

	if (request_is_decided_by_task(request) ||
	    (is_operator(request) && !request->rules.has_unique && result->has_operation &&
	     operation_is_terminal(result->state))) {
		buf_printf(out, " Only for an intended new write, ");
		advise_command(request, "repeat", id, out);
		buf_printf(out, " and resend it.");
	} else if (!request->rules.has_unique) {
		advise_key(request, out);
		buf_append_byte(out, '.');
	}
}

/*
 * What happened and the next step, for a reader who may see no other field. Leaves `out` empty if
 * the client needs the whole explanation.
 */
static void summarise(const struct request *request, const char *id, struct buf *out)
{
	const struct request_result *result = &request->result;
	bool is_hold = result->problem.problem == PROBLEM_POSSIBLE_REPEAT;
	bool is_of_task = request_is_decided_by_task(request);
	bool has_ended = result->has_operation && operation_is_terminal(result->state);

	if ((is_of_task && request->repeat.task.kind == TASK_OF_CALL) ||
	    request->input.repeat_kind == REPEAT_IDEMPOTENT)
		return;
	if (result->has_operation && result->state == STATE_UNKNOWN) {
		buf_printf(out, "%s may have executed. Before any retry, check the upstream, and ",
			   request->is_claimed ? "The write" : "Not sent, but an earlier write");
		advise_command(request, "show", id, out);
		buf_append_byte(out, '.');
	} else if (is_hold && (has_ended || !is_of_task)) {
		buf_printf(out, "Held, not sent, because of an earlier write.");
		if (hold_names_reference(request))
			name_reference(request, out);
		buf_printf(out, " %s", retry_advice(request));
		summarise_repeat(request, id, out);
	} else if (has_ended && result->problem.problem == PROBLEM_RESPONSE_NOT_RETAINED) {
		buf_printf(out, "Not sent: an identical write has finished.");
		name_reference(request, out);
		buf_printf(out, " Check the upstream for its result.");
		summarise_repeat(request, id, out);
	} else if (result->has_operation && request->repeat.decision.verdict == REPEAT_BUSY) {
		buf_printf(out, "Held, not sent. Wait for the response to the earlier request.");
		if (!is_of_task)
			summarise_repeat(request, id, out);
	}
}

void keyless_explain(struct request *request)
{
	struct request_result *result = &request->result;
	char id[OPERATION_ID_TEXT + 1];
	struct buf text;

	if (!request_has_other_runs_result(request) && !keyless_suggests_idempotent(request) &&
	    (!request->input.keyless ||
	     !(request->input.repeat.match || request->repeat.decision.verdict == REPEAT_HOLD)))
		return;
	if (named_explain_pending(request))
		return;
	/* The stored error alone would suggest that this request was sent too. */
	if (result->outcome == OUTCOME_UNKNOWN && !result->problem.problem &&
	    !request->relays_own_attempt)
		request_problem(request, PROBLEM_OUTCOME_UNKNOWN, NULL);
	operation_id_write(&result->id, id);
	buf_init(&text, TEXT_MAX);
	explain(request, id, &text);
	if (text.len) {
		result->problem.detail = arena_str(request->mem, buf_str(&text)).at;
		buf_clear(&text);
		summarise(request, id, &text);
	}
	if (text.len)
		result->problem.summary = arena_str(request->mem, buf_str(&text)).at;
	buf_fini(&text);
}

static enum keyless_result observed_result(const struct repeat_decision *observed)
{
	if (observed->reason == REASON_UNKNOWN || observed->reason == REASON_TASK_UNKNOWN)
		return KEYLESS_UNKNOWN;
	if (observed->withheld == REPEAT_HOLD || observed->withheld == REPEAT_CONFLICT)
		return KEYLESS_HELD;
	return observed->withheld == REPEAT_BUSY ? KEYLESS_RUNNING : KEYLESS_REPLAYED;
}

/* Asking again for a queued write's result does not count. */
bool keyless_find_repeat(const struct request *request, struct keyless_repeat *out)
{
	const struct request_repeat *repeat = &request->repeat;
	enum problem problem = request->result.problem.problem;

	*out = (struct keyless_repeat){.earlier = repeat->earlier};
	if (repeat->observed.withheld) {
		*out = (struct keyless_repeat){observed_result(&repeat->observed), true,
					       repeat->observed_id};
		return true;
	}
	if (!repeat->decision.verdict || repeat->decision.verdict == REPEAT_RUN ||
	    request->is_claimed)
		return false;
	if (problem == PROBLEM_POSSIBLE_REPEAT || problem == PROBLEM_HEADERS_CHANGED)
		out->result = KEYLESS_HELD;
	else if (problem == PROBLEM_OPERATION_RUNNING)
		out->result = KEYLESS_RUNNING;
	else if (problem == PROBLEM_OUTCOME_UNKNOWN)
		out->result = KEYLESS_UNKNOWN;
	else
		return request->result.is_replay;
	return true;
}

/* One that waits for a write whose client has left is not blocked: it can fetch that result. */
bool keyless_suggests_idempotent(const struct request *request)
{
	const struct repeat_decision *decision = &request->repeat.decision;
	enum repeat_kind kind = request->input.repeat_kind;
	struct keyless_repeat repeat;

	if (request->policy.action || request->policy.is_named)
		return false;
	if (is_blocked_by_key(request))
		return edits_classify_exchange(&request->policy, request->owner, true) ==
		       EDIT_PLAIN;
	if (kind == REPEAT_GUARDED || kind == REPEAT_IDEMPOTENT ||
	    request->repeat.facts.is_pending || !keyless_find_repeat(request, &repeat) ||
	    repeat.is_observed)
		return false;
	if (request->input.is_tool_call) /* the model can confirm a held call */
		return repeat.result == KEYLESS_UNKNOWN;
	if (!interception_of(request->owner) ||
	    edits_classify_exchange(&request->policy, request->owner, true) != EDIT_PLAIN)
		return false;
	return repeat.result == KEYLESS_UNKNOWN || decision->verdict == REPEAT_BUSY ||
	       decision->reason == REASON_FOLLOWED || decision->reason == REASON_MAYBE_LOST ||
	       decision->reason == REASON_PARALLEL || decision->reason == REASON_SIMILAR;
}

static void begin_line(const struct request *request, const char *event, struct log_line *line)
{
	log_begin(line, request->worker->gate->log, LOG_INFO, event);
	log_str(line, "method", request->input.method);
	secret_path_log(line, &request->policy, request->input.target);
}

static void log_id(struct log_line *line, const char *name, const struct operation_id *id)
{
	char text[OPERATION_ID_TEXT + 1];

	operation_id_write(id, text);
	log_text(line, name, text);
}

static void end_line(const struct request *request, struct log_line *line)
{
	log_str(line, "account", account_shown(request->account));
	log_str(line, "request_id", request->input.request_id);
	log_end(line);
}

static void log_repeat(const struct request *request, const struct keyless_repeat *repeat)
{
	const struct repeat_decision *decision =
		repeat->is_observed ? &request->repeat.observed : &request->repeat.decision;
	struct log_line line;

	begin_line(request, repeat->is_observed ? "repeat-observed" : "repeat-stopped", &line);
	log_text(&line, "result", keyless_result_name(repeat->result));
	log_text(&line, "reason", repeat_reason_name(decision->reason));
	log_id(&line, "earlier", &repeat->earlier);
	if (repeat->is_observed && request->result.has_operation)
		log_id(&line, "operation", &request->result.id);
	end_line(request, &line);
}

bool keyless_may_take_effect(const struct request *request)
{
	const struct request_result *result = &request->result;

	return (request->is_claimed || request->is_maker) && !request->is_found &&
	       result->outcome != OUTCOME_NOT_SENT && result->state != STATE_FAILED &&
	       result->state != STATE_CANCELLED;
}

/* Outside a run, a variant is usually another client's request. */
static void report_sent_again(const struct request *request)
{
	static const char *const matches[] = {[AGAIN_VARIANT] = "variant",
					      [AGAIN_LATE] = "late",
					      [AGAIN_CONFIRMED] = "confirmed",
					      [AGAIN_IDENTICAL] = "identical"};
	const struct request_repeat *repeat = &request->repeat;
	bool is_in_run = interception_of(request->owner) != NULL;
	struct log_line line;

	if (!repeat->again || (repeat->again == AGAIN_VARIANT && !is_in_run) ||
	    request->input.repeat_kind == REPEAT_IDEMPOTENT || !keyless_may_take_effect(request))
		return;
	metrics_add(&request->worker->metrics.repeats_sent, 1);
	if (!is_in_run && !request->input.observes_repeats &&
	    !request->policy.settings->log.requests)
		return;
	begin_line(request, "repeat-sent", &line);
	log_text(&line, "match", matches[MIN(repeat->again, AGAIN_IDENTICAL)]);
	if (!operation_id_equal(&repeat->again_of, &(struct operation_id){0}))
		log_id(&line, "earlier", &repeat->again_of);
	log_id(&line, "operation", &request->result.id);
	end_line(request, &line);
}

void keyless_report(const struct request *request)
{
	struct keyless_repeat repeat;

	if (!keyless_find_repeat(request, &repeat)) {
		report_sent_again(request);
		return;
	}
	metrics_add(&request->worker->metrics
			     .repeats[repeat.result +
				      (repeat.is_observed ? METRICS_REPEAT_RESULTS : 0u)],
		    1);
	if (repeat.is_observed || request->policy.settings->log.requests)
		log_repeat(request, &repeat);
}

void keyless_report_receipt(struct request *request, bool is_missed)
{
	intercepted_receipt(request, is_missed);
	keyless_report(request);
}
