/*
 * The ledger on disk: one SQLite file, one connection, one thread.
 *
 *   operation   one row an operation, appended: its key is the first half of the id
 *   answer      the upstream's answers, appended
 *   attempt     clustered by operation; outcome 0 is one under way, unless it is the first
 *               and its operation has `first_created`
 *   attempt_fact  the facts of an attempt's note, if it has any; see old_phrases.c
 *   token       hash → key: a token's operation, an identity's newest one, a lock, a budget;
 *               only the oldest entries
 *   token_run   the newer ones, see index.c
 *   search_*    look-ups by other values, see search.h and search_values.h
 *   tombstone   tokens whose operation has been forgotten
 *   audit       the entries of the audit log, see ledger_audit.h
 *   counter     a few numbers that are true together with the rest of the transaction
 *   rule        what the rules of its action say of an operation; appended, for those only whose
 *               key is odd: all others cost nothing for it
 *   lock        appended when it is first asked for, and kept for ever: its version and its fence
 *               only grow
 *   line        (lock, operation): who waits for it
 *   budget      appended when it is opened
 *   approval    of operations that people are asked about: the question and its answers
 *   notice      (operation, n): notifications; operation 0 for a restore hold
 *   preview     the masked request of an operation that was unknown; under -op, those it held
 *   known       agents whose use of an action somebody has agreed to
 *   request     of operations that the gate may have to send by itself, until they have ended
 *   document    (kind, name): keys, secrets and other small records
 *
 * An id is a 64-bit key (48 bits of milliseconds, 16 of a counter, strictly increasing,
 * whatever the clock does) and 64 random bits, which are compared when it is looked up. The
 * counter's last bit says whether there is a row of `rule`.
 */
#ifndef STORE_SQLITE_LEDGER_H
#define STORE_SQLITE_LEDGER_H

#include "store/logic/ledger.h"
#include "store/owner.h"
#include "store/sqlite/ledger_audit.h"
#include "store/sqlite/runs.h"
#include "store/sqlite/search_filter.h"
#include "store/sqlite/tokens.h"
#include "store/sqlite/write_buffer.h"

#include <sqlite3.h>
#include <sys/types.h>

/* Did version 1 protect the operation `o`? */
#define SQL_IS_VERSION_1                                                                           \
	"(origin_flags & 64 <> 0 OR (SELECT flags & 1025 FROM rule WHERE op = o.op) = 1"           \
	" OR header_digests < x'10' AND origin_flags >> 32 <> 2)"

enum ledger_statement {
#define STATEMENT(name, sql) name,
#include "store/sqlite/statements.h"
	SQL_SCAN, /* one for each enum scan_kind */
	SQL_STATEMENTS = SQL_SCAN + SCAN_KINDS,
};

/* Rows of `counter`. The numbers are stored; 1 to 7 are operations by state. */
enum ledger_counter {
	COUNTER_BATCH = 0,     /* transactions so far */
	COUNTER_INDEXED = 8,   /* operations up to this key have their entries in `token` */
	COUNTER_LAST_OP = 9,   /* the largest key that has been purged or given out */
	COUNTER_WAITING = 10,  /* operations that are queued and the dispatcher's */
	COUNTER_SEALED = 11,   /* entries of the audit log that are known to be published */
	COUNTER_LEGACY = 12,   /* rows up to this key were written under schema 8 or older */
	COUNTER_RESTORED = 13, /* see struct engine; these two rows may be absent */
	COUNTER_ACKNOWLEDGED = 14,
	COUNTERS,
};

enum { RUNNING_SETS = 256, RUNNING_WAYS = 4, RUNNING_ACCOUNT_MAX = 95 };

/* An operation that is unchanged since it was inserted as running: settling it needs no read. */
struct running {
	int64_t op; /* 0: the slot is free */
	int64_t random, updated_ms, expires_ms;
	uint32_t epoch, tries;
	uint8_t account_len;
	char account[RUNNING_ACCOUNT_MAX];
	struct ledger_rule rule; /* without flags: it must be read */
};

struct sqlite_ledger {
	struct ledger base;
	char *path; /* of the database */
	int lock_fd;
	struct store_owner *owner;
	dev_t device;	/* of the database file, once it has been opened */
	ino_t inode;	/* 0: it has not been */
	bool is_missed; /* it was not there when it was last looked for */
	bool is_migrating;

	sqlite3 *db; /* NULL after a failure, until it could be opened again */
	sqlite3_stmt *statements[SQL_STATEMENTS];
	sqlite3_stmt *held; /* whose row sql_get() left open; or NULL */
	uint8_t key[16];    /* of the token hashes */
	int64_t last_op;    /* given out */
	int64_t batch;
	uint64_t counts_before[STATE_COUNT], waiting_before;
	struct running running[RUNNING_SETS][RUNNING_WAYS];
	struct tokens tokens;
	struct runs runs;
	size_t added;	       /* tokens in this transaction */
	bool has_written_run;  /* in this transaction */
	bool may_have_repeats; /* false: no operation is ORIGIN_REPEATED */

	struct token_entry forgotten[5 * STORE_PURGE_MAX]; /* by this transaction's purge */
	size_t forgotten_count;

	size_t unsearchable;		 /* about how many operations are in no search block yet */
	int64_t purged[STORE_PURGE_MAX]; /* keys of the operations that this transaction deleted */
	size_t purged_count;
	struct search_filter filter;
	uint64_t filtered; /* operations and later values that `filter` has taken */

	struct row_queue *queue;
	int queue_failure; /* see row_queue.h */

	struct ledger_audit audit;

	int64_t acknowledged_before_ms;
	struct snapshot *snapshot;    /* of a backup in progress; or NULL */
	const char *snapshot_failure; /* why the last one ended */

	int64_t page_size;
	int64_t wal_bytes;     /* of pages in the write-ahead log */
	int64_t wal_bytes_due; /* checkpoint from here on */
	int64_t revive_ms;     /* a broken file is not opened again before (monotonic) */
	struct write_buffer writes;
};

static inline struct sqlite_ledger *sqlite_of(struct ledger *ledger)
{
	return list_entry(ledger, struct sqlite_ledger, base);
}

static inline uint64_t sqlite_operation_count(const struct sqlite_ledger *ledger)
{
	uint64_t count = 0;

	for (int i = 1; i < STATE_COUNT; i++)
		count += ledger->base.counts[i];
	return count;
}

/*
 * Index entries, derived from the rows: key, hash and enum token_kind. A row without an entry has
 * an empty hash; filtering it out would make an ordered read scan ahead without a bound.
 */
#define INDEX_ENTRIES(filter)                                                                      \
	"SELECT op, hash, 0 AS kind FROM operation WHERE " filter                                  \
	" UNION ALL SELECT op, hash, 0 FROM tombstone WHERE " filter                               \
	" UNION ALL SELECT op, identity, 1 FROM rule WHERE " filter                                \
	" UNION ALL SELECT op, hash, 2 FROM lock WHERE " filter                                    \
	" UNION ALL SELECT op, hash, 3 FROM budget WHERE " filter                                  \
	" UNION ALL SELECT op, iif(origin_flags & 17 = 1, origin, x''), 4" /* not repeated */      \
	" FROM operation WHERE " filter

/* A write's entry in its scope's list, from its first claim; see task_rows.c. */
#define ENTRY_HAS_HINT "(position = op AND flags & 1)"

/*
 * The rows of `task_entry` that a store from before schema 14 lacks: one for each declared write of
 * a task. One whose result no client got belongs to no attempt, so all are told of it.
 */
#define ENTRIES_OF_OLDER_WRITES                                                                    \
	"SELECT task_digest(o.account, a.task) AS list, op AS position, op,"                       \
	" iif(o.state = 5 AND coalesce(r.flags, 0) & 1179648 <> 1048576,"                          \
	" task_digest(a.run, ''), 0) AS attempt, task_digest(o.action, '') AS action,"             \
	" 0 AS target, 1 AS flags, 0 AS known_until, 0 AS repeats, 0 AS key, 0 AS content,"        \
	" 0 AS shape, 0 AS call_entry, 0 AS previous, 0 AS previous_target"                        \
	" FROM attempt a CROSS JOIN operation o USING (op) LEFT JOIN rule r USING (op)"            \
	" WHERE a.n = 1 AND a.task <> '' AND o.action <> '' AND o.state < 6"

/* ledger_schema.c */
extern const char *const ledger_sql[SQL_STATEMENTS];
/* Bring the schema up to date. 0, or FAIL_STORE and `why`. */
int ledger_migrate(struct sqlite_ledger *ledger, char *why, size_t why_size);
/* STORE_EXCLUDE_OLDER, outside a transaction. After a failure, the file must be reopened. */
int ledger_exclude_older(struct sqlite_ledger *ledger);
/* Its progress, which includes search_catch_up(). 100 ends it. */
void ledger_log_migration(struct sqlite_ledger *ledger, int percent);

/* store_sqlite.c: not yet connected; NULL without memory. */
struct sqlite_ledger *ledger_new(const char *path, const struct env *env, struct log *log);

/* ledger_open.c */
int ledger_connect(struct sqlite_ledger *ledger, char *why, size_t why_size);
void ledger_disconnect(struct sqlite_ledger *ledger);
/* Is the file that was opened still the one under its name? */
bool ledger_is_in_place(const struct sqlite_ledger *ledger);
/* Is the vault the one that this file was sealed with? Marks a new one. 0; FAIL_STORE and `why`. */
int ledger_check_vault(struct sqlite_ledger *ledger, char *why, size_t why_size);
void ledger_free(struct sqlite_ledger *ledger);

/* ledger_row.c: statements and rows */
sqlite3_stmt *ledger_statement(struct ledger *ledger, enum ledger_statement which);
/* A column's bytes, as long as the row lasts. */
struct str column_bytes(sqlite3_stmt *row, int column);
void column_hash(sqlite3_stmt *row, int column, struct hash *out_hash);
/* The token's hash in a column. False: what is there is none. */
bool ledger_column_token(sqlite3_stmt *row, int column, struct token_hash *out_hash);
/* Run a statement that returns no row. 0, or see engine_kind.apply. */
int ledger_run(struct ledger *ledger, sqlite3_stmt *statement);
/* 1 and a row is there, to be ended by sqlite3_reset(); 0 none; < 0. */
int ledger_step(struct ledger *ledger, sqlite3_stmt *statement);
void ledger_counter_put(struct sqlite_ledger *ledger, int counter, int64_t value, int *r);

void bind_blob(sqlite3_stmt *statement, int column, struct str bytes);

/* A parameter or result column: where its value is, and its C type. An id takes two columns. */
struct cell {
	enum {
		CELL_END,
		CELL_64,
		CELL_32,
		CELL_INT,
		CELL_BOOL,
		CELL_TEXT,
		CELL_STORED,
		CELL_HASH,
		CELL_CURRENCY,
		CELL_ID,
	} type;
	void *at;
};

/* clang-format off */
#define CELL_TYPE(x) _Generic((x), int64_t: CELL_64, uint64_t: CELL_64, uint32_t: CELL_32, \
	int: CELL_INT, bool: CELL_BOOL, struct str: CELL_TEXT, struct stored_text: CELL_STORED, \
	struct hash: CELL_HASH, char *: CELL_CURRENCY, const char *: CELL_CURRENCY, \
	struct operation_id: CELL_ID)
#define COL(lvalue)   {CELL_TYPE(lvalue), (void *)&(lvalue)}
#define NUM(value)    {CELL_64, &(int64_t){(int64_t)(value)}}
#define BLOB(at, len) {CELL_STORED, &(struct stored_text){{(const char *)(at), (len)}, true}}
#define CELLS(...)    ((const struct cell[]){__VA_ARGS__, {CELL_END, NULL}})
/* clang-format on */

/* Run a statement with these parameters; read the row of a key into these columns. */
#define RUN(ledger, which, ...) ledger_run(ledger, sql_bind(ledger, which, CELLS(__VA_ARGS__)))
#define GET(ledger, which, key, ...)                                                               \
	sql_get(ledger, which, CELLS(NUM(key)), NULL, CELLS(__VA_ARGS__))

/* task_rows.c. The first adds the tables and task_digest(), and returns an SQLite result. */
int task_rows_prepare(sqlite3 *db);
int task_entry_put(struct ledger *ledger, const struct task_entry *row);
int task_entries_get(struct ledger *ledger, const struct entry_query *queries, size_t count,
		     void *context);
int task_entries_mark(struct ledger *ledger, int64_t op, unsigned flag);
int task_refusal_insert(struct ledger *ledger, const struct task_refusal *row,
			const struct refusal_labels *labels);
int task_refusals_get(struct ledger *ledger, const struct task_refusal *like, struct arena *mem,
		      struct task_refusal out[REFUSALS_MAX]);
int task_refusal_put(struct ledger *ledger, int64_t id, int64_t left_ms, int64_t confirmed_by);
int task_refusals_list(struct ledger *ledger, const struct refusal_query *query, struct arena *mem,
		       struct refusal_row *out);
int task_links_get(struct ledger *ledger, struct write_links *links, size_t count);

/* old_phrases.c: adds the columns for facts, and fills them if `converts`. An SQLite result. */
int old_phrases_convert(sqlite3 *db, bool converts);

#define FACT_COLUMNS(a)                                                                            \
	COL((a)->note_code), COL((a)->problem), COL((a)->differs_in), COL((a)->error_line)
#define ATTEMPT_COLUMNS(a)                                                                         \
	COL((a)->at_ms), COL((a)->outcome), COL((a)->agent), COL((a)->task), COL((a)->step),       \
		COL((a)->request_id), COL((a)->delivered), COL((a)->credential), COL((a)->trace),  \
		COL((a)->run), COL((a)->client), COL((a)->sends)

/* Strings are not copied. Parameters beyond the statement's last are ignored. */
sqlite3_stmt *sql_bind(struct ledger *ledger, enum ledger_statement which, const struct cell *cell);
/* Read the current row, with strings as logic/rows.h defines them. 0, FAIL_MEMORY. */
int sql_read(sqlite3_stmt *row, struct arena *mem, const struct cell *cell);
/* Read the first row, or STORE_ABSENT. It stays open until the next statement or sql_release(). */
int sql_get(struct ledger *ledger, enum ledger_statement which, const struct cell *parameters,
	    struct arena *mem, const struct cell *columns);
void sql_release(struct ledger *ledger);
/* Run a rare statement: a change without `columns`, or a query of numbers, as in sql_get(). */
int sql_once(struct sqlite_ledger *ledger, const char *sql, const struct cell *parameters,
	     const struct cell *columns);

/* rows.c */
extern const struct row_ops sqlite_rows;

/* purge.c: row_ops.operations_delete and row_ops.tombstones_delete */
int purge_operations(struct ledger *ledger, struct row_hit *hits, int count);
int purge_tombstones(struct ledger *ledger, struct row_hit *hits, int count);

/* index.c: keys, and the index from hashes to keys */
void index_new_id(struct ledger *ledger, bool has_rule, struct operation_id *out_id);
int index_find_token(struct ledger *ledger, struct str account, struct str token, int64_t *out_op);
int index_find_hash(struct ledger *ledger, enum token_kind kind, const struct hash *hash,
		    int64_t *out_key);
void index_add(struct ledger *ledger, const struct token_hash *hash, int64_t key);
void index_add_hash(struct ledger *ledger, enum token_kind kind, const struct hash *hash,
		    int64_t key);
/* Take the token out of the index, now on disk and after the commit in memory. */
int index_remove(struct ledger *ledger, const struct token_entry *entry);
int index_remove_hash(struct ledger *ledger, enum token_kind kind, const struct hash *hash,
		      int64_t key);
/* With every connection. `merged` is COUNTER_INDEXED. */
int index_load(struct sqlite_ledger *ledger, int64_t merged);
void index_begin(struct sqlite_ledger *ledger);
/* Before a commit: write a run if memory holds `run_size` entries, and continue a merge. */
int index_write(struct sqlite_ledger *ledger, size_t run_size);
void index_committed(struct sqlite_ledger *ledger);
void index_undo(struct sqlite_ledger *ledger);

/* list*.c: see row_ops.list */
int sqlite_list(struct ledger *ledger, struct store_command *command);
/* Frees the progress of a STORE_LIST, if it has any. */
void sqlite_list_end(struct store_command *command);
int sqlite_list_related(struct ledger *ledger, struct store_command *command,
			const struct store_operation *record);
int ledger_locks(struct ledger *ledger, struct store_command *command);
int ledger_budgets(struct ledger *ledger, struct store_command *command);
int ledger_approvals(struct ledger *ledger, struct store_command *command);
int ledger_notices(struct ledger *ledger, struct store_command *command);

#endif
