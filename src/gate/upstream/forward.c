/*
 * One forwarding, from the request's lines to the event that it is for its operation.
 *
 * What the answer means is decided by the transport, once it is whole: by its status, and where the
 * action says so by what is in it. An answer that was not collected says no more than its status.
 */
#include "gate/upstream/transport.h"

#include "config/mcp.h"
#include "core/fingerprint/coding.h"
#include "core/rules/mask.h"
#include "gate/upstream/correctable.h"
#include "gate/upstream/default_reference.h"
#include "gate/upstream/marking.h"
#include "gate/upstream/pauses.h"
#include "gate/upstream/success.h"

enum {
	RETRY_AFTER_MAX_S = 86400,
	READING_FIXED_MEMORY = 64 * 1024,
	READING_FACTOR = 32, /* bytes for each of an answer: the most that json/ ever takes */
};

static bool is_final(const struct forward *forward)
{
	return forward->event == EVENT_SUCCEEDED || forward->event == EVENT_REFUSED ||
	       forward->event == EVENT_ACCEPTED;
}

/* By a date: so long from now. */
static int seconds_until(struct str date, int64_t now_ms)
{
	int64_t unix_s, seconds;

	if (!http_date_read(date, &unix_s))
		return -1;
	seconds = unix_s - now_ms / 1000;
	if (seconds < 0)
		return 0;
	return seconds < RETRY_AFTER_MAX_S ? (int)seconds : RETRY_AFTER_MAX_S;
}

/* The service may have said when (RFC 9110 § 10.2.3): within bounds; -1: it has not. */
int forward_retry_after_s(struct str lines, int64_t now_ms)
{
	struct str text = http_line_value(lines, STR("Retry-After"));
	uint64_t seconds;

	if (str_to_u64(text, RETRY_AFTER_MAX_S, &seconds))
		return (int)seconds;
	if (!str_is_within(text, '0', '9'))
		return seconds_until(text, now_ms);
	return text.len ? RETRY_AFTER_MAX_S : -1;
}

static bool observe(struct forward *forward, struct str piece)
{
	return !forward->observe || !forward->is_observed || forward->observe(forward, piece);
}

void forward_head(struct forward *forward)
{
	overdue_stop(forward);
	forward->transport->classify(forward);
	forward->is_observed = forward->event == EVENT_SUCCEEDED;
	if (forward->status < 400) /* a long stream must not keep others paused */
		pause_record(forward, false);
	(void)observe(forward, STR(""));
}

/* Over the limit: offered to whoever waits for it, and only digested. */
static bool run_over(struct forward *forward, struct str piece)
{
	bool is_wanted;

	if (!forward->is_over)
		success_apply(forward);
	forward->is_over = true;
	is_wanted = is_final(forward) ||
		    (forward->relays_unknown && (forward->event == EVENT_LOST_SIGHT ||
						 !forward->policy->action->lock.is_queue));
	return !is_wanted || !forward->overflow || forward->overflow(forward, piece);
}

bool forward_data(struct forward *forward, struct str piece)
{
	struct buf *body = &forward->answer_body;
	bool is_over = forward->is_over || piece.len > body->max - body->len;

	if ((!is_over && !backpressure_make_room(forward, piece.len)) || !observe(forward, piece))
		return false;
	if (is_over) {
		if (!run_over(forward, piece))
			return false;
	} else if (buf_append_str(body, piece) != 0) {
		return false;
	}
	forward->answer_length += piece.len;
	hasher_add(&forward->digest, piece.at, piece.len);
	return true;
}

bool forward_decode(struct str headers, struct str body, size_t max, struct arena *mem,
		    struct str *out_body)
{
	struct str coding = http_line_value(headers, STR("Content-Encoding"));
	struct str decoded = str_of(NULL, 0), text;
	struct fingerprint_error unused;
	[[gnu::cleanup(buf_fini)]] struct buf room = {.max = 0};

	*out_body = body;
	if (!coding.len || !body.len || str_equal_nocase(coding, STR("identity")))
		return true;
	if (coding_decode(coding, body, max, &room, &text, &unused) == 0)
		decoded = arena_str(mem, text);
	if (decoded.at)
		*out_body = decoded;
	return decoded.at != NULL;
}

/* Looked into with memory of its own: what a caller's request took of its own decides nothing. */
static void read_answer(struct forward *forward)
{
	const struct action *action = forward->policy->action;
	struct str headers = buf_str(&forward->answer_headers), body;
	size_t max = forward->policy->max_response;
	struct response_facts read = {0};
	struct arena decoded, mem;

	if (forward->is_over || !action || !response_is_read(action))
		return;
	arena_init(&decoded, READING_FIXED_MEMORY + max);
	(void)forward_decode(headers, buf_str(&forward->answer_body), max, &decoded, &body);
	arena_init(&mem, READING_FIXED_MEMORY + READING_FACTOR * body.len);
	response_read(action, http_line_value(headers, STR("Content-Type")), body, &mem, &read);
	forward->facts = read;
	forward->facts.reference = arena_str(forward->mem, read.reference);
	forward->facts.resource = arena_str(forward->mem, read.resource);
	forward->facts.budget_id = arena_str(forward->mem, read.budget_id);
	forward->facts.job_state = arena_str(forward->mem, read.job_state);
	arena_fini(&mem);
	arena_fini(&decoded);
}

/* unknown_when and exists_when override whatever the transport made of the response. */
static void apply_conditions(struct forward *forward)
{
	struct response_facts *facts = &forward->facts;

	if (!facts->is_unknown && !facts->exists)
		return;
	forward->invites_retry = forward->is_doubted = false;
	if (!facts->is_unknown && !forward->was_uncertain && !forward->follows_absence) {
		*facts = (struct response_facts){.exists = true};
		forward->event = EVENT_REFUSED;
		return;
	}
	forward->event = EVENT_LOST_SIGHT;
	forward->failure = facts->is_unknown
				   ? "the response does not rule out that the write executed "
				     "(unknown_when)"
				   : "the resource already exists, so an earlier attempt may have "
				     "created it (exists_when)";
}

/* A success status proves nothing on an API that reports failures in the body. */
static void doubt_unclear_success(struct forward *forward)
{
	if (forward->event != EVENT_SUCCEEDED || !forward->facts.is_unclear)
		return;
	forward->event = EVENT_LOST_SIGHT;
	forward->failure = "the response body is invalid or ambiguous, so failed_when cannot be "
			   "evaluated; if a nested code of 0 means success, list the failure codes "
			   "with `in`";
}

static const char *reason_of(const struct forward *forward)
{
	switch (forward->event) {
	case EVENT_LOST_SIGHT:
		if (forward->is_unconfirmed)
			return UNCONFIRMED_TEXT;
		if (forward->was_uncertain && !forward->failure)
			return "the response to the retry does not say whether the earlier attempt "
			       "executed";
		return forward->failure
			       ? forward->failure
			       : "the upstream's status does not say whether the request executed";
	case EVENT_NOT_SENT:
		if (forward->rpc == RPC_THROTTLED)
			return "The upstream throttled the GraphQL request and did not execute it.";
		if (forward->invites_retry)
			return forward->status == 401
				       ? "The upstream rejected the credential (401). Retry with a "
					 "valid one and the same key."
				       : "The upstream did not execute the request and asked for a "
					 "retry.";
		return forward->status
			       ? "The upstream did not execute the request (see statuses.not_sent)."
			       : forward->failure;
	default:
		if (forward->why_failed)
			return forward->why_failed;
		if (forward->facts.exists)
			return "the resource already exists (exists_when)";
		if (forward->facts.has_failed)
			return "the response reports a failure (failed_when)";
		return forward->rpc == RPC_REJECTED ? "the upstream rejected the GraphQL or gRPC "
						      "request before execution"
						    : NULL;
	}
}

static void warn_of_unfollowed_job(const struct forward *forward)
{
	const struct action *action = forward->policy->action;
	struct log_line line;

	if (forward->event != EVENT_SUCCEEDED || forward->status != 202 || !action ||
	    !action->lock.count)
		return;
	log_begin(&line, forward->log, LOG_WARNING, "accepted-without-job");
	log_str(&line, "action", action->name);
	log_text(&line, "what",
		 "the upstream returned 202, so the lock is released while the work may still be "
		 "running; add `job` to the action to keep it");
	log_end(&line);
}

/* A caller who waits for the dispatcher also needs the challenge and the rate limits. */
static void write_error_headers(struct forward *forward)
{
	struct str lines = buf_str(&forward->first_headers);
	struct http_field field;

	buf_init(&forward->error_headers, FORWARD_LINES_MAX);
	buf_append_str(&forward->error_headers, buf_str(&forward->answer_headers));
	while (http_next_line(&lines, &field)) {
		if (str_equal_nocase(field.name, STR("WWW-Authenticate")) ||
		    str_equal_nocase(field.name, STR("Retry-After")) ||
		    str_starts_with_nocase(field.name, STR("RateLimit")) ||
		    str_starts_with_nocase(field.name, STR("X-Rate")))
			http_write_field(&forward->error_headers, field.name, field.value);
	}
}

void forward_done(struct forward *forward, enum sending sending)
{
	overdue_stop(forward);
	if (forward->overdue.is_given_up)
		forward->failure = "the upstream hung, and no client was waiting for its response";
	loop_timer_cancel(&forward->backpressure.retry);
	backpressure_drop_deadline(&forward->backpressure);
	if (forward->backpressure.has_timed_out && sending != SENDING_ANSWERED) {
		forward->failure = "the upstream did not finish its response in time";
		forward->failure_code = NET_TIMEOUT;
	}
	forward->sending = sending;
	if (sending == SENDING_ANSWERED) {
		read_answer(forward);
		forward->transport->classify(forward);
		apply_conditions(forward);
		success_apply(forward);
		doubt_unclear_success(forward);
	} else {
		forward->event = outcome_of_sending(forward->policy->statuses, sending, 0);
		forward->invites_retry = false;
	}
	if (!is_final(forward)) {
		forward->facts = (struct response_facts){0};
		write_error_headers(forward);
	}
	if (forward->event == EVENT_SUCCEEDED && default_reference_applies(forward->policy))
		forward->facts.reference = default_reference(forward);
	warn_of_unfollowed_job(forward);
	if (forward->transport == &transport_http)
		forward->refusal = correctable_write(forward);
	forward->reason = reason_of(forward);
	if (forward->retry_after_s < 0) /* an MCP transport sets its own */
		forward->retry_after_s = forward_retry_after_s(buf_str(&forward->first_headers),
							       env_wall_ms(forward->env));
	pause_record(forward, true);
	forward->done(forward);
}

static void report_unsent(struct loop_task *task)
{
	forward_done(list_entry(task, struct forward, unstarted), SENDING_NEVER_LEFT);
}

static void send_nothing(struct generation *generation, struct forward *forward)
{
	loop_task_init(&forward->unstarted, report_unsent);
	loop_soon(generation->home->loop, &forward->unstarted);
}

static void abandon_nothing(struct forward *forward)
{
}

/* For an attempt that must not be sent. */
static const struct transport transport_none = {.start = send_nothing, .abandon = abandon_nothing};

void forward_start(struct generation *generation, struct forward *forward)
{
	buf_init(&forward->answer_headers, FORWARD_LINES_MAX);
	buf_init(&forward->first_headers, FORWARD_LINES_MAX);
	buf_init(&forward->answer_body, forward->policy->max_response);
	hasher_init(&forward->digest);
	backpressure_init(&forward->backpressure, generation->home->loop);
	forward->retry_after_s = -1;
	forward->log = generation->home->loop->log;
	forward->vault = generation_gate(generation)->vault;
	forward->transport = forward->policy->transport
				     ? forward->policy->transport
				     : transport_of(generation, forward->policy->upstream);
	if (!marking_apply(forward))
		forward->transport = &transport_none;
	overdue_start(forward, generation->home->loop);
	forward->transport->start(generation, forward);
}

void forward_abandon(struct forward *forward)
{
	forward->transport->abandon(forward);
}

void forward_time_out(struct forward *forward)
{
	forward->backpressure.has_timed_out = true;
	forward_abandon(forward);
}

void forward_resume(struct forward *forward)
{
	forward->transport->resume(forward);
}

void forward_be_patient(struct forward *forward)
{
	backpressure_drop_deadline(&forward->backpressure);
	(void)forward->transport->be_patient(forward);
}

static struct store_answer answer_of(const struct forward *forward)
{
	struct hasher digest = forward->digest; /* a copy: settling may have to be repeated */
	bool is_error = forward->status >= 400 || forward->is_doubted;
	struct store_answer answer = {0};

	if (!is_final(forward) && (forward->sending != SENDING_ANSWERED || !is_error ||
				   forward->status > 599 || forward->error_headers.is_spoiled))
		return answer;
	answer.status = forward->status;
	answer.is_kept = !forward->is_over;
	answer.headers =
		buf_str(is_final(forward) ? &forward->answer_headers : &forward->error_headers);
	if (answer.is_kept)
		answer.body = buf_str(&forward->answer_body);
	answer.length = forward->answer_length;
	hasher_end(&digest, &answer.digest);
	return answer;
}

/* A client cannot renew a stored credential, and a webhook's sender has none. */
static bool rejects_client_credential(const struct forward *forward)
{
	const struct policy *policy = forward->policy;
	const struct settings_upstream *upstream;
	const struct settings_mcp_server *server;

	if (forward->event != EVENT_NOT_SENT || !policy->action || policy_is_inbox(policy) ||
	    (policy->action->tool.len ? forward->http_status : forward->status) != 401)
		return false;
	server = settings_mcp_server(policy->settings, policy->action->server);
	upstream = server && server->is_remote ? &policy->settings->upstreams[server->upstream]
					       : policy_upstream(policy);
	return !upstream->credential.secret.len;
}

void forward_settlement(struct forward *forward, struct str account, struct store_command *command)
{
	const struct policy *policy = forward->policy;

	command->kind = STORE_SETTLE;
	command->move.event = forward->event;
	command->move.answer = answer_of(forward);
	command->move.met_write = forward->met_write;
	command->move.is_unauthorized = rejects_client_credential(forward);
	command->move.retention_ms = policy->retention_ms;
	command->move.plain_retention_ms = policy->plain_retention_ms;
	command->operation.id = forward->id;
	command->operation.reference = forward->facts.reference;
	command->operation.resource = mask_route_in_url(policy->action, forward->target,
							forward->facts.resource, forward->mem);
	command->operation.refusal = forward->refusal;
	command->operation.job.state = forward->facts.job_state;
	if (forward->event != EVENT_NOT_SENT) /* that is no end; its try says why */
		command->operation.reason = str_from(forward->reason);
	if (forward->event == EVENT_LOST_SIGHT && forward->is_unconfirmed)
		command->operation.reason_code = REASON_UNCONFIRMED;
	else if (forward->event == EVENT_LOST_SIGHT && forward->failure_code == NET_TIMEOUT)
		command->operation.reason_code = REASON_TIMEOUT;
	else if (forward->event == EVENT_LOST_SIGHT && forward->is_stopped)
		command->operation.reason_code =
			forward->is_long_stopped ? REASON_STOPPED : REASON_JUST_STOPPED;
	if (forward->event == EVENT_SUCCEEDED && forward->facts.budget_id.len)
		budget_hash(account, upstream_realm(policy_upstream(policy)),
			    forward->facts.budget_id, &command->move.opens);
}

void forward_fini(struct forward *forward)
{
	if (forward->transport && forward->transport->fini)
		forward->transport->fini(forward);
	buf_fini(&forward->marked);
	buf_fini(&forward->error_headers);
	buf_fini(&forward->answer_headers);
	buf_fini(&forward->first_headers);
	buf_fini(&forward->answer_body);
}
