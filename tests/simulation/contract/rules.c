/* Budgets, locks, their queues and lookups, as the upstream and the clients see them. */
#include "contract.h"

static const char overspent[] = "28. Writes never exceed their budget";
static const char overlap[] = "29. Writes under one lock never overlap";
static const char disorder[] = "29. A lock keeps its order and its fencing tokens";
static const char unchecked[] = "30. A write is sent only if its lookup finds nothing";
static const char replaced[] = "34. A client's new idempotency key reaches the upstream";

int rules_spent(int account)
{
	int spent = 0;

	for_each_submission (each) {
		if (each->action->spends_budget && each->account == account &&
		    (each->executed || each->in_progress))
			spent += each->content[IN_AMOUNT];
	}
	return spent;
}

static bool shares_lock(const struct submission *a, const struct submission *b)
{
	return a->action->lock && b->action->lock && a->content[IN_LINE] == b->content[IN_LINE];
}

/* A late `op release` can meet a later attempt of its operation. */
static bool may_be_unlocked(const struct submission *write)
{
	for_each_submission (each) {
		if (each->unlocked.is_sent && has_same_key(each, write, POSSIBLY))
			return true;
	}
	return false;
}

/* A release can pass a write that is on its way to the upstream. */
static bool may_have_lost_lock(const struct submission *request)
{
	for_each_submission (each) {
		if (each->unlocked.is_sent && has_same_key(each, request, POSSIBLY) &&
		    (!is_undisturbed() || now() - each->unlocked.sent < 2 * REACTION_MS * MS))
			return true;
	}
	return false;
}

/* A write that an approval or a retry returns to the queue has no certain place in it. */
static bool has_passed(const struct submission *later, const struct submission *queued)
{
	if (queued->action->has_approval || queued->arrivals > 1 ||
	    !str_equal(queued->outcome, STR("queued")) || !later->arrivals ||
	    !is_before(queued->answered, later))
		return false;
	for_each_submission (each) {
		if (each->at < queued->answered && has_same_key(each, later, POSSIBLY))
			return false;
	}
	return !may_be_unlocked(queued) && !may_be_unlocked(later);
}

void rules_check_arrival(const struct submission *request)
{
	int spent = rules_spent(request->account) + request->content[IN_AMOUNT];

	if (request->action->spends_budget && spent > BUDGET_TOTAL)
		violate(overspent, text_of("%d of %d are spent", spent, BUDGET_TOTAL));
	if (request->action->has_lookup && !request->may_be_absent)
		violate(unchecked, text_of("#%d is sent", request->number));
	for_each_submission (each) {
		bool is_open = each->in_progress || (each->executed && !each->is_revealed);

		if (!shares_lock(each, request))
			continue;
		if (is_open && !may_be_unlocked(each) && !may_have_lost_lock(request))
			violate(overlap, text_of("#%d has the lock", each->number));
		else if (is_open)
			count("lock: is released and taken");
		if (has_passed(each, request))
			violate(disorder, text_of("#%d has passed it in the queue", each->number));
	}
}

void rules_check_fence(struct submission *request, int fence)
{
	for_each_submission (each) {
		/* Under `finish`, a write keeps its lock between its attempts. */
		bool keeps_lock = each == request && request->action->has_finish &&
				  (request->after.began || !is_undisturbed());

		if (!contract.has_tools && shares_lock(each, request) &&
		    each->fence >= fence + keeps_lock && !may_have_lost_lock(request))
			violate(disorder, text_of("its fencing token is %d, but #%d had %d", fence,
						  each->number, each->fence));
	}
	request->fence = fence;
}

bool rules_may_count(const struct submission *write, const struct submission *request)
{
	return write != request && !write->is_query &&
	       (write->arrivals || !is_turned_away(write)) &&
	       !is_before(write->released, request) && !was_rejected_before(write, request);
}

/* An approval, a backoff, a pause or a missing server can also keep a write queued. */
void rules_check_wait(const struct submission *request)
{
	int attempts = 0;

	if (request->action->lock != LOCK_QUEUES || request->action->has_approval ||
	    request->action->has_outbox || contract.has_tools || contract.outage_until ||
	    !is_undisturbed())
		return;
	for_each_submission (each) {
		bool is_unlocked = each->unlocking &&
				   each->unlocking + 2 * REACTION_MS * MS < now() &&
				   each->arrivals == 1 && !each->is_requeued;

		attempts += each->arrivals;
		if (has_same_key(each, request, POSSIBLY)
			    ? each != request || each->arrivals
			    : shares_lock(each, request) && rules_may_count(each, request) &&
				      !is_before(each->recorded, request) && !is_unlocked)
			return;
	}
	if (attempts < FAILURES_TO_PAUSE)
		violate(disorder, text_of("#%d waits for a free lock", request->number));
}

bool rules_justify(const struct submission *request)
{
	int reserved = request->content[IN_AMOUNT];
	bool may_be_locked = false, is_contradicted = false;

	for_each_submission (each) {
		is_contradicted |= each->has_contradiction &&
				   has_same_key(each, request, POSSIBLY) &&
				   each->content[IN_AMOUNT] == request->content[IN_AMOUNT];
		if (!rules_may_count(each, request))
			continue;
		if (each->action->spends_budget && each->account == request->account)
			reserved += each->content[IN_AMOUNT];
		may_be_locked |= shares_lock(each, request) && !is_before(each->recorded, request);
	}
	if (request->executed || request->in_progress || has_earlier_write(request))
		return false;
	if (is_refusal(request, 423, "lock-held"))
		return request->action->lock == LOCK_REFUSES && may_be_locked;
	if (is_refusal(request, 422, "budget-exceeded"))
		return reserved > BUDGET_TOTAL;
	if (!is_refusal(request, 422, "request-differs") || !is_contradicted)
		return false;
	count("lookup: finds another amount");
	return true;
}

/* A retry can continue an operation, which keeps the upstream key of its first request. */
void rules_check_upstream_key(const struct submission *request)
{
	if (!request->action->forwards_key || !request->key)
		return;
	for_each_submission (each) {
		if (each != request &&
		    (each->key == request->key || has_same_key(each, request, POSSIBLY)))
			return;
	}
	if (number_after(request->upstream_key, "client-key-number-") != request->key)
		violate(replaced, text_of("#%d has another", request->number));
}
