/* The plain scans have SQL of their own, and use neither blocks nor hints. */
#include "plain_scan.h"

#include "base/err.h"
#include "store/sqlite/search_values.h"

#define SCAN(value, table, order)                                                                  \
	"SELECT op, " value " FROM " table " WHERE op BETWEEN ?1 AND ?2 AND " value                \
	" <> '' ORDER BY 2, op " order

static const struct comparison {
	const char *scan;
	int statement, value_parameter;
	bool is_newest_first;
} comparisons[] = {
	{SCAN("reference", "operation", "DESC"), SQL_LIST_REFERENCE, 3, true},
	{SCAN("task", "attempt", "DESC"), SQL_LIST_TASK, 3, true},
	{SCAN("run", "attempt", "DESC"), SQL_LIST_RUN, 3, true},
	{SCAN("hash", "term", "DESC"), SQL_LIST_TERM, 3, true},
	{SCAN("hash", "term", "ASC"), SQL_SCAN + SCAN_KEY_TERM, 4, false},
};

/* Each look-up must give the scan's next rows. After one that ends early, the next one repeats. */
static bool matches(struct ledger *ledger, const struct comparison *it, sqlite3_stmt *scan,
		    struct key_range keys)
{
	sqlite3_stmt *rows = ledger_statement(ledger, (enum ledger_statement)it->statement);
	bool has_row = sqlite3_step(scan) == SQLITE_ROW;

	while (has_row) {
		struct value_lookup lookup = {rows, 0, keys, it->is_newest_first};
		int found = 0, r;

		sqlite3_bind_value(rows, it->value_parameter, sqlite3_column_value(scan, 1));
		lookup.tag = sqlite3_column_type(scan, 1) == SQLITE_INTEGER
				     ? values_term_tag(ledger, sqlite3_column_int64(scan, 1))
				     : values_text_tag(ledger, column_bytes(scan, 1));
		while ((r = values_step(ledger, &lookup)) > 0 && has_row &&
		       sqlite3_column_int64(rows, 0) == sqlite3_column_int64(scan, 0)) {
			has_row = sqlite3_step(scan) == SQLITE_ROW;
			found++;
		}
		sqlite3_reset(rows);
		if (r != 0 || !found)
			return false;
	}
	return true;
}

#define SCAN_ENTRIES                                                                               \
	"SELECT list, position, op FROM task_entry NOT INDEXED WHERE position BETWEEN ?1 AND ?2"   \
	" ORDER BY list, position DESC, op DESC"

struct entry_scan {
	sqlite3_stmt *rows;
	bool has_row, is_same;
};

static void compare_entry(void *context, const struct task_entry *entry)
{
	struct entry_scan *scan = context;

	scan->is_same &= scan->has_row && entry->list == sqlite3_column_int64(scan->rows, 0) &&
			 entry->position == sqlite3_column_int64(scan->rows, 1) &&
			 entry->op == sqlite3_column_int64(scan->rows, 2);
	scan->has_row = scan->has_row && sqlite3_step(scan->rows) == SQLITE_ROW;
}

/* Each list is read once, so it must give all of its rows. */
static bool lists_match(struct sqlite_ledger *ledger, struct key_range keys)
{
	struct entry_scan scan = {.is_same = true};

	require(sqlite3_prepare_v2(ledger->db, SCAN_ENTRIES, -1, &scan.rows, NULL) == SQLITE_OK);
	sqlite3_bind_int64(scan.rows, 1, keys.first);
	sqlite3_bind_int64(scan.rows, 2, keys.last);
	scan.has_row = sqlite3_step(scan.rows) == SQLITE_ROW;
	while (scan.has_row && scan.is_same) {
		const struct entry_query query = {sqlite3_column_int64(scan.rows, 0),
						  keys.first,
						  keys.last,
						  INT32_MAX,
						  compare_entry,
						  .is_of_scope = true};

		if (task_entries_get(&ledger->base, &query, 1, &scan) != 0 ||
		    (scan.has_row && sqlite3_column_int64(scan.rows, 0) == query.list))
			scan.is_same = false;
	}
	sqlite3_finalize(scan.rows);
	sql_release(&ledger->base);
	return scan.is_same;
}

const char *plain_scan_find_difference(struct sqlite_ledger *ledger, struct key_range keys)
{
	for (size_t i = 0; i < sizeof(comparisons) / sizeof(comparisons[0]); i++) {
		sqlite3_stmt *scan;
		bool is_same;

		require(sqlite3_prepare_v2(ledger->db, comparisons[i].scan, -1, &scan, NULL) ==
			SQLITE_OK);
		sqlite3_bind_int64(scan, 1, keys.first);
		sqlite3_bind_int64(scan, 2, keys.last);
		is_same = matches(&ledger->base, &comparisons[i], scan, keys);
		sqlite3_finalize(scan);
		sql_release(&ledger->base);
		if (!is_same)
			return comparisons[i].scan;
	}
	return lists_match(ledger, keys) ? NULL : SCAN_ENTRIES;
}
