/*
 * Requests from counterfoil.enqueue(). A row ends exactly once: a claim that creates an operation
 * ends it in the same transaction, and no claim is applied for a row that has ended.
 */
#ifndef STORE_POSTGRES_INTAKE_H
#define STORE_POSTGRES_INTAKE_H

#include "store/postgres/connection.h"
#include "store/store.h"

struct ledger;

/* A pending request. */
struct pg_intake_row {
	int64_t id;
	struct str account, token, role, head, body;
};

/*
 * Read up to `limit` due rows, oldest first, and stop after the one that reaches `body_bytes`.
 * Strings live in `mem`. Returns how many fitted, or a failure.
 */
[[nodiscard]] int pg_intake_read_due(struct pg_connection *db, int limit, size_t body_bytes,
				     struct arena *mem, struct pg_intake_row *out_rows);

/* Delete up to `limit` expired rows from each table of the SQL functions. 1: more may be due. */
[[nodiscard]] int pg_intake_purge(struct pg_connection *db, int limit);

/* Apply a claim whose `intake` is set. STORE_LOST: another gateway has the row, or had it. */
[[nodiscard]] int pg_intake_claim(struct pg_connection *db, struct ledger *ledger,
				  struct store_command *command);

/* These queue an update in the caller's transaction. `problem` is a JSON document. */
void pg_intake_accept(struct pg_connection *db, int64_t row, const struct operation_id *id);
void pg_intake_refuse(struct pg_connection *db, int64_t row, struct str problem);
void pg_intake_defer(struct pg_connection *db, int64_t row, struct str problem);

#endif
