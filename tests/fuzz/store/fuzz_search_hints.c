/*
 * Search blocks as start-up reads them: a first key, a last key and a length, one byte each, and
 * then that many bytes of hints. Either loading rejects them, or the filter finds every tag.
 */
#include "base/err.h"
#include "store/sqlite/row_queue.h"
#include "store/sqlite/search_values.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

enum { HEAD_SIZE = 3 };

static struct sqlite_ledger ledger;
static sqlite3_stmt *insert;

static void execute(const char *sql)
{
	require(sqlite3_exec(ledger.db, sql, NULL, NULL, NULL) == SQLITE_OK);
}

/* One unordered table, so that ranges overlap as they do after purges and rollbacks. */
static void open_table(void)
{
	ledger.queue = row_queue_new();
	require(ledger.queue && sqlite3_open(":memory:", &ledger.db) == SQLITE_OK);
	execute("CREATE TABLE block(first, last, hints)");
	require(sqlite3_prepare_v2(ledger.db, "SELECT * FROM block", -1,
				   &ledger.statements[SQL_HINTS_LIST], NULL) == SQLITE_OK);
	require(sqlite3_prepare_v2(ledger.db, "INSERT INTO block VALUES(?, ?, ?)", -1, &insert,
				   NULL) == SQLITE_OK);
}

static void store_block(struct key_range keys, struct str hints)
{
	sqlite3_bind_int64(insert, 1, keys.first);
	sqlite3_bind_int64(insert, 2, keys.last);
	bind_blob(insert, 3, hints);
	require(ledger_run(&ledger.base, insert) == 0);
}

static void check_block(struct key_range keys, struct str hints)
{
	for (size_t at = 0; at < hints.len; at += HINT_SIZE) {
		uint32_t tag = hint_tag(hints.at + at);
		int64_t first = 0, last = 0;

		require(search_filter_seek(&ledger.filter, tag, keys, false, &first));
		require(search_filter_seek(&ledger.filter, tag, keys, true, &last));
		require(first == keys.first && last == keys.last);
	}
}

static void visit_blocks(const uint8_t *at, const uint8_t *end,
			 void (*visit)(struct key_range, struct str))
{
	for (; end - at >= HEAD_SIZE && end - at >= HEAD_SIZE + at[2]; at += HEAD_SIZE + at[2])
		visit((struct key_range){at[0], at[1]},
		      str_of((const char *)at + HEAD_SIZE, at[2]));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	if (size < HEAD_SIZE)
		return 0;
	if (!ledger.db)
		open_table();
	execute("DELETE FROM block");
	visit_blocks(bytes, bytes + size, store_block);
	if (values_load_filter(&ledger) == 0)
		visit_blocks(bytes, bytes + size, check_block);
	return 0;
}
