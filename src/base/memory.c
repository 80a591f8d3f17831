/*
 * A charge is prepaid, so a small request takes the budget's lock twice: when it is admitted and
 * when it ends. Only the thread that currently owns an arena touches its charge.
 */
#include "base/memory.h"

#include <malloc.h>

enum {
	REQUEST_OVERHEAD = 8 * 1024, /* its connection and header buffers */
	PREPAID = 20 * 1024,
	LARGE_PIECE = 64 * 1024,
	LARGE_REQUEST = 128 * 1024,
	RESPONSE_DIVISOR = 8, /* of the budget, for upstream responses only */
	RESERVE_DIVISOR = 4,  /* of the rest, for quiet accounts */
	SMALL_DIVISOR = 32,   /* of the rest, for small requests only */
	MMAP_THRESHOLD = 256 * 1024,
	TRIM_THRESHOLD = 4 * 1024 * 1024,
};

struct charge {
	struct arena_meter meter;
	struct memory_budget *budget;
	struct fair_ticket ticket;
	size_t response; /* held in the part for responses */
	size_t used;	 /* at most ticket.held + response */
	size_t related;	 /* see memory_set_related() */
	enum memory_mode mode;
	bool was_refused;
};

void memory_init(struct memory_budget *budget)
{
	*budget = (struct memory_budget){0};
	pthread_mutex_init(&budget->lock, NULL);
	fair_init(&budget->pool, 0, 0);
#ifdef __GLIBC__
	/* By default glibc raises both as it goes, and each thread keeps the bodies it freed. */
	mallopt(M_MMAP_THRESHOLD, MMAP_THRESHOLD);
	mallopt(M_TRIM_THRESHOLD, TRIM_THRESHOLD);
#endif
}

void memory_set_limit(struct memory_budget *budget, size_t bytes)
{
	pthread_mutex_lock(&budget->lock);
	budget->response_limit = bytes / RESPONSE_DIVISOR;
	budget->pool.usage.limit = bytes - budget->response_limit;
	budget->pool.usage.reserve = budget->pool.usage.limit / RESERVE_DIVISOR;
	pthread_mutex_unlock(&budget->lock);
}

struct memory_stats memory_read(struct memory_budget *budget)
{
	const struct fair_usage *usage = &budget->pool.usage;
	struct memory_stats stats;

	pthread_mutex_lock(&budget->lock);
	stats = (struct memory_stats){.limit = usage->limit + budget->response_limit,
				      .used = usage->used + budget->response_used,
				      .refusals = budget->refusals};
	if (usage->used + usage->reserve < usage->limit)
		stats.available = usage->limit - usage->reserve - usage->used;
	pthread_mutex_unlock(&budget->lock);
	return stats;
}

void memory_trim(struct memory_budget *budget)
{
	bool is_due;

	pthread_mutex_lock(&budget->lock);
	is_due = budget->peak > 2 * budget->pool.usage.used + TRIM_THRESHOLD;
	if (is_due)
		budget->peak = budget->pool.usage.used;
	pthread_mutex_unlock(&budget->lock);
#ifdef __GLIBC__
	if (is_due)
		malloc_trim(0);
#endif
}

static struct charge *charge_of(const struct arena *mem)
{
	return mem->meter ? list_entry(mem->meter, struct charge, meter) : NULL;
}

/* Under the lock. A request that is larger than the budget can still run while it is alone. */
static bool fits(const struct charge *charge, size_t bytes)
{
	const struct fair_pool *pool = &charge->budget->pool;
	size_t small = pool->usage.limit / SMALL_DIVISOR;

	if (pool->usage.used - charge->ticket.held <= small + charge->related)
		return true;
	if (charge->ticket.held + bytes > LARGE_REQUEST &&
	    pool->usage.used + bytes + small > pool->usage.limit)
		return false;
	return fair_may_take(pool, &charge->ticket, bytes);
}

/* Under the lock. */
static bool hold_more(struct charge *charge, size_t bytes, bool may_refuse)
{
	struct memory_budget *budget = charge->budget;

	if (may_refuse && !fits(charge, bytes)) {
		budget->refusals++;
		return false;
	}
	fair_hold(&budget->pool, &charge->ticket, charge->ticket.held + bytes);
	if (budget->peak < budget->pool.usage.used)
		budget->peak = budget->pool.usage.used;
	return true;
}

static size_t shortfall(const struct charge *charge, size_t bytes)
{
	size_t credit = charge->ticket.held + charge->response - charge->used;

	return bytes > credit ? bytes - credit : 0;
}

static bool take(struct charge *charge, size_t bytes, bool may_refuse)
{
	size_t missing = shortfall(charge, bytes);
	bool is_granted = true;

	if (missing) {
		pthread_mutex_lock(&charge->budget->lock);
		is_granted = hold_more(charge, missing, may_refuse);
		pthread_mutex_unlock(&charge->budget->lock);
	}
	if (is_granted)
		charge->used += bytes;
	else
		charge->was_refused = true;
	return is_granted;
}

static bool on_grow(struct arena_meter *meter, size_t bytes)
{
	struct charge *charge = list_entry(meter, struct charge, meter);

	if (charge->mode == MEMORY_REPLAY && bytes >= LARGE_PIECE)
		return take(charge, MEMORY_RESPONSE_COPIES * bytes, true);
	return take(charge, bytes, charge->mode == MEMORY_PARSE);
}

static void on_release(struct arena_meter *meter)
{
	struct charge *charge = list_entry(meter, struct charge, meter);

	pthread_mutex_lock(&charge->budget->lock);
	fair_leave(&charge->budget->pool, &charge->ticket);
	charge->budget->response_used -= charge->response;
	pthread_mutex_unlock(&charge->budget->lock);
}

static bool attach(struct memory_budget *budget, struct arena *mem, uint64_t account,
		   bool may_refuse)
{
	struct charge *charge;

	if (mem->meter)
		return true;
	charge = arena_alloc(mem, sizeof(*charge));
	if (!charge)
		return false;
	*charge = (struct charge){.meter = {.grow = on_grow, .release = on_release},
				  .budget = budget,
				  .used = mem->used + REQUEST_OVERHEAD};
	pthread_mutex_lock(&budget->lock);
	if (fair_join(&budget->pool, &charge->ticket, account) &&
	    hold_more(charge, charge->used + PREPAID, may_refuse))
		mem->meter = &charge->meter;
	else
		fair_leave(&budget->pool, &charge->ticket);
	pthread_mutex_unlock(&budget->lock);
	return mem->meter != NULL;
}

bool memory_admit(struct memory_budget *budget, struct arena *mem, uint64_t account)
{
	return attach(budget, mem, account, true);
}

void memory_track(struct memory_budget *budget, struct arena *mem, uint64_t account)
{
	(void)attach(budget, mem, account, false);
}

void memory_set_related(struct arena *mem, size_t bytes)
{
	if (mem->meter)
		charge_of(mem)->related = bytes;
}

bool memory_set_mode(struct arena *mem, enum memory_mode mode)
{
	struct charge *charge = charge_of(mem);
	bool was_refused;

	if (!charge)
		return false;
	was_refused = charge->was_refused;
	charge->was_refused = false;
	charge->mode = mode;
	return was_refused;
}

bool memory_reserve(struct arena *mem, size_t bytes)
{
	return !mem->meter || take(charge_of(mem), bytes, true);
}

void memory_add(struct arena *mem, size_t bytes)
{
	if (mem->meter)
		(void)take(charge_of(mem), bytes, false);
}

void memory_return(struct arena *mem, size_t bytes)
{
	struct charge *charge = charge_of(mem);

	if (!charge)
		return;
	charge->used -= bytes < charge->used ? bytes : charge->used;
	if (charge->ticket.held <= charge->used + PREPAID)
		return;
	pthread_mutex_lock(&charge->budget->lock);
	fair_hold(&charge->budget->pool, &charge->ticket, charge->used + PREPAID);
	pthread_mutex_unlock(&charge->budget->lock);
}

size_t memory_charged(const struct arena *mem)
{
	return mem->meter ? charge_of(mem)->used : 0;
}

/* The part for responses is granted whole, so those that hold it never wait for each other. */
bool memory_reserve_response(struct arena *mem, size_t bytes, size_t rest)
{
	struct charge *charge = charge_of(mem);
	size_t missing = charge ? shortfall(charge, bytes) : 0;

	if (missing) {
		struct memory_budget *budget = charge->budget;

		pthread_mutex_lock(&budget->lock);
		if (fits(charge, missing)) {
			hold_more(charge, missing, false);
		} else if (!budget->response_used ||
			   budget->response_used + rest <= budget->response_limit) {
			budget->response_used += rest;
			charge->response += rest;
		}
		pthread_mutex_unlock(&budget->lock);
		if (shortfall(charge, bytes))
			return false;
	}
	memory_add(mem, bytes);
	return true;
}

bool memory_is_scarce(const struct arena *mem)
{
	struct charge *charge = charge_of(mem);
	struct fair_usage usage;

	if (!charge)
		return false;
	pthread_mutex_lock(&charge->budget->lock);
	usage = charge->budget->pool.usage;
	pthread_mutex_unlock(&charge->budget->lock);
	return usage.used - charge->ticket.held + usage.reserve / 2 > usage.limit;
}
