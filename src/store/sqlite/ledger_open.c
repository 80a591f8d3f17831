/*
 * Opening the ledger: its directory, its lock, its file, and what memory needs of it.
 *
 * The connection is the only one: SQLite keeps its lock and its index of the write-ahead
 * log in this process (locking_mode EXCLUSIVE), and our own lock file says who has it.
 * Checkpoints are ours too (engine tidy), after answers have been given.
 */
#include "store/sqlite/ledger.h"

#include "base/err.h"
#include "base/explain.h"
#include "base/file_io.h"
#include "base/file_owner.h"
#include "store/sqlite/search_values.h"
#include "store/sqlite/snapshot.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

static int load(struct sqlite_ledger *ledger);
static int load_numbers(struct sqlite_ledger *ledger, int64_t *out_merged);
static int load_key(struct sqlite_ledger *ledger);

/*
 * A lone write changes a few bytes in about twenty pages, and the log takes each page whole. So
 * pages are small. An existing file keeps its size.
 *
 * The page cache is small, because SQLite scans all of it after a commit that has renumbered pages,
 * as most do under load. A large transaction may exceed it, up to `cache_spill`. Both are in KiB.
 */
static const char pragmas[] = "PRAGMA page_size = 1024;"
			      "PRAGMA locking_mode = EXCLUSIVE;"
			      "PRAGMA journal_mode = WAL;"
			      "PRAGMA synchronous = FULL;"
			      "PRAGMA cache_size = -2000;"
			      "PRAGMA cache_spill = -8000;"
			      "PRAGMA temp_store = MEMORY;"
			      "PRAGMA journal_size_limit = 16777216;"
			      "PRAGMA secure_delete = FAST;"
			      "PRAGMA trusted_schema = OFF;";

static int see_wal(void *context, sqlite3 *db, const char *name, int pages)
{
	struct sqlite_ledger *ledger = context;

	ledger->wal_bytes = pages * ledger->page_size;
	return SQLITE_OK;
}

static int prepare_all(struct sqlite_ledger *ledger)
{
	for (int i = 0; i < SQL_STATEMENTS; i++) {
		int rc =
			sqlite3_prepare_v3(ledger->db, ledger_sql[i], -1, SQLITE_PREPARE_PERSISTENT,
					   &ledger->statements[i], NULL);
		if (rc != SQLITE_OK)
			return rc;
	}
	return SQLITE_OK;
}

bool ledger_is_in_place(const struct sqlite_ledger *ledger)
{
	struct stat there;

	return stat(ledger->path, &there) == 0 && there.st_dev == ledger->device &&
	       there.st_ino == ledger->inode;
}

/*
 * Made here, so that it and what SQLite puts beside it are nobody else's to read; and only the
 * first time: an empty one in the place of one that is gone would have forgotten every token.
 */
static int find_file(struct sqlite_ledger *ledger)
{
	[[gnu::cleanup(file_close)]] int fd = file_owner_open(
		AT_FDCWD, ledger->path, O_RDWR | O_CLOEXEC | (ledger->inode ? 0 : O_CREAT), 0600);
	struct stat opened;

	if (fd < 0 || fstat(fd, &opened) != 0)
		return SQLITE_CANTOPEN;
	if (!ledger->inode) {
		ledger->device = opened.st_dev;
		ledger->inode = opened.st_ino;
	}
	errno = ESTALE;
	return ledger_is_in_place(ledger) ? SQLITE_OK : SQLITE_CANTOPEN;
}

static int open_file(struct sqlite_ledger *ledger)
{
	int rc = find_file(ledger);

	if (rc != SQLITE_OK)
		return rc;
	rc = sqlite3_open_v2(ledger->path, &ledger->db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX,
			     NULL);
	if (rc != SQLITE_OK)
		return rc;
	sqlite3_extended_result_codes(ledger->db, 1);
	sqlite3_wal_hook(ledger->db, see_wal, ledger);
	return sqlite3_exec(ledger->db, pragmas, NULL, NULL, NULL);
}

int ledger_connect(struct sqlite_ledger *ledger, char *why, size_t why_size)
{
	int rc = open_file(ledger);
	int r = 0;

	if (rc == SQLITE_OK) {
		r = ledger_migrate(ledger, why, why_size);
		if (r == 0)
			rc = prepare_all(ledger);
	}
	if (r == 0 && rc == SQLITE_OK && load(ledger) == 0)
		return 0;
	if (r == 0)
		snprintf(why, why_size, "%s cannot be opened: %s", ledger->path,
			 ledger->db ? sqlite3_errmsg(ledger->db) : strerror(errno));
	ledger_disconnect(ledger);
	return FAIL_STORE;
}

void ledger_disconnect(struct sqlite_ledger *ledger)
{
	snapshot_end(ledger, "The database had to be reopened. See the gateway's log.");
	sql_release(&ledger->base);
	memset(ledger->running, 0, sizeof(ledger->running));
	for (int i = 0; i < SQL_STATEMENTS; i++) {
		sqlite3_finalize(ledger->statements[i]);
		ledger->statements[i] = NULL;
	}
	if (ledger->db)
		sqlite3_close(ledger->db);
	ledger->db = NULL;
	ledger->wal_bytes = 0;
}

void ledger_free(struct sqlite_ledger *ledger)
{
	ledger_audit_close(ledger);
	store_owner_confirm(ledger->owner);
	ledger_disconnect(ledger);
	store_owner_release(ledger->owner);
	runs_fini(&ledger->runs);
	search_filter_fini(&ledger->filter);
	buf_fini(&ledger->base.sealed);
	arena_fini(&ledger->base.definitions_mem);
	if (ledger->lock_fd >= 0)
		close(ledger->lock_fd);
	free(ledger->queue);
	free(ledger->path);
	free(ledger);
}

static int load(struct sqlite_ledger *ledger)
{
	int64_t merged = 0;
	int r = sql_once(ledger, "PRAGMA page_size", NULL, CELLS(COL(ledger->page_size)));

	if (r == 0)
		r = load_key(ledger);
	if (r == 0)
		r = load_numbers(ledger, &merged);
	if (r == 0)
		r = ledger_audit_load(ledger);
	if (r == 0)
		r = index_load(ledger, merged);
	if (r == 0)
		r = values_load_filter(ledger);
	if (r != 0)
		return r;
	return sql_once(ledger,
			"SELECT EXISTS (SELECT 1 FROM operation INDEXED BY operation_repeated"
			" WHERE origin_flags & 16)", /* ORIGIN_REPEATED */
			NULL, CELLS(COL(ledger->may_have_repeats)));
}

static int read_secret(struct sqlite_ledger *ledger, struct str name, struct str *out)
{
	return sql_get(&ledger->base, SQL_SECRET_GET, CELLS(COL(name)), NULL, CELLS(COL(*out)));
}

static int load_key(struct sqlite_ledger *ledger)
{
	struct str key;

	if (read_secret(ledger, STR("token_key"), &key) != 0 || key.len != sizeof(ledger->key))
		return fail(FAIL_STORE);
	memcpy(ledger->key, key.at, key.len);
	return 0;
}

static int load_numbers(struct sqlite_ledger *ledger, int64_t *out_merged)
{
	int64_t counters[COUNTERS] = {}, last = 0;
	int r = 0;

	for (int i = 0; r >= 0 && i < COUNTERS; i++)
		r = GET(&ledger->base, SQL_COUNTER_GET, i, COL(counters[i]));
	if (r >= 0)
		r = sql_once(ledger,
			     "SELECT max((SELECT max(value) FROM counter WHERE id IN (8, 9)),"
			     " (SELECT coalesce(max(op), 0) FROM operation),"
			     " (SELECT coalesce(max(op), 0) FROM lock),"
			     " (SELECT coalesce(max(op), 0) FROM budget),"
			     " (SELECT coalesce(max(id), 0) FROM refusal),"
			     " (SELECT coalesce(max(op), 0) FROM tombstone))",
			     NULL, CELLS(COL(last)));
	if (r != 0)
		return r;
	for (int i = 1; i < STATE_COUNT; i++)
		ledger->base.counts[i] = ledger->counts_before[i] = (uint64_t)counters[i];
	ledger->base.waiting = ledger->waiting_before = (uint64_t)counters[COUNTER_WAITING];
	ledger->batch = counters[COUNTER_BATCH];
	ledger->base.legacy_op = counters[COUNTER_LEGACY];
	ledger->base.engine.acknowledged_ms = counters[COUNTER_ACKNOWLEDGED];
	ledger->base.engine.restored_ms = counters[COUNTER_RESTORED];
	if (last > ledger->last_op)
		ledger->last_op = last;
	*out_merged = counters[COUNTER_INDEXED];
	return 0;
}

/*
 * The file remembers its vault by a word that is sealed in it, with the newest key at each start: a
 * vault that cannot open that word is another one, or an older copy, and nothing is begun with it.
 */
static const struct vault_place word_place = {"vault", 0, {"", 0}};
static const char word[] = "counterfoil";

static int put_word(struct sqlite_ledger *ledger)
{
	struct stored_text sealed;
	int r = ledger_seal_text(&ledger->base, word_place, str_from(word), &sealed);

	return r == 0 ? RUN(&ledger->base, SQL_VAULT_PUT, COL(sealed)) : r;
}

/* 0: it opens, or there is none yet; VAULT_FALSE, VAULT_NO_KEY. *out_key sealed it; 0: none. */
static int read_word(struct sqlite_ledger *ledger, uint32_t *out_key)
{
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = 1024};
	struct str sealed, plain;
	int r = read_secret(ledger, STR("vault"), &sealed);

	if (r != 0)
		return r < 0 ? r : 0;
	*out_key = vault_key_of(sealed);
	r = ledger->base.vault ? vault_unseal(ledger->base.vault, word_place, sealed, &mem, &plain)
			       : VAULT_NO_KEY;
	sql_release(&ledger->base);
	return r;
}

int ledger_check_vault(struct sqlite_ledger *ledger, char *why, size_t why_size)
{
	uint32_t key = 0;
	int r = read_word(ledger, &key);

	if (r > 0)
		return explain(
			FAIL_STORE, why, why_size,
			"%s is encrypted with data keys that are missing from keys/vault.json: "
			"restore that file from the latest backup",
			ledger->path);
	if (r == 0 && ledger->base.vault && key != vault_newest_key(ledger->base.vault))
		r = put_word(ledger);
	if (r < 0)
		snprintf(why, why_size, "%s cannot be written", ledger->path);
	return r;
}
