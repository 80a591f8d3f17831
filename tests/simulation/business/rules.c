/* The properties of business keys, budgets and locks, as the upstream sees them. */
#include "business.h"

#include <sys/param.h>

static const char key_twice[] = "12. A business key has at most one effect";
static const char overdrawn[] = "12. Refunds never exceed their payment";
static const char overlap[] = "12. Writes under one lock never overlap";
static const char disorder[] = "12. A lock keeps its order, version and fencing tokens";
static const char needless[] = "13. A rule refuses only a write that could break it";

static bool has_same_shop(const struct sent *a, const struct sent *b)
{
	/* A tool's argument has a vault where a path has a variant of south. */
	if (is_tool(a->action) != is_tool(b->action) &&

	    strstr(shops[a->part[PART_SHOP]].in_json, "vault") &&
	    strstr(shops[a->part[PART_SHOP]].in_path, "south"))
		return false;
	if (a->action->new_unique_ms)
		return a->part[PART_SHOP] == b->part[PART_SHOP];
	return shops[a->part[PART_SHOP]].identity == shops[b->part[PART_SHOP]].identity;
}

bool has_same_business_key(const struct sent *a, const struct sent *b)
{
	return a->action == b->action && a->action->unique_ms && has_same_shop(a, b) &&
	       a->part[PART_ITEM] == b->part[PART_ITEM] &&
	       a->part[PART_TENANT] == b->part[PART_TENANT] &&
	       (a->owner == b->owner || a->action->is_global);
}

bool has_same_lock(const struct sent *a, const struct sent *b)
{
	return a->action->lock && b->action->lock &&
	       strcmp(a->action->lock, b->action->lock) == 0 && has_same_shop(a, b) &&
	       (a->owner == b->owner || a->action->is_global);
}

/* `unique.for` counts from an operation's first request, which another may have resumed. */
bool may_have_freed_key(const struct sent *effect)
{
	const struct business_action *action = effect->action;
	bool is_shortened = action->new_unique_ms && declared.policy_changed &&
			    !(effect->answered && effect->answered < declared.policy_changed);

	for_each_sent (each) {
		bool is_other = each != effect && (each->executed || each->result);

		if (!is_other && has_same_content(each, effect) &&
		    (each == effect || each->at <= effect->arrived) &&
		    may_have_passed(each->at,
				    is_shortened ? action->new_unique_ms : action->unique_ms))
			return true;
	}
	return effect->has_freed_key;
}

static void check_business_key(const struct sent *request)
{
	for_each_sent (each) {
		if (!each->executed || !has_same_business_key(each, request))
			continue;
		if (may_have_freed_key(each) || may_have_freed_key(request))
			count("rule: a business key is used again after its end");
		else
			violate(key_twice, text_of("#%d had the same business key", each->number));
	}
}

static const struct sent *payment_of(const struct sent *refund)
{
	int number = refund->part[PART_PAYMENT];

	return number ? &declared.requests[number - 1] : NULL;
}

/* Has the gateway known the payment's budget ever since the first such request? */
static bool has_known_budget(const struct sent *request)
{
	const struct sent *payment = payment_of(request), *first = declared.requests;

	while (!has_same_content(first, request))
		first++;
	return payment && is_tool(payment->action) == is_tool(request->action) &&
	       payment->owner == request->owner && !payment->part[PART_TENANT] &&
	       !payment->has_large_response && payment->acknowledged &&
	       payment->acknowledged < first->at && !may_have_passed(payment->at, BUDGET_MS);
}

/* Without a budget, `if_unknown: allow` sends a refund, and a capture opens a new one. */
static bool must_count(const struct sent *refund)
{
	for_each_sent (each) {
		if (each->action->reopens_budget && each->executed &&
		    payment_of(each) == payment_of(refund) && !has_known_budget(each))
			return false;
	}
	return refund->action->spends_budget &&
	       (!refund->action->allows_unknown_budget || has_known_budget(refund));
}

static int amount_of(const struct sent *refund)
{
	return MAX(refund->part[PART_AMOUNT], 0);
}

static void check_budget(const struct sent *refund)
{
	const struct sent *payment = payment_of(refund);
	int refunded = amount_of(refund);

	for_each_sent (each) {
		if (each->executed && payment_of(each) == payment && must_count(each))
			refunded += amount_of(each);
	}
	if (!payment || !payment->executed || payment->owner != refund->owner ||
	    payment->part[PART_CURRENCY] != refund->part[PART_CURRENCY])
		violate(overdrawn, STR("the account has no such payment in that currency"));
	else if (refunded > payment->part[PART_AMOUNT])
		violate(overdrawn,
			text_of("%d of %d are refunded", refunded, payment->part[PART_AMOUNT]));
}

/* An approval, or the resolution of an earlier attempt, lets a write join its queue late. */
static void check_queue_order(const struct sent *request)
{
	if (request->action->approval || request->arrivals > 1 ||
	    !str_equal(request->outcome, STR("queued")))
		return;
	for_each_sent (each) {
		if (each->executed && has_same_lock(each, request) && each->at > request->answered)
			violate(disorder, text_of("#%d has passed it in the queue", each->number));
	}
}

void check_rule_effect(const struct sent *request)
{
	check_business_key(request);
	check_queue_order(request);
	if (must_count(request))
		check_budget(request);
	if (request->action->has_version && request->part[PART_VERSION] != bank_version(request))
		violate(disorder, text_of("the version is %d", bank_version(request)));
}

/* A resend can already be on its way when an operator releases its lock, and arrive second. */
static bool was_passed_in_transit(const struct sent *resend, const struct sent *next)
{
	return resend->arrivals && resend->has_freed_lock &&
	       now() <= MAX(next->arrived, traps_active_until()) + IN_TRANSIT_MS * MS;
}

void check_lock(const struct sent *request, int fence)
{
	if (request->action->lock && !fence && !is_tool(request->action))
		violate(disorder, STR("it has no fencing token"));
	for_each_sent (each) {
		bool is_resend = request->action->route.deduplicates &&
				 str_equal(each->upstream_key, request->upstream_key);

		if (!has_same_lock(each, request) || is_resend)
			continue;
		if (each->in_progress && !each->has_freed_lock &&
		    !was_passed_in_transit(request, each))
			violate(overlap, text_of("#%d is in progress", each->number));
		else if (request->arrivals && request->has_freed_lock &&
			 each->fence > request->fence && fence > each->fence)
			violate(disorder,
				text_of("it is resent after #%d took its lock", each->number));
		else if (fence && !request->has_freed_lock && each != request &&
			 each->fence >= fence)
			violate(disorder, text_of("its fencing token is %d, but #%d had %d", fence,
						  each->number, each->fence));
	}
}

/* Was a client told, before `until`, that the request's operation had ended in that state? */
static bool had_ended(const struct sent *request, const char *state, int64_t until)
{
	for_each_sent (each) {
		if (each->answered < until && str_equal(each->state, str_from(state)) &&
		    str_equal(each->operation, request->operation))
			return true;
	}
	return false;
}

void check_rule_refusal(const struct sent *request)
{
	int reserved = amount_of(request);
	bool may_be_locked = false;

	for_each_sent (each) {
		if (each == request || had_ended(each, "failed", request->at) ||
		    had_ended(each, "cancelled", request->at))
			continue;
		if (payment_of(each) == payment_of(request) && (!each->result || each->executed))
			reserved += amount_of(each);
		may_be_locked |=
			has_same_lock(each, request) && !had_ended(each, "completed", request->at);
	}
	if (str_equal(request->problem, STR("lock-held")) && !may_be_locked)
		violate(needless, STR("the lock is free"));
	if (str_equal(request->problem, STR("budget-exceeded")) && must_count(request) &&
	    payment_of(request) && reserved <= payment_of(request)->part[PART_AMOUNT])
		violate(needless, STR("the budget has enough left"));
}
