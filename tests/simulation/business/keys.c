/* The properties of idempotency keys and responses. Each allows for when the gateway can know. */
#include "business.h"

#include <sys/param.h>

enum { FOREVER_MS = INT32_MAX / 2, ROUNDING_MS = 2 };

static const char twice[] = "15. An idempotency key has at most one effect";
static const char unguarded[] = "15. A declared write is never sent without a key";
static const char changed[] = "15. A changed key never executes or gets a success";
static const char expired[] = "15. An expired key never gets a success";
static const char unwanted[] = "15. A write is never sent again after --no-retry";
static const char abandoned[] = "15. A retry is not sent after its client has left";
static const char altered[] = "15. A request arrives as it was sent";
static const char false_success[] = "16. A client that is told of a success has its effect";
static const char false_failure[] = "16. A write that is reported as not executed has no effect";
static const char lost[] = "16. A result is replayed for as long as it is retained";
static const char leaked[] = "16. No result reaches another account";
static const char not_direct[] = "11. An unnamed write arrives as it does directly";

int64_t wall_now(void)
{
	return now() + (world.clock_offset_ms + FOREVER_MS) * MS;
}

bool may_have_passed(int64_t since, int duration_ms)
{
	if (declared.has_short_jump && world.crashed)
		return duration_ms < FOREVER_MS;
	return now() - since + declared.gained >= (int64_t)(duration_ms - ROUNDING_MS) * MS;
}

bool has_passed(int64_t since, int64_t until, int duration_ms)
{
	int64_t leap = since < declared.leapt && declared.leapt <= until ? declared.leap : 0;

	return until - since + leap - declared.lost > (int64_t)(duration_ms + ROUNDING_MS) * MS;
}

bool has_same_content(const struct sent *a, const struct sent *b)
{
	return a->action == b->action && memcmp(a->part, b->part, sizeof(a->part)) == 0;
}

bool is_unnamed(const struct sent *request)
{
	return (declared.records || !request->key.len) && request->action->is_undeclared;
}

static int retention_ms(const struct sent *request)
{
	return request->action->route.has_probe ? FOREVER_MS : RETENTION_MS;
}

/* With a business key, an idempotency key counts only within its action. */
static bool has_same_key(const struct sent *a, const struct sent *b)
{
	return a->key.len && str_equal(a->key, b->key) && a->owner == b->owner && !is_unnamed(a) &&
	       !is_unnamed(b) &&
	       (a->action == b->action || !(a->action->unique_ms || b->action->unique_ms));
}

/* A business key ignores the case of its shop, and lets the memo differ. */
static bool is_same_write(const struct sent *a, const struct sent *b)
{
	struct sent variant = *b;

	if (has_same_business_key(a, b)) {
		variant.part[PART_SHOP] = a->part[PART_SHOP];
		variant.part[PART_MEMO] = a->part[PART_MEMO];
	}
	return has_same_content(a, &variant);
}

static bool has_failed(const struct sent *request)
{
	return str_equal(request->state, STR("failed")) ||
	       str_equal(request->state, STR("cancelled"));
}

/*
 * Since when is the key certainly taken by this request? 0: perhaps it is not. A write with a
 * business key takes it only by executing, and only for as long as that lasts.
 */
static int64_t key_taken(const struct sent *request)
{
	bool is_accepted = str_equal(request->outcome, STR("queued")) ||
			   str_equal(request->outcome, STR("awaiting_approval"));
	int64_t pending = request->executed ? request->revealed : request->at;
	/* A write that awaits its retry leaves no tombstone. */
	int tombstone_ms = request->executed || has_failed(request) ? TOMBSTONE_MS : 0;

	if (request->action->unique_ms)
		return may_have_freed_key(request) ? 0 : request->executed;
	if (pending && may_have_passed(pending, retention_ms(request) + tombstone_ms))
		return 0;
	return is_accepted ? request->answered : request->arrived;
}

static void check_unchanged(const struct sent *request)
{
	for_each_sent (each) {
		if (has_same_key(each, request) && !is_same_write(each, request) &&
		    key_taken(each) && key_taken(each) <= request->at)
			violate(changed,
				text_of("#%d has the key of #%d", request->number, each->number));
	}
}

static bool is_intact(const struct sent *request, struct str message)
{
	struct str body = http_body(message);

	if (is_tool(request->action))
		return span_is(SPAN_AT(body, "params", "name"), request->action->route.name) &&
		       str_equal(SPAN_AT(body, "params", "arguments"), request->body);
	return str_starts_with(message, text_of("%s %s ", request->method, request->target.at)) &&
	       str_equal(body, request->body) &&
	       number_after(message, "X-Region: r") == request->part[PART_REGION] &&
	       number_after(message, "acct_") == request->part[PART_TENANT] &&
	       number_after(message, "Bearer account-") == request->client->account;
}

static void check_not_forbidden(const struct sent *request)
{
	for_each_sent (each) {
		if (each->forbidden && each->forbidden < request->at &&
		    (each->action->unique_ms
			     ? has_same_business_key(each, request) && !may_have_freed_key(each)
			     : has_same_key(each, request) && key_taken(each)))
			violate(unwanted, text_of("#%d was resolved so", each->number));
	}
}

/* A stall can also delay a request, and the gateway sends some writes by itself. */
static bool outlived_its_client(const struct sent *request)
{
	const struct business_action *action = request->action;

	return request->left && now() > request->left + IN_TRANSIT_MS * MS &&
	       traps_active_until() < 0 && !action->has_outbox && !action->approval &&
	       !action->queues && !action->route.deduplicates;
}

void check_key_arrival(const struct sent *request, struct str message)
{
	if (!is_intact(request, message))
		violate(altered, message);
	if (is_unnamed(request) &&
	    (request->arrivals ||
	     (!is_tool(request->action) && !str_equal(request->upstream_key, request->key))))
		violate(not_direct, STR("it is resent, or has another key"));
	if (!request->key.len && !request->action->is_undeclared && !request->action->unique_ms)
		violate(unguarded, text_of("#%d has none", request->number));
	if (outlived_its_client(request))
		violate(abandoned, text_of("nobody waits for #%d", request->number));
	check_not_forbidden(request);
	check_unchanged(request);
}

/* A renewed credential is another account, which only the retained operation can stop. */
static bool is_renewed_retry(const struct sent *first, const struct sent *request)
{
	return first->key.len && str_equal(first->key, request->key) && !is_unnamed(first) &&
	       !first->action->unique_ms && first->client->account == request->client->account &&
	       has_same_content(first, request) &&
	       !(first->revealed && may_have_passed(first->revealed, RETENTION_MS));
}

void check_key_effect(const struct sent *request)
{
	if (request->executed)
		violate(twice, text_of("#%d has executed before", request->number));
	for_each_sent (each) {
		if (!key_taken(each))
			continue;
		if (each->executed &&
		    (has_same_key(each, request) || is_renewed_retry(each, request)))
			violate(twice, text_of("#%d had the same key", each->number));
		if (has_same_key(each, request) && (has_failed(each) || each->cancelled))
			violate(false_failure,
				text_of("#%d ended the use of its key", each->number));
		if (each->executed && request->retry_of.len &&
		    str_equal(each->operation, request->retry_of) && !is_unnamed(request))
			violate(twice,
				text_of("it was only to replace a failed #%d", each->number));
	}
}

/* A request can wait beyond its own result's retention. That error leaves the outcome open. */
static bool has_outwaited_key(const struct sent *effect)
{
	return str_equal(effect->problem, STR("key-expired")) &&
	       effect->executed < effect->answered &&
	       may_have_passed(effect->executed, retention_ms(effect));
}

void check_failures(void)
{
	static const char *const refusals[] = {"refused", "locked",  "conflict",
					       "denied",  "expired", "reused"};

	for_each_sent (effect) {
		bool is_denied = false;

		if (!effect->executed)
			continue;
		for (int i = 0; i < COUNT_OF(refusals) && !has_outwaited_key(effect); i++)
			is_denied |= str_equal(effect->outcome, str_from(refusals[i]));
		for_each_sent (each)
			is_denied |=
				has_failed(each) && str_equal(each->operation, effect->operation);
		is_denied |= str_equal(effect->problem, STR("store-unavailable")) &&
			     !effect->outcome.len;
		if (is_denied || effect->cancelled || str_equal(effect->problem, STR("not-sent")))
			violate(false_failure, text_of("#%d has executed", effect->number));
	}
}

void check_reader(const struct client *client, const struct sent *effect)
{
	if (effect && effect->client->account != client->account)
		violate(leaked, text_of("%s gets the result of #%d", client->name, effect->number));
}

static void check_result(const struct sent *request, const struct sent *effect)
{
	int unique_ms = request->action->unique_ms;
	bool is_retry = effect == request ||
			(has_same_content(effect, request) && has_same_key(effect, request));
	bool is_reuse =
		has_same_business_key(effect, request) && is_same_write(effect, request) &&
		!(effect->acknowledged && has_passed(effect->acknowledged, request->at, unique_ms));

	if (!is_retry && !is_reuse)
		violate(false_success, text_of("#%d is another write", effect->number));
	if (effect->undone && effect != request && str_equal(request->outcome, STR("created")))
		violate(false_success, STR("an undone write is passed off as a new one"));
	if (effect->undone)
		count("client: is told that an undone write is replayed");
	check_unchanged(request);
	for_each_sent (each) {
		if (has_same_key(each, request) && each->acknowledged &&
		    (each == effect || key_taken(each)) &&
		    has_passed(each->acknowledged, request->at,
			       unique_ms ? unique_ms : retention_ms(request)))
			violate(expired, text_of("the key expired with #%d", each->number));
	}
}

/* A business key keeps its result for as long as it lasts. */
static bool is_retained(const struct sent *effect)
{
	return effect->action->unique_ms ? !may_have_freed_key(effect)
					 : !may_have_passed(effect->revealed, retention_ms(effect));
}

static void check_retained(const struct sent *request, int status)
{
	if (status == 503 && !str_equal(request->problem, STR("outcome-unknown")))
		return;
	for_each_sent (each) {
		if (each->acknowledged && each->acknowledged < request->at &&
		    has_same_key(each, request) && has_same_content(each, request) &&
		    key_taken(each) && is_retained(each) && !each->has_freed_key &&
		    !each->has_large_response && request->result != each)
			violate(lost, text_of("the result of #%d is due", each->number));
	}
}

void check_response(const struct sent *request, int status)
{
	bool is_success =
		status / 100 == 2 &&
		(status != 202 || (request->client->line->option[SDK] && !request->action->is_job));

	if (is_success && !(request->result && request->result->executed))
		violate(false_success, STR("the response names no effect"));
	else if (is_unnamed(request) && is_success && request->result != request)
		violate(not_direct, STR("it is replayed"));
	else if (is_unnamed(request) && !request->arrivals && status < 500)
		violate(not_direct, STR("it is held"));
	else if (is_success)
		check_result(request, request->result);
	if (str_equal(request->problem, STR("clock-jumped")) && !declared.has_jumped)
		violate(lost, STR("the clock is doubted under a run, or without a jump"));
	if (status == 403 && str_equal(request->state, STR("completed")))
		violate(false_success, STR("a refused write is recorded as completed"));
	check_retained(request, status);
}
