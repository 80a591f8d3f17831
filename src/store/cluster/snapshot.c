/* Reads all operations in one snapshot, for comparison with the audit log. */
#include "store/cluster/cluster.h"

#include "base/err.h"
#include "base/explain.h"
#include "store/postgres/connection.h"

#include <stdio.h>

static int begin_snapshot(struct pg_connection *db, uint64_t entries)
{
	bool is_complete = false;
	int r;

	pg_send(db, "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY", NULL);
	r = pg_get(db,
		   "SELECT $1 = coalesce((SELECT first + length(leaves) / 32"
		   "  FROM counterfoil.audit_chunk ORDER BY first DESC LIMIT 1), 0)"
		   " AND NOT EXISTS (SELECT FROM counterfoil.audit_pending)",
		   PG_VALUES(PG(entries)), PG_VALUES(PG(is_complete)));
	if (r != 0 || is_complete)
		return r;
	return explain(
		FAIL_STORE, db->why, sizeof(db->why),
		"this data directory's audit log is behind the database: pause writes and retry "
		"after its gateway's next checkpoint");
}

int cluster_visit_operations(const char *url, uint64_t entries,
			     int (*visit)(void *state, const struct store_operation *operation),
			     void *state, char *why, size_t why_size)
{
	struct pg_connection db = {0};
	int r = pg_connect(&db, url), count = 1;
	int64_t after = 0;

	if (r == 0)
		r = begin_snapshot(&db, entries);
	while (r == 0 && count > 0) {
		count = pg_query(&db,
				 "SELECT op, op, random, account, token, fingerprint, state, epoch,"
				 " status, digest, reference, resource FROM counterfoil.operation o"
				 " WHERE o.op > $1 ORDER BY o.op LIMIT 1000",
				 PG_VALUES(PG(after)));
		r = count < 0 ? count : 0;
		for (int i = 0; r == 0 && i < count; i++) {
			struct store_operation row = {0};

			r = pg_read(db.rows, i, NULL,
				    PG_VALUES(PG(after), PG_ID(row.id), PG(row.account),
					      PG(row.token), PG(row.fingerprint), PG(row.state),
					      PG(row.epoch), PG(row.answer.status),
					      PG(row.answer.digest), PG(row.reference),
					      PG(row.resource)));
			if (r == 0)
				r = visit(state, &row);
		}
	}
	snprintf(why, why_size, "%s", db.why);
	pg_disconnect(&db);
	return r;
}
