/*
 * One row of `token_run`: a 4-byte id, then its hints. Either loading rejects the row, or every
 * hint in it is found.
 */
#include "base/err.h"
#include "store/sqlite/row_queue.h"

#include <endian.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

enum { BUCKETS = 2048 };

static struct sqlite_ledger ledger;

static void open_table(void)
{
	ledger.queue = row_queue_new();
	require(ledger.queue);
	require(sqlite3_open(":memory:", &ledger.db) == SQLITE_OK);
	require(sqlite3_exec(ledger.db, "CREATE TABLE token_run(id INTEGER PRIMARY KEY, hints)",
			     NULL, NULL, NULL) == SQLITE_OK);
	for (int i = SQL_RUN_GET; i <= SQL_RUN_LIST; i++)
		require(sqlite3_prepare_v2(ledger.db, ledger_sql[i], -1, &ledger.statements[i],
					   NULL) == SQLITE_OK);
}

static void check_hint(int bucket, const uint8_t *hint)
{
	struct token_hash hash = {{(uint8_t)(bucket >> 3), (uint8_t)(bucket << 5)}};
	uint64_t key;
	int64_t found;

	memcpy(hash.bytes + 2, hint, TAG_SIZE);
	memcpy(&key, hint + TAG_SIZE, sizeof(key));
	key = le64toh(key);
	if (key >= INT64_MAX)
		return;
	require(runs_find(&ledger, &hash, (int64_t)key + 1, &found) == 0 && found == (int64_t)key);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	int32_t id;

	if (size < sizeof(id))
		return 0;
	if (!ledger.db)
		open_table();
	memcpy(&id, bytes, sizeof(id));
	require(RUN(&ledger.base, SQL_RUN_PUT, NUM(id),
		    BLOB(bytes + sizeof(id), size - sizeof(id))) == 0);
	if (runs_load(&ledger) == 0)
		for (size_t at = sizeof(id); at < size; at += HINT_SIZE)
			check_hint(id % BUCKETS, bytes + at);
	require(RUN(&ledger.base, SQL_RUN_DELETE, NUM(id), NUM(id)) == 0);
	return 0;
}
