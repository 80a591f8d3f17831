/*
 * The database, which outlives each gateway and is emptied before each history.
 *
 * Opening SQLite and compiling the statements would take longer than a history. So all gateways of
 * a process get the same in-memory connection and statements. A crash comes between transactions;
 * tests/store covers crashes within one.
 */
#include "../../store/sqlite/plain_scan.h"
#include "machine.h"

#include "store/directory.h"
#include "store/owner.h"
#include "store/postgres/postgres.h"
#include "store/sqlite/search.h"

#include <libpq-fe.h>
#include <sqlite3.h>

enum { STATEMENTS_MAX = 1024, LEASE_MS = 3600 * 1000 };

static const char *postgres_url;
static sqlite3 *database;
static sqlite3_stmt *compiled[STATEMENTS_MAX], *restoring[STATEMENTS_MAX];
static int compiled_count, restoring_count;

WRAPPED(sqlite3_open_v2);
int __wrap_sqlite3_open_v2(const char *path, sqlite3 **out, int flags, const char *vfs)
{
	if (!database)
		require(__real_sqlite3_open_v2(":memory:", &database, flags, vfs) == SQLITE_OK);
	*out = database;
	return SQLITE_OK;
}

/* Repeating a pragma would invalidate the compiled statements. */
WRAPPED(sqlite3_exec);
int __wrap_sqlite3_exec(sqlite3 *db, const char *sql, sqlite3_callback on_row, void *owner,
			char **out_error)
{
	if (restoring_count && str_starts_with(str_from(sql), STR("PRAGMA")))
		return SQLITE_OK;
	return __real_sqlite3_exec(db, sql, on_row, owner, out_error);
}

WRAPPED(sqlite3_prepare_v3);
int __wrap_sqlite3_prepare_v3(sqlite3 *db, const char *sql, int len, unsigned flags,
			      sqlite3_stmt **out, const char **out_tail)
{
	size_t slot = strlen(sql) * 7 % STATEMENTS_MAX;

	while (compiled[slot] && strcmp(sqlite3_sql(compiled[slot]), sql) != 0)
		slot = (slot + 1) % STATEMENTS_MAX;
	if (!compiled[slot]) {
		require(++compiled_count < STATEMENTS_MAX);
		require(__real_sqlite3_prepare_v3(db, sql, len, flags, &compiled[slot], NULL) ==
			SQLITE_OK);
	}
	*out = compiled[slot];
	sqlite3_reset(*out);
	return sqlite3_clear_bindings(*out);
}

WRAPPED(sqlite3_prepare_v2);
int __wrap_sqlite3_prepare_v2(sqlite3 *db, const char *sql, int len, sqlite3_stmt **out,
			      const char **out_tail)
{
	return __wrap_sqlite3_prepare_v3(db, sql, len, 0, out, out_tail);
}

WRAPPED(sqlite3_finalize);
int __wrap_sqlite3_finalize(sqlite3_stmt *statement)
{
	return sqlite3_reset(statement);
}

/* No thread renews the lease. The instance's name lets a restarted gateway take over at once. */
WRAPPED(store_open_sqlite);
int __wrap_store_open_sqlite(const char *path, const struct store_options *options,
			     const struct env *env, struct log *log, struct store **out_store,
			     uint64_t *out_interrupted, char *why, size_t why_size)
{
	const struct pg_options postgres = {.url = postgres_url,
					    .vault = options->vault,
					    .lease_ms = LEASE_MS,
					    .instance = STR("simulation")};

	if (postgres_url)
		return store_open_postgres(&postgres, env, log, out_store, out_interrupted, why,
					   why_size);
	return __real_store_open_sqlite(path, options, env, log, out_store, out_interrupted, why,
					why_size);
}

/* No other process can take the directory over, and each check would be a system call. */
WRAPPED(store_lock_directory);
int __wrap_store_lock_directory(const char *path, int *out_fd, char *why, size_t why_size)
{
	*out_fd = -1;
	return 0;
}

WRAPPED(store_owner_take);
int __wrap_store_owner_take(const char *path, struct store_owner **out, char *why, size_t why_size)
{
	*out = NULL;
	return 0;
}

WRAPPED(store_owner_permit);
struct permit __wrap_store_owner_permit(const struct store_owner *owner)
{
	return (struct permit){0};
}

WRAPPED(ledger_is_in_place);
bool __wrap_ledger_is_in_place(const struct sqlite_ledger *ledger)
{
	return true;
}

static size_t index_entries;

void database_limit_index(size_t entries)
{
	index_entries = entries;
}

WRAPPED(index_write);
int __wrap_index_write(struct sqlite_ledger *ledger, size_t run_size)
{
	return __real_index_write(ledger, index_entries ? index_entries : run_size);
}

/* Search blocks are always tiny. With a limited index, each commit also checks every look-up. */
WRAPPED(search_maintain);
int __wrap_search_maintain(struct sqlite_ledger *ledger, size_t block_rows)
{
	int r = __real_search_maintain(ledger, index_entries ? 1 + index_entries % 3 : 2);
	const char *difference = NULL;

	if (r == 0 && index_entries)
		difference = plain_scan_find_difference(ledger, (struct key_range){0, INT64_MAX});
	if (difference)
		report_wrong_lookup(difference);
	return r;
}

void database_use_postgres(const char *url)
{
	postgres_url = url;
}

static void add_restoring(struct str sql)
{
	require(restoring_count < STATEMENTS_MAX);
	require(sqlite3_prepare_v2(database, sql.at, -1, &restoring[restoring_count++], NULL) ==
		SQLITE_OK);
}

static int refill_table(void *name, int count, char **row, char **columns)
{
	add_restoring(
		text_of("INSERT INTO main.%s SELECT * FROM saved.%s", (char *)name, (char *)name));
	return 0;
}

/* With a condition, DELETE leaves the pages of an empty table alone. */
static int save_table(void *unused, int count, char **row, char **columns)
{
	struct str copy = text_of("CREATE TABLE saved.%s AS SELECT * FROM main.%s", row[0], row[0]);

	require(sqlite3_exec(database, copy.at, NULL, NULL, NULL) == SQLITE_OK);
	add_restoring(text_of("DELETE FROM main.%s WHERE 1", row[0]));
	return sqlite3_exec(database, text_of("SELECT 1 FROM saved.%s LIMIT 1", row[0]).at,
			    refill_table, row[0], NULL);
}

void database_save(void)
{
	const char *tables = "ATTACH ':memory:' AS saved; SELECT name FROM main.sqlite_schema "
			     "WHERE type = 'table'";

	if (postgres_url)
		return;
	/* They describe the installing gateway's file, which no history has. */
	require(sqlite3_exec(database, "DELETE FROM document", NULL, NULL, NULL) == SQLITE_OK);
	add_restoring(STR("BEGIN"));
	require(sqlite3_exec(database, tables, save_table, NULL, NULL) == SQLITE_OK);
	add_restoring(STR("COMMIT"));
}

static void drop_postgres_schema(void)
{
	PGconn *connection = PQconnectdb(postgres_url);
	PGresult *result = PQexec(
		connection, "SET client_min_messages = error; DROP SCHEMA counterfoil CASCADE");

	if (PQresultStatus(result) != PGRES_COMMAND_OK)
		die("cannot empty the database: %s", PQerrorMessage(connection));
	PQclear(result);
	PQfinish(connection);
}

void database_restore(void)
{
	remove("data/clock");
	if (postgres_url)
		drop_postgres_schema();
	for (int i = 0; i < restoring_count; i++) {
		require(sqlite3_step(restoring[i]) == SQLITE_DONE);
		sqlite3_reset(restoring[i]);
	}
}
