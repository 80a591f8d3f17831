/* The tables that are cached per transaction and read and written in bulk. */
#ifndef STORE_POSTGRES_TABLES_H
#define STORE_POSTGRES_TABLES_H

#include "store/postgres/value.h"
#include "store/sqlite/tokens.h"

enum pg_table {
	TABLE_NAME,
	TABLE_ALIAS,
	TABLE_OPERATION,
	TABLE_RULE,
	TABLE_LOCK,
	TABLE_BUDGET,
	TABLE_TOMBSTONE,
	TABLE_COUNT,
	/* Only in the cache: */
	TABLE_ADVISORY = TABLE_COUNT, /* locks asked for; they exist if granted */
	TABLE_RUN,		      /* whether a run has a document */
	CACHED_TABLES,
};

enum { PG_COLUMNS_MAX = 72, PG_INLINE_RESPONSE_MAX = 4096 };

/* Unused bytes are zero. For every kind of key, `number` names the row's advisory lock. */
union pg_key {
	struct hash hash;
	struct token_hash name;
	int64_t number;
};

/* The start of every cached row. */
struct pg_row {
	union pg_key key;
	enum pg_table table;
	bool is_wanted, is_loaded;
	bool is_locked; /* it was read under its lock, or created here */
	bool exists, is_stored, is_dirty;
	struct pg_row *next_in_bucket, *next_in_table;
};

struct pg_name {
	struct pg_row row;
	int64_t op;
	bool has_no_repeats; /* of an origin: SCAN_REPEATS is known to be empty */
};

struct pg_alias {
	struct pg_row row;
	struct ledger_alias alias;
};

struct pg_operation {
	struct pg_row row;
	struct store_operation record;
	struct str downstream;
	struct stored_text summary;
	int64_t scheduled_ms, prober, probed_ms;
	uint32_t attempts;
	struct store_attempt first;
	struct store_answer answer;
	bool is_sealed;
	int64_t overflow_bytes;

	/* Not columns: the attempts after the first, only while a page of a list is filled. */
	struct store_attempt *later;
	int later_count;
};

struct pg_rule {
	struct pg_row row;
	struct ledger_rule rule;
};

struct pg_lock {
	struct pg_row row;
	struct ledger_lock lock;
	int64_t waiting;
};

struct pg_budget {
	struct pg_row row;
	struct ledger_budget budget;
};

struct pg_tombstone {
	struct pg_row row;
	struct token_hash name;
	int64_t until_ms;
};

struct pg_column {
	const char *name;
	size_t offset;
	enum pg_type type;
	bool is_updated; /* a parameter of BULK_UPDATE */
};

struct pg_layout {
	const char *name;
	const struct pg_column *columns; /* the key first; ends with a NULL name */
	size_t size;
};

extern const struct pg_layout pg_layouts[CACHED_TABLES];

/*
 * Writes take one array per column. A select takes keys; for numbered rows also names that lead to
 * them; and for locks and budgets also operations whose rules lead to them.
 */
enum pg_bulk { BULK_SELECT, BULK_INSERT, BULK_UPDATE, BULK_DELETE, BULK_COUNT };

/*
 * Ends a subquery over the array $1. The limit changes no result, but lowers the estimate to one
 * row, so that even a plan made for an empty table looks rows up by key.
 */
#define PG_AS_OUTER " LIMIT cardinality($1)"

/* Appends the statement and a NUL. */
void pg_bulk_sql(enum pg_table table, enum pg_bulk kind, struct buf *out);

#endif
