/* The model that test_model.c compares a store with. */
#ifndef TESTS_STORE_MODEL_H
#define TESTS_STORE_MODEL_H

#include "ruled.h"

enum {
	SEEDS = 10,
	STEPS = 250,
	IDENTITIES = 4,
	LOCKS = 2,
	BUDGETS = 2,
	BURST = 4,	/* claims in one batch */
	THINGS = 190,	/* operations: one page */
	TAKES_MAX = 50, /* until nothing is due */
};

/* An operation as the model has it. -1: it has none. */
struct thing {
	struct operation_id id;
	enum operation_state state;
	uint32_t epoch, tries;
	uint64_t fence;
	int identity, lock, budget, opens;
	bool queues, has_version, is_dispatched, asks;
	int64_t version, amount, opens_amount, identity_until_ms, due_ms, sent_ms;
	bool is_reserved;   /* its amount counts */
	bool lost_its_lock; /* by force, since it was sent */
};

struct model {
	struct world *world;
	unsigned seed, step;
	uint64_t random;
	char what[160]; /* the step, for whoever reads of its failure */
	int looked_at;	/* the operation that is being compared; -1: none */
	struct thing things[THINGS + BURST];
	int count;
	struct {
		int holder;
		uint64_t version, fence;
	} locks[LOCKS];
	struct {
		bool is_open;
		int64_t total, used;
	} budgets[BUDGETS];
	int64_t seen[IDENTITIES]; /* by the next claim of each; see store/declared.h */
};

static inline void expect(const struct model *model, bool is_true, const char *what)
{
	if (!is_true)
		fail_msg("seed %u, step %u (%s), operation %d: %s", model->seed, model->step,
			 model->what, model->looked_at, what);
}

static inline int pick(struct model *model, int below)
{
	model->random ^= model->random << 13;
	model->random ^= model->random >> 7;
	model->random ^= model->random << 17;
	return (int)(model->random % (uint64_t)below);
}

static inline bool happens(struct model *model, int percent)
{
	return pick(model, 100) < percent;
}

static inline bool may_have_happened(const struct thing *thing)
{
	return thing->state != STATE_FAILED && thing->state != STATE_CANCELLED;
}

static inline bool is_at_it(const struct thing *thing)
{
	return thing->state == STATE_RUNNING || thing->state == STATE_UNKNOWN;
}

static inline bool waits(const struct thing *thing)
{
	return thing->state == STATE_QUEUED && thing->is_dispatched;
}

static inline int first_in_line(const struct model *model, int lock)
{
	for (int i = 0; i < model->count; i++)
		if (model->things[i].lock == lock && waits(&model->things[i]))
			return i;
	return -1;
}

/* Who is before a thing that is not in the line itself; -1: nobody. */
static inline int before(const struct model *model, int lock)
{
	int holder = model->locks[lock].holder;

	return holder >= 0 ? holder : first_in_line(model, lock);
}

static inline bool is_its_version(const struct model *model, const struct thing *thing)
{
	return !thing->has_version || thing->version == (int64_t)model->locks[thing->lock].version;
}

static inline bool has_identity(const struct model *model, const struct thing *thing)
{
	return thing->identity >= 0 && may_have_happened(thing) &&
	       (thing->state != STATE_COMPLETED || thing->identity_until_ms > model->world->now_ms);
}

static inline bool is_taken(const struct model *model, int identity)
{
	for (int i = 0; i < model->count; i++)
		if (model->things[i].identity == identity && has_identity(model, &model->things[i]))
			return true;
	return false;
}

/* A write that awaits its client's retry holds no budget. */
static inline bool spends(const struct thing *thing)
{
	return thing->budget >= 0 && may_have_happened(thing) &&
	       (thing->state != STATE_QUEUED || thing->is_dispatched);
}

static inline bool exceeds_budget(const struct model *model, const struct thing *thing)
{
	return thing->budget >= 0 && model->budgets[thing->budget].used + thing->amount >
					     model->budgets[thing->budget].total;
}

static inline int judge(const struct model *model, const struct thing *thing, size_t waiting_max,
			bool *out_must_wait)
{
	size_t waiting = 0;

	for (int i = 0; i < model->count; i++) {
		const struct thing *other = &model->things[i];

		waiting += thing->asks ? other->state == STATE_AWAITING_APPROVAL : waits(other);
	}
	if (is_taken(model, thing->identity))
		return STORE_EXISTS;
	*out_must_wait = !thing->asks && thing->lock >= 0 && before(model, thing->lock) >= 0;
	if (*out_must_wait && !thing->queues)
		return STORE_LOCKED;
	if (thing->lock >= 0 && !thing->asks && !is_its_version(model, thing) &&
	    (!*out_must_wait || thing->version < (int64_t)model->locks[thing->lock].version))
		return STORE_VERSION;
	if (thing->budget >= 0 && !model->budgets[thing->budget].is_open)
		return STORE_NO_BUDGET;
	if (exceeds_budget(model, thing))
		return STORE_OVER_BUDGET;
	if (!*out_must_wait && thing->state == STATE_RUNNING)
		return 0;
	return waiting_max && waiting >= waiting_max ? STORE_FULL : 0;
}

static inline void reserve(struct model *model, struct thing *thing)
{
	thing->is_reserved = thing->budget >= 0;
	if (thing->is_reserved)
		model->budgets[thing->budget].used += thing->amount;
}

static inline void send(struct model *model, struct thing *thing)
{
	thing->state = STATE_RUNNING;
	thing->epoch++;
	thing->tries++;
	thing->due_ms = 0;
	if (!thing->sent_ms)
		thing->sent_ms = model->world->now_ms;
	thing->lost_its_lock = false;
	if (thing->lock < 0)
		return;
	expect(model, model->locks[thing->lock].holder < 0, "the model gives a lock away twice");
	model->locks[thing->lock].holder = (int)(thing - model->things);
	thing->fence = ++model->locks[thing->lock].fence;
}

/* A thing has come to another state: what it held and spent. */
static inline void follow(struct model *model, struct thing *thing, enum operation_state state)
{
	bool held = thing->lock >= 0 &&
		    model->locks[thing->lock].holder == (int)(thing - model->things);

	thing->state = state;
	if (state == STATE_COMPLETED)
		thing->identity_until_ms = model->world->now_ms + RULED_FOR_MS;
	if (held && !is_at_it(thing))
		model->locks[thing->lock].holder = -1;
	if (thing->lock >= 0 && state == STATE_COMPLETED)
		model->locks[thing->lock].version++; /* also where it was lost by force */
	if (thing->is_reserved && !spends(thing)) {
		model->budgets[thing->budget].used -= thing->amount;
		thing->is_reserved = false;
	}
}

#endif
