/*
 * Locks, and the lines before them.
 *
 * A lock is a row that is there for good: the version that the next one may expect and the number
 * that fences the last one off only ever grow. Its holder is the key of an operation. Who waits is
 * a row of `line`; what is queued and the dispatcher's stands there, and nothing else.
 *
 * Always true after a command: of a line only the first is due, and only while nobody holds the
 * lock. So the dispatcher, which takes what is due, never finds one whose turn it is not.
 */
#include "store/logic/ledger.h"

#include "base/err.h"
#include "store/logic/hold.h"

#include <sys/param.h>

int ledger_find_lock(struct ledger *ledger, const struct hash *hash, struct ledger_lock *out_lock)
{
	int64_t key;
	int r = ledger->rows->find_hash(ledger, KIND_LOCK, hash, &key);

	*out_lock = (struct ledger_lock){0};
	return r == 0 ? ledger->rows->lock_get(ledger, key, out_lock) : r;
}

int ledger_lock_before(struct ledger *ledger, const struct ledger_lock *lock, int64_t *out_op)
{
	struct row_hit first = {.key = lock->holder};
	int r = 0;

	if (!lock->holder && lock->key && ledger_may_have_lines(ledger))
		r = ledger_read_line(ledger, lock->key, &first, 1);
	*out_op = first.key;
	return r < 0 ? r : 0;
}

int ledger_take_lock(struct ledger *ledger, const struct ledger_lock *lock, int64_t op,
		     uint64_t *out_fence)
{
	struct ledger_lock taken = *lock;

	require(!lock->holder);
	*out_fence = taken.fence = hold_next_fence(ledger, lock->fence);
	taken.holder = op;
	taken.since_ms = ledger->now_ms;
	return ledger->rows->lock_put(ledger, &taken);
}

int ledger_free_lock(struct ledger *ledger, int64_t key, int64_t op, bool has_succeeded)
{
	struct ledger_lock lock;
	int r = ledger->rows->lock_get(ledger, key, &lock);

	if (r != 0)
		return r < 0 ? r : 0;
	/* A success counts also where the lock was lost by force: the resource has changed. */
	lock.version += has_succeeded;
	if (lock.holder == op)
		lock.holder = 0;
	return ledger->rows->lock_put(ledger, &lock);
}

/* Sets hit->value to the write's place in its queue, which is never before its key. */
static int read_place(struct ledger *ledger, struct row_hit *hit)
{
	struct queue_place place = {.position = hit->key};
	struct ledger_rule rule;
	int r = ledger_read_rule(ledger, hit->key, &rule);

	if (r == 0 && rule.flags & RULE_REQUEUED)
		r = alias_read(ledger, alias_queue_place(hit->key, &place));
	hit->value = place.position;
	return r < 0 ? r : 0;
}

/* Keeps the `limit` lowest values in order. Returns the new count. */
static int insert_sorted(struct row_hit hit, struct row_hit *hits, int count, int limit)
{
	int at = count;

	for (; at > 0 && hits[at - 1].value > hit.value; at--) {
		if (at < limit)
			hits[at] = hits[at - 1];
	}
	if (at < limit)
		hits[at] = hit;
	return count < limit ? count + 1 : limit;
}

int ledger_read_line(struct ledger *ledger, int64_t key, struct row_hit *out_hits, int limit)
{
	struct row_scan scan = {.kind = SCAN_LINE, .to = INT64_MAX, .of = key};
	struct row_hit page[STORE_WAITERS_LISTED + 1];
	int count = 0, found;

	require(limit <= STORE_WAITERS_LISTED);
	do {
		found = ledger->rows->scan(ledger, &scan, page, limit + 1);
		for (int i = 0; i < found; i++) {
			int r;

			if (count == limit && out_hits[limit - 1].value < page[i].key)
				return count;
			r = count || found > 1 ? read_place(ledger, &page[i]) : 0;
			if (r < 0)
				return r;
			count = insert_sorted(page[i], out_hits, count, limit);
			scan.from = page[i].key + 1;
		}
	} while (found > limit);
	return found < 0 ? found : count;
}

int ledger_requeue(struct ledger *ledger, int64_t key, struct store_operation *record)
{
	struct queue_place place = {.op = id_op(&record->id)};
	struct operation_id newest;
	bool unused;
	int r;

	ledger->rows->new_id(ledger, false, &newest);
	place.position = id_op(&newest);
	r = alias_write(ledger, alias_queue_place(place.op, &place));
	if (r == 0)
		r = ledger->rows->line_put(ledger, key, place.op, true);
	if (r == 0)
		r = ledger_order_line(ledger, key, place.op, &unused);
	return r == 0 ? ledger_read_due(ledger, place.op, &record->due_ms) : r;
}

static int wait_on(struct ledger *ledger, int64_t op)
{
	return ledger->rows->due_put(ledger, op, STATE_QUEUED, INT64_MAX);
}

static int wake(struct ledger *ledger, int64_t op, bool *out_makes_due)
{
	struct store_operation row;
	int r = ledger->rows->operation_get(ledger, op, NULL, &row);

	if (r != 0 || row.due_ms != INT64_MAX)
		return r < 0 ? r : 0;
	*out_makes_due = true;
	return ledger->rows->due_put(ledger, op, STATE_QUEUED, MIN(row.updated_ms, ledger->now_ms));
}

/* Who was first until now can only be the second, and who came in with a time of its own is known:
 * nobody else needs to be told. */
int ledger_order_line(struct ledger *ledger, int64_t key, int64_t joined, bool *out_makes_due)
{
	struct ledger_lock lock;
	struct row_hit first[2];
	int count;
	bool is_first;
	int r = ledger->rows->lock_get(ledger, key, &lock);

	if (r != 0)
		return r < 0 ? r : 0;
	count = ledger_read_line(ledger, key, first, 2);
	if (count <= 0)
		return count;
	is_first = joined == first[0].key && !lock.holder;
	if (joined && !is_first)
		r = wait_on(ledger, joined);
	if (r == 0 && count > 1)
		r = wait_on(ledger, first[1].key);
	if (r < 0)
		return r;
	return lock.holder ? wait_on(ledger, first[0].key)
			   : wake(ledger, first[0].key, out_makes_due);
}

/* The operation whose lock is taken away, if it holds one. */
static int find_holder(struct ledger *ledger, struct store_command *command,
		       struct store_operation **out_record, struct ledger_rule *out_rule,
		       struct ledger_lock *out_lock)
{
	struct store_operation *record;
	int r = ledger_read_whole(ledger, command, &record);

	if (r != 0)
		return r;
	command->record = *out_record = record;
	r = ledger_read_rule(ledger, id_op(&record->id), out_rule);
	if (r == 0 && out_rule->flags & RULE_LOCK)
		r = ledger->rows->lock_get(ledger, out_rule->lock, out_lock);
	if (r < 0)
		return r;
	return out_lock->key && out_lock->holder == id_op(&record->id) ? 0 : STORE_LOST;
}

int ledger_release(struct ledger *ledger, struct store_command *command)
{
	struct store_operation *record;
	struct ledger_lock lock = {0};
	struct ledger_rule rule;
	int64_t op;
	int r;

	r = find_holder(ledger, command, &record, &rule, &lock);
	if (r == 0)
		r = ledger_view(ledger, record, &rule, command);
	if (r != 0)
		return r;
	op = id_op(&record->id);
	r = ledger_free_lock(ledger, lock.key, op, false);
	if (r == 0 && rule.flags & RULE_EXPIRES) {
		rule.flags |= RULE_RELEASED;
		r = ledger_put_rule(ledger, record, &rule);
	}
	if (r == 0)
		r = ledger_order_line(ledger, lock.key, 0, &command->makes_due);
	if (r == 0)
		r = ledger_record_decision(ledger, command, record, ENTRY_LOCK, "lock_forced");
	command->view.holds_lock = false;
	command->view.holder = (struct operation_id){0};
	return r;
}

int ledger_describe_lock(struct ledger *ledger, struct store_command *command,
			 const struct ledger_lock *row, const struct row_hit *line, int count,
			 struct store_lock *lock)
{
	int r = 0;

	lock->name = arena_str(command->mem, row->name);
	lock->waiters = arena_zalloc(command->mem, STORE_WAITERS_LISTED * sizeof(*lock->waiters));
	if (!lock->account.at || !lock->name.at || !lock->waiters)
		return FAIL_MEMORY;
	lock->version = row->version;
	lock->fence = row->fence;
	lock->is_held = row->holder != 0;
	lock->since_ms = row->holder ? row->since_ms : 0;
	for (int i = 0; r >= 0 && i < count; i++) {
		r = ledger_id_of(ledger, line[i].key, command->page.filter_account,
				 &lock->waiters[lock->waiter_count]);
		lock->waiter_count += r == 0;
	}
	return MIN(r, 0);
}
