/* Writing and scanning search blocks (search.h). */
#include "store/sqlite/search.h"

#include "base/err.h"
#include "core/rules/downstream_key.h"
#include "store/sqlite/search_values.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
	ROW_TAGS = SEARCH_FIELDS * TAG_SIZE,
	BLOCKS_PER_COMMIT = 2, /* more rows than a batch can insert */
	BLOCKS_PER_CATCH_UP = 256,
	BLOCKS_PER_WINDOW = 16,
	SLOTS_MIN = 256,
};

struct block {
	int64_t first, last;
	size_t count;
	uint8_t tags[SEARCH_BLOCK_ROWS][SEARCH_FIELDS][TAG_SIZE];
};

static const struct hash no_hash;

/* The slot whose hash starts with these bytes, or the free slot where it would go. */
static struct hash *slot_of(const struct search *search, const void *bytes, size_t len)
{
	uint32_t at;

	memcpy(&at, bytes, sizeof(at));
	for (;; at++) {
		struct hash *slot = &search->hashes[at & (search->capacity - 1)];

		if (hash_equal(slot, &no_hash) || memcmp(slot, bytes, len) == 0)
			return slot;
	}
}

bool search_has(const struct search *search, const struct hash *hash)
{
	return search->count && !hash_equal(slot_of(search, hash, HASH_SIZE), &no_hash);
}

static int add_hash(struct search *search, const struct hash *hash)
{
	if (2 * search->count >= search->capacity) {
		struct search old = *search;

		search->capacity = old.capacity ? 2 * old.capacity : SLOTS_MIN;
		search->hashes = calloc(search->capacity, sizeof(*hash));
		for (size_t i = 0; search->hashes && i < old.capacity; i++)
			*slot_of(search, &old.hashes[i], HASH_SIZE) = old.hashes[i];
		free(old.hashes);
		if (!search->hashes)
			return FAIL_MEMORY;
	}
	search->count += !search_has(search, hash);
	*slot_of(search, hash, HASH_SIZE) = *hash;
	return 0;
}

void search_fini(struct search *search)
{
	free(search->hashes);
	*search = (struct search){0};
}

int search_text(struct search *search, enum search_field field, struct str text)
{
	struct hash hash;

	*search = (struct search){.field = field};
	hash_bytes(text.at, text.len, &hash);
	return add_hash(search, &hash);
}

/* The key up to which operations are in blocks. */
static int read_covered(struct ledger *ledger, int64_t *out_op)
{
	int r;

	*out_op = 0;
	r = GET(ledger, SQL_SEARCH_LAST, 0, COL(*out_op));
	return r < 0 ? r : 0;
}

static int add_business(struct search *search, const struct business_key *key, struct str account)
{
	struct hash hashes[2];
	int r = business_key_hashes(key, account, hashes);

	if (r == 0)
		r = add_hash(search, &hashes[0]);
	return r == 0 ? add_hash(search, &hashes[1]) : r;
}

int search_business(struct ledger *ledger, struct search *search, const struct business_key *keys,
		    struct str account)
{
	int64_t covered;
	int r = read_covered(ledger, &covered);

	*search = (struct search){.field = SEARCH_BUSINESS_KEY};
	for (const struct business_key *key = keys; r == 0 && key; key = key->next) {
		sqlite3_stmt *accounts;

		if (account.len) {
			r = add_business(search, key, account);
			continue;
		}
		accounts = sql_bind(ledger, SQL_SEARCH_ACCOUNTS,
				    CELLS(COL(key->action), COL(covered)));
		while (r == 0 && (r = ledger_step(ledger, accounts)) > 0)
			r = add_business(search, key, column_bytes(accounts, 0));
		sqlite3_reset(accounts);
	}
	return r;
}

/* Of a row of SQL_SEARCH_ROWS. */
static void hash_field(sqlite3_stmt *row, enum search_field field, struct hash *out)
{
	if (field == SEARCH_TOKEN) {
		struct str token = column_bytes(row, 2);

		hash_bytes(token.at, token.len, out);
	} else if (field == SEARCH_UPSTREAM_KEY) {
		char key[DOWNSTREAM_KEY_TEXT + 1];
		struct operation_id id;

		sql_read(row, NULL, CELLS(COL(id)));
		downstream_key_write(&id, key);
		hash_bytes(key, DOWNSTREAM_KEY_TEXT, out);
	} else {
		column_hash(row, 3, out);
	}
}

static int search_rows(struct ledger *ledger, const struct search *search, int64_t first,
		       int64_t last, int64_t *out_op)
{
	sqlite3_stmt *rows = sql_bind(ledger, SQL_SEARCH_ROWS, CELLS(COL(first), COL(last)));
	struct hash hash;
	int r;

	while ((r = ledger_step(ledger, rows)) > 0) {
		hash_field(rows, search->field, &hash);
		if (search_has(search, &hash))
			*out_op = sqlite3_column_int64(rows, 0);
	}
	return r;
}

static bool may_match(const struct search *search, struct str tags)
{
	for (size_t at = (size_t)search->field * TAG_SIZE; at + TAG_SIZE <= tags.len;
	     at += ROW_TAGS)
		if (!hash_equal(slot_of(search, tags.at + at, TAG_SIZE), &no_hash))
			return true;
	return false;
}

int search_window(struct ledger *ledger, int64_t before, int64_t *out_from)
{
	int r;

	*out_from = 0;
	r = sql_get(ledger, SQL_SEARCH_WINDOW, CELLS(COL(before), NUM(BLOCKS_PER_WINDOW - 1)), NULL,
		    CELLS(COL(*out_from)));
	return r < 0 ? r : 0;
}

int search_next(struct ledger *ledger, const struct search *search, int64_t from, int64_t before,
		int64_t *out_op)
{
	sqlite3_stmt *blocks;
	int64_t covered;
	int r = read_covered(ledger, &covered);

	*out_op = 0;
	if (r < 0 || !search->count || before <= 0)
		return r;
	r = search_rows(ledger, search, covered + 1, before - 1, out_op);
	blocks = sql_bind(ledger, SQL_SEARCH_BLOCKS, CELLS(COL(before)));
	while (r >= 0 && !*out_op && (r = ledger_step(ledger, blocks)) > 0) {
		int64_t last = sqlite3_column_int64(blocks, 1);

		if (last < from)
			break;
		if (may_match(search, column_bytes(blocks, 2)))
			r = search_rows(ledger, search, sqlite3_column_int64(blocks, 0),
					last < before ? last : before - 1, out_op);
	}
	sqlite3_reset(blocks);
	return r;
}

static int read_block(struct ledger *ledger, int64_t first, int64_t last, size_t rows_max,
		      struct block *block)
{
	sqlite3_stmt *rows = sql_bind(ledger, SQL_SEARCH_ROWS, CELLS(COL(first), COL(last)));
	struct hash hash;
	int r = 0;

	block->first = first;
	for (block->count = 0; block->count < rows_max && (r = ledger_step(ledger, rows)) > 0;
	     block->count++) {
		block->last = sqlite3_column_int64(rows, 0);
		for (int field = 0; field < SEARCH_FIELDS; field++) {
			hash_field(rows, (enum search_field)field, &hash);
			memcpy(block->tags[block->count][field], hash.bytes, TAG_SIZE);
		}
	}
	sqlite3_reset(rows);
	return r < 0 ? r : 0;
}

static int put_block(struct ledger *ledger, const struct block *block)
{
	return RUN(ledger, SQL_SEARCH_PUT, COL(block->first), COL(block->last),
		   BLOB(block->tags, block->count * ROW_TAGS));
}

static int append_blocks(struct sqlite_ledger *sqlite, size_t block_rows, int limit)
{
	struct ledger *ledger = &sqlite->base;
	struct block block;
	int r = read_covered(ledger, &block.last);

	for (int i = 0; r == 0 && i < limit; i++) {
		r = read_block(ledger, block.last + 1, INT64_MAX, block_rows, &block);
		sqlite->unsearchable = block.count;
		if (r < 0 || block.count < block_rows)
			break;
		r = put_block(ledger, &block);
		if (r == 0)
			r = RUN(ledger, SQL_SEARCH_ACCOUNTS_PUT, COL(block.first), COL(block.last));
		if (r == 0)
			r = values_write_block(ledger, (struct key_range){block.first, block.last},
					       true);
		sqlite->filtered += block.count;
	}
	return r;
}

/* Rewrites a block once half of its operations are gone. */
static int shrink_blocks(struct sqlite_ledger *sqlite)
{
	struct ledger *ledger = &sqlite->base;
	int64_t first = 0, last = 0, bytes = 0, left = 0;
	struct block block;
	int r = 0;

	for (size_t i = 0; r >= 0 && i < sqlite->purged_count; i++) {
		int64_t op = sqlite->purged[i];

		if (op >= first && op <= last)
			continue;
		r = GET(ledger, SQL_SEARCH_BLOCK_OF, op, COL(first), COL(last), COL(bytes),
			COL(left));
		if (r != 0 || 2 * left * ROW_TAGS > bytes)
			continue;
		r = RUN(ledger, SQL_SEARCH_DELETE, COL(first));
		if (r == 0)
			r = values_write_block(ledger, (struct key_range){first, last}, false);
		if (r == 0)
			r = read_block(ledger, first, last, SEARCH_BLOCK_ROWS, &block);
		if (r == 0 && block.count)
			r = put_block(ledger, &block);
	}
	return r < 0 ? r : 0;
}

int search_maintain(struct sqlite_ledger *ledger, size_t block_rows)
{
	int r = shrink_blocks(ledger);

	return r == 0 && ledger->unsearchable >= block_rows
		       ? append_blocks(ledger, block_rows, BLOCKS_PER_COMMIT)
		       : r;
}

/* One transaction, so that a later start continues after it. */
static int commit_blocks(struct sqlite_ledger *ledger, int limit)
{
	struct ledger *base = &ledger->base;
	int r = ledger_run(base, ledger_statement(base, SQL_BEGIN));

	if (r == 0)
		r = append_blocks(ledger, SEARCH_BLOCK_ROWS, limit);
	store_owner_confirm(ledger->owner);
	if (r == 0)
		r = ledger_run(base, ledger_statement(base, SQL_COMMIT));
	if (!sqlite3_get_autocommit(ledger->db))
		ledger_run(base, ledger_statement(base, SQL_ROLLBACK));
	if (r < 0)
		ledger->unsearchable = SEARCH_BLOCK_ROWS; /* later commits go on */
	return r;
}

void search_catch_up(struct sqlite_ledger *ledger)
{
	uint64_t total = sqlite_operation_count(ledger), bytes = 0;
	int r = commit_blocks(ledger, 1);

	if (r == 0 && ledger->unsearchable >= SEARCH_BLOCK_ROWS)
		r = GET(&ledger->base, SQL_SEARCH_BYTES, 0, COL(bytes));
	for (uint64_t done = bytes / ROW_TAGS; r == 0 && ledger->unsearchable >= SEARCH_BLOCK_ROWS;
	     done += (uint64_t)BLOCKS_PER_CATCH_UP * SEARCH_BLOCK_ROWS) {
		ledger_log_migration(ledger, (int)MIN(1 + 100 * done / (total + 1), 99));
		r = commit_blocks(ledger, BLOCKS_PER_CATCH_UP);
		if (r == 0) /* keeps the write-ahead log small */
			(void)sqlite3_wal_checkpoint_v2(ledger->db, NULL, SQLITE_CHECKPOINT_PASSIVE,
							NULL, NULL);
	}
	ledger->filtered = total;
	if (r < 0)
		log_note(ledger->base.log, LOG_WARNING, "store_index_postponed", "why",
			 "the search index could not be written; searches are slower until later "
			 "writes or the next start complete it");
	else if (ledger->is_migrating)
		ledger_log_migration(ledger, 100);
}
