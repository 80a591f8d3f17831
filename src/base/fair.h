/*
 * Fair sharing of a limited resource among accounts.
 *
 * Work that has started cannot be preempted, so part of the limit is a reserve: an account may draw
 * on it only while it holds less than is still free. A busy account therefore leaves room for a
 * quiet one. Among waiting accounts, the one that holds least goes first, and ties take turns.
 *
 * A pool has no lock of its own.
 */
#ifndef BASE_FAIR_H
#define BASE_FAIR_H

#include "base/list.h"
#include "base/str.h"

#include <stdint.h>

enum {
	FAIR_RESERVE_DIVISOR = 8,
	FAIR_BUCKETS = 256,
	FAIR_GATEWAY = 0, /* the account of the gateway's own work, which may use the reserve */
};

struct fair_usage {
	size_t limit, reserve, used;
};

/* One account's part of a pool. It exists while the account has tickets. */
struct fair_share {
	struct fair_share *next; /* in its bucket */
	uint64_t account;
	size_t held, tickets;
	struct list queue; /* of tickets, oldest first */
	struct list turn;  /* in fair_pool.turns while the queue is not empty */
};

/* One user of the resource. */
struct fair_ticket {
	struct fair_share *share; /* NULL: not in a pool */
	struct list link;
	size_t held;
};

struct fair_pool {
	struct fair_usage usage;
	size_t share_count;
	struct list turns;
	struct fair_share *buckets[FAIR_BUCKETS];
};

/* The number that stands for an account; never FAIR_GATEWAY. For scheduling, not access control. */
uint64_t fair_account(struct str name);

/* Whether an account that holds `held` may take `amount` more. */
bool fair_admits(struct fair_usage usage, size_t held, size_t amount);

void fair_init(struct fair_pool *pool, size_t limit, size_t reserve);

/* Adds a ticket that holds nothing. False: out of memory. */
[[nodiscard]] bool fair_join(struct fair_pool *pool, struct fair_ticket *ticket, uint64_t account);

/* Dequeues the ticket and returns what it holds. Safe on a zeroed ticket, or a second time. */
void fair_leave(struct fair_pool *pool, struct fair_ticket *ticket);

bool fair_may_take(const struct fair_pool *pool, const struct fair_ticket *ticket, size_t amount);

/*
 * For connections, where one account may use the whole `limit`. While that is reached, another
 * account still gets an equal share of it, up to twice the limit in all. A zeroed pool will do.
 *
 * True: the ticket has joined and holds one unit.
 */
[[nodiscard]] bool fair_connect(struct fair_pool *pool, struct fair_ticket *ticket,
				uint64_t account, size_t limit);

/* Sets what the ticket holds, without checking the limit. */
void fair_hold(struct fair_pool *pool, struct fair_ticket *ticket, size_t amount);

void fair_enqueue(struct fair_pool *pool, struct fair_ticket *ticket);

/* Dequeues the ticket whose turn it is and gives it one unit. NULL: none may start now. */
struct fair_ticket *fair_next(struct fair_pool *pool);

/* The newest queued ticket of the account that holds most; NULL if nothing is queued. */
struct fair_ticket *fair_busiest(struct fair_pool *pool);

#endif
