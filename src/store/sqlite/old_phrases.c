/*
 * The rest of schema version 12: converts the facts that release 0.10.0 stored as English phrases.
 *
 * Statements need the new columns from the start, while that release can still open the store and
 * add phrases. So this runs at each start until it is excluded, and must be repeatable. It inserts
 * attempts without naming their columns, so their facts have a table of their own.
 */
#include "store/sqlite/ledger.h"

static const char add_columns[] =
	"ALTER TABLE operation ADD COLUMN reason_code INTEGER NOT NULL DEFAULT 0;"
	"ALTER TABLE operation ADD COLUMN retry_after_ms INTEGER NOT NULL DEFAULT 0;"
	"ALTER TABLE operation ADD COLUMN retry_after_of_probe INTEGER NOT NULL DEFAULT 0;"
	"ALTER TABLE operation ADD COLUMN probe_doubt TEXT NOT NULL DEFAULT '';"
	"ALTER TABLE operation ADD COLUMN decider INTEGER NOT NULL DEFAULT 0;"
	"CREATE TABLE attempt_fact(op INTEGER NOT NULL, n INTEGER NOT NULL,"
	" note_code INTEGER NOT NULL, problem TEXT NOT NULL, differs_in TEXT NOT NULL,"
	" error_line TEXT NOT NULL, PRIMARY KEY(op, n)) WITHOUT ROWID;";

#define DOUBT	      "'; the probe is inconclusive: '"
#define BYTES	      "CAST(remark AS BLOB)"
#define ERROR_LINE_AT "instr(" BYTES ", CAST(' Its last error line: ' AS BLOB))"

/* The numbers are those of enum reason_code and enum decider. */
static const char convert_operations[] =
	"UPDATE operation SET retry_after_of_probe = substr(reason, -52, 5) = 'probe',"
	" retry_after_ms = coalesce(1000 * strftime('%s', substr(reason, -24, 19))"
	"  + substr(reason, -4, 3), 0), reason = substr(reason, 1, length(reason) - 58)"
	" WHERE state < 5 AND state > 2 AND substr(reason, -58, 34) IN"
	" ('; the write''s Retry-After ends at ', '; the probe''s Retry-After ends at ');"
	"UPDATE operation SET probe_doubt = substr(reason, instr(reason, " DOUBT ") + 29),"
	" reason = substr(reason, 1, instr(reason, " DOUBT ") - 1)"
	" WHERE state < 5 AND state > 2 AND instr(reason, " DOUBT ");"
	"UPDATE operation SET reason_code = found.code, decider = found.who FROM (SELECT op, CASE"
	"  WHEN state < 5 AND reason GLOB 'the response did not match succeeded_when*' THEN 1"
	"  WHEN state = 7 AND decided_by = 'gate' AND reason GLOB 'replaced by *' THEN 2"
	"  WHEN reason = 'it did not execute, and is not sent after its `for` has passed' THEN 3"
	"  WHEN reason GLOB 'This request was not sent, because the lookup found its business '"
	"   || 'key with another *' THEN 4"
	"  WHEN state = 4 AND reason GLOB 'the upstream did not * in time' THEN 5"
	"  ELSE 0 END AS code, CASE decided_by WHEN '' THEN 0 WHEN 'gate' THEN 1"
	"  WHEN 'probe' THEN 2 WHEN 'job' THEN 3 WHEN 'caller' THEN 4 ELSE 5 END AS who"
	"  FROM operation WHERE reason <> '' OR decided_by <> '' OR reason_code OR decider) AS "
	"found"
	" WHERE operation.op = found.op AND (reason_code, decider) <> (found.code, found.who);";

/*
 * The numbers are those of enum note_code. A remark starts with the digit of its actor. The first
 * statement forgets the facts of attempts that 0.10.0 has since deleted or erased.
 */
static const char convert_attempts[] =
	"DELETE FROM attempt_fact AS f WHERE NOT EXISTS"
	" (SELECT 1 FROM attempt WHERE op = f.op AND n = f.n AND length(remark) > 1);"
	"INSERT OR IGNORE INTO attempt_fact SELECT op, n, CASE"
	"  WHEN remark GLOB '0held by the repeat rule: *' THEN 1"
	"  WHEN remark = '0rejected with response-not-retained' THEN 2"
	"  WHEN remark GLOB '0rejected with request-differs: *' OR remark GLOB '0other *' THEN 3"
	"  WHEN remark GLOB '0another *' THEN 4 ELSE 0 END, CASE"
	"  WHEN remark GLOB '0rejected *' THEN substr(remark, 16, instr(remark || ':', ':') - 16)"
	"  WHEN remark GLOB '0another *' THEN substr(remark, 35) ELSE '' END, CASE"
	"  WHEN remark GLOB '0rejected with request-differs: *' THEN substr(remark, 33)"
	"  WHEN remark GLOB '0other *' THEN 'fields outside its business key' ELSE '' END, ''"
	" FROM attempt WHERE n > 1 AND (remark GLOB '0rejected with *'"
	"  OR remark GLOB '0another caller was rejected with *'"
	"  OR remark GLOB '0held by the repeat rule: *'"
	"  OR remark = '0other fields differed, and were discarded');"
	/* In bytes: a command's output need not be UTF-8. */
	"INSERT OR REPLACE INTO attempt_fact SELECT op, n, 0, '', '',"
	" CAST(substr(" BYTES ", " ERROR_LINE_AT " + 22) AS TEXT)"
	" FROM attempt WHERE remark GLOB '[12]*' AND " ERROR_LINE_AT ";"
	"UPDATE attempt SET remark = CAST(substr(" BYTES ", 1, " ERROR_LINE_AT " - 1) AS TEXT)"
	" WHERE (op, n) IN (SELECT op, n FROM attempt_fact WHERE error_line <> '')"
	" AND " ERROR_LINE_AT ";";

int old_phrases_convert(sqlite3 *db, bool converts)
{
	bool has_columns = sqlite3_exec(db, "SELECT decider FROM operation LIMIT 0", NULL, NULL,
					NULL) == SQLITE_OK;
	const char *const steps[] = {"BEGIN IMMEDIATE", has_columns ? "" : add_columns,
				     convert_operations, convert_attempts, "COMMIT"};
	int rc = SQLITE_OK;

	if (has_columns && !converts)
		return SQLITE_OK;
	for (size_t i = 0; rc == SQLITE_OK && i < sizeof(steps) / sizeof(steps[0]); i++)
		rc = sqlite3_exec(db, steps[i], NULL, NULL, NULL);
	return rc;
}
