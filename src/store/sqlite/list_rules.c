/* Pages of locks and budgets. */
#include "store/sqlite/ledger.h"

#include "base/err.h"

static bool is_wanted(sqlite3_stmt *row, const struct store_command *command)
{
	return !command->page.filter_account.len ||
	       str_equal(command->page.filter_account, column_bytes(row, 1)) ||
	       sqlite3_column_int(row, 5);
}

static int add_lock(struct ledger *ledger, struct store_command *command, sqlite3_stmt *row,
		    bool is_held)
{
	struct store_lock *lock = &command->locks.locks[command->locks.lock_count];
	struct row_hit line[STORE_WAITERS_LISTED];
	int64_t key = sqlite3_column_int64(row, 0);
	struct ledger_lock stored;
	int r = ledger_read_line(ledger, key, line, STORE_WAITERS_LISTED), count = r;

	if (is_held) {
		id_make(sqlite3_column_int64(row, 2), sqlite3_column_int64(row, 3), &lock->holder);
		lock->holder_state = (enum operation_state)sqlite3_column_int(row, 4);
	}
	lock->account = arena_str(command->mem, column_bytes(row, 1));
	if (r >= 0)
		r = ledger->rows->lock_get(ledger, key, &stored);
	if (r != 0)
		return r < 0 ? r : fail(FAIL_UNPLANNED);
	r = ledger_describe_lock(ledger, command, &stored, line, count, lock);
	if (r == 0)
		r = GET(ledger, SQL_LINE_COUNT, key, COL(lock->waiting));
	command->locks.lock_count += r == 0;
	return r;
}

/* Those of one part, behind a place in it, while there is room for them; bounded like a list. */
static int list_locks(struct ledger *ledger, struct store_command *command,
		      enum store_lock_part part, int64_t place, size_t *scanned)
{
	sqlite3_stmt *list =
		sql_bind(ledger, part == LOCKS_AWAITED ? SQL_LOCKS_AWAITED : SQL_LOCKS_HELD,
			 CELLS(NUM(part == LOCKS_RUNNING ? STATE_RUNNING : STATE_UNKNOWN),
			       COL(place), COL(command->page.filter_account)));
	int r = 0;

	while (r == 0 && (r = ledger_step(ledger, list)) > 0) {
		bool is_one = is_wanted(list, command);

		r = 0;
		command->page.has_more =
			(is_one && command->locks.lock_count == command->page.limit) ||
			++*scanned > STORE_SCAN_MAX;
		if (command->page.has_more)
			break;
		command->locks.lock_part = part;
		id_make(sqlite3_column_int64(list, 2), 0, &command->page.next_before);
		if (is_one)
			r = add_lock(ledger, command, list, part != LOCKS_AWAITED);
	}
	sqlite3_reset(list);
	return r;
}

int ledger_locks(struct ledger *ledger, struct store_command *command)
{
	int64_t place = id_op(&command->page.before);
	size_t scanned = 0;
	int r = 0;

	require(command->locks.lock_part < LOCKS_PARTS);
	command->page.next_before = command->page.before;
	for (int part = (int)command->locks.lock_part;
	     r == 0 && !command->page.has_more && part < LOCKS_PARTS; part++) {
		r = list_locks(ledger, command, (enum store_lock_part)part, place, &scanned);
		place = 0;
	}
	return r;
}

static bool is_wanted_budget(sqlite3_stmt *row, const struct store_command *command,
			     int64_t lapse_ms)
{
	struct str account = command->page.filter_account;

	return sqlite3_column_int64(row, 8) > lapse_ms &&
	       (!account.len || str_equal(account, column_bytes(row, 2)));
}

/* Bounded like any list: who sees one account alone may be told that there may be more. */
int ledger_budgets(struct ledger *ledger, struct store_command *command)
{
	int64_t lapse_ms = lapse_now(&ledger->lapse, ledger->env);
	int64_t before = id_op(&command->page.before);
	sqlite3_stmt *list =
		sql_bind(ledger, SQL_BUDGET_LIST, CELLS(NUM(before ? before : INT64_MAX)));
	size_t scanned = 0;
	int r;

	while ((r = ledger_step(ledger, list)) > 0) {
		struct store_budget *budget =
			&command->budgets.budgets[command->budgets.budget_count];
		bool is_one = is_wanted_budget(list, command, lapse_ms);

		command->page.has_more =
			(is_one && command->budgets.budget_count == command->page.limit) ||
			++scanned > STORE_SCAN_MAX;
		if (command->page.has_more)
			break;
		id_make(sqlite3_column_int64(list, 9), 0, &command->page.next_before);
		if (!is_one)
			continue;
		r = sql_read(list, command->mem,
			     CELLS(COL(budget->opener), COL(budget->account), COL(budget->action),
				   COL(budget->reference), COL(budget->currency),
				   COL(budget->total), COL(budget->used), COL(budget->until_ms)));
		if (r < 0)
			break;
		command->budgets.budget_count++;
	}
	sqlite3_reset(list);
	return r < 0 ? r : 0;
}
