/* Applies the files of schema/ in order. The schema version is the number of files applied. */
#include "store/postgres/postgres.h"

#include "base/err.h"

#include <stdio.h>
#include <unistd.h>

enum { MIGRATION_WAIT_MS = 65000, WATCH_STEP_MS = 100, WATCH_MARGIN_MS = 1000 };

static const char *const migrations[] = {
#include "store/postgres/postgres_schema.h"
};
_Static_assert(sizeof(migrations) / sizeof(migrations[0]) == PG_SCHEMA_VERSION,
	       "a file of schema/ for each version");

/* IF NOT EXISTS would require the CREATE privilege even when nothing is missing. */
static const char bootstrap_sql[] =
	"DO $$ BEGIN"
	" IF NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = 'counterfoil') THEN"
	"  CREATE SCHEMA counterfoil;"
	" END IF;"
	" IF NOT EXISTS (SELECT FROM pg_tables"
	"   WHERE schemaname = 'counterfoil' AND tablename = 'schema_version') THEN"
	"  CREATE TABLE counterfoil.schema_version AS SELECT 0 AS version;"
	" END IF;"
	" EXCEPTION WHEN insufficient_privilege THEN"
	"  RAISE '%: grant this role CREATE on the database, or make it the owner of a schema"
	" named counterfoil', SQLERRM;"
	" END $$";

/*
 * Releases do not share a database, because the older one would skip the newer one's checks. The
 * upgrade locks older gateways out, so it must not take running ones by surprise. They send eight
 * heartbeats per lease, while the row of a crashed one stands still.
 */
static int refuse_running_gateways(struct pg_connection *db, int version)
{
	struct hash first = {0};
	int64_t lease_ms = 0;

	for (int64_t waited_ms = 0; waited_ms <= lease_ms * 3 / 16 + WATCH_MARGIN_MS;
	     waited_ms += WATCH_STEP_MS) {
		struct hash heartbeats = {0};
		int r = pg_get(db,
			       "SELECT max(lease_ms), sha256(string_agg(int8send(id) ||"
			       " int8send(heartbeat), '' ORDER BY id)) FROM counterfoil.owner",
			       NULL, PG_VALUES(PG(lease_ms), PG(heartbeats)));

		if (r < 0 || !lease_ms)
			return r;
		if (!waited_ms)
			first = heartbeats;
		if (!hash_equal(&first, &heartbeats)) {
			snprintf(db->why, sizeof(db->why),
				 "gateways of an older release are running on this database "
				 "(schema version %d), and releases cannot run together: stop them "
				 "all, then start this one; the table counterfoil.gateway lists "
				 "them",
				 version);
			return FAIL_CONFIG;
		}
		usleep(WATCH_STEP_MS * 1000);
	}
	return 0;
}

static int upgrade(struct pg_connection *db)
{
	int version = -1, r;

	pg_send(db, "SET LOCAL lock_timeout = '60s'", NULL);
	pg_send(db, "SELECT pg_advisory_xact_lock(hashtext('counterfoil'), 0)", NULL);
	pg_send(db, bootstrap_sql, NULL);
	r = pg_get(db, "SELECT version FROM counterfoil.schema_version", NULL,
		   PG_VALUES(PG(version)));
	if (r < 0)
		return r;
	if (version < 0 || version > PG_SCHEMA_VERSION) {
		snprintf(db->why, sizeof(db->why),
			 "the database has schema version %d, but this counterfoil supports up to "
			 "%d: upgrade counterfoil",
			 version, PG_SCHEMA_VERSION);
		return FAIL_CONFIG;
	}
	if (version == PG_SCHEMA_VERSION)
		return r;
	if (version > 0)
		r = refuse_running_gateways(db, version);
	for (; r == 0 && version < PG_SCHEMA_VERSION; version++)
		r = pg_script(db, migrations[version]);
	/* Last: if the table is published, it needs the replica identity that step 5 gives it. */
	pg_send(db, "UPDATE counterfoil.schema_version SET version = $1", PG_VALUES(PG(version)));
	return r;
}

int pg_migrate(struct pg_connection *db)
{
	int timeout_ms = db->timeout_ms, r;

	db->timeout_ms = MIGRATION_WAIT_MS;
	pg_begin(db);
	r = upgrade(db);
	db->timeout_ms = timeout_ms;
	if (r == 0)
		return pg_commit(db);
	pg_rollback(db);
	return r;
}
