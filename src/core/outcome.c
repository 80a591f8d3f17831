/*
 * What a status means.
 *
 * A sending whose end is not certain never counts as "the upstream did not act".
 *
 * What is neither declared nor by default in a class is read by what its standard says of it. A
 * status of 5xx that no standard has is read as 500 (RFC 9110 § 15): 520 to 530 and 599 are what
 * proxies say when they lost sight of the service themselves. 307 and 308 ask for the same request
 * at another place: whoever did it would have it done twice by every client that follows.
 */
#include "core/outcome.h"

#include "base/err.h"

enum { STATUS_FIRST = 100, STATUS_LAST = 599 };

static int as_known(int status);

enum operation_event outcome_of_sending(const struct status_classes *classes, enum sending sending,
					int status)
{
	if (sending == SENDING_NEVER_LEFT)
		return EVENT_NOT_SENT;
	if (sending != SENDING_ANSWERED || status < 200 || status > STATUS_LAST)
		return EVENT_LOST_SIGHT;
	if (status_class_has(classes->unknown, status)) /* before not_sent: the safer of both */
		return EVENT_LOST_SIGHT;
	if (status_class_has(classes->not_sent, status))
		return EVENT_NOT_SENT;
	if (status_class_has(classes->failed, status))
		return EVENT_REFUSED;
	if (status_class_has(classes->completed, status))
		return EVENT_SUCCEEDED;
	/* Proxies and timeout handlers answer 503 while the upstream is still working. */
	if (status == 503 || status_class_has(classes->unknown, as_known(status)))
		return EVENT_LOST_SIGHT;
	return status < 400 && !outcome_is_elsewhere(status) ? EVENT_SUCCEEDED : EVENT_REFUSED;
}

bool outcome_is_elsewhere(int status)
{
	return status == 301 || status == 307 || status == 308;
}

/*
 * The status of that class which everybody knows, for one of 5xx that is not registered (IANA, HTTP
 * Status Codes: 500 to 508, 510, 511). Those say that the request was not carried out, unless
 * they are unknown by default or inconclusive.
 */
static int as_known(int status)
{
	bool is_known = status <= 508 || status == 510 || status == 511;

	return is_known ? status : 500;
}

bool outcome_is_inconclusive(int status)
{
	bool is_registered = status <= 417 || (status >= 421 && status <= 426) || status == 428 ||
			     status == 429 || status == 431 || status == 451;
	/* Blocked by a firewall, expired CSRF token, rate limit, expired session. */
	bool is_known_refusal = status == 418 || status == 419 || status == 420 || status == 440;

	return status == 507 || status == 508 ||
	       (status / 100 == 4 && !is_registered && !is_known_refusal);
}

bool outcome_invites_retry(const struct status_classes *classes,
			   const struct outcome_response *response)
{
	int status = response->status;

	if (response->rpc == RPC_NOT_SENT || response->rpc == RPC_UNKNOWN)
		return response->rpc == RPC_NOT_SENT;
	if (status / 100 != 4 || response->is_replay ||
	    status_class_has(classes->unknown, status) ||
	    status_class_has(classes->failed, status) ||
	    status_class_has(classes->completed, status))
		return false;
	if (status == 409 && response->was_uncertain) /* the earlier attempt may still be running */
		return false;
	return status == 401 || status == 421 || status == 425 ||
	       (status == 403 && response->has_retry_after) || response->should_retry;
}

static bool reports_failure(const struct outcome_response *response)
{
	return response->has_failed || response->error == RESPONSE_REFUSAL;
}

/*
 * Whether an error is the result of the whole operation, and not just of its latest attempt. A
 * condition such as "has an error member" is not enough: it also matches "this key is in use".
 */
static bool is_final_failure(const struct status_classes *classes,
			     const struct outcome_response *response)
{
	int status = response->status;

	if (!response->was_uncertain || response->is_replay ||
	    status_class_has(classes->failed, status))
		return true;
	/* An RPC error is about this attempt only. */
	if (status < 300 && !reports_failure(response) && response->rpc != RPC_FAILED)
		return false;
	if (status < 300 || response->rpc == RPC_FAILED)
		return response->names_failure || response->has_key;
	return response->names_failure &&
	       (status == 400 || status == 402 || status == 410 || status == 422);
}

static const char *doubt_of_error(enum response_error error)
{
	switch (error) {
	case RESPONSE_ERROR:
		return "the response reports an error that may have followed the write; if it "
		       "proves that nothing happened, list it in failed_when";
	case RESPONSE_DENIAL:
		return "the response has `ok` or `success` false, which may have followed the "
		       "write; if its error proves that nothing happened, list that in failed_when";
	case RESPONSE_PAGE:
		return "the response to a JSON request is an HTML page, such as a sign-in or "
		       "maintenance page; if that always means success, set succeeded_when";
	default:
		return NULL;
	}
}

const char *outcome_doubt(const struct status_classes *classes,
			  const struct outcome_response *response)
{
	int status = response->status;

	if (response->rpc == RPC_UNKNOWN)
		return "the response does not rule out that the write, or part of it, executed "
		       "(the upstream's error classes)";
	if ((response->has_failed && status < 400) || status_class_has(classes->not_sent, status) ||
	    status_class_has(classes->failed, status) ||
	    status_class_has(classes->completed, status))
		return NULL;
	if (!response->has_error_class && doubt_of_error(response->error))
		return doubt_of_error(response->error);
	if (status / 100 == 2 && response->rpc == RPC_INCONCLUSIVE)
		return "the GraphQL, gRPC or SOAP response, or an error trailer, shows neither a "
		       "success nor that the request did not execute";
	if (response->trusts_status)
		return NULL;
	if (status == 302 || (status == 303 && !response->shows_result))
		return "the upstream's redirect may lead to a sign-in page; if this status always "
		       "means success, list it in statuses.completed";
	if (outcome_is_inconclusive(status))
		return "the upstream's status does not say whether the request executed; if it "
		       "always means a rejection, list it in statuses.failed";
	return NULL;
}

enum operation_event outcome_of_response(const struct status_classes *classes,
					 const struct outcome_response *response)
{
	enum operation_event event =
		outcome_of_sending(classes, SENDING_ANSWERED, response->status);
	bool is_success = event == EVENT_SUCCEEDED;

	if (outcome_invites_retry(classes, response) ||
	    (is_success && response->rpc == RPC_THROTTLED))
		return EVENT_NOT_SENT;
	if (outcome_doubt(classes, response))
		return EVENT_LOST_SIGHT;
	if (event == EVENT_REFUSED ||
	    (is_success && (reports_failure(response) || response->rpc == RPC_REJECTED ||
			    response->rpc == RPC_FAILED)))
		return is_final_failure(classes, response) ? EVENT_REFUSED : EVENT_LOST_SIGHT;
	return event;
}

void status_classes_default(struct status_classes *out_classes)
{
	*out_classes = (struct status_classes){0};
	status_class_add(out_classes->not_sent, 429);
	status_class_add(out_classes->unknown, 503);
	status_class_add(out_classes->unknown, 408);
	status_class_add(out_classes->unknown, 500);
	status_class_add(out_classes->unknown, 502);
	status_class_add(out_classes->unknown, 504);
}

void status_class_add(uint64_t set[STATUS_WORDS], int status)
{
	if (status < STATUS_FIRST || status > STATUS_LAST)
		return;
	set[(status - STATUS_FIRST) / 64] |= UINT64_C(1) << (status - STATUS_FIRST) % 64;
}

bool status_class_has(const uint64_t set[STATUS_WORDS], int status)
{
	if (status < STATUS_FIRST || status > STATUS_LAST)
		return false;
	return set[(status - STATUS_FIRST) / 64] >> (status - STATUS_FIRST) % 64 & 1;
}

const char *outcome_name(enum outcome outcome)
{
	static const char *const names[OUTCOME_COUNT] = {
		[OUTCOME_CREATED] = "created",	 [OUTCOME_REPLAYED] = "replayed",
		[OUTCOME_REUSED] = "reused",	 [OUTCOME_RUNNING] = "running",
		[OUTCOME_QUEUED] = "queued",	 [OUTCOME_AWAITING_APPROVAL] = "awaiting_approval",
		[OUTCOME_CONFLICT] = "conflict", [OUTCOME_LOCKED] = "locked",
		[OUTCOME_REFUSED] = "refused",	 [OUTCOME_DENIED] = "denied",
		[OUTCOME_UNKNOWN] = "unknown",	 [OUTCOME_NOT_SENT] = "not_sent",
		[OUTCOME_EXPIRED] = "expired",
	};

	require((unsigned)outcome >= OUTCOME_CREATED && (unsigned)outcome < OUTCOME_COUNT);
	return names[outcome];
}

const char *advice_name(enum advice advice)
{
	switch (advice) {
	case ADVICE_WAIT:
		return "wait";
	case ADVICE_QUERY:
		return "query";
	case ADVICE_SAME_KEY:
		return "same_key";
	case ADVICE_NEW_KEY:
		return "new_key";
	case ADVICE_FIX:
		return "fix";
	case ADVICE_HUMAN:
		return "human";
	case ADVICE_STOP:
		return "stop";
	}
	impossible("an advice is one of its words");
}
