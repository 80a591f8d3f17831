/*
 * The schema, its history, and the parts of the statements in statements.h.
 *
 * A migration is never edited once it has been released; a change is a new line. The
 * database's user_version is how many of them it has seen.
 */
#include "store/sqlite/ledger.h"

#include "base/err.h"
#include "store/directory.h"
#include "store/sqlite/search.h"
#include "store/sqlite/search_values.h"

#include <stdio.h>

static const char *const migrations[] = {
	/* 1 */
	"CREATE TABLE secret(name TEXT PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID;"
	"INSERT INTO secret VALUES('token_key', randomblob(16));"
	"CREATE TABLE counter(id INTEGER PRIMARY KEY, value INTEGER NOT NULL);"
	"INSERT INTO counter VALUES(0,0),(1,0),(2,0),(3,0),(4,0),(5,0),(6,0),(7,0),(8,0),(9,0),"
	"(10,0);"
	"CREATE TABLE operation("
	" op INTEGER PRIMARY KEY,"  /* first half of the id */
	" random INTEGER NOT NULL," /* second half */
	" hash BLOB NOT NULL,"	    /* of account and token */
	" account TEXT NOT NULL, token TEXT NOT NULL, fingerprint BLOB NOT NULL,"
	" method TEXT NOT NULL, path TEXT NOT NULL, action TEXT NOT NULL,"
	" upstream TEXT NOT NULL, retry_of TEXT NOT NULL,"
	" state INTEGER NOT NULL, epoch INTEGER NOT NULL,"
	" created_ms INTEGER NOT NULL, updated_ms INTEGER NOT NULL,"
	" expires_ms INTEGER NOT NULL,"
	" reference TEXT NOT NULL, reason TEXT NOT NULL, decided_by TEXT NOT NULL,"
	" tries INTEGER NOT NULL,"
	" due INTEGER NOT NULL," /* below 0 while it is unknown; see due_column() */
	" resource TEXT NOT NULL);"
	"CREATE INDEX operation_open ON operation(state) WHERE state < 5;"
	"CREATE INDEX operation_expiry ON operation(expires_ms) WHERE state > 4;"
	"CREATE INDEX operation_due ON operation(upstream, due) WHERE due <> 0;"
	"CREATE TABLE rule(" /* of operations that have any, which their key says */
	" op INTEGER PRIMARY KEY, flags INTEGER NOT NULL, plain_ms INTEGER NOT NULL,"
	" identity BLOB NOT NULL, until_ms INTEGER NOT NULL,"
	" lock INTEGER NOT NULL, fence INTEGER NOT NULL, version INTEGER NOT NULL,"
	" budget INTEGER NOT NULL, spends INTEGER NOT NULL, currency TEXT NOT NULL,"
	" opens INTEGER NOT NULL, opens_currency TEXT NOT NULL, budget_ms INTEGER NOT NULL,"
	" sent_ms INTEGER NOT NULL, probe TEXT NOT NULL, retries INTEGER NOT NULL);"
	"CREATE INDEX rule_retries ON rule(retries) WHERE retries <> 0;"
	"CREATE TABLE lock(" /* its key is the operation's that first asked for it */
	" op INTEGER PRIMARY KEY, hash BLOB NOT NULL, account TEXT NOT NULL,"
	" name TEXT NOT NULL, version INTEGER NOT NULL, fence INTEGER NOT NULL,"
	" holder INTEGER NOT NULL, since_ms INTEGER NOT NULL);"
	"CREATE TABLE line(" /* who waits for a lock: what is queued and the dispatcher's */
	" lock INTEGER NOT NULL, op INTEGER NOT NULL, PRIMARY KEY(lock, op)) WITHOUT ROWID;"
	"CREATE TABLE budget(" /* its key is its own, out of the same sequence */
	" op INTEGER PRIMARY KEY, hash BLOB NOT NULL, currency TEXT NOT NULL,"
	" total INTEGER NOT NULL, used INTEGER NOT NULL, until_ms INTEGER NOT NULL);"
	"CREATE INDEX budget_until ON budget(until_ms) WHERE until_ms < 9223372036854775807;"
	"CREATE TABLE request("
	" op INTEGER PRIMARY KEY, method TEXT NOT NULL, target TEXT NOT NULL,"
	" headers TEXT NOT NULL, has_body INTEGER NOT NULL, body BLOB NOT NULL,"
	" lookup TEXT NOT NULL, key_place TEXT NOT NULL);"
	"CREATE TABLE answer("
	" op INTEGER PRIMARY KEY, status INTEGER NOT NULL, is_kept INTEGER NOT NULL,"
	" length INTEGER NOT NULL, digest BLOB NOT NULL,"
	" headers TEXT NOT NULL, body BLOB NOT NULL);"
	"CREATE TABLE attempt("
	" op INTEGER NOT NULL, n INTEGER NOT NULL, at_ms INTEGER NOT NULL,"
	" outcome INTEGER NOT NULL, agent TEXT NOT NULL, task TEXT NOT NULL,"
	" step TEXT NOT NULL, request TEXT NOT NULL, delivered INTEGER NOT NULL,"
	" remark TEXT NOT NULL," /* the actor's digit and the note; empty: the caller's, none */
	" PRIMARY KEY(op, n)) WITHOUT ROWID;"
	"CREATE INDEX attempt_task ON attempt(task, op) WHERE task <> '';"
	"CREATE TABLE token(hash BLOB PRIMARY KEY, op INTEGER NOT NULL) WITHOUT ROWID;"
	"CREATE TABLE tombstone("
	" op INTEGER PRIMARY KEY, hash BLOB NOT NULL, until_ms INTEGER NOT NULL);"
	"CREATE INDEX tombstone_until ON tombstone(until_ms);",
	/* 2 */
	"CREATE TABLE audit(seq INTEGER PRIMARY KEY, entry BLOB NOT NULL);"
	"CREATE TABLE audit_tip("
	" id INTEGER PRIMARY KEY, origin TEXT NOT NULL, tip BLOB NOT NULL);"
	"INSERT INTO audit_tip VALUES(1, 'counterfoil.' || lower(hex(randomblob(8))), x'');"
	"INSERT INTO counter VALUES(11, 0);",
	/* 3 */
	"CREATE TABLE document("
	" kind INTEGER NOT NULL, name TEXT NOT NULL, value BLOB NOT NULL,"
	" updated_ms INTEGER NOT NULL, PRIMARY KEY(kind, name)) WITHOUT ROWID;",
	/* 4 */
	"CREATE TABLE approval("
	" op INTEGER PRIMARY KEY, needed INTEGER NOT NULL, given INTEGER NOT NULL,"
	" stand INTEGER NOT NULL, asked_ms INTEGER NOT NULL, expires_ms INTEGER NOT NULL,"
	" policy BLOB NOT NULL, alike BLOB NOT NULL, agent BLOB NOT NULL,"
	" agreed BLOB NOT NULL," /* the fingerprint that was agreed to; or empty */
	" asked_by TEXT NOT NULL, asked_agent TEXT NOT NULL, answers TEXT NOT NULL,"
	" shown TEXT NOT NULL, account TEXT NOT NULL, action TEXT NOT NULL,"
	" done INTEGER NOT NULL);"
	"CREATE INDEX approval_expiry ON approval(expires_ms) WHERE stand = 1;"
	"CREATE INDEX approval_asked ON approval(asked_ms) WHERE stand = 1;"
	"CREATE INDEX approval_alike ON approval(alike) WHERE stand = 1;"
	"CREATE INDEX approval_done ON approval(account, action) WHERE done = 1;"
	"CREATE TABLE known(agent BLOB PRIMARY KEY) WITHOUT ROWID;",
	/* 5 */
	"CREATE TABLE notice("
	" op INTEGER NOT NULL, n INTEGER NOT NULL, event INTEGER NOT NULL, at_ms INTEGER NOT NULL,"
	" due_ms INTEGER NOT NULL," /* 0: it has been told */
	" tries INTEGER NOT NULL, PRIMARY KEY(op, n)) WITHOUT ROWID;"
	"CREATE INDEX notice_due ON notice(due_ms) WHERE due_ms > 0;",
	/* 6 */
	"ALTER TABLE attempt ADD COLUMN credential TEXT NOT NULL DEFAULT '';",
	/* 7 */
	"ALTER TABLE budget ADD COLUMN opener INTEGER NOT NULL DEFAULT 0;", /* 0: unknown */
	/* 8: from here on a row of `audit` may hold several entries, which older programs refuse */
	"",
	/* 9 */
	"ALTER TABLE operation ADD COLUMN uncertain INTEGER NOT NULL DEFAULT 0;"
	"ALTER TABLE operation ADD COLUMN tenant INTEGER NOT NULL DEFAULT 0;"
	"ALTER TABLE operation ADD COLUMN origin_flags INTEGER NOT NULL DEFAULT 0;"
	"ALTER TABLE operation ADD COLUMN origin BLOB NOT NULL DEFAULT x'';"
	"ALTER TABLE operation ADD COLUMN principal INTEGER NOT NULL DEFAULT 0;"
	"ALTER TABLE operation ADD COLUMN accepted_ms INTEGER NOT NULL DEFAULT 0;"
	"ALTER TABLE operation ADD COLUMN job_state TEXT NOT NULL DEFAULT '';"
	"ALTER TABLE operation ADD COLUMN scheduled INTEGER NOT NULL DEFAULT 0;"
	"UPDATE operation SET scheduled = sign(due) * updated_ms"
	" WHERE due <> 0 AND abs(due) < 9223372036854775807;"
	"CREATE INDEX operation_scheduled ON operation(upstream, scheduled) WHERE scheduled <> 0;"
	"ALTER TABLE notice ADD COLUMN scheduled INTEGER NOT NULL DEFAULT 0;"
	"UPDATE operation SET uncertain = 1 WHERE state < 5 AND EXISTS" /* 11: OUTCOME_UNKNOWN */
	" (SELECT 1 FROM attempt a WHERE a.op = operation.op AND a.outcome = 11);"
	"CREATE INDEX operation_reference ON operation(reference) WHERE reference <> '';"
	"CREATE INDEX operation_failed ON operation(account, action)"
	" WHERE state > 5 AND action <> '';"
	"CREATE INDEX operation_repeated ON operation(origin, principal) WHERE origin_flags & 16;"
	"CREATE INDEX operation_outbox ON operation(upstream, account, due) WHERE due > 0;"
	"CREATE INDEX approval_pending ON approval(account) WHERE stand = 1;"
	"CREATE TABLE alias("
	" hash BLOB PRIMARY KEY, op INTEGER NOT NULL, delivered_ms INTEGER NOT NULL) WITHOUT ROWID;"
	"CREATE INDEX alias_op ON alias(op);"
	"ALTER TABLE operation ADD COLUMN first_created INTEGER NOT NULL DEFAULT 0;"
	"ALTER TABLE operation ADD COLUMN summary TEXT NOT NULL DEFAULT '';"
	"ALTER TABLE attempt ADD COLUMN trace TEXT NOT NULL DEFAULT '';"
	"ALTER TABLE attempt ADD COLUMN run TEXT NOT NULL DEFAULT '';"
	"ALTER TABLE attempt ADD COLUMN client TEXT NOT NULL DEFAULT '';"
	"ALTER TABLE attempt ADD COLUMN sends INTEGER NOT NULL DEFAULT 0;"
	"UPDATE attempt SET sends = 1 WHERE remark = '1'"  /* the dispatcher's */
	" OR (remark LIKE '2sent again%' AND outcome = 4)" /* the reconciler's */
	" OR (remark = '' AND (outcome < 2 OR (outcome IN (11, 12) AND (n = 1 OR delivered < 0))));"
	"CREATE INDEX attempt_run ON attempt(run, op) WHERE run <> '';"
	"CREATE TABLE token_run(id INTEGER PRIMARY KEY, hints BLOB NOT NULL);"
	"CREATE TABLE search_block("
	" first INTEGER PRIMARY KEY, last INTEGER NOT NULL, tags BLOB NOT NULL);"
	"CREATE TABLE search_account("
	" action TEXT NOT NULL, account TEXT NOT NULL, PRIMARY KEY(action, account)) WITHOUT ROWID;"
	"INSERT INTO counter SELECT 12, coalesce(max(op), 0) FROM (" /* COUNTER_LEGACY */
	" SELECT max(op) AS op FROM operation UNION ALL SELECT max(op) FROM tombstone"
	" UNION ALL SELECT max(op) FROM lock UNION ALL SELECT max(op) FROM budget);",
	/* 10 */
	"CREATE TABLE term("
	" hash INTEGER NOT NULL, op INTEGER NOT NULL, PRIMARY KEY(hash, op)) WITHOUT ROWID;"
	"CREATE INDEX term_op ON term(op);"
	"CREATE TABLE preview(op INTEGER PRIMARY KEY, value BLOB NOT NULL);"
	/* Unknown outcomes that nothing will update again; see ledger_notify_unknown(). */
	"INSERT OR IGNORE INTO notice SELECT op, 100 + epoch, 8, now, now, 0, now"
	" FROM operation, (SELECT 1000 * strftime('%s', 'now') AS now)"
	" WHERE state < 5 AND state = 4 AND abs(due) IN (0, 9223372036854775807);"
	"ALTER TABLE operation ADD COLUMN refusal BLOB NOT NULL DEFAULT x'';"
	"ALTER TABLE alias ADD COLUMN scope INTEGER NOT NULL DEFAULT 0;"
	"ALTER TABLE alias ADD COLUMN connection INTEGER NOT NULL DEFAULT 0;"
	"ALTER TABLE operation ADD COLUMN header_digests BLOB NOT NULL DEFAULT x'';",
	/* 11: search_catch_up() then writes the blocks again, with their hints */
	"CREATE TABLE new_term("
	/* In any order but the key's, SQLite 3.40's quick_check reports false NULL values. */
	" op INTEGER NOT NULL, hash INTEGER NOT NULL, PRIMARY KEY(op, hash)) WITHOUT ROWID;"
	"INSERT OR FAIL INTO new_term SELECT op, hash FROM term ORDER BY op, hash;"
	"DROP TABLE term;"
	"ALTER TABLE new_term RENAME TO term;"
	"DROP INDEX operation_reference;"
	"DROP INDEX attempt_run;"
	"DROP INDEX attempt_task;"
	"DELETE FROM search_block;"
	"CREATE TABLE search_hint(id INTEGER PRIMARY KEY, hints BLOB NOT NULL);",
	/* 12: keeps out the releases that read version 1 files; old_phrases.c adds its columns */
	"",
	/* 13: keeps out 0.11.0, which returns a response without asking for its path's secret */
	"",
	/* 14: keeps out 0.12.0, which adds no entries; task_rows.c creates the tables */
	"INSERT OR REPLACE INTO task_entry " ENTRIES_OF_OLDER_WRITES,
	/* 15: search_catch_up() then writes the blocks again, with hints to the entries */
	"DELETE FROM search_block; DELETE FROM search_hint",
};

/* The last that 0.10.0 opens. Only ledger_exclude_older() takes an existing store further. */
enum { USABLE_VERSION = 11 };
enum { MIGRATIONS = sizeof(migrations) / sizeof(migrations[0]) };

#define HAS_WAITER_OF_ACCOUNT                                                                      \
	"?3 <> '' AND EXISTS (SELECT 1 FROM line q CROSS JOIN operation x ON x.op = q.op"          \
	" WHERE q.lock = l.op AND x.account = ?3)"

#define ROW                                                                                        \
	"op, random, account, token, fingerprint, method, path, action, upstream, retry_of, "      \
	"created_ms, tenant, origin_flags, principal, state, epoch, updated_ms, expires_ms, "      \
	"tries, reference, reason, decided_by, resource"

/* See row_queue.h. OR FAIL needs no statement journal; a failure ends the transaction anyway. */
#define ONE(row)	 row
#define EIGHT(row)	 row "," row "," row "," row "," row "," row "," row "," row
#define OPERATION_VALUES "(?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,'','','','',?,?,?,?,?,?)"
#define ATTEMPT_VALUES	 "(?,?,?,?,?,?,?,?,?,'',?,?,?,?,?)"
#define RULE_VALUES	 "(?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?)"
#define INSERT_OPERATIONS(times)                                                                   \
	"INSERT OR FAIL INTO operation(" ROW ", due, scheduled, hash, origin, summary,"            \
	" header_digests) VALUES" times(OPERATION_VALUES)
#define INSERT_ATTEMPTS(times) "INSERT OR FAIL INTO attempt VALUES" times(ATTEMPT_VALUES)
#define PUT_ANSWERS(times)     "INSERT OR REPLACE INTO answer VALUES" times("(?,?,?,?,?,?,?)")
#define PUT_REQUESTS(times)    "INSERT OR REPLACE INTO request VALUES" times("(?,?,?,?,?,?,?,?)")
#define PUT_TERMS(times)       "INSERT OR IGNORE INTO term(hash, op) VALUES" times("(?,?)")
#define INSERT_RULES(times)    "INSERT OR FAIL INTO rule(op, " RULE ") VALUES" times(RULE_VALUES)

#define UPDATE_ROW                                                                                 \
	"UPDATE operation SET state = ?2, epoch = ?3, updated_ms = ?4, expires_ms = ?5, tries = "  \
	"?6, reference = ?7, reason = ?8, decided_by = ?9, resource = ?10,"                        \
	" first_created = first_created | ?13"

/* Statements with this range are run through values_step(). */
#define IN_RANGE       "op BETWEEN ?1 AND ?2"
#define WITH_REFERENCE "SELECT op FROM operation NOT INDEXED WHERE " IN_RANGE " AND reference = ?3"

#define RULE                                                                                       \
	"flags, plain_ms, until_ms, lock, fence, version, budget, spends, currency, opens, "       \
	"opens_currency, budget_ms, sent_ms, probe, retries, identity"

/* Parameters: the from, to, origin, of, upstream and account of struct row_scan. */
#define SCAN(value, rows, filter)                                                                  \
	"SELECT op, " value " FROM " rows " WHERE " value " BETWEEN ?1 AND ?2 AND " filter         \
	" ORDER BY " value
#define SCAN_NEGATED(value, rows, filter)                                                          \
	"SELECT op, -" value " FROM " rows " WHERE " filter " AND " value                          \
	" BETWEEN -?2 AND -?1 ORDER BY " value " DESC"

/* A candidate for a list: what filters look at. */
#define CANDIDATE                                                                                  \
	"o.op, o.account, o.token, o.state, o.reference, o.random, o.action, o.created_ms,"        \
	" o.fingerprint "
#define CANDIDATES_IN(state)                                                                       \
	"SELECT " CANDIDATE "FROM operation o INDEXED BY operation_open"                           \
	" WHERE o.state = " state " AND o.state < 5 AND o.op < ?1"

#define OF_ATTEMPTS "FROM attempt a CROSS JOIN operation o ON o.op = a.op WHERE a." IN_RANGE

#define NOTE_CODE "coalesce((SELECT note_code FROM attempt_fact WHERE op = a.op AND n = a.n), 0)"

/* Clients' attempts (ACTOR_CALLER); of operation ?3, only those before number ?4. */
/* The outcomes are OUTCOME_CREATED and OUTCOME_UNKNOWN. */
#define IS_RESENT                                                                                  \
	"EXISTS (SELECT 1 FROM attempt l WHERE l.op = a.op AND l.n > a.n AND l.sends"              \
	" AND l.outcome IN (1, 11) AND l.run <> a.run AND substr(l.remark, 1, 1) IN ('', '0'))"
#define REQUESTS(is_resent, filter)                                                                \
	"SELECT o.op, o.random, a.n, a.at_ms, iif(a.n = 1 AND o.first_created, 1, a.outcome),"     \
	" o.state, a.sends, " NOTE_CODE ", " is_resent " " OF_ATTEMPTS filter                      \
	" AND (a.op <> ?3 OR a.n < ?4) AND substr(a.remark, 1, 1) IN ('', '0')"                    \
	" ORDER BY a.op DESC, a.n DESC"

#define WITH_BUSINESS_KEY                                                                          \
	"FROM rule r CROSS JOIN operation o ON o.op = r.op WHERE length(r.identity) > 0"

#define ENTRIES(filter)                                                                            \
	ENTRY_SELECT "FROM (SELECT * FROM task_entry " filter ") e"                                \
		     " CROSS JOIN operation o USING (op) LEFT JOIN rule r USING (op)"
#define BY_POSITION " WHERE position BETWEEN ?1 AND ?2 ORDER BY position DESC, op DESC"

const char *const ledger_sql[SQL_STATEMENTS] = {
#define STATEMENT(name, sql) [name] = sql,
#include "store/sqlite/statements.h"
	[SQL_SCAN + SCAN_QUEUED_DUE] =
		SCAN("due", "operation INDEXED BY operation_due", "upstream = ?5 AND due <> 0"),
	[SQL_SCAN + SCAN_POLLED_DUE] = SCAN_NEGATED("due", "operation INDEXED BY operation_due",
						    "upstream = ?5 AND due <> 0"),
	[SQL_SCAN + SCAN_QUEUED_SCHEDULED] =
		SCAN("scheduled", "operation INDEXED BY operation_scheduled",
		     "upstream = ?5 AND scheduled <> 0"),
	[SQL_SCAN + SCAN_POLLED_SCHEDULED] =
		SCAN_NEGATED("scheduled", "operation INDEXED BY operation_scheduled",
			     "upstream = ?5 AND scheduled <> 0"),
	[SQL_SCAN + SCAN_UPSTREAMS] = "WITH RECURSIVE l(op, name) AS (SELECT 0, ?5 UNION ALL"
				      " SELECT o.op, o.upstream FROM l, operation o WHERE o.op = "
				      "(SELECT op FROM operation"
				      " INDEXED BY operation_due WHERE due <> 0 AND upstream > name"
				      " ORDER BY upstream LIMIT 1)) SELECT op, 0 FROM l WHERE op "
				      "<> 0 AND instr(name, '@')",
	[SQL_SCAN + SCAN_NEXT_ACCOUNT] =
		"SELECT op, due FROM operation INDEXED BY operation_outbox"
		" WHERE upstream = ?5 AND due > 0"
		" AND account > coalesce((SELECT account FROM operation WHERE op = ?4), '')"
		" ORDER BY account, due, op LIMIT 1",
	[SQL_SCAN + SCAN_ACCOUNT_QUEUED] =
		"SELECT op, 0 FROM operation INDEXED BY operation_outbox"
		" WHERE upstream = ?5 AND account = ?6 AND due > 0 LIMIT 1 OFFSET ?4",
	[SQL_SCAN + SCAN_ACCOUNT_APPROVALS] =
		"SELECT op, 0 FROM approval INDEXED BY approval_pending"
		" WHERE account = ?6 AND stand = 1 LIMIT 1 OFFSET ?4",
	[SQL_SCAN + SCAN_STATE] =
		SCAN("op", "operation INDEXED BY operation_open", "state = ?4 AND state < 5"),
	[SQL_SCAN + SCAN_OPERATIONS] = SCAN("op", "operation", "true"),
	[SQL_SCAN + SCAN_TERM] = SCAN("op", "term", "hash = ?4"),
	[SQL_SCAN + SCAN_KEY_TERM] = SCAN("op", "term", "hash = ?4"),
	[SQL_SCAN + SCAN_TERMS] =
		"SELECT op, hash FROM term WHERE op BETWEEN ?1 AND ?2 ORDER BY op",
	[SQL_SCAN + SCAN_VERSION_1] =
		"SELECT op, CASE WHEN length(account) <> 64 THEN 0 WHEN state < 5 THEN ?2 ELSE"
		" expires_ms END / 2 * 2 + CASE WHEN " SQL_IS_VERSION_1
		" THEN 1 ELSE 0 END FROM operation o"
		" WHERE op BETWEEN ?1 AND ?2 ORDER BY op",
	[SQL_SCAN + SCAN_ABANDONED] =
		"SELECT op, coalesce((SELECT updated_ms + plain_ms FROM rule WHERE op = o.op"
		" AND flags & 2080 = 2048 AND uncertain = 0), 0) FROM operation o INDEXED BY"
		" operation_open WHERE state = 2 AND state < 5 AND op >= ?1 ORDER BY op",
	[SQL_SCAN + SCAN_LINE] = SCAN("op", "line", "lock = ?4"),
	[SQL_SCAN + SCAN_REPEATS] = SCAN("principal", "operation INDEXED BY operation_repeated",
					 "origin_flags & 16 AND origin = ?3"),
	[SQL_SCAN + SCAN_APPROVAL_EXPIRY] =
		SCAN("expires_ms", "approval INDEXED BY approval_expiry", "stand = 1"),
	[SQL_SCAN + SCAN_APPROVAL_ASKED] =
		SCAN("asked_ms", "approval INDEXED BY approval_asked", "stand = 1"),
	[SQL_SCAN + SCAN_OPERATION_EXPIRY] =
		SCAN("expires_ms", "operation INDEXED BY operation_expiry", "state > 4"),
	[SQL_SCAN + SCAN_TOMBSTONE_EXPIRY] = SCAN("until_ms", "tombstone", "true"),
	[SQL_SCAN + SCAN_BUDGET_EXPIRY] = SCAN("until_ms", "budget INDEXED BY budget_until",
					       "until_ms < 9223372036854775807"),
};

static int schema_version(sqlite3 *db, int *out_version)
{
	sqlite3_stmt *statement;
	int rc = sqlite3_prepare_v2(db, "PRAGMA user_version", -1, &statement, NULL);

	if (rc != SQLITE_OK)
		return rc;
	rc = sqlite3_step(statement);
	*out_version = rc == SQLITE_ROW ? sqlite3_column_int(statement, 0) : 0;
	sqlite3_finalize(statement);
	return rc == SQLITE_ROW ? SQLITE_OK : rc;
}

static int run_migration(sqlite3 *db, int version)
{
	char stamp[64];
	int rc = sqlite3_exec(db, "BEGIN IMMEDIATE", NULL, NULL, NULL);

	if (rc == SQLITE_OK)
		rc = sqlite3_exec(db, migrations[version], NULL, NULL, NULL);
	snprintf(stamp, sizeof(stamp), "PRAGMA user_version = %d", version + 1);
	if (rc == SQLITE_OK)
		rc = sqlite3_exec(db, stamp, NULL, NULL, NULL);
	if (rc == SQLITE_OK)
		rc = sqlite3_exec(db, "COMMIT", NULL, NULL, NULL);
	return rc;
}

void ledger_log_migration(struct sqlite_ledger *ledger, int percent)
{
	ledger->is_migrating = percent < 100;
	store_log_migration(ledger->base.log,
			    ledger->base.engine.admits_older ? USABLE_VERSION : MIGRATIONS,
			    percent);
}

static const char *migration_advice(int rc)
{
	if ((rc & 0xff) == SQLITE_FULL)
		return "; its upgrade needs more room, and nothing was lost: free some disk "
		       "space and start again";
	/* SQLite reports a quota, or a sync on a full disk, as an I/O error. */
	if ((rc & 0xff) == SQLITE_IOERR)
		return "; check its disk for free space and errors, and start again";
	return "";
}

int ledger_migrate(struct sqlite_ledger *ledger, char *why, size_t why_size)
{
	sqlite3 *db = ledger->db;
	const char *path = ledger->path;
	int version = 0, rc = schema_version(db, &version);
	int wanted = version == 0 ? MIGRATIONS : USABLE_VERSION;

	if (rc == SQLITE_OK && (version < 0 || version > MIGRATIONS)) {
		snprintf(why, why_size,
			 "%s was written by a newer counterfoil (schema %d; this version supports "
			 "up to %d): upgrade counterfoil",
			 path, version, (int)MIGRATIONS);
		return fail(FAIL_STORE);
	}
	ledger->base.engine.admits_older = version > 0 && version < MIGRATIONS;
	if (version > 0 && version < wanted)
		ledger_log_migration(ledger, 0);
	if (rc == SQLITE_OK && version < MIGRATIONS)
		rc = task_rows_prepare(db);
	for (; rc == SQLITE_OK && version < wanted; version++)
		rc = run_migration(db, version);
	if (rc == SQLITE_OK)
		rc = old_phrases_convert(db, version == USABLE_VERSION);
	if (rc == SQLITE_OK)
		return 0;
	snprintf(why, why_size, "%s cannot be read or written: %s%s", path, sqlite3_errmsg(db),
		 ledger->is_migrating ? migration_advice(rc) : "");
	return fail(FAIL_STORE);
}

int ledger_exclude_older(struct sqlite_ledger *ledger)
{
	int version = 0, rc = schema_version(ledger->db, &version);

	store_log_migration(ledger->base.log, MIGRATIONS, 0);
	for (; rc == SQLITE_OK && version < MIGRATIONS; version++)
		rc = run_migration(ledger->db, version);
	if (rc != SQLITE_OK) {
		log_note(ledger->base.log, LOG_ERROR, "store_commit_failed", "why",
			 sqlite3_errmsg(ledger->db));
		return fail(FAIL_STORE);
	}
	if (values_load_filter(ledger) < 0)
		return fail(FAIL_STORE);
	ledger->base.engine.admits_older = false;
	ledger->is_migrating = true;
	search_catch_up(ledger);
	return 0;
}
