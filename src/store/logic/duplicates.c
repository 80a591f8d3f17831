/*
 * Version 1 joined identical operations in a doubly linked list of aliases, whatever their
 * outcomes. Which of them executed is worked out on reading, so resolving one changes all marks.
 * A list of one marks an idempotent write whose record does not show that.
 *
 * A purged operation leaves its mark in the audit log, and its ID with a neighbour. Nothing stays
 * in the store after the last of a list. STORE_TERM_DUPLICATE indexes the members of all lists, so
 * that other operations are purged without a lookup each.
 */
#include "store/logic/duplicates.h"

#include "base/err.h"

enum {
	ALL_PURGED = -1,  /* in place of a neighbour */
	COUNTED_MAX = 64, /* linked operations in one page of requests */
};

struct purged_list {
	struct purged_duplicate items[STORE_DUPLICATE_STEPS];
	int count;
};

static int set_neighbour(struct ledger *ledger, int64_t op, bool is_later, int64_t neighbour)
{
	struct duplicate_link link = {0};
	int r = op > 0 ? alias_read(ledger, alias_duplicate(op, &link)) : 0;

	*(is_later ? &link.later : &link.earlier) = neighbour ? neighbour : ALL_PURGED;
	return r == 0 && link.op ? alias_write(ledger, alias_duplicate(op, &link)) : r;
}

/* A lookup can complete an operation without sending it. */
static bool has_executed(const struct store_operation *record)
{
	return record->state == STATE_COMPLETED && record->forwarded;
}

/* Its strings are valid only with `mem`. */
static int read_member(struct ledger *ledger, int64_t op, struct arena *mem,
		       struct store_operation *out)
{
	int r = op > 0 ? ledger->rows->operation_get(ledger, op, mem, out) : STORE_ABSENT;

	if (r == 0)
		r = ledger_count_attempts(ledger, out);
	return r == 0 ? ledger->rows->attempt_totals(ledger, out) : r;
}

static struct purged_duplicate describe(const struct store_operation *record)
{
	return (struct purged_duplicate){
		.key = id_op(&record->id),
		.random = id_random(&record->id),
		.fingerprint = (int64_t)(bytes_to_u64(record->fingerprint.bytes) | 1)};
}

/* Appends what `op` has inherited, as far as there is room. */
static int read_purged(struct ledger *ledger, int64_t op, struct purged_list *list)
{
	for (int i = 0; list->count < STORE_DUPLICATE_STEPS; i++, list->count++) {
		struct purged_duplicate *item = &list->items[list->count];
		int r = alias_read(ledger, alias_purged_duplicate(op, i, item));

		if (r != 0 || !item->op)
			return r;
	}
	return 0;
}

/* The fingerprint covers the account, so a duplicate with another one is another account's. */
static void add(const struct store_operation *record, struct purged_duplicate other,
		bool spans_accounts, struct store_repeats *repeats)
{
	bool is_foreign = other.fingerprint != describe(record).fingerprint;

	if ((is_foreign && !spans_accounts) ||
	    repeats->duplicate_count == (size_t)2 * STORE_DUPLICATE_STEPS)
		return;
	id_make(other.key, other.random, &repeats->duplicates[repeats->duplicate_count++]);
	repeats->spans_accounts |= is_foreign;
}

int duplicates_read(struct ledger *ledger, const struct store_operation *record,
		    bool spans_accounts, struct store_repeats *repeats)
{
	struct purged_list purged = {0};
	struct duplicate_link own = {0};
	int r;

	if (!has_executed(record))
		return 0;
	r = alias_read(ledger, alias_duplicate(id_op(&record->id), &own));
	repeats->is_idempotent = blocking_of(record).kind == BLOCKING_IDEMPOTENT ||
				 (own.op && !own.earlier && !own.later);
	if (r != 0 || (!own.earlier && !own.later))
		return r;
	r = read_purged(ledger, own.op, &purged);
	for (int is_later = 0; r >= 0 && is_later <= 1; is_later++) {
		struct duplicate_link link = own;

		for (int step = 0; r >= 0 && step < STORE_DUPLICATE_STEPS; step++) {
			int64_t op = is_later ? link.later : link.earlier;
			struct store_operation other = {0};

			r = read_member(ledger, op, NULL, &other);
			if (r != 0)
				break;
			if (has_executed(&other))
				add(record, describe(&other), spans_accounts, repeats);
			r = read_purged(ledger, op, &purged);
			if (r == 0)
				r = alias_read(ledger, alias_duplicate(op, &link));
		}
	}
	for (int i = 0; i < purged.count; i++)
		add(record, purged.items[i], spans_accounts, repeats);
	return r < 0 ? r : 0;
}

/* Moves *next, which starts at 0, to the first linked operation from `op` on. Keys must ascend. */
static int seek_linked(struct ledger *ledger, int64_t op, int64_t *next)
{
	struct row_hit hit;
	int r;

	if (*next >= op)
		return 0;
	r = ledger_first(ledger, &(struct row_scan){SCAN_TERM, op, INT64_MAX, STORE_TERM_DUPLICATE},
			 &hit);
	*next = hit.key ? hit.key : INT64_MAX;
	return r;
}

int duplicates_count(struct ledger *ledger, struct store_command *command)
{
	struct store_requests *page = &command->requests;
	int64_t next = 0;
	int r = 0, examined = 0;

	page->duplicate_count = 0;
	for (size_t i = page->count; r >= 0 && examined <= COUNTED_MAX && i-- > 0;) {
		int64_t op = id_op(&page->rows[i].id);
		struct store_operation record = {0};
		struct store_repeats repeats = {0};
		bool has_earlier = false;

		r = seek_linked(ledger, op, &next);
		if (r != 0 || next != op || page->rows[i].number != 1 || ++examined > COUNTED_MAX)
			continue;
		r = read_member(ledger, op, NULL, &record);
		if (r == 0)
			r = duplicates_read(ledger, &record, command->spans_accounts, &repeats);
		for (size_t d = 0; d < repeats.duplicate_count; d++)
			has_earlier |= id_op(&repeats.duplicates[d]) < op;
		page->duplicate_count += has_earlier;
	}
	page->has_more_duplicates = examined > COUNTED_MAX;
	return r < 0 ? r : 0;
}

/* The entry has only what PostgreSQL loads for a purge. */
static int audit_mark(struct ledger *ledger, const struct store_operation *record)
{
	const struct store_operation subject = {.id = record->id,
						.account = record->account,
						.token = record->token,
						.fingerprint = record->fingerprint};
	struct store_repeats repeats = {0};
	const struct ledger_said said = {.type = ENTRY_OUTCOME,
					 .events = {"executed_twice"},
					 .operation = &subject,
					 .repeats = &repeats};
	int r = duplicates_read(ledger, record, true, &repeats);

	return r == 0 && repeats.duplicate_count ? ledger_say(ledger, &said) : r;
}

/* STORE_ABSENT: there is no such neighbour. */
static int hand_over(struct ledger *ledger, const struct store_operation *record, int64_t neighbour)
{
	struct store_operation unused = {0};
	struct purged_list list = {0};
	int stored, r = read_member(ledger, neighbour, NULL, &unused);

	if (r == 0)
		r = read_purged(ledger, neighbour, &list);
	stored = list.count;
	if (has_executed(record) && list.count < STORE_DUPLICATE_STEPS)
		list.items[list.count++] = describe(record);
	if (r == 0)
		r = read_purged(ledger, id_op(&record->id), &list);
	for (int i = stored; r == 0 && i < list.count; i++) {
		list.items[i].op = neighbour;
		r = alias_write(ledger, alias_purged_duplicate(neighbour, i, &list.items[i]));
	}
	return r;
}

static int leave_list(struct ledger *ledger, int64_t op)
{
	struct store_operation record = {0};
	struct duplicate_link link = {0};
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = INT32_MAX};
	int r = alias_read(ledger, alias_duplicate(op, &link));

	if (r == 0)
		r = read_member(ledger, op, &mem, &record);
	if (r == 0)
		r = audit_mark(ledger, &record);
	if (r == 0)
		r = hand_over(ledger, &record, link.later);
	if (r == STORE_ABSENT)
		r = hand_over(ledger, &record, link.earlier);
	if (r >= 0)
		r = set_neighbour(ledger, link.earlier, true, link.later);
	if (r == 0)
		r = set_neighbour(ledger, link.later, false, link.earlier);
	return r == FAIL_MEMORY ? fail(FAIL_UNPLANNED) : r; /* which rolls back */
}

int duplicates_before_purge(struct ledger *ledger, int64_t op, struct duplicates_purge *purge)
{
	int r = seek_linked(ledger, op, &purge->next);

	if (r != 0 || purge->next != op)
		return r;
	purge->count++;
	return leave_list(ledger, op);
}
