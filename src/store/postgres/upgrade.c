/*
 * Upgrades the schema while the gateways that can use the result keep serving (see upgrade.h).
 *
 * Each step is one transaction under an advisory lock. It applies the migrations up to the next
 * index, or builds that index. Gateways queue behind a step that waits for a table, so it gives up
 * soon and is repeated. A gateway that needs no migration does not wait for the advisory lock.
 */
#include "store/postgres/upgrade.h"

#include "base/err.h"
#include "base/explain.h"
#include "base/lease.h"
#include "store/directory.h"

#include <stdio.h>
#include <unistd.h>

enum { UPGRADE_WAIT_MS = 60000, BUSY_PAUSE_MS = 1000, POLL_MS = 100, WATCH_MARGIN_MS = 1000 };
enum { FILL_WAIT_MS = 30 * 60 * 1000 };
enum { BASE_VERSION = 6 }; /* the last one without the table counterfoil.migration */
enum { UPGRADE_CONTINUES = 1, UPGRADE_ELSEWHERE };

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
 * The first lock blocks no gateway, and waits long enough for the server to cancel autovacuum. The
 * second keeps out batches and lease renewals. It yields before the deadlock detector would run.
 * After the new fence, each gateway must pass refuse_older_gateway() before its next batch.
 */
static const char pause_gateways_sql[] =
	"SET LOCAL lock_timeout = '10s'; SET LOCAL statement_timeout = 0;"
	"DO $$ BEGIN EXECUTE (SELECT format('LOCK %s IN SHARE UPDATE EXCLUSIVE MODE',"
	"  string_agg(format('counterfoil.%I', tablename), ', '))"
	" FROM pg_tables WHERE schemaname = 'counterfoil'"
	" AND pg_has_role(tableowner, 'USAGE')); END $$;"
	"SET LOCAL lock_timeout = '250ms';"
	"LOCK counterfoil.owner, counterfoil.gateway, counterfoil.leader, counterfoil.writer;"
	"UPDATE counterfoil.writer SET fence = fence + 1";

/*
 * The gateways that are older than release $1; all of them if $2. The column `release` is missing
 * before migration 7, and null for a gateway that ran through it. Its name then has the release,
 * after MEMBER_NAME_RELEASE. A gateway without a name is starting or stopping, and so is not
 * serving.
 */
static const char older_gateways_sql[] =
	"SELECT count(*), max(lease_ms), sha256(string_agg(int8send(id) || int8send(heartbeat),"
	" '' ORDER BY id)) FROM counterfoil.owner o WHERE $2 = 1"
	" OR string_to_array(coalesce(to_jsonb(o) ->> 'release', ("
	"  SELECT coalesce(substring(g.name FROM ', release ([0-9.]+)$'), '0.10.0')"
	"  FROM counterfoil.gateway g WHERE sha256(g.instance) = o.instance)), '.')::integer[]"
	"  < string_to_array($1, '.')::integer[]";

struct upgrade {
	const char *url;
	const struct pg_schema *schema;
	int wanted;
	struct log *log;
	bool is_announced;
	bool only_prepares; /* see pg_prepare_upgrade() */
};

static int upgrade_step(struct pg_connection *db, struct upgrade *upgrade);

static int run_steps(struct pg_connection *db, struct upgrade upgrade)
{
	int timeout_ms = db->timeout_ms, r = UPGRADE_CONTINUES;
	int64_t until_ms = 0;

	do {
		if (r == UPGRADE_CONTINUES)
			until_ms = lease_clock_ms() + UPGRADE_WAIT_MS;
		else
			usleep((r == FAIL_BUSY ? BUSY_PAUSE_MS : POLL_MS) * 1000);
		db->timeout_ms = UPGRADE_WAIT_MS;
		pg_begin(db);
		r = upgrade_step(db, &upgrade);
		db->timeout_ms = timeout_ms;
		if (r >= 0) {
			int committed = pg_commit(db);

			r = committed < 0 ? committed : r;
		}
		pg_rollback(db);
		if (r == 0 && upgrade.is_announced)
			store_log_migration(upgrade.log, upgrade.wanted, 100);
		if (r <= 0 && (r != FAIL_BUSY || !db->link))
			return r;
	} while (r == UPGRADE_CONTINUES || lease_clock_ms() < until_ms);
	return explain(
		FAIL_STORE, db->why, sizeof(db->why),
		"the upgrade of its schema has waited a minute for %s: start this gateway again "
		"when that has ended",
		r == FAIL_BUSY ? "a long transaction, such as that of pg_dump"
			       : "an upgrade that another process began");
}

int pg_upgrade(struct pg_connection *db, const char *url, const struct pg_schema *schema,
	       int wanted, struct log *log)
{
	return run_steps(db, (struct upgrade){url, schema, wanted, log});
}

int pg_prepare_upgrade(struct pg_connection *db, const struct pg_schema *schema, int version)
{
	return run_steps(
		db,
		(struct upgrade){.schema = schema, .wanted = version + 1, .only_prepares = true});
}

/* 1, 0 or a failure. */
static int has_table(struct pg_connection *db, const char *name)
{
	return pg_query(db,
			"SELECT FROM pg_tables WHERE schemaname = 'counterfoil' AND tablename = $1",
			PG_VALUES(PG_C_TEXT(name)));
}

/* Each migration that this release lacks must have declared that it can use the result. */
static int check_later_schema(struct pg_connection *db, int known, int version)
{
	struct str oldest = {0};
	bool is_allowed = false;
	int declared = 0, r = has_table(db, "migration");

	if (r > 0)
		r = pg_get(db,
			   "SELECT count(*), array_to_string(max(oldest), '.'),"
			   " max(oldest) <= string_to_array($3, '.')::integer[] FROM ("
			   "  SELECT string_to_array(oldest_release, '.')::integer[] AS oldest"
			   "  FROM counterfoil.migration WHERE version > $1 AND version <= $2) m",
			   PG_VALUES(PG(known), PG(version), PG_C_TEXT(COUNTERFOIL_VERSION)),
			   PG_VALUES(PG(declared), PG(oldest), PG(is_allowed)));
	if (r < 0)
		return r;
	if (version < 0 || declared != version - known)
		oldest = STR("");
	else if (is_allowed)
		return 0;
	return explain(FAIL_CONFIG, db->why, sizeof(db->why),
		       "the database has schema version %d, which release " COUNTERFOIL_VERSION
		       " cannot use: upgrade counterfoil%s%.*s",
		       version, oldest.len ? " to at least " : "", STR_ARG(oldest));
}

/*
 * The upgrade locks older gateways out, so it must not take running ones by surprise. They send
 * eight heartbeats per lease, while the row of a crashed one stands still until it is deleted.
 */
static int refuse_older_gateways(struct pg_connection *db, const struct pg_schema *schema,
				 int version)
{
	const char *oldest = "0";
	struct hash first = {0};
	int64_t lease_ms = 0, count = 0, first_count = INT64_MAX;

	for (int i = version; i < schema->version; i++)
		if (strverscmp(schema->migrations[i].oldest_release, oldest) > 0)
			oldest = schema->migrations[i].oldest_release;
	for (int64_t waited_ms = 0; waited_ms <= lease_ms * 3 / 16 + WATCH_MARGIN_MS;
	     waited_ms += POLL_MS) {
		struct hash heartbeats = {0};
		int r = pg_get(db, older_gateways_sql,
			       PG_VALUES(PG_C_TEXT(oldest), PG_NUM(version < BASE_VERSION)),
			       PG_VALUES(PG(count), PG(lease_ms), PG(heartbeats)));

		if (r < 0 || !lease_ms)
			return r;
		if (count < first_count) {
			first = heartbeats;
			first_count = count;
			waited_ms = 0;
		}
		if (!hash_equal(&first, &heartbeats))
			return explain(
				FAIL_CONFIG, db->why, sizeof(db->why),
				"gateways of an older release are running on this database "
				"(schema version %d), and its upgrade needs at least %s: %s them, "
				"then start this one; the table counterfoil.gateway lists all "
				"gateways",
				version, oldest,
				version > BASE_VERSION &&
						strverscmp(oldest, COUNTERFOIL_VERSION) < 0
					? "first install that release on"
					: "stop");
		usleep(POLL_MS * 1000);
	}
	return 0;
}

/*
 * 0: it exists. UPGRADE_CONTINUES: it has been built. That cannot happen in a transaction, so it
 * takes a second connection. The server goes on with the build of a gateway that was killed, and
 * a build that fails leaves an invalid index behind.
 */
static int build_index(struct pg_connection *db, const char *url,
		       const struct pg_migration *migration)
{
	struct pg_connection builder = {0};
	char drop[128];
	int r = pg_query(db,
			 "SELECT FROM pg_stat_progress_create_index"
			 " WHERE datname = current_database()"
			 " AND index_relid = to_regclass('counterfoil.' || $1)",
			 PG_VALUES(PG_C_TEXT(migration->index)));

	if (r != 0)
		return r < 0 ? r : UPGRADE_ELSEWHERE;
	r = pg_query(db,
		     "SELECT FROM pg_index"
		     " WHERE indisvalid AND indexrelid = to_regclass('counterfoil.' || $1)",
		     PG_VALUES(PG_C_TEXT(migration->index)));
	if (r != 0)
		return r < 0 ? r : 0;
	/* A script also releases the last query's snapshot, which the build would wait for. */
	r = pg_script(db, "SET LOCAL idle_in_transaction_session_timeout = 0");
	if (r < 0)
		return r;
	snprintf(drop, sizeof(drop), "DROP INDEX CONCURRENTLY IF EXISTS counterfoil.%s",
		 migration->index);
	r = pg_connect(&builder, url);
	if (r == 0 && !builder.is_pooled)
		r = pg_script(&builder, "SET lock_timeout = '60s'; SET statement_timeout = 0");
	if (r == 0)
		r = pg_script(&builder, drop);
	if (r == 0)
		r = pg_script(&builder, migration->sql);
	pg_disconnect(&builder);
	return r < 0 ? pg_fail(db, r, builder.why) : UPGRADE_CONTINUES;
}

static int apply(struct pg_connection *db, const struct pg_schema *schema, int version)
{
	const struct pg_migration *migration = &schema->migrations[version];
	int r = version == BASE_VERSION ? pg_script(db, schema->compatibility_sql) : 0;

	if (r == 0 && !migration->index)
		r = pg_script(db, migration->sql);
	if (r == 0 && migration->fill_sql) {
		db->timeout_ms = FILL_WAIT_MS;
		r = pg_script(db, migration->fill_sql);
	}
	if (r == 0 && version >= BASE_VERSION)
		pg_send(db,
			"INSERT INTO counterfoil.migration (version, oldest_release) VALUES ($1, "
			"$2)",
			PG_VALUES(PG_NUM(version + 1), PG_C_TEXT(migration->oldest_release)));
	return r;
}

static int apply_up_to_next_index(struct pg_connection *db, const struct pg_schema *schema,
				  int version, int wanted)
{
	int r = version > 0 ? pg_script(db, pause_gateways_sql) : 0;

	while (r == 0) {
		r = apply(db, schema, version++);
		if (version == wanted || schema->migrations[version].index)
			break;
	}
	if (r < 0)
		return r;
	/* Last: if the table is published, it needs the replica identity that step 5 gives it. */
	pg_send(db, "UPDATE counterfoil.schema_version SET version = $1", PG_VALUES(PG(version)));
	return version < wanted ? UPGRADE_CONTINUES : 0;
}

static int upgrade_step(struct pg_connection *db, struct upgrade *upgrade)
{
	const struct pg_schema *schema = upgrade->schema;
	bool has_lock = false;
	int version = -1;
	int r = pg_get(db, "SELECT pg_try_advisory_xact_lock(hashtext('counterfoil'), 0)", NULL,
		       PG_VALUES(PG(has_lock)));

	if (r < 0)
		return r;
	if (has_lock)
		pg_send(db, bootstrap_sql, NULL);
	r = has_table(db, "schema_version");
	if (r <= 0)
		return r < 0 ? r : UPGRADE_ELSEWHERE;
	r = pg_get(db, "SELECT version FROM counterfoil.schema_version", NULL,
		   PG_VALUES(PG(version)));
	if (r < 0)
		return r;
	if (version < 0 || version > schema->version)
		return check_later_schema(db, schema->version, version);
	if (version == 0)
		upgrade->wanted = schema->version;
	if (version >= upgrade->wanted)
		return 0;
	if (version > 0 && upgrade->log && !upgrade->is_announced) {
		upgrade->is_announced = true;
		store_log_migration(upgrade->log, upgrade->wanted, 0);
	}
	if (!has_lock)
		return UPGRADE_ELSEWHERE;
	if (version > 0)
		r = refuse_older_gateways(db, schema, version);
	if (r == 0 && upgrade->only_prepares) {
		r = pg_script(db, pause_gateways_sql);
		for (; r == 0 && version < schema->version; version++)
			r = pg_script(db, schema->migrations[version].sql);
		return r;
	}
	if (r == 0 && schema->migrations[version].index)
		r = build_index(db, upgrade->url, &schema->migrations[version]);
	return r == 0 ? apply_up_to_next_index(db, schema, version, upgrade->wanted) : r;
}
