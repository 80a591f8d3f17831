/*
 * Row keys, and the index from hashes to row keys. Hashes are random, so a B-tree alone would cost
 * a page write for each insert and delete. The index therefore has three levels, newest first:
 *
 *   memory (tokens.h)   rebuilt from the rows at start-up
 *   runs (runs.h)       written sequentially, and untouched by purges
 *   `token`             a B-tree of the entries that outlive their run, such as locks
 *
 * The oldest run is merged into `token` when few of its rows are left, or to bound the filters'
 * memory. An entry is always added in the transaction that creates its row key.
 */
#include "store/sqlite/ledger.h"

#include "core/command/cap.h"

enum {
	ENTRIES_PER_KEY = 4,		 /* idempotency key, business key, lock and origin */
	SPARSE_ENTRIES = TOKENS_RUN / 8, /* a run with no more than this left is merged */
	CROWDED_RUNS = RUNS_MAX - 16,	 /* with this many, the oldest is merged in any case */
};

static_assert(TOKENS_UNDO_MAX >= STORE_BATCH_MAX * (ENTRIES_PER_KEY + CAPS_MAX),
	      "every claim of a batch may open a counter for each cap");

/* Now, or just after the last one where the clock has not moved on. */
void index_new_id(struct ledger *ledger, bool has_rule, struct operation_id *out_id)
{
	struct sqlite_ledger *sqlite = sqlite_of(ledger);
	int64_t op = ledger->now_ms > 0 ? (int64_t)((uint64_t)ledger->now_ms << 16) : 0;

	if (op <= sqlite->last_op)
		op = sqlite->last_op + 1;
	if (op_has_rule(op) != has_rule)
		op++;
	sqlite->last_op = op;
	id_make(op, 0, out_id);
	env_random(ledger->env, out_id->bytes + 8, 8);
}

/* Steps SQL_ENTRIES or SQL_ENTRIES_OF. Returns as ledger_step(). */
static int next_entry(struct sqlite_ledger *ledger, sqlite3_stmt *rows, struct token_entry *out)
{
	struct hash hash;
	int r;

	while ((r = ledger_step(&ledger->base, rows)) > 0) {
		int kind = sqlite3_column_int(rows, 2);

		if (!sqlite3_column_bytes(rows, 1))
			continue;
		out->op = sqlite3_column_int64(rows, 0);
		if (kind) {
			column_hash(rows, 1, &hash);
			tokens_hash_kind(ledger->key, (enum token_kind)kind, &hash, &out->hash);
		}
		if (kind || ledger_column_token(rows, 1, &out->hash))
			break;
	}
	return r;
}

/* 1 if a row with this key still has the hash, else 0; or a failure. */
static int confirm(struct sqlite_ledger *ledger, const struct token_hash *hash, int64_t key)
{
	sqlite3_stmt *rows = sql_bind(&ledger->base, SQL_ENTRIES_OF, CELLS(COL(key)));
	struct token_entry entry;
	int r;

	do
		r = next_entry(ledger, rows, &entry);
	while (r > 0 && memcmp(entry.hash.bytes, hash->bytes, TOKEN_HASH) != 0);
	sqlite3_reset(rows);
	return r;
}

static int find_in_runs(struct sqlite_ledger *ledger, const struct token_hash *hash, int64_t *key)
{
	int r = 0;

	for (*key = INT64_MAX; r == 0 && *key;) {
		r = runs_find(ledger, hash, *key, key);
		if (r == 0 && *key)
			r = confirm(ledger, hash, *key);
	}
	return r;
}

static int ledger_find_token(struct ledger *ledger, const struct token_hash *hash, int64_t *out_op)
{
	const struct tokens *tokens = &sqlite_of(ledger)->tokens;
	int64_t op = tokens_find(tokens, hash);
	int r = op ? 0 : find_in_runs(sqlite_of(ledger), hash, &op);

	if (r < 0)
		return r;
	if (op) {
		*out_op = op;
		return 0;
	}
	if (!tokens_may_know(tokens, hash))
		return STORE_ABSENT;
	return sql_get(ledger, SQL_TOKEN_GET, CELLS(BLOB(hash, TOKEN_HASH)), NULL,
		       CELLS(COL(*out_op)));
}

int index_find_token(struct ledger *ledger, struct str account, struct str token, int64_t *out_op)
{
	struct token_hash hash;

	tokens_hash(sqlite_of(ledger)->key, account, token, &hash);
	return ledger_find_token(ledger, &hash, out_op);
}

int index_find_hash(struct ledger *ledger, enum token_kind kind, const struct hash *hash,
		    int64_t *out_key)
{
	struct token_hash index;

	tokens_hash_kind(sqlite_of(ledger)->key, kind, hash, &index);
	return ledger_find_token(ledger, &index, out_key);
}

void index_add(struct ledger *ledger, const struct token_hash *hash, int64_t key)
{
	tokens_add(&sqlite_of(ledger)->tokens, hash, key);
	sqlite_of(ledger)->added++;
}

void index_add_hash(struct ledger *ledger, enum token_kind kind, const struct hash *hash,
		    int64_t key)
{
	struct token_hash index;

	tokens_hash_kind(sqlite_of(ledger)->key, kind, hash, &index);
	index_add(ledger, &index, key);
}

int index_remove(struct ledger *ledger, const struct token_entry *entry)
{
	sqlite_of(ledger)->forgotten[sqlite_of(ledger)->forgotten_count++] = *entry;
	if (!tokens_may_know(&sqlite_of(ledger)->tokens, &entry->hash))
		return 0;
	return RUN(ledger, SQL_TOKEN_DELETE, BLOB(&entry->hash, TOKEN_HASH), COL(entry->op));
}

int index_remove_hash(struct ledger *ledger, enum token_kind kind, const struct hash *hash,
		      int64_t key)
{
	struct token_entry entry = {.op = key};

	tokens_hash_kind(sqlite_of(ledger)->key, kind, hash, &entry.hash);
	return index_remove(ledger, &entry);
}

static int plan_merge(struct sqlite_ledger *ledger)
{
	struct runs_state *state = &ledger->runs.now;
	int oldest, count = runs_oldest(&ledger->runs, &oldest), r = 0;

	if (count)
		r = sql_get(
			&ledger->base, SQL_ENTRIES_EXCEED,
			CELLS(COL(state->merged), COL(state->last[oldest]), NUM(SPARSE_ENTRIES)),
			NULL, NULL);
	sql_release(&ledger->base);
	state->is_merging = r == STORE_ABSENT || count >= CROWDED_RUNS;
	return r < 0 ? r : 0;
}

/* Moves about `limit` entries of the oldest run into `token`, never a part of one row key's. */
static int merge(struct sqlite_ledger *ledger, size_t limit)
{
	struct runs_state *state = &ledger->runs.now;
	struct token_entry entry;
	sqlite3_stmt *rows;
	int oldest, r = 0;

	if (runs_oldest(&ledger->runs, &oldest) == RUNS_MAX)
		limit = SIZE_MAX; /* the next run needs a slot */
	rows = sql_bind(&ledger->base, SQL_ENTRIES,
			CELLS(COL(state->merged), COL(state->last[oldest])));
	for (size_t n = 0; r == 0 && (r = next_entry(ledger, rows, &entry)) > 0; n++) {
		if (n >= limit && entry.op != state->merged)
			break;
		state->merged = entry.op;
		tokens_mark(&ledger->tokens, &entry.hash);
		r = RUN(&ledger->base, SQL_TOKEN_PUT, BLOB(&entry.hash, TOKEN_HASH), COL(entry.op));
	}
	sqlite3_reset(rows);
	if (r == 0)
		r = runs_delete(ledger, oldest);
	if (r == 0)
		r = plan_merge(ledger);
	ledger_counter_put(ledger, COUNTER_INDEXED, state->merged, &r);
	return r;
}

void index_begin(struct sqlite_ledger *ledger)
{
	tokens_begin(&ledger->tokens);
	ledger->runs.before = ledger->runs.now;
	ledger->added = ledger->forgotten_count = 0;
	ledger->has_written_run = false;
}

int index_write(struct sqlite_ledger *ledger, size_t run_size)
{
	int r = 0;

	if (ledger->tokens.used >= run_size) {
		ledger->has_written_run = true;
		r = runs_write(ledger);
		if (r == 0)
			r = plan_merge(ledger);
	}
	return r == 0 && ledger->runs.now.is_merging ? merge(ledger, 2 * ledger->added) : r;
}

void index_committed(struct sqlite_ledger *ledger)
{
	if (ledger->has_written_run)
		tokens_clear_table(&ledger->tokens);
	for (size_t i = 0; i < ledger->forgotten_count; i++)
		tokens_forget(&ledger->tokens, &ledger->forgotten[i].hash, ledger->forgotten[i].op);
	index_begin(ledger);
}

void index_undo(struct sqlite_ledger *ledger)
{
	tokens_undo(&ledger->tokens);
	ledger->runs.now = ledger->runs.before;
	index_begin(ledger);
}

static int load_filter(struct sqlite_ledger *ledger)
{
	sqlite3_stmt *rows = ledger_statement(&ledger->base, SQL_TOKEN_LIST);
	struct token_hash hash;
	int r;

	while ((r = ledger_step(&ledger->base, rows)) > 0)
		if (ledger_column_token(rows, 0, &hash))
			tokens_mark(&ledger->tokens, &hash);
	return r;
}

/* Reads the entries after *last into memory. Returns 1 if they did not all fit. */
static int load_recent(struct sqlite_ledger *ledger, int64_t *last)
{
	sqlite3_stmt *rows =
		sql_bind(&ledger->base, SQL_ENTRIES, CELLS(COL(*last), NUM(INT64_MAX)));
	struct token_entry entry;
	int r;

	while ((r = next_entry(ledger, rows, &entry)) > 0) {
		if (entry.op != *last &&
		    !tokens_has_room(&ledger->tokens, ENTRIES_PER_KEY + TOKENS_UNDO_MAX))
			break;
		*last = entry.op;
		tokens_begin(&ledger->tokens);
		tokens_add(&ledger->tokens, &entry.hash, entry.op);
	}
	sqlite3_reset(rows);
	index_begin(ledger);
	return r;
}

int index_load(struct sqlite_ledger *ledger, int64_t merged)
{
	struct ledger *base = &ledger->base;
	int r = runs_load(ledger);
	int64_t last;

	ledger->runs.now.merged = merged;
	last = runs_covered(&ledger->runs);
	tokens_clear(&ledger->tokens);
	if (r == 0)
		r = load_filter(ledger);
	/* Schema 8 kept up to two tables in memory. */
	while (r == 0 && (r = load_recent(ledger, &last)) > 0) {
		r = ledger_run(base, ledger_statement(base, SQL_BEGIN));
		if (r == 0)
			r = index_write(ledger, TOKENS_RUN);
		if (r == 0)
			r = ledger_run(base, ledger_statement(base, SQL_COMMIT));
		if (r == 0)
			index_committed(ledger);
	}
	if (r == 0)
		r = plan_merge(ledger);
	return r;
}
