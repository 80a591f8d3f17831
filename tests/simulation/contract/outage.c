/* An outage of the upstream, and what the gateway may send and refuse because of one. */
#include "contract.h"

enum { UNKNOWN_MAX = 10 };

static const char needless[] = "23. A pause refuses only new writes to what is failing";
static const char unbounded[] = "24. An outage leaves at most ten unknown writes";
static const char impatient[] = "25. Probes and resends obey Retry-After";

static const struct symptom rate_limit = {.status = 429, .retry_after_s = RETRY_AFTER_S};
static const struct symptom symptoms[SYMPTOM_COUNT] = {
	{"refused connections"},
	{"502 before the effect", 502},
	{"500 after the effect", 500, .has_effect = true},
	{"hangs before the effect"},
	{"hangs after the effect", .has_effect = true},
	{"429 with Retry-After", 429, RETRY_AFTER_S},
	{"503 with Retry-After", 503, RETRY_AFTER_S},
	{"504, and 429 for reads", 504, .has_effect = true, .of_reads = &rate_limit},
};

/* What the only client of a history with queues has met since its last definite answer. */
static struct streak {
	uint64_t items;	 /* one bit for each whose write has failed */
	bool is_healthy; /* by some health check */
} streak;

void outage_reset(void)
{
	streak = (struct streak){0};
}

void outage_note_health(bool is_healthy)
{
	streak.is_healthy |= is_healthy;
}

/* The gateway sees the same streak only if each write ends before the next. */
static bool is_streak_known(const struct submission *write)
{
	return contract.has_queues && world.client_count == 1 && !contract.is_wrapped &&
	       !(contract.file & DEFAULT_TIMEOUT) && !world.crashed &&
	       !is_dispatched(write->action) && !write->action->route.deduplicates;
}

static bool is_pause_due(void)
{
	return __builtin_popcountll(streak.items) >= FAILURES_TO_PAUSE;
}

void outage_check_trial(const struct submission *write, const struct symptom *symptom)
{
	if (!is_streak_known(write))
		return;
	if (is_pause_due()) {
		count("pause: sends a trial");
		if (!streak.is_healthy)
			violate(unbounded,
				STR("three writes have failed, and no health check has passed"));
	}
	if (symptom && symptom->status != 429)
		streak.items |= UINT64_C(1) << write->content[IN_ITEM];
	else
		outage_reset();
}

/* A write that the probe finds while its sender waits is no failure. */
void outage_note_response(const struct submission *request)
{
	if (!is_streak_known(request) || !request->met_outage || !request->is_success)
		return;
	count("pause: a found write ends the failures");
	outage_reset();
}

static const struct symptom *current_symptom(void)
{
	if (now() >= contract.outage_until)
		return NULL;
	return &symptoms[contract.outage_cause->faults->option[SYMPTOM] % SYMPTOM_COUNT];
}

void outage_begin(const struct submission *cause)
{
	contract.outage_cause = cause;
	contract.outage_until = now() + (int64_t)cause->faults->option[OUTAGE] * MS;
	trace("upstream", "begins an outage: %s", current_symptom()->name);
	count(text_of("outage: %s", current_symptom()->name).at);
}

bool outage_refuses_connections(void)
{
	return current_symptom() == symptoms;
}

static enum outage_extent extent(void)
{
	const int *option = contract.outage_cause->faults->option;

	return option[SYMPTOM] ? (enum outage_extent)option[EXTENT] : ALL_REQUESTS;
}

static bool is_affected(const struct submission *write)
{
	const struct submission *cause = contract.outage_cause;

	switch (extent()) {
	case ONE_ROUTE:
		return write->action == cause->action;
	case ONE_ACCOUNT:
		return write->account == cause->account;
	case ONE_ITEM:
		return write->content[IN_ITEM] == cause->content[IN_ITEM];
	default:
		return true;
	}
}

const struct symptom *outage_symptom(const struct submission *write)
{
	if (!current_symptom() || outage_refuses_connections())
		return NULL;
	if (!write && current_symptom()->of_reads)
		return current_symptom()->of_reads;
	return (write ? is_affected(write) : extent() == ALL_REQUESTS) ? current_symptom() : NULL;
}

bool is_paused(const struct submission *request)
{
	return has_problem(request, "not-sent") && names(request, "paused");
}

static bool may_have_failed_twice(const struct submission *write)
{
	int total = 0;

	for_each_submission (each)
		total += each->client == write->client ? each->arrivals : 0;
	return total >= 2 && is_affected(write);
}

/* Two credentials of one account are two callers. They pause their one action, or the upstream. */
static bool may_have_widened(const struct submission *request)
{
	for_each_submission (a) {
		for_each_submission (b) {
			if (a->user != b->user &&
			    (a->action != b->action || a->action == request->action) &&
			    may_have_failed_twice(a) && may_have_failed_twice(b))
				return true;
		}
	}
	return false;
}

void outage_check_pause(const struct submission *request)
{
	count("pause: refuses a write");
	if (request->arrivals || has_earlier_write(request))
		violate(needless, STR("its write was sent"));
	else if (request->status && (request->status != 503 || !request->retry_after_s))
		violate(needless, STR("the response is no 503 with Retry-After"));
	else if (contract.has_queues && !is_streak_known(request) &&
		 (!contract.outage_cause || !(is_affected(request) || may_have_widened(request))))
		violate(needless, STR("its route, account and item have not failed"));
	else if (is_streak_known(request) && !is_pause_due())
		violate(needless, STR("fewer than three writes in a row have failed"));
}

/*
 * A restarted gateway has forgotten its pauses, and a local server has none. A write with an
 * upstream key is resent, so it does not stay unknown.
 */
void outage_check_unknown_writes(const struct submission *write)
{
	bool is_unknown[1 + CLIENTS_MAX * QUEUE_MAX] = {0};
	int total = 0;

	if (!contract.has_queues || contract.is_wrapped || world.crashed)
		return;
	for_each_submission (each) {
		if (each->arrivals && each->action == write->action &&
		    each->account == write->account)
			is_unknown[each->content[IN_ITEM]] =
				each->met_outage && !each->is_revealed && !each->upstream_key.len;
	}
	for (int i = 0; i < COUNT_OF(is_unknown); i++)
		total += is_unknown[i];
	if (total > UNKNOWN_MAX)
		violate(unbounded, text_of("%d writes were sent into it", total));
}

/* A crash can lose the response. In other histories, so can a stall, and the clock steps. */
void outage_check_patience(struct asked_pause *last, const struct symptom *symptom)
{
	if (!contract.has_queues)
		return;
	if (last->until && world.crashed < last->given) {
		count("outage: a request follows Retry-After");
		if (now() + ROUNDING_MS * MS < last->until)
			violate(impatient,
				text_of("%d ms early", (int)((last->until - now()) / MS)));
	}
	*last = (struct asked_pause){0};
	if (symptom && symptom->retry_after_s && !world.is_gateway_down)
		*last = (struct asked_pause){now(),
					     now() + (int64_t)symptom->retry_after_s * SECOND};
}
