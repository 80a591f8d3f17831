/*
 * Queues the rows of first writes within a transaction, to insert several with one statement.
 * SQLite opens and closes a cursor on each index for every statement, which is a third of the cost
 * of inserting an operation.
 *
 * The queue is written before any prepared statement that could observe it. If that fails,
 * ledger_step() runs nothing more and returns the failure until the rollback.
 */
#ifndef STORE_SQLITE_ROW_QUEUE_H
#define STORE_SQLITE_ROW_QUEUE_H

#include "store/sqlite/ledger.h"

/* In the order in which they are written. */
enum queued_row {
	QUEUED_OPERATION,
	QUEUED_SETTLEMENT,
	QUEUED_ATTEMPT,
	QUEUED_ANSWER,
	QUEUED_ALIAS,
	QUEUED_TERM,
	QUEUED_RULE,
	QUEUED_REQUEST,
	QUEUED_REQUEST_DELETION, /* its operation has ended, so no later request is stored */
	QUEUED_KINDS
};

/* NULL without memory. Release it with free(). */
struct row_queue *row_queue_new(void);

/* Copies the row, or writes it at once if the queue has no room. Returns as ledger_run(). */
[[nodiscard]] int row_queue_add(struct ledger *ledger, enum queued_row kind,
				const struct cell *cells);

/* Writes the rows if `next` may need them. A failure is kept in sqlite_ledger.queue_failure. */
void row_queue_write(struct sqlite_ledger *ledger, enum ledger_statement next);

/* Drops the rows and the failure of a transaction that will not commit. */
void row_queue_discard(struct sqlite_ledger *ledger);

#endif
