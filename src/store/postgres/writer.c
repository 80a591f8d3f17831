/*
 * This gateway's row of counterfoil.writer, which every batch updates.
 *
 * A new connection first raises the row's fence. That waits for a transaction of the old connection
 * that is still committing, rejects one that arrives later, and waits for the standby. The batch
 * number then shows whether the last commit happened. Transaction ids could not: they are reused
 * after a failover. A database that has lost commits, or was copied, is put on restore hold.
 */
#include "store/postgres/ledger.h"

#include "base/explain.h"

#include <libpq-fe.h>
#include <unistd.h>

enum { SLOT_RETRY_MS = 250, SLOT_MARGIN_MS = 3000 };

struct position {
	int64_t slot, fence, batch;
};

static int report_lost_commits(struct pg_ledger *pg)
{
	log_note(
		pg->base.log, LOG_ERROR, "store_lost_commits", "why",
		pg->owner.replication.allows_async_replicas
			? "the database has lost committed transactions, so retries may execute "
			  "twice: reconcile recent writes with the upstream"
			: "the database has lost committed transactions, so writes are paused: "
			  "restart the gateways with new data directories, reconcile recent writes "
			  "with the upstream, then run counterfoil restore --acknowledge");
	if (pg->owner.replication.allows_async_replicas) {
		/* An operation whose result was lost would otherwise stay running. */
		pg->abandoned_ms = env_wall_ms(pg->base.env);
		pg->owner.lease.term++;
		pg->base.permit = lease_permit(&pg->owner.lease);
		return 0;
	}
	pg->has_lost_data = true;
	return pg_fail(&pg->writer.db, FAIL_STORE, "the database has lost committed transactions");
}

static int read_position(void *context, const PGresult *rows)
{
	struct position *at = context;

	*at = (struct position){};
	return PQntuples(rows) ? pg_read(rows, 0, NULL,
					 PG_VALUES(PG(at->slot), PG(at->fence), PG(at->batch)))
			       : 0;
}

/* After the commit, slot 0 means that all are taken. */
static void send_take_slot(struct pg_ledger *pg, struct position *out)
{
	struct pg_connection *db = &pg->writer.db;

	pg_send(db, "SELECT pg_advisory_xact_lock(hashtext('counterfoil'), 1)", NULL);
	pg_send_read(db,
		     "INSERT INTO counterfoil.writer (slot, owner)"
		     " SELECT s, $1 FROM generate_series(1, $2) s WHERE s NOT IN ("
		     "  SELECT slot FROM counterfoil.writer w"
		     "  JOIN counterfoil.owner o ON o.id = w.owner WHERE o.id <> $1)"
		     " ORDER BY s LIMIT 1"
		     " ON CONFLICT (slot) DO UPDATE SET owner = $1, fence = writer.fence + 1"
		     " RETURNING slot, fence, batch",
		     PG_VALUES(PG(pg->writer.owner), PG_NUM(PG_GATEWAYS_MAX)), read_position, out);
}

/* 0, STORE_ABSENT if the row is no longer this gateway's, or a failure. */
static int raise_fence(struct pg_writer *writer, struct position *at, int64_t *out_stored_batch)
{
	int r = pg_get(&writer->db, "SELECT batch FROM counterfoil.writer WHERE slot = $1",
		       PG_VALUES(PG(writer->slot)), PG_VALUES(PG(*out_stored_batch)));

	if (r < 0)
		return r;
	return pg_get(&writer->db,
		      "UPDATE counterfoil.writer SET fence = fence + 1"
		      " WHERE slot = $1 AND owner = $2 RETURNING fence, batch",
		      PG_VALUES(PG(at->slot), PG(writer->owner)),
		      PG_VALUES(PG(at->fence), PG(at->batch)));
}

static int read_store(void *context, const PGresult *rows)
{
	struct pg_ledger *pg = context;

	if (!PQntuples(rows))
		return pg_fail(&pg->writer.db, FAIL_STORE, "the table counterfoil.store is empty");
	return pg_read(rows, 0, NULL, PG_VALUES({PG_NAME, pg->name_key}, PG(pg->base.legacy_op)));
}

/* A gateway that starts alone probes at once, as on SQLite. Due times are hints and need no lock.
 */
static void send_start(struct pg_ledger *pg)
{
	pg_send_read(&pg->writer.db, "SELECT name_key, legacy_op FROM counterfoil.store", NULL,
		     read_store, pg);
	pg_send(&pg->writer.db,
		"UPDATE counterfoil.operation SET due_ms = $1, scheduled_ms = $1"
		" WHERE state IN (3, 4) AND due_ms > $1 AND due_ms < $2"
		" AND NOT EXISTS (SELECT FROM counterfoil.owner WHERE id <> $3)",
		PG_VALUES(PG_NUM(env_wall_ms(pg->base.env)), PG_NUM(INT64_MAX),
			  PG(pg->base.owner)));
}

int pg_attach(struct pg_ledger *pg, bool *out_is_same)
{
	struct pg_writer *writer = &pg->writer;
	struct position at = {.slot = writer->slot};
	int64_t stored_batch = 0;
	int r = pg_connect(&writer->db, pg->owner.url);

	pg->is_attached = pg->has_no_slot = false;
	if (r < 0)
		return r;
	pg_begin(&writer->db);
	pg_mark_restored_if_copied(&writer->db);
	if (!writer->slot)
		send_start(pg);
	r = writer->slot ? raise_fence(writer, &at, &stored_batch) : STORE_ABSENT;
	*out_is_same = r == 0;
	if (r == STORE_ABSENT)
		send_take_slot(pg, &at);
	/* The other gateways cannot tell, and would execute the retries. */
	if (stored_batch < writer->batch && !pg->owner.replication.allows_async_replicas)
		pg_mark_restored(&writer->db);
	r = pg_commit(&writer->db); /* also reports the failures above */
	/* A deposed primary is behind too, but it has no standby to confirm that commit. */
	if (r == 0 && stored_batch < writer->batch)
		r = report_lost_commits(pg);
	if (r < 0)
		return r;
	pg->has_no_slot = !at.slot;
	if (pg->has_no_slot)
		return explain(FAIL_STORE, writer->db.why, PG_WHY_SIZE,
			       "255 gateways already use this database");
	writer->slot = at.slot;
	writer->batch = at.batch;
	pg->fence = at.fence;
	pg->is_attached = true;
	return 0;
}

/* Meanwhile the lease thread watches the other owners, and deletes those that are silent. */
int pg_attach_first(struct pg_ledger *pg)
{
	int64_t lease_ms = 0, until_ms;
	bool is_same;
	int r = pg_attach(pg, &is_same);

	if (!pg->has_no_slot)
		return r;
	log_note(pg->base.log, LOG_WARNING, "store_waiting_for_slot", "why",
		 "255 gateways are registered; waiting one lease to see which are still running");
	r = pg_get(&pg->writer.db, "SELECT max(lease_ms) FROM counterfoil.owner", NULL,
		   PG_VALUES(PG(lease_ms)));
	if (r < 0)
		return r;
	until_ms = lease_clock_ms() + lease_ms + lease_ms / 2 + SLOT_MARGIN_MS;
	do {
		usleep(SLOT_RETRY_MS * 1000);
		r = pg_attach(pg, &is_same);
	} while (pg->has_no_slot && lease_clock_ms() < until_ms);
	return r;
}

static int read_counters(void *context, const PGresult *rows)
{
	struct pg_ledger *pg = context;
	uint64_t *counts = pg->counts_before;
	int64_t last_op = 0, restored_ms = 0, acknowledged_ms = 0;
	int r = pg_read(rows, 0, NULL,
			PG_VALUES(PG(pg->is_attached), PG(last_op), PG(pg->waiting_before),
				  PG(counts[STATE_AWAITING_APPROVAL]), PG(counts[STATE_QUEUED]),
				  PG(counts[STATE_RUNNING]), PG(counts[STATE_UNKNOWN]),
				  PG(counts[STATE_COMPLETED]), PG(counts[STATE_FAILED]),
				  PG(counts[STATE_CANCELLED]), PG(restored_ms), PG(acknowledged_ms),
				  PG(pg->has_standby)));

	if (r < 0)
		return r;
	pg->base.engine.acknowledged_ms = acknowledged_ms;
	pg->base.engine.restored_ms = restored_ms;
	memcpy(pg->base.counts, counts, sizeof(pg->base.counts));
	pg->base.waiting = pg->waiting_before;
	if (last_op > pg->last_op) /* new keys sort after every committed one */
		pg->last_op = last_op;
	return pg->is_attached ? 0 : FAIL_BUSY;
}

void pg_send_read_counters(struct pg_ledger *pg)
{
	pg_send_read(&pg->writer.db,
		     "SELECT bool_or(slot = $1 AND fence = $2 AND batch = $3 AND owner = $4),"
		     " max(last_op), sum(waiting)::bigint, sum(awaiting)::bigint,"
		     " sum(queued)::bigint, sum(running)::bigint, sum(unknown)::bigint,"
		     " sum(completed)::bigint, sum(failed)::bigint, sum(cancelled)::bigint,"
		     " max(restored_ms), max(acknowledged_ms),"
		     " current_setting('synchronous_standby_names') <> ''"
		     " FROM counterfoil.writer, counterfoil.store WHERE slot >= 0 AND id = 1",
		     PG_VALUES(PG(pg->writer.slot), PG(pg->fence), PG(pg->writer.batch),
			       PG(pg->writer.owner)),
		     read_counters, pg);
}

void pg_send_advance(struct pg_ledger *pg)
{
	struct pg_array *delta = &pg->cache.arrays[0];

	pg_array_reset(delta, PG_INT64);
	pg_array_add(delta, &(uint64_t){pg->base.waiting - pg->waiting_before});
	for (int state = 1; state < STATE_COUNT; state++)
		pg_array_add(delta, &(uint64_t){pg->base.counts[state] - pg->counts_before[state]});
	pg_send(&pg->writer.db, "SELECT counterfoil.advance($1, $2, $3, $4, $5)",
		PG_VALUES(PG(pg->writer.slot), PG(pg->fence), PG(pg->writer.batch), PG(pg->last_op),
			  PG(*delta)));
}

/* The restore hold. The time of a restore exceeds earlier ones, whatever the clock says. */

#define MARK_RESTORED                                                                              \
	"UPDATE counterfoil.store SET location = counterfoil.location(), restored_ms ="            \
	" greatest(counterfoil.clock_ms(), restored_ms + 1, acknowledged_ms + 1) WHERE id = 1"

void pg_mark_restored(struct pg_connection *db)
{
	pg_send(db, MARK_RESTORED, NULL);
}

void pg_mark_restored_if_copied(struct pg_connection *db)
{
	pg_send(db, MARK_RESTORED " AND location <> counterfoil.location()", NULL);
}
