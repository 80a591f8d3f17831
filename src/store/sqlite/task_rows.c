/*
 * The rows of `unique.confirm`, and the part of schema version 14 that creates them.
 *
 * A list's name is random, so an index on it would dirty a page for each task. The usual entry,
 * that of a write's first claim, is therefore found through hints (search_values.h). Only the
 * others are indexed, and a read merges both kinds.
 */
#include "store/sqlite/search_values.h"

#include "base/err.h"

#define COLUMN(name) COL(row->name)

/* Statements need the tables while earlier releases may still open the store. */
static const char tables[] =
	"BEGIN IMMEDIATE;"
	"CREATE TABLE IF NOT EXISTS task_entry(list INTEGER NOT NULL, position INTEGER NOT NULL,"
	" op INTEGER NOT NULL, attempt INTEGER NOT NULL, action INTEGER NOT NULL,"
	" target INTEGER NOT NULL, flags INTEGER NOT NULL, known_until INTEGER NOT NULL,"
	" repeats INTEGER NOT NULL, key INTEGER NOT NULL, content INTEGER NOT NULL,"
	" shape INTEGER NOT NULL,"
	" call_entry INTEGER NOT NULL, previous INTEGER NOT NULL,"
	" previous_target INTEGER NOT NULL, PRIMARY KEY(op, list, position)) WITHOUT ROWID;"
	"CREATE INDEX IF NOT EXISTS task_entry_list ON task_entry(list, position, op)"
	" WHERE NOT " ENTRY_HAS_HINT ";"
	"CREATE TABLE IF NOT EXISTS refusal(id INTEGER PRIMARY KEY, op INTEGER NOT NULL,"
	" scope INTEGER NOT NULL, target INTEGER NOT NULL, attempt INTEGER NOT NULL,"
	" key INTEGER NOT NULL, loose_key INTEGER NOT NULL, pinned_uuids INTEGER NOT NULL,"
	" token INTEGER NOT NULL, call INTEGER NOT NULL, at_ms INTEGER NOT NULL,"
	" left_ms INTEGER NOT NULL, until INTEGER NOT NULL, is_cut INTEGER NOT NULL,"
	" confirmed_by INTEGER NOT NULL, listed BLOB NOT NULL, hidden BLOB NOT NULL,"
	" uuids BLOB NOT NULL, header_digests BLOB NOT NULL, run TEXT NOT NULL,"
	" account TEXT NOT NULL, upstream TEXT NOT NULL, task TEXT NOT NULL,"
	" request BLOB NOT NULL);"
	"CREATE INDEX IF NOT EXISTS refusal_op ON refusal(op);"
	"CREATE INDEX IF NOT EXISTS refusal_target ON refusal(scope, target);"
	"CREATE INDEX IF NOT EXISTS refusal_task ON refusal(task);"
	"CREATE INDEX IF NOT EXISTS refusal_run ON refusal(run);"
	"CREATE INDEX IF NOT EXISTS refusal_write ON refusal(confirmed_by) WHERE confirmed_by <> 0;"
	"CREATE INDEX IF NOT EXISTS task_entry_repeats ON task_entry(repeats) WHERE repeats <> 0;"
	"COMMIT";

static struct str text_of(sqlite3_value *value)
{
	const char *at = sqlite3_value_blob(value);

	return str_of(at ? at : "", (size_t)sqlite3_value_bytes(value));
}

static void digest(sqlite3_context *context, int count, sqlite3_value **arguments)
{
	sqlite3_result_int64(context, task_digest(text_of(arguments[0]), text_of(arguments[1])));
}

int task_rows_prepare(sqlite3 *db)
{
	int rc = sqlite3_create_function(db, "task_digest", 2, SQLITE_UTF8, NULL, digest, NULL,
					 NULL);

	return rc == SQLITE_OK ? sqlite3_exec(db, tables, NULL, NULL, NULL) : rc;
}

int task_entry_put(struct ledger *ledger, const struct task_entry *row)
{
	int r = RUN(ledger, SQL_ENTRY_PUT, ENTRY_FIELDS(COLUMN));

	if (r != 0 || !(row->flags & ENTRY_WRITE) || row->position != row->op)
		return r;
	return values_added(ledger, row->op, values_term_tag(ledger, row->list), 0);
}

/* One kind of a query's entries, newest first. */
struct cursor {
	struct value_lookup lookup;
	struct task_entry row; /* all zero at the end */
};

static int advance(struct ledger *ledger, struct cursor *cursor)
{
	struct task_entry *row = &cursor->row;
	int r = values_step(ledger, &cursor->lookup);

	*row = (struct task_entry){};
	if (r <= 0)
		return r;
	return sql_read(cursor->lookup.rows, NULL,
			CELLS(ENTRY_FIELDS(COLUMN), COLUMN(id), ENTRY_WRITE_FIELDS(COLUMN)));
}

static int open_cursor(struct ledger *ledger, enum ledger_statement statement,
		       const struct entry_query *query, struct cursor *out)
{
	out->lookup = (struct value_lookup){
		sql_bind(ledger, statement,
			 CELLS(COL(query->from), COL(query->to),
			       NUM(query->op ? query->op : query->list))),
		statement == SQL_ENTRIES_HINTED ? values_term_tag(ledger, query->list) : 0,
		{query->from, query->to},
		.is_newest_first = true};
	return advance(ledger, out);
}

static bool is_newer(const struct task_entry *a, const struct task_entry *b)
{
	return a->position != b->position ? a->position > b->position : a->op > b->op;
}

static int visit_entries(struct ledger *ledger, const struct entry_query *query, void *context)
{
	struct cursor indexed = {}, hinted = {};
	int r = open_cursor(ledger, query->op ? SQL_ENTRY_OF_WRITE : SQL_ENTRIES_INDEXED, query,
			    &indexed);

	if (r == 0 && query->is_of_scope)
		r = open_cursor(ledger, SQL_ENTRIES_HINTED, query, &hinted);
	for (int left = query->limit; r == 0 && left > 0 && (indexed.row.op || hinted.row.op);) {
		struct cursor *next = is_newer(&hinted.row, &indexed.row) ? &hinted : &indexed;

		query->visit(context, &next->row);
		if (--left)
			r = advance(ledger, next);
	}
	sqlite3_reset(indexed.lookup.rows);
	sqlite3_reset(hinted.lookup.rows);
	return r;
}

int task_entries_get(struct ledger *ledger, const struct entry_query *queries, size_t count,
		     void *context)
{
	int r = 0;

	for (const struct entry_query *it = queries; r == 0 && it < queries + count; it++)
		if (!it->silent_ms) /* there is no other gateway */
			r = visit_entries(ledger, it, context);
	return r;
}

int task_entries_mark(struct ledger *ledger, int64_t op, unsigned flag)
{
	return RUN(ledger, SQL_ENTRIES_MARK, COL(op), COL(flag));
}

int task_refusal_insert(struct ledger *ledger, const struct task_refusal *row,
			const struct refusal_labels *labels)
{
#define BYTES(name) BLOB(row->name.len ? row->name.at : "", row->name.len)
	return RUN(ledger, SQL_REFUSAL_INSERT, REFUSAL_NUMBERS(COLUMN), REFUSAL_BYTES(BYTES),
		   COL(labels->run), COL(labels->account), COL(labels->upstream), COL(labels->task),
		   COL(labels->request));
}

int task_refusals_get(struct ledger *ledger, const struct task_refusal *like, struct arena *mem,
		      struct task_refusal out[REFUSALS_MAX])
{
	sqlite3_stmt *rows = sql_bind(ledger, SQL_REFUSALS_GET,
				      CELLS(REFUSAL_FILTER_FIELDS(COL), NUM(REFUSALS_MAX)));
	struct task_refusal *row = out;
	int r;

	while ((r = ledger_step(ledger, rows)) > 0 &&
	       (r = sql_read(rows, mem, CELLS(REFUSAL_NUMBERS(COLUMN), REFUSAL_BYTES(COLUMN)))) ==
		       0)
		row++;
	sqlite3_reset(rows);
	return r < 0 ? r : (int)(row - out);
}

int task_refusal_put(struct ledger *ledger, int64_t id, int64_t left_ms, int64_t confirmed_by)
{
	return RUN(ledger, SQL_REFUSAL_PUT, COL(id), COL(left_ms), COL(confirmed_by));
}

int task_refusals_list(struct ledger *ledger, const struct refusal_query *query, struct arena *mem,
		       struct refusal_row *out)
{
	sqlite3_stmt *rows = sql_bind(ledger,
				      !query->label.len	 ? SQL_REFUSALS_OF_ANY
				      : query->is_of_run ? SQL_REFUSALS_OF_RUN
							 : SQL_REFUSALS_OF_TASK,
				      CELLS(REFUSAL_QUERY_FIELDS(COL), NUM(query->limit)));
	struct refusal_row *row = out;
	int r;

	for (; (r = ledger_step(ledger, rows)) > 0; row++) {
		r = sql_read(rows, mem,
			     CELLS(REFUSAL_ROW_FIELDS(COLUMN), COLUMN(confirmed_by),
				   COLUMN(labels.request)));
		if (r == 0 && !arena_keep(mem, &row->labels.request.bytes)) /* it was borrowed */
			r = FAIL_MEMORY;
		if (r != 0)
			break;
	}
	sqlite3_reset(rows);
	return r < 0 ? r : (int)(row - out);
}

int task_links_get(struct ledger *ledger, struct write_links *links, size_t count)
{
	int r = 0;

	for (struct write_links *row = links; r == 0 && row < links + count; row++)
		r = sql_get(ledger, SQL_WRITE_LINKS, CELLS(COLUMN(op)), NULL,
			    CELLS(COLUMN(refusal), COLUMN(repeat_of), COLUMN(repeated_by),
				  COLUMN(repeated_state)));
	return r;
}
