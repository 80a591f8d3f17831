/* The lists that come with one operation: attempts, retries and similar approval requests. */
#include "store/sqlite/ledger.h"

#include "base/err.h"

static int read_attempt(sqlite3_stmt *row, struct arena *mem, struct store_attempt *attempt)
{
	int r = sql_read(
		row, mem,
		CELLS(ATTEMPT_COLUMNS(attempt), COL(attempt->note), FACT_COLUMNS(attempt)));

	if (attempt->note.len) {
		attempt->by = (enum store_actor)(attempt->note.at[0] - '0');
		attempt->note = str_of(attempt->note.at + 1, attempt->note.len - 1);
	}
	return r;
}

static int read_attempts(struct ledger *ledger, struct store_command *command, int64_t op)
{
	sqlite3_stmt *list =
		sql_bind(ledger, SQL_ATTEMPT_LIST, CELLS(COL(op), NUM(STORE_HISTORY_MAX - 1)));
	struct store_attempt *out = arena_zalloc(command->mem, STORE_HISTORY_MAX * sizeof(*out));
	size_t count = 0;
	int r = out ? 0 : FAIL_MEMORY;

	while (r == 0 && count < STORE_HISTORY_MAX && (r = ledger_step(ledger, list)) > 0)
		r = read_attempt(list, command->mem, &out[count++]);
	sqlite3_reset(list);
	command->find.attempts = out;
	command->find.attempt_count = r == 0 ? count : 0;
	return r;
}

/* The statement has STORE_WAITERS_LISTED rows at most. */
static int read_ids(struct ledger *ledger, enum ledger_statement which,
		    const struct cell *parameters, struct arena *mem, struct operation_id **out_ids,
		    size_t *out_count)
{
	sqlite3_stmt *list = sql_bind(ledger, which, parameters);
	int r;

	*out_ids = arena_zalloc(mem, STORE_WAITERS_LISTED * sizeof(**out_ids));
	if (!*out_ids)
		return FAIL_MEMORY;
	while ((r = ledger_step(ledger, list)) > 0)
		id_make(sqlite3_column_int64(list, 0), sqlite3_column_int64(list, 1),
			&(*out_ids)[(*out_count)++]);
	return r;
}

static int read_previous(struct ledger *ledger, struct store_command *command,
			 const struct store_operation *record)
{
	struct stored_text shown;
	int r = sql_get(
		ledger, SQL_APPROVAL_PREVIOUS,
		CELLS(COL(record->account), COL(record->action), NUM(id_op(&record->id))), NULL,
		CELLS(COL(command->find.previous), COL(command->find.previous_ms), COL(shown)));

	if (r != 0)
		return r < 0 ? r : 0;
	return ledger_unseal_text(ledger, shown_place(id_op(&command->find.previous)), shown,
				  command->mem, &command->find.previous_shown);
}

static int read_identical(struct ledger *ledger, struct store_command *command,
			  const struct store_operation *record)
{
	struct store_identical *out = &command->find.identical;
	int64_t flags = 0;
	int r;

	if (!record->is_per_content || record->state != STATE_AWAITING_APPROVAL)
		return 0;
	r = sql_get(ledger, SQL_APPROVAL_IDENTICAL,
		    CELLS(COL(record->account), COL(record->action), NUM(id_op(&record->id)),
			  NUM(STORE_IDENTICAL_SEARCHED)),
		    NULL, CELLS(COL(out->id), COL(out->completed_ms), COL(flags)));
	out->is_reported = flags & RULE_REPORTED;
	if (r < 0)
		return r;
	return read_ids(ledger, SQL_APPROVAL_UNKNOWNS,
			CELLS(COL(record->account), NUM(id_op(&record->id)), NUM(id_op(&out->id)),
			      NUM(STORE_WAITERS_LISTED)),
			command->mem, &command->find.unknowns, &command->find.unknown_count);
}

int sqlite_list_related(struct ledger *ledger, struct store_command *command,
			const struct store_operation *record)
{
	struct store_find *find = &command->find;
	int64_t op = id_op(&record->id);
	int r = read_attempts(ledger, command, op);

	/* Those that name it, oldest first. They are of its account: a claim sees to that. */
	if (r == 0 && claim_may_retry(record))
		r = read_ids(ledger, SQL_OPERATION_RETRIES,
			     CELLS(COL(op), NUM(STORE_WAITERS_LISTED)), command->mem,
			     &find->retries, &find->retry_count);
	if (r < 0 || !record->is_asked)
		return r;
	r = read_ids(ledger, SQL_APPROVAL_ALIKE,
		     CELLS(COL(command->question->alike), COL(op), NUM(STORE_WAITERS_LISTED)),
		     command->mem, &find->alike, &find->alike_count);
	if (r == 0)
		r = read_identical(ledger, command, record);
	return r == 0 ? read_previous(ledger, command, record) : r;
}
