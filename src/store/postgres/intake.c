/* Reads, ends and purges rows of counterfoil.intake (see intake.h). */
#include "store/postgres/intake.h"

#include "store/logic/ledger.h"

#define PENDING_ROW                                                                                \
	"SELECT id FROM counterfoil.intake WHERE id = $1 AND head IS NOT NULL"                     \
	" FOR UPDATE SKIP LOCKED"
#define UPDATE_PENDING(columns)                                                                    \
	"UPDATE counterfoil.intake SET " columns " WHERE id = (" PENDING_ROW ")"
#define END_PENDING(columns) UPDATE_PENDING("head = NULL, body = NULL, due_at = now(), " columns)

int pg_intake_read_due(struct pg_connection *db, int limit, size_t body_bytes, struct arena *mem,
		       struct pg_intake_row *out_rows)
{
	int count = pg_query(
		db,
		"SELECT id, account, token, role, head, body FROM ("
		" SELECT *, sum(length(body)) OVER (ORDER BY due_at, id) - length(body) AS before"
		" FROM counterfoil.intake WHERE head IS NOT NULL AND due_at <= now()"
		" ORDER BY due_at, id LIMIT $1) due WHERE before < $2",
		PG_VALUES(PG(limit), PG_NUM(body_bytes)));

	for (int i = 0; i < count; i++) {
		struct pg_intake_row *row = &out_rows[i];

		if (pg_read(db->rows, i, mem,
			    PG_VALUES(PG(row->id), PG(row->account), PG(row->token), PG(row->role),
				      PG(row->head), PG(row->body))) != 0)
			return i;
	}
	return count;
}

int pg_intake_purge(struct pg_connection *db, int limit)
{
	bool has_more = false;
	int r;

	pg_begin(db);
	(void)pg_get(db, "SELECT counterfoil.purge_services($1)", PG_VALUES(PG(limit)),
		     PG_VALUES(PG(has_more)));
	r = pg_commit(db); /* also reports a failure above */
	return r < 0 ? r : has_more;
}

int pg_intake_claim(struct pg_connection *db, struct ledger *ledger, struct store_command *command)
{
	int r = pg_get(db, PENDING_ROW, PG_VALUES(PG(command->claim.intake)), NULL);

	if (r != 0)
		return r == STORE_ABSENT ? STORE_LOST : r;
	r = ledger_carry_out(ledger, command);
	if (r == 0)
		pg_intake_accept(db, command->claim.intake, &command->record->id);
	return r;
}

void pg_intake_accept(struct pg_connection *db, int64_t row, const struct operation_id *id)
{
	char text[OPERATION_ID_TEXT + 1];
	struct str operation = {text, OPERATION_ID_TEXT};

	operation_id_write(id, text);
	pg_send(db, END_PENDING("op = $2, operation = $3, problem = NULL"),
		PG_VALUES(PG(row), PG_NUM(id_op(id)), {PG_TEXT, &operation}));
}

void pg_intake_refuse(struct pg_connection *db, int64_t row, struct str problem)
{
	pg_send(db, END_PENDING("problem = $2::json"), PG_VALUES(PG(row), {PG_TEXT, &problem}));
}

void pg_intake_defer(struct pg_connection *db, int64_t row, struct str problem)
{
	pg_send(db, UPDATE_PENDING("due_at = now() + '1s', problem = nullif($2, '')::json"),
		PG_VALUES(PG(row), {PG_TEXT, &problem}));
}
