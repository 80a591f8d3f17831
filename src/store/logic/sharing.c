/*
 * The dispatcher visits accounts round-robin and reads only the head of each account's queue, so
 * the cost of a pick does not depend on the backlog. Within an account, the order is by due time.
 */
#include "store/logic/sharing.h"

#include "base/err.h"
#include "base/fair.h"

enum { ACCOUNTS_PER_PICK = 32 }; /* the next pick continues where this one stopped */
enum { LONG_SCAN = 100, REFUSAL_MS = 100 };

struct candidate {
	struct row_hit hit;
	size_t in_flight; /* of its account */
};

/*
 * Counting thousands of rows takes a millisecond, and a refused client retries. So a refusal that
 * needed a long scan stands for a moment.
 */
static int refuse_if_found(struct ledger *ledger, const struct row_scan *scan)
{
	uint64_t who = fair_account(scan->account) + 31 * fair_account(scan->upstream) + scan->kind;
	struct refusal *last = &ledger->refusals[who % REFUSALS];
	struct row_hit hit;
	int r;

	if (last->who == who && last->at_ms <= ledger->now_ms &&
	    ledger->now_ms - last->at_ms < REFUSAL_MS)
		return STORE_FULL;
	r = ledger->rows->scan(ledger, scan, &hit, 1);
	if (r > 0 && scan->of >= LONG_SCAN)
		*last = (struct refusal){who, ledger->now_ms};
	return r > 0 ? STORE_FULL : r;
}

int sharing_admit(struct ledger *ledger, const struct store_command *command, enum scan_kind kind,
		  uint64_t length)
{
	size_t limit = command->claim.waiting_max;
	struct row_scan scan = {.kind = kind,
				.upstream = command->operation.upstream,
				.account = command->operation.account};

	if (length > INT64_MAX) /* an approximate count can drop below zero */
		return 0;
	if (length >= limit)
		return STORE_FULL;
	if (limit - length > limit / FAIR_RESERVE_DIVISOR)
		return 0;
	scan.of = (int64_t)(limit - length) - 1; /* a hit: it holds as many as are free */
	return refuse_if_found(ledger, &scan);
}

/* Replaces `best` if the account of `hit` has fewer requests in flight. */
static int consider(struct ledger *ledger, const struct store_command *command, struct row_hit hit,
		    struct candidate *best)
{
	const struct store_sharing *sharing = command->take.sharing;
	struct store_operation row;
	size_t in_flight = 0;
	uint64_t account;
	int r = ledger->rows->operation_get(ledger, hit.key, NULL, &row);

	if (r != 0)
		return r < 0 ? r : fail(FAIL_UNPLANNED);
	account = fair_account(row.account);
	for (size_t i = 0; i < sharing->count; i++)
		in_flight += sharing->accounts[i] == account;
	for (size_t i = 0; i < command->take.errand_count; i++)
		in_flight += str_equal(command->take.errands[i].operation.account, row.account);
	if (!best->hit.key || in_flight < best->in_flight)
		*best = (struct candidate){hit, in_flight};
	return 0;
}

static int visit_accounts(struct ledger *ledger, const struct store_command *command,
			  struct candidate *best)
{
	struct row_scan scan = {.kind = SCAN_NEXT_ACCOUNT, .upstream = command->operation.upstream};
	int64_t first = 0;
	bool has_wrapped = false;

	for (int i = 0; i < ACCOUNTS_PER_PICK && (!best->hit.key || best->in_flight); i++) {
		struct row_hit head;
		int r;

		scan.of = command->take.sharing->cursor;
		has_wrapped = has_wrapped || !scan.of;
		r = ledger_first(ledger, &scan, &head);
		if (r < 0 || (head.key ? head.key == first : has_wrapped))
			return r;
		command->take.sharing->cursor = head.key;
		if (!first)
			first = head.key;
		if (head.key && head.value <= ledger->now_ms)
			r = consider(ledger, command, head, best);
		if (r < 0)
			return r;
	}
	return 0;
}

int sharing_pick(struct ledger *ledger, const struct store_command *command, struct row_hit *hit)
{
	struct store_sharing *sharing = command->take.sharing;
	const struct fair_usage usage = {.limit = sharing->concurrency,
					 .reserve = sharing->concurrency / FAIR_RESERVE_DIVISOR,
					 .used = sharing->count + command->take.errand_count};
	struct candidate best = {0};
	int r = visit_accounts(ledger, command, &best);

	if (r == 0 && best.hit.key != hit->key)
		r = consider(ledger, command, *hit, &best);
	if (r < 0)
		return r;
	*hit = best.hit;
	return fair_admits(usage, best.in_flight, 1);
}
