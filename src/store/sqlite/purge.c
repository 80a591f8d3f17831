/*
 * Deletes expired operations and tombstones. They expire roughly in key order, so one statement
 * per table deletes a whole range of neighbouring rows.
 */
#include "store/sqlite/ledger.h"

#include "base/err.h"

struct purged_table {
	enum ledger_statement rows_from; /* key, token hash and origin, in key order */
	enum ledger_statement first_delete, last_delete; /* each takes a range of keys */
};

static const struct purged_table operations = {SQL_OPERATIONS_FROM, SQL_ANSWERS_PURGE,
					       SQL_OPERATIONS_PURGE};
static const struct purged_table tombstones = {SQL_TOMBSTONES_FROM, SQL_TOMBSTONES_PURGE,
					       SQL_TOMBSTONES_PURGE};

/* With a tombstone, the idempotency key stays in the index and leads to it. */
static int unindex(struct ledger *ledger, sqlite3_stmt *row, int64_t op, int64_t until_ms)
{
	struct token_entry entry = {.op = op};
	struct hash origin;
	int r = 0;

	column_hash(row, 2, &origin);
	if (!hash_equal(&origin, &(struct hash){0}))
		r = index_remove_hash(ledger, KIND_ORIGIN, &origin, op);
	if (r < 0)
		return r;
	if (!ledger_column_token(row, 1, &entry.hash))
		return until_ms ? fail(FAIL_UNPLANNED) : 0;
	if (!until_ms)
		return index_remove(ledger, &entry);
	return RUN(ledger, SQL_TOMBSTONE_PUT, COL(op), BLOB(&entry.hash, TOKEN_HASH),
		   COL(until_ms));
}

/* Deletes the first rows of `hits`, up to a row that must stay. Returns how many, at least 1. */
static int delete_range(struct ledger *ledger, const struct purged_table *table,
			const struct row_hit *hits, int count)
{
	sqlite3_stmt *rows = sql_bind(ledger, table->rows_from, CELLS(COL(hits[0].key)));
	int n = 0, r = 0;

	for (; r >= 0 && n < count; n++) {
		r = ledger_step(ledger, rows);
		if (r <= 0 || sqlite3_column_int64(rows, 0) != hits[n].key)
			break;
		r = unindex(ledger, rows, hits[n].key, hits[n].value);
	}
	sqlite3_reset(rows);
	if (r >= 0 && n == 0)
		return fail(FAIL_UNPLANNED);
	for (enum ledger_statement which = table->first_delete;
	     r >= 0 && which <= table->last_delete; which++)
		r = RUN(ledger, which, COL(hits[0].key), COL(hits[n - 1].key));
	return r < 0 ? r : n;
}

static int delete_rows(struct ledger *ledger, const struct purged_table *table,
		       struct row_hit *hits, int count)
{
	int r = 0;

	for (int done = 0; r >= 0 && done < count; done += r)
		r = delete_range(ledger, table, hits + done, count - done);
	return r < 0 ? r : 0;
}

int purge_operations(struct ledger *ledger, struct row_hit *hits, int count)
{
	struct sqlite_ledger *sqlite = sqlite_of(ledger);
	int r = delete_rows(ledger, &operations, hits, count);

	for (int i = 0; i < count; i++)
		sqlite->purged[sqlite->purged_count++] = hits[i].key;
	return r;
}

int purge_tombstones(struct ledger *ledger, struct row_hit *hits, int count)
{
	for (int i = 0; i < count; i++)
		hits[i].value = 0;
	return delete_rows(ledger, &tombstones, hits, count);
}
