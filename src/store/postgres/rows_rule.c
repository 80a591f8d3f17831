/* Rules, locks and budgets, and the removal of rows. */
#include "store/postgres/ledger.h"

/* Store a new row, under a name unless `hash` is NULL. */
static int insert(struct ledger *ledger, struct pg_row *row, enum token_kind kind,
		  const struct hash *hash)
{
	struct pg_ledger *pg = pg_of(ledger);
	int r = hash ? pg_name_put(pg, pg_hash_name(pg, kind, hash), row->key.number) : 0;

	return r < 0 ? r : pg_put(pg, row);
}

static int rule_insert(struct ledger *ledger, int64_t op, const struct ledger_rule *rule)
{
	struct pg_rule *row = pg_entry(pg_of(ledger), TABLE_RULE, pg_number(op));
	bool has_identity = rule->flags & RULE_IDENTITY;

	if (!row)
		return FAIL_STORE;
	row->rule = *rule;
	if (!has_identity)
		row->rule.identity = (struct hash){0};
	return insert(ledger, &row->row, KIND_IDENTITY, has_identity ? &rule->identity : NULL);
}

static int rule_get(struct ledger *ledger, int64_t op, struct ledger_rule *out)
{
	int r;
	const struct pg_rule *row = pg_fetch(pg_of(ledger), TABLE_RULE, pg_number(op), &r);

	if (row)
		*out = row->rule;
	return r;
}

static int rule_put(struct ledger *ledger, int64_t op, uint64_t fence, int64_t sent_ms)
{
	int r;
	struct pg_rule *row = pg_change(ledger, TABLE_RULE, op, &r);

	if (row) {
		row->rule.fence = fence;
		row->rule.sent_ms = sent_ms;
	}
	return r;
}

static int rule_change(struct ledger *ledger, int64_t op, unsigned flags, int64_t budget)
{
	int r;
	struct pg_rule *row = pg_change(ledger, TABLE_RULE, op, &r);

	if (row) {
		row->rule.flags = flags;
		row->rule.budget = budget;
	}
	return r;
}

static int lock_insert(struct ledger *ledger, const struct ledger_lock *lock,
		       const struct hash *hash, struct str account)
{
	struct pg_lock *row = pg_entry(pg_of(ledger), TABLE_LOCK, pg_number(lock->key));

	if (!row)
		return FAIL_STORE;
	row->lock = *lock;
	return insert(ledger, &row->row, KIND_LOCK, hash);
}

static int lock_get(struct ledger *ledger, int64_t key, struct ledger_lock *out)
{
	int r;
	const struct pg_lock *row = pg_fetch(pg_of(ledger), TABLE_LOCK, pg_number(key), &r);

	if (row) {
		*out = row->lock;
		out->key = key;
	}
	return r;
}

static int lock_put(struct ledger *ledger, const struct ledger_lock *lock)
{
	int r;
	struct pg_lock *row = pg_change(ledger, TABLE_LOCK, lock->key, &r);

	if (row) {
		struct str name = row->lock.name;

		row->lock = *lock;
		row->lock.name = name;
	}
	return r;
}

static int line_put(struct ledger *ledger, int64_t lock, int64_t op, bool is_waiting)
{
	int r;
	struct pg_lock *row = pg_change(ledger, TABLE_LOCK, lock, &r);

	if (!row)
		return r;
	row->waiting += is_waiting ? 1 : -1;
	return pg_write(ledger,
			is_waiting ? "INSERT INTO counterfoil.line VALUES ($1, $2)"
				   : "DELETE FROM counterfoil.line WHERE lock = $1 AND op = $2",
			PG_VALUES(PG(lock), PG(op)));
}

static int budget_insert(struct ledger *ledger, const struct ledger_budget *budget)
{
	struct pg_budget *row = pg_entry(pg_of(ledger), TABLE_BUDGET, pg_number(budget->key));

	if (!row)
		return FAIL_STORE;
	row->budget = *budget;
	return insert(ledger, &row->row, KIND_BUDGET, &budget->hash);
}

static int budget_get(struct ledger *ledger, int64_t key, struct ledger_budget *out)
{
	int r;
	const struct pg_budget *row = pg_fetch(pg_of(ledger), TABLE_BUDGET, pg_number(key), &r);

	if (row) {
		*out = row->budget;
		out->key = key;
	}
	return r;
}

static int budget_add(struct ledger *ledger, int64_t key, int64_t used)
{
	int r;
	struct pg_budget *row = pg_change(ledger, TABLE_BUDGET, key, &r);

	if (row)
		row->budget.facts.used += used;
	return r;
}

static void budget_prefetch(struct ledger *ledger, int64_t key)
{
	pg_want(pg_of(ledger), TABLE_BUDGET, pg_number(key), false);
}

static int remove_named(struct ledger *ledger, enum pg_table table, int64_t key)
{
	struct pg_ledger *pg = pg_of(ledger);
	union pg_key name = {0};
	int r;
	struct pg_row *row = pg_change(ledger, table, key, &r);

	if (!row)
		return r;
	row->exists = false;
	if (table == TABLE_RULE)
		name = pg_hash_name(pg, KIND_IDENTITY, &((struct pg_rule *)row)->rule.identity);
	else if (table == TABLE_BUDGET)
		name = pg_hash_name(pg, KIND_BUDGET, &((struct pg_budget *)row)->budget.hash);
	else
		name.name = ((struct pg_tombstone *)row)->name;
	pg_name_delete(pg, name, key);
	return 0;
}

static int tombstones_delete(struct ledger *ledger, struct row_hit *hits, int count)
{
	int r = 0;

	for (int i = 0; r >= 0 && i < count; i++)
		r = remove_named(ledger, TABLE_TOMBSTONE, hits[i].key);
	return r < 0 ? r : 0;
}

static int remove_rows(struct ledger *ledger, enum row_table table, int64_t key)
{
	switch (table) {
	case ROW_RULE:
		return remove_named(ledger, TABLE_RULE, key);
	case ROW_BUDGET:
		return remove_named(ledger, TABLE_BUDGET, key);
	case ROW_NOTICES:
		return pg_write(ledger, "DELETE FROM counterfoil.notice WHERE op = $1",
				PG_VALUES(PG(key)));
	case ROW_ANSWER:
		return pg_remove_answer(ledger, key);
	case ROW_REQUEST:
		pg_collect(pg_of(ledger), DELETE_REQUESTS, &key);
		return 0;
	case ROW_APPROVAL:
		return pg_write(ledger, "DELETE FROM counterfoil.approval WHERE op = $1",
				PG_VALUES(PG(key)));
	}
	impossible("every table is handled");
}

void pg_rule_rows(struct row_ops *rows)
{
	rows->rule_insert = rule_insert;
	rows->rule_get = rule_get;
	rows->rule_put = rule_put;
	rows->rule_change = rule_change;
	rows->lock_insert = lock_insert;
	rows->lock_get = lock_get;
	rows->lock_put = lock_put;
	rows->line_put = line_put;
	rows->budget_insert = budget_insert;
	rows->budget_get = budget_get;
	rows->budget_add = budget_add;
	rows->budget_prefetch = budget_prefetch;
	rows->tombstones_delete = tombstones_delete;
	rows->remove = remove_rows;
}
