/*
 * Sends a probe or lookup as an HTTP GET or POST in the write's scope.
 *
 * It carries the write's headers, except that a method override would make it a write, an
 * idempotency key a retry, and a condition would hide the resource. An unknown query parameter of
 * the write may be a scope, which the search needs, or may act as a filter, which hides the
 * resource. So the first request carries such parameters, and a second one without them follows an
 * empty result or a rejection.
 */
#include "core/text.h"
#include "gate/caller/tenant.h"
#include "gate/message/headers.h"
#include "gate/probe/ask_scope.h"
#include "gate/upstream/transport.h"

enum { ASK_LINES_MAX = 256 * 1024 };

/* Of the write's body, of its conditions, of how it was to be done. */
static bool is_of_the_write(struct str name)
{
	static const char names[] = "Digest|Repr-Digest|Want-Digest|Range|Prefer|Expect|Trailer|"
				    "Transfer-Encoding|Idempotency-Key|X-Idempotency-Key|"
				    "Accept-Encoding|Cache-Control|Pragma|Content-Type|"
				    "Content-Length|Content-Encoding|Content-Language|"
				    "Content-Location|Content-Range|Content-Disposition|"
				    "Content-Transfer-Encoding|Content-MD5|Content-Digest";

	return text_equals_any(name, names) || str_starts_with_nocase(name, STR("Content-SHA")) ||
	       str_starts_with_nocase(name, STR("If-"));
}

/* What names this one write to somebody: the caller's token, the service's key, a lock's number. */
static bool is_a_key(struct str name, const struct policy *policy)
{
	const struct action *action = policy->action;

	if (text_names_header(name, policy->settings->tokens.header))
		return true;
	return action && (text_names_header(name, action->downstream_key.header) ||
			  text_names_header(name, action->lock.fencing));
}

void ask_headers(struct str lines, const struct policy *policy, struct buf *out)
{
	/* PostgREST selects the schema of a write by one header, and of a read by another. */
	struct str profile = http_line_value(lines, STR("Content-Profile"));
	struct http_field field;

	if (profile.len)
		http_write_field(out, STR("Accept-Profile"), profile);
	while (http_next_line(&lines, &field)) {
		if (profile.len && str_equal_nocase(field.name, STR("Accept-Profile")))
			continue;
		if (is_of_the_write(field.name) || is_a_key(field.name, policy) ||
		    headers_is_override(&field) ||
		    tenant_selects_operation(policy->settings, field.name) ||
		    credential_replaces(policy_upstream(policy), field.name))
			continue;
		http_write_field(out, field.name, field.value);
	}
	buf_append_str(out, STR("Accept-Encoding: identity\r\n"));
}

/* What is too much is read to its end, which the timeout bounds, and not judged. */
static bool call_data(struct call *call, struct str piece)
{
	struct ask *ask = call->owner;

	buf_append_str(&ask->body, piece);
	return true;
}

static void put_again(struct ask *ask)
{
	call_fini(&ask->call);
	buf_fini_wiped(&ask->call_headers);
	buf_fini_wiped(&ask->call_target);
	buf_clear(&ask->body);
	ask_http_start(ask);
}

static bool is_poll(const struct ask *ask)
{
	const struct action *action = ask->policy->action;

	return ask->inquiry != &action->probe && ask->inquiry != &action->lookup;
}

static enum ask_round next_round(const struct ask *ask)
{
	if (ask->round != ASK_FIRST || !ask->unknown_parameter.len || is_poll(ask))
		return ASK_FIRST;
	if (ask->verdict == INQUIRY_ABSENT)
		return ASK_AFTER_ABSENCE;
	return ask->verdict == INQUIRY_DOUBT && (ask->status == 400 || ask->status == 422)
		       ? ASK_AFTER_REJECTION
		       : ASK_FIRST;
}

/* Without the parameters the search may be refused or cover another scope. Neither refutes the
 * first result; a hit does, and so does a response that could have been one. */
static bool confirms_absence(const struct ask *ask)
{
	return ask->verdict == INQUIRY_ABSENT ||
	       (ask->verdict == INQUIRY_DOUBT && ask->status >= 400 && ask->status < 500 &&
		ask->status != 408 && ask->status != 429);
}

/* A hit outside the write's scope may be another tenant's, unless it shows this operation. */
static void judge_second_round(struct ask *ask)
{
	static const char fix[] = ". If it selects no tenant or scope, list it in absent.ignore.";

	if (ask->verdict == INQUIRY_FOUND && ask->is_own)
		return;
	if (ask->round == ASK_AFTER_REJECTION) {
		ask_doubt(ask, "The search was rejected with the write's parameter",
			  ask->unknown_parameter, fix);
	} else if (confirms_absence(ask)) {
		ask->verdict = INQUIRY_ABSENT;
		ask->why = "The resource does not exist.";
		ask->field = STR("");
		if (ask->first_freshness.age_ms > ask->freshness.age_ms)
			ask->freshness = ask->first_freshness;
	} else {
		ask_doubt(
			ask, "The result is empty only with the write's parameter",
			ask->unknown_parameter,
			". If it selects a tenant or scope, list it in absent.ignore and put it in "
			"`get`; if not, only list it.");
	}
}

static void answered(struct ask *ask)
{
	enum ask_round next;
	struct str missing;

	ask_judge(ask, ask->call.answer.status, buf_str(&ask->call.answer.fields));
	if (ask->has_next_page) {
		put_again(ask);
		return;
	}
	next = next_round(ask);
	if (next != ASK_FIRST && ask->is_broken_off) {
		ask_failed(ask, "the gateway was shutting down");
		return;
	}
	if (next != ASK_FIRST) {
		ask->round = next;
		ask->first_freshness = ask->freshness;
		if (ask_rewind(ask))
			put_again(ask);
		else
			ask->done(ask);
		return;
	}
	if (ask->round != ASK_FIRST)
		judge_second_round(ask);
	if (ask->verdict == INQUIRY_ABSENT && ask->scan.pager.link.len)
		(void)ask_rewind(ask); /* the scope is that of the first request */
	missing = ask->verdict == INQUIRY_ABSENT ? ask_scope_missing(ask) : STR("");
	if (missing.len)
		ask_doubt(ask, "The search did not carry the write's", missing,
			  ". If it selects no tenant or scope, list it in absent.ignore.");
	ask->done(ask);
}

static void call_done(struct call *call, enum sending sending)
{
	struct ask *ask = call->owner;
	bool can_renew = credential_end(&ask->credential);

	if (can_renew && !ask->is_asked_again && !ask->is_broken_off) {
		ask->is_asked_again =
			true; /* an expired access token says nothing about the write */
		put_again(ask);
		return;
	}
	ask->had_no_turn = call->had_no_turn;
	if (sending == SENDING_ANSWERED)
		answered(ask);
	else
		ask_failed(ask, call->reason);
}

static const struct call_events call_events = {
	.data = call_data,
	.done = call_done,
};

void ask_http_start(struct ask *ask)
{
	bool is_post = ask->inquiry->post.len > 0;

	buf_init(&ask->call_target, ASK_LINES_MAX);
	ask->unknown_parameter =
		ask_scope_target(ask, ask->round == ASK_FIRST && !is_poll(ask), &ask->call_target);
	buf_init(&ask->call_headers, ASK_LINES_MAX);
	ask_headers(ask->request.headers, ask->policy, &ask->call_headers);
	buf_append_str(&ask->call_headers, STR("Cache-Control: no-cache\r\nPragma: no-cache\r\n"));
	if (is_post)
		buf_append_str(&ask->call_headers, STR("Content-Type: application/json\r\n"));
	ask->call = (struct call){
		.events = &call_events,
		.owner = ask,
		.account = ask->account,
		.method = is_post ? STR("POST") : STR("GET"),
		.body = ask->arguments,
		.has_body = is_post,
		.target = buf_str(&ask->call_target),
		.is_spoiled = ask->call_target.is_spoiled,
		.has_total_timeout = true,
		.timeout_ms = ask->inquiry->timeout_ms,
	};
	credential_start(&ask->credential, ask->generation, ask->policy->upstream, &ask->call,
			 &ask->call_headers);
}

void ask_http_abandon(struct ask *ask)
{
	call_cancel(&ask->call);
}
