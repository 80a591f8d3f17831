/* Starts the restore hold (see mark.h). Its time exceeds earlier ones, whatever the clock says. */
#include "store/backup/mark.h"

#include "store/postgres/postgres.h"
#include "store/sqlite/ledger.h"

#include <inttypes.h>
#include <stdio.h>

int mark_sqlite(const char *database, const struct reason *why)
{
	sqlite3 *db = NULL;
	char sql[512];
	int r = 0;

	snprintf(sql, sizeof(sql),
		 "PRAGMA locking_mode = EXCLUSIVE; PRAGMA trusted_schema = OFF;"
		 "PRAGMA synchronous = FULL;"
		 "INSERT OR REPLACE INTO counter SELECT %d, max(%" PRId64
		 ", coalesce(max(value), 0) + 1) FROM counter WHERE id IN (%d, %d)",
		 COUNTER_RESTORED, env_wall_ms(&env_machine), COUNTER_RESTORED,
		 COUNTER_ACKNOWLEDGED);
	if (sqlite3_open_v2(database, &db, SQLITE_OPEN_READWRITE, NULL) != SQLITE_OK ||
	    sqlite3_exec(db, sql, NULL, NULL, NULL) != SQLITE_OK ||
	    sqlite3_wal_checkpoint_v2(db, NULL, SQLITE_CHECKPOINT_TRUNCATE, NULL, NULL) !=
		    SQLITE_OK)
		r = reason_put(why, "cannot mark %s as restored: %s", database, sqlite3_errmsg(db));
	sqlite3_close(db);
	return r;
}

int mark_postgres(const char *url, const struct reason *why)
{
	struct pg_connection db = {0};
	int r = pg_connect(&db, url);

	if (r == 0) {
		pg_begin(&db);
		pg_mark_restored(&db);
		r = pg_commit(&db);
	}
	pg_disconnect(&db);
	return r == 0 ? 0 : reason_put(why, "cannot mark the database as restored: %s", db.why);
}
