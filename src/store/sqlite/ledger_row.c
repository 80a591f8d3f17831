/* Running statements, and moving values between their columns and C. */
#include "store/sqlite/ledger.h"

#include "base/err.h"
#include "store/sqlite/row_queue.h"

sqlite3_stmt *ledger_statement(struct ledger *ledger, enum ledger_statement which)
{
	sql_release(ledger);
	row_queue_write(sqlite_of(ledger), which);
	return sqlite_of(ledger)->statements[which];
}

static void bind_str(sqlite3_stmt *statement, int column, struct str text)
{
	require(text.len <= INT32_MAX);
	sqlite3_bind_text(statement, column, text.len ? text.at : "", (int)text.len, SQLITE_STATIC);
}

/* The disk's fault is everybody's; anything else is laid to the command that met it. */
static int failure_of(struct ledger *ledger, int rc)
{
	log_note(ledger->log, LOG_ERROR, "store_statement_failed", "why",
		 sqlite3_errmsg(sqlite_of(ledger)->db));
	switch (rc & 0xff) {
	case SQLITE_CONSTRAINT:
	case SQLITE_TOOBIG:
	case SQLITE_NOMEM:
	case SQLITE_CORRUPT:
		return fail(FAIL_UNPLANNED);
	default:
		return fail(FAIL_STORE);
	}
}

int ledger_step(struct ledger *ledger, sqlite3_stmt *statement)
{
	int rc;

	if (sqlite_of(ledger)->queue_failure) {
		sqlite3_reset(statement);
		return sqlite_of(ledger)->queue_failure;
	}
	rc = sqlite3_step(statement);
	if (rc == SQLITE_ROW)
		return 1;
	if (rc == SQLITE_DONE) {
		sqlite3_reset(statement);
		return 0;
	}
	rc = failure_of(ledger, rc);
	sqlite3_reset(statement);
	return rc;
}

int ledger_run(struct ledger *ledger, sqlite3_stmt *statement)
{
	int r = ledger_step(ledger, statement);

	if (r > 0)
		sqlite3_reset(statement);
	return r < 0 ? r : 0;
}

void ledger_counter_put(struct sqlite_ledger *ledger, int counter, int64_t value, int *r)
{
	if (*r >= 0)
		*r = RUN(&ledger->base, SQL_COUNTER_PUT, COL(counter), COL(value));
}

/* False, and zeros: the column has another size. */
static bool column_fixed(sqlite3_stmt *row, int column, void *out, size_t size)
{
	struct str bytes = column_bytes(row, column);

	if (bytes.len == size)
		memcpy(out, bytes.at, size);
	else
		memset(out, 0, size);
	return bytes.len == size;
}

bool ledger_column_token(sqlite3_stmt *row, int column, struct token_hash *out_hash)
{
	return column_fixed(row, column, out_hash->bytes, TOKEN_HASH);
}

struct str column_bytes(sqlite3_stmt *row, int column)
{
	const char *at = sqlite3_column_blob(row, column);

	return at ? str_of(at, (size_t)sqlite3_column_bytes(row, column)) : STR("");
}

void column_hash(sqlite3_stmt *row, int column, struct hash *out_hash)
{
	column_fixed(row, column, out_hash->bytes, HASH_SIZE);
}

void bind_blob(sqlite3_stmt *statement, int column, struct str bytes)
{
	require(bytes.len <= INT32_MAX);
	sqlite3_bind_blob(statement, column, bytes.len ? bytes.at : "", (int)bytes.len,
			  SQLITE_STATIC);
}

/*
 * A sealed text is a BLOB, one in clear a TEXT: so what an earlier version has written is told
 * apart row by row.
 */
static sqlite3_stmt *bind_cells(sqlite3_stmt *statement, const struct cell *cell)
{
	int count = sqlite3_bind_parameter_count(statement);

	for (int i = 1; i <= count; i++, cell++) {
		const struct stored_text *stored;

		switch (cell->type) {
		case CELL_64:
			sqlite3_bind_int64(statement, i, *(int64_t *)cell->at);
			break;
		case CELL_32:
			sqlite3_bind_int64(statement, i, *(uint32_t *)cell->at);
			break;
		case CELL_INT:
			sqlite3_bind_int64(statement, i, *(int *)cell->at);
			break;
		case CELL_BOOL:
			sqlite3_bind_int64(statement, i, *(bool *)cell->at);
			break;
		case CELL_TEXT:
			bind_str(statement, i, *(struct str *)cell->at);
			break;
		case CELL_STORED:
			stored = cell->at;
			(stored->is_sealed ? bind_blob : bind_str)(statement, i, stored->bytes);
			break;
		case CELL_HASH:
			sqlite3_bind_blob(statement, i, cell->at, HASH_SIZE, SQLITE_STATIC);
			break;
		case CELL_CURRENCY:
			bind_str(statement, i, str_from(cell->at));
			break;
		case CELL_ID:
			sqlite3_bind_int64(statement, i++, id_op(cell->at));
			sqlite3_bind_int64(statement, i, id_random(cell->at));
			break;
		case CELL_END:
			impossible("every parameter has a value");
		}
	}
	return statement;
}

sqlite3_stmt *sql_bind(struct ledger *ledger, enum ledger_statement which, const struct cell *cell)
{
	return bind_cells(ledger_statement(ledger, which), cell);
}

int sql_read(sqlite3_stmt *row, struct arena *mem, const struct cell *cell)
{
	bool is_full = false;

	for (int i = 0;; i++, cell++) {
		struct stored_text *stored;
		struct str *text;

		switch (cell->type) {
		case CELL_64:
			*(int64_t *)cell->at = sqlite3_column_int64(row, i);
			break;
		case CELL_32:
		case CELL_INT:
			*(uint32_t *)cell->at = (uint32_t)sqlite3_column_int64(row, i);
			break;
		case CELL_BOOL:
			*(bool *)cell->at = sqlite3_column_int64(row, i) != 0;
			break;
		case CELL_TEXT:
			text = cell->at;
			*text = column_bytes(row, i);
			is_full |= mem && text->len && !arena_keep(mem, text);
			break;
		case CELL_STORED:
			stored = cell->at;
			stored->is_sealed = sqlite3_column_type(row, i) == SQLITE_BLOB;
			stored->bytes = column_bytes(row, i);
			break;
		case CELL_HASH:
			column_hash(row, i, cell->at);
			break;
		case CELL_CURRENCY:
			column_fixed(row, i, cell->at, 3);
			((char *)cell->at)[3] = '\0';
			break;
		case CELL_ID:
			id_make(sqlite3_column_int64(row, i), sqlite3_column_int64(row, i + 1),
				cell->at);
			i++;
			break;
		case CELL_END:
			return is_full ? FAIL_MEMORY : 0;
		}
	}
}

int sql_get(struct ledger *ledger, enum ledger_statement which, const struct cell *parameters,
	    struct arena *mem, const struct cell *columns)
{
	sqlite3_stmt *row = sql_bind(ledger, which, parameters);
	int r = ledger_step(ledger, row);

	if (r <= 0)
		return r < 0 ? r : STORE_ABSENT;
	sqlite_of(ledger)->held = row;
	return columns ? sql_read(row, mem, columns) : 0;
}

int sql_once(struct sqlite_ledger *ledger, const char *sql, const struct cell *parameters,
	     const struct cell *columns)
{
	sqlite3_stmt *row;
	int r;

	sql_release(&ledger->base);
	if (sqlite3_prepare_v2(ledger->db, sql, -1, &row, NULL) != SQLITE_OK) {
		log_note(ledger->base.log, LOG_ERROR, "store_query_failed", "why",
			 sqlite3_errmsg(ledger->db));
		return fail(FAIL_STORE);
	}
	r = ledger_step(&ledger->base, bind_cells(row, parameters));
	if (r >= 0 && columns)
		r = r ? sql_read(row, NULL, columns) : STORE_ABSENT;
	sqlite3_finalize(row);
	return r;
}

void sql_release(struct ledger *ledger)
{
	struct sqlite_ledger *sqlite = sqlite_of(ledger);

	if (sqlite->held)
		sqlite3_reset(sqlite->held);
	sqlite->held = NULL;
}
