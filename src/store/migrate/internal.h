/* What the files of store/migrate share. Functions return 0, or a failure and db->why. */
#ifndef STORE_MIGRATE_INTERNAL_H
#define STORE_MIGRATE_INTERNAL_H

#include "base/err.h"
#include "base/progress.h"
#include "store/cluster/audit.h"
#include "store/postgres/tables.h"
#include "store/sqlite/ledger.h"
#include "vault/files.h"

struct migration {
	struct cluster cluster;
	struct shared_audit audit;
	struct pg_connection *db; /* the audit log's */
	struct reason why;	  /* db->why */
	struct sqlite_ledger *source;
	int directory_fd;
	struct progress progress;
	uint64_t verified_rows;
};

/* A sum of row hashes, so the order of rows does not matter. */
struct copy_checksum {
	uint64_t rows, sum;
};

/* Fills one empty table. Set the first two fields and zero the rest. */
struct copy {
	struct migration *migration;
	const char *table;
	struct buf names, inserted, selected; /* SQL lists */
	int column_count;
	struct pg_array arrays[PG_COLUMNS_MAX];
	size_t batch_bytes, largest_row;
	struct copy_checksum written;
};

/* copy.c */
/* Declare bigint and bytea columns, separated by commas, or one boolean column. */
void copy_columns(struct copy *copy, const char *names);
void copy_boolean_column(struct copy *copy, const char *name);
[[nodiscard]] int copy_row(struct copy *copy, const struct pg_value *values);
/* Unless `r` is a failure, write the rest and read the table back to compare it. Frees `copy`. */
[[nodiscard]] int copy_finish(struct copy *copy, int r);

/* tables.c */
/* Visit each row of a query on SQLite. */
[[nodiscard]] int migrate_each(struct migration *migration, const char *sql,
			       int (*visit)(void *context, sqlite3_stmt *row), void *context);
[[nodiscard]] int migrate_tables(struct migration *migration);

/* operations.c */
[[nodiscard]] int migrate_operations(struct migration *migration);

/* audit_log.c */
[[nodiscard]] int migrate_check_audit_log(struct migration *migration);
/* Begin the transaction of the copy, by storing the log's tip. It ends with audit_commit(). */
[[nodiscard]] int migrate_begin(struct migration *migration);
[[nodiscard]] int migrate_audit_log(struct migration *migration);

#endif
