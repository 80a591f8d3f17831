/* Reading the tables of a store that rests (see look.h). */
#include "store/sqlite/look.h"

#include "base/err.h"
#include "base/explain.h"
#include "store/owner.h"
#include "store/sqlite/ledger.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

enum { LOOK_PATH_MAX = 4096 };

struct store_look {
	sqlite3 *db;
	int lock_fd;
	struct store_owner *owner;
};

static int take_lock(struct store_look *look, const char *directory, char *why, size_t why_size)
{
	char path[LOOK_PATH_MAX];

	if (snprintf(path, sizeof(path), "%s/lock", directory) >= (int)sizeof(path))
		path[0] = '\0';
	look->lock_fd = open(path, O_RDONLY | O_CLOEXEC);
	if (look->lock_fd < 0)
		return explain(FAIL_STORE, why, why_size, "there is no gateway database in %s: %s",
			       directory, strerror(errno));
	if (flock(look->lock_fd, LOCK_EX | LOCK_NB) == 0)
		return 0;
	return explain(FAIL_STORE, why, why_size,
		       "%s is in use by a running gateway: stop it, or inspect a copy", directory);
}

bool store_rests(const char *directory)
{
	struct store_look look;
	char why[LOOK_PATH_MAX];
	bool rests = take_lock(&look, directory, why, sizeof(why)) == 0;

	if (look.lock_fd >= 0)
		close(look.lock_fd);
	return rests;
}

int store_look_open(const char *directory, struct store_look **out_look, char *why, size_t why_size)
{
	struct store_look *look = calloc(1, sizeof(*look));
	char path[LOOK_PATH_MAX];
	int r;

	if (!look)
		return explain(fail(FAIL_MEMORY), why, why_size, "out of memory while opening %s",
			       directory);
	r = take_lock(look, directory, why, why_size);
	if (r == 0 && store_owner_take(directory, &look->owner, why, why_size) == FAIL_CONFIG)
		r = FAIL_STORE;
	if (r == 0) {
		snprintf(path, sizeof(path), "%s/counterfoil.db", directory);
		if (sqlite3_open_v2(path, &look->db, SQLITE_OPEN_READONLY, NULL) != SQLITE_OK)
			r = explain(FAIL_STORE, why, why_size, "%s cannot be opened: %s", path,
				    sqlite3_errmsg(look->db));
	}
	if (r != 0) {
		store_look_close(look);
		return r;
	}
	*out_look = look;
	return 0;
}

void store_look_close(struct store_look *look)
{
	if (!look)
		return;
	sqlite3_close(look->db);
	store_owner_release(look->owner);
	if (look->lock_fd >= 0)
		close(look->lock_fd);
	free(look);
}

/* NULL after a failure. */
static sqlite3_stmt *query(sqlite3 *db, const char *sql, uint64_t parameter)
{
	sqlite3_stmt *rows;

	if (sqlite3_prepare_v2(db, sql, -1, &rows, NULL) == SQLITE_OK &&
	    sqlite3_bind_parameter_count(rows) > 0)
		sqlite3_bind_int64(rows, 1, (int64_t)parameter);
	return rows;
}

/* Steps a query while *r is 0. False: it has been finalised, and *r is FAIL_STORE if it failed. */
static bool next_row(sqlite3_stmt *rows, int *r)
{
	int rc = rows && *r == 0 ? sqlite3_step(rows) : SQLITE_ERROR;

	if (rc == SQLITE_ROW)
		return true;
	sqlite3_finalize(rows);
	if (*r == 0 && rc != SQLITE_DONE)
		*r = fail(FAIL_STORE);
	return false;
}

int store_look_operations(struct store_look *look,
			  int (*visit)(void *state, const struct store_operation *operation),
			  void *state)
{
	sqlite3_stmt *rows = query(look->db,
				   "SELECT op, random, account, token, fingerprint, state, epoch,"
				   " status, iif(status, digest, NULL), reference, resource"
				   " FROM operation LEFT JOIN answer USING (op) ORDER BY op",
				   0);
	int r = 0;

	while (next_row(rows, &r)) {
		struct store_operation row = {};

		sql_read(rows, NULL,
			 CELLS(COL(row.id), COL(row.account), COL(row.token), COL(row.fingerprint),
			       COL(row.state), COL(row.epoch), COL(row.answer.status),
			       COL(row.answer.digest), COL(row.reference), COL(row.resource)));
		r = visit(state, &row);
	}
	return r;
}

int store_look_first_entry(struct store_look *look, uint64_t *out_seq)
{
	sqlite3_stmt *rows = query(look->db, "SELECT coalesce(min(seq), 0) FROM audit", 0);
	int r = 0;

	while (next_row(rows, &r))
		*out_seq = (uint64_t)sqlite3_column_int64(rows, 0);
	return r;
}

/* In exclusive mode, SQLite indexes the write-ahead log in memory. Closing must leave that log. */
int store_look_version_1_upstreams(const char *directory, int64_t now_ms, struct buf *out)
{
	char path[LOOK_PATH_MAX];
	sqlite3 *db = NULL;
	int r = FAIL_STORE;

	snprintf(path, sizeof(path), "%s/counterfoil.db", directory);
	if (sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY, "unix-none") == SQLITE_OK &&
	    sqlite3_db_config(db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL) == SQLITE_OK &&
	    sqlite3_exec(db, "PRAGMA locking_mode = EXCLUSIVE", NULL, NULL, NULL) == SQLITE_OK) {
		sqlite3_stmt *rows =
			query(db,
			      "SELECT DISTINCT upstream FROM operation o"
			      " WHERE (state < 5 OR expires_ms > ?1) AND " SQL_IS_VERSION_1,
			      (uint64_t)now_ms);

		for (r = 0; next_row(rows, &r);)
			r = buf_printf(out, "%.*s\n", STR_ARG(column_bytes(rows, 0)));
	}
	sqlite3_close(db);
	return r;
}

int store_look_entries(struct store_look *look, uint64_t seq,
		       int (*visit)(void *state, struct str bytes), void *state)
{
	sqlite3_stmt *rows = query(look->db, ledger_sql[SQL_AUDIT_FROM], seq);
	int r = 0;

	while (next_row(rows, &r)) {
		uint64_t next = (uint64_t)sqlite3_column_int64(rows, 0);
		struct str rest = column_bytes(rows, 1), entry;

		while (r == 0 && entry_next(&rest, &entry))
			if (next++ >= seq)
				r = visit(state, entry);
	}
	return r;
}
