/*
 * Caps, as the upstream, the clients and the operator see them.
 *
 * An observer knows only a range of periods in which a write was claimed. The write CERTAINLY
 * counts in any range that contains its own, and POSSIBLY in any that overlaps it.
 */
#include "contract.h"

#include "base/env.h"

#include <sys/param.h>

enum { RAISE = 2 };

static const char exceeded[] = "39. Writes never exceed a cap in the period of their claims";
static const char needless[] = "40. A cap refuses only a new write that does not fit";

static const struct period {
	const char *name;
	int64_t ms;
} minute = {"minute", 60000}, hour = {"hour", 3600000}, day = {"day", 86400000};

/* The values of CAPS, from 1. ROLLOVER ends a period of the first cap, and no longer one. */
static const struct cap {
	const struct period *per; /* NULL ends the list */
	int limit;
	bool is_amount;
} cap_lists[CAP_LIST_COUNT][3] = {
	{{&hour, 1}},
	{{&day, 2}},
	{{&minute, 1}, {&hour, 2}},
	{{&day, 3, true}},
	{{&hour, 2}, {&hour, 3, true}},
	{{&hour, 2, true}, {&day, 3, true}},
};

struct range {
	int64_t first, last;
};

static int64_t start_ms; /* the wall clock when the history began */

static const struct cap *first_cap(void)
{
	static const struct cap none;
	int choice = world.script->lines->option[CAPS];

	return choice ? cap_lists[(choice - 1) % CAP_LIST_COUNT] : &none;
}

#define for_each_cap(each) for (const struct cap *(each) = first_cap(); (each)->per; (each)++)

void caps_start(void)
{
	const struct period *per = first_cap()->per;
	int rollover_ms = world.script->lines->option[ROLLOVER];

	if (per)
		clock_step_wall(per->ms - env_wall_ms(&env_machine) % per->ms -
				(rollover_ms ? rollover_ms : per->ms / 2));
	start_ms = env_wall_ms(&env_machine);
}

bool caps_need_amount(void)
{
	for_each_cap (cap) {
		if (cap->is_amount)
			return true;
	}
	return false;
}

static int limit_of(const struct cap *cap, int flags)
{
	return cap->limit + (flags & CAPS_RAISED ? RAISE : 0);
}

const char *caps_setting(const struct contract_action *action, int flags)
{
	struct str text = STR("    caps:\n");

	if (!first_cap()->per || action == deposit_action())
		return "";
	for_each_cap (cap)
		text = text_of("%s      - {per: %s, %s: %d}\n", text.at, cap->per->name,
			       cap->is_amount ? "amount: amount, currency: EUR, max" : "writes",
			       limit_of(cap, flags));
	return text.at;
}

static int share_of(const struct cap *cap, const struct submission *write)
{
	return cap->is_amount ? write->content[IN_AMOUNT] : 1;
}

/* What the wall clock can have shown between two values of now(). */
static struct range wall_between(int64_t from, int64_t until)
{
	return (struct range){start_ms + (from - contract.lost) / MS,
			      start_ms + (until + contract.gained) / MS};
}

static struct range periods_of(const struct cap *cap, struct range wall)
{
	return (struct range){wall.first / cap->per->ms, wall.last / cap->per->ms};
}

/* By when the gateway has claimed or refused it. */
static int64_t decided_by(const struct submission *request)
{
	return request->answered && is_undisturbed() ? request->ended : now();
}

/* A retry can continue a write that has its share. It or an operator can claim an unsent one. */
static struct range claim_time(const struct submission *write)
{
	bool may_continue = write->action->route.deduplicates || is_dispatched(write->action);
	int64_t from = write->began, until = decided_by(write);

	for_each_submission (each) {
		if (!has_same_key(each, write, POSSIBLY))
			continue;
		if (each < write && (may_continue || each->was_job) && rules_may_count(each, write))
			from = MIN(from, each->began);
		if (write->arrivals > (write->executed || write->in_progress) || !is_undisturbed())
			until = MAX(until, each->is_requeued ? now() : decided_by(each));
	}
	if (write->executed || write->in_progress)
		until = MIN(until, write->arrived); /* a moment() is never before its now() */
	return wall_between(from, until);
}

/* Has nothing been able to tell the gateway that this write did not happen? */
static bool stays_unknown(const struct submission *write)
{
	const struct endpoint *route = &write->action->route;

	for_each_submission (each) {
		if (each->is_requeued && has_same_key(each, write, POSSIBLY))
			return false;
	}
	return write->was_unclear && !write->was_job && !route->has_probe && !route->deduplicates;
}

static bool counts_in(const struct cap *cap, const struct submission *write, struct range periods,
		      enum certainty how)
{
	struct range own = periods_of(cap, claim_time(write));

	return how == CERTAINLY ? periods.first <= own.first && own.last <= periods.last
				: periods.first <= own.last && own.first <= periods.last;
}

static bool shares_cap(const struct submission *a, const struct submission *b)
{
	return a->action == b->action && a->account == b->account && a->action != deposit_action();
}

/* By the writes of the request's account that have happened or are unknown. */
static int spent_in(const struct cap *cap, const struct submission *request, struct range periods,
		    enum certainty how)
{
	int spent = 0;

	for_each_submission (each) {
		if (shares_cap(each, request) &&
		    (each->executed || each->in_progress || stays_unknown(each) ||
		     (how == POSSIBLY && each->has_hit)) &&
		    counts_in(cap, each, periods, how))
			spent += share_of(cap, each);
	}
	return spent;
}

void caps_check_write(const struct submission *write)
{
	for_each_cap (cap) {
		struct range own = periods_of(cap, claim_time(write));
		struct range all = periods_of(cap, wall_between(0, now()));
		int limit = limit_of(cap, contract.some_file);
		int total = spent_in(cap, write, all, CERTAINLY);

		if (spent_in(cap, write, own, CERTAINLY) > limit * (own.last - own.first + 1) ||
		    total > limit * (all.last - all.first + 1))
			violate(exceeded, text_of("#%d exceeds %d per %s", write->number, limit,
						  cap->per->name));
		else if (total > cap->limit)
			count(total > limit ? "cap: has room in a new period" : "cap: is raised");
	}
}

/* An unsent write of the request's own key would be replaced, and any other would hold it. */
static bool may_hold_share(const struct submission *write, const struct submission *request)
{
	if (!shares_cap(write, request) || !rules_may_count(write, request))
		return false;
	return write->executed || write->in_progress || write->has_hit || is_per_content(write) ||
	       !has_same_key(write, request, CERTAINLY);
}

/* Was it told to wait for a write that counts anyway? */
static bool is_counted_retry(const struct submission *retry)
{
	for_each_submission (each) {
		if (!retry->arrivals && retry->operation.len && each->executed &&
		    each->arrived < retry->at && str_equal(each->operation, retry->operation))
			return true;
	}
	return false;
}

static bool may_not_fit(const struct cap *cap, const struct submission *request, int64_t period)
{
	int total = share_of(cap, request);

	for_each_submission (each) {
		if (may_hold_share(each, request) && !is_counted_retry(each) &&
		    counts_in(cap, each, (struct range){period, period}, POSSIBLY))
			total += share_of(cap, each);
	}
	return total > limit_of(cap, request->every_file);
}

/* Retry-After is in whole seconds, and must not end before the period. */
static bool names_end(const struct submission *request, int64_t end_ms)
{
	struct range wall = wall_between(request->began, now());
	int64_t wait_ms = (int64_t)request->retry_after_s * 1000;

	return wall.last + wait_ms >= end_ms && wall.first + wait_ms <= end_ms + 1000;
}

static bool is_above_max(const struct submission *request, int flags)
{
	for_each_cap (cap) {
		if (share_of(cap, request) > limit_of(cap, flags))
			return true;
	}
	return false;
}

static bool may_be_full(const struct submission *request)
{
	for_each_cap (cap) {
		struct range periods = periods_of(cap, wall_between(request->began, now()));

		for (int64_t period = periods.first; period <= periods.last; period++) {
			if (may_not_fit(cap, request, period) &&
			    names_end(request, (period + 1) * cap->per->ms))
				return true;
		}
	}
	return false;
}

bool is_cap_refusal(const struct submission *request)
{
	return has_problem(request, "cap-exceeded") || has_problem(request, "cap-amount");
}

void caps_check_refusal(const struct submission *request)
{
	bool is_full = has_problem(request, "cap-exceeded");

	if (request->executed || request->in_progress || has_earlier_write(request))
		violate(needless, STR("its write was sent"));
	else if (request->is_success ||
		 (request->status && request->status != (is_full ? 429 : 422)))
		violate(needless, STR("the refusal has the wrong status"));
	else if (is_full ==
		 is_above_max(request, is_full ? request->some_file : request->every_file))
		violate(needless, STR("422 is for an amount above `max`, and 429 for any other"));
	else if (is_full && !may_be_full(request))
		violate(needless, STR("no cap is full until its Retry-After"));
}

bool caps_agree_with(struct str entry, int account)
{
	const struct submission owner = {
		.action = contract.requests[contract.request_count - 1].action, .account = account};
	int used = number_after(entry, "\"used\":");

	for_each_cap (cap) {
		struct range current = periods_of(cap, wall_between(now(), now()));

		if (!span_is(SPAN_AT(entry, "per"), cap->per->name) ||
		    span_is(SPAN_AT(entry, "currency"), "EUR") != cap->is_amount)
			continue;
		count("cap: is listed at the end");
		return used <= spent_in(cap, &owner, current, POSSIBLY) &&
		       (current.first < current.last ||
			used >= spent_in(cap, &owner, current, CERTAINLY));
	}
	return false;
}
