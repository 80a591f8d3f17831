/* Operations with their attempts and responses, read through the row interface. */
#include "store/migrate/internal.h"

#include "core/rules/downstream_key.h"
#include "store/postgres/ledger.h"

#include <inttypes.h>

enum { OPERATION_MEMORY = 64 * 1024 * 1024 };

struct targets {
	struct copy operations, attempts, responses;
};

/* The response is read last, because it lasts only until the next read. */
static int read_operation(struct ledger *ledger, struct store_command *history,
			  struct pg_operation *out)
{
	const struct row_ops *rows = ledger->rows;
	int64_t op = out->row.key.number;
	struct str *summary = &out->summary.bytes;
	int r = rows->operation_get(ledger, op, history->mem, &out->record);

	if (r == 0)
		r = rows->summary_get(ledger, op, &out->summary);
	if (r == 0)
		r = pg_copy((struct pg_value){PG_BYTES, summary}, summary, history->mem);
	if (r == 0)
		r = rows->list_related(ledger, history, &out->record);
	if (r == 0 && history->find.attempt_count) {
		out->first = history->find.attempts[0];
		r = rows->attempt_last(ledger, op, &out->attempts);
	}
	if (r != 0)
		return r;
	r = rows->answer_get(ledger, op, &out->answer, &out->is_sealed);
	return r == STORE_ABSENT ? 0 : r;
}

static int write_operation(struct targets *targets, const struct store_command *history,
			   struct pg_operation row)
{
	const struct pg_column *columns = pg_layouts[TABLE_OPERATION].columns;
	size_t size = row.answer.headers.len + row.answer.body.len;
	char downstream[DOWNSTREAM_KEY_TEXT + 1];
	struct pg_value values[PG_COLUMNS_MAX];
	int64_t op = row.row.key.number;
	int r = 0;

	/* A history holds the first attempt and the newest ones. */
	for (size_t i = 1; r == 0 && i < history->find.attempt_count; i++)
		r = copy_row(&targets->attempts,
			     PG_VALUES(PG(op),
				       PG_NUM(row.attempts + i + 1 - history->find.attempt_count),
				       PG_ATTEMPT(&history->find.attempts[i])));
	if (r == 0 && size > PG_INLINE_RESPONSE_MAX) {
		r = copy_row(&targets->responses,
			     PG_VALUES(PG(op), PG(row.answer.headers), PG(row.answer.body)));
		row.overflow_bytes = (int64_t)size;
		row.answer.headers = row.answer.body = STR("");
	}
	downstream_key_write(&row.record.id, downstream);
	row.downstream = str_of(downstream, DOWNSTREAM_KEY_TEXT);
	for (int i = 0; columns[i].name; i++)
		values[i] = (struct pg_value){columns[i].type, (char *)&row + columns[i].offset};
	return r == 0 ? copy_row(&targets->operations, values) : r;
}

static int copy_operation(void *context, sqlite3_stmt *key)
{
	struct targets *targets = context;
	struct migration *migration = targets->operations.migration;
	struct pg_operation row = {.row.key.number = sqlite3_column_int64(key, 0),
				   .scheduled_ms = sqlite3_column_int64(key, 1)};
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = OPERATION_MEMORY};
	struct store_command history = {.mem = &mem};
	int r;

	if (read_operation(&migration->source->base, &history, &row) == 0)
		r = write_operation(targets, &history, row);
	else
		r = reason_put(&migration->why, "cannot read operation %" PRId64 " of %s",
			       row.row.key.number, migration->source->path);
	sql_release(&migration->source->base);
	return r;
}

int migrate_operations(struct migration *migration)
{
	struct targets targets = {
		.operations = {.migration = migration, .table = "operation"},
		.attempts = {.migration = migration, .table = "attempt"},
		.responses = {.migration = migration, .table = "answer"},
	};
	const struct pg_column *column = pg_layouts[TABLE_OPERATION].columns;
	int r;

	for (; column->name; column++)
		copy_columns(&targets.operations, column->name);
	copy_columns(&targets.attempts, "op, n, " PG_ATTEMPT_NAMES);
	copy_columns(&targets.responses, "op, headers, body");
	r = migrate_each(migration, "SELECT op, abs(scheduled) FROM operation", copy_operation,
			 &targets);
	r = copy_finish(&targets.operations, r);
	r = copy_finish(&targets.attempts, r);
	return copy_finish(&targets.responses, r);
}
