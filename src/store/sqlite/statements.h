/*
 * The statements that are prepared when the store opens, apart from scans.
 *
 * This list has no include guard. ledger.h includes it for the names, and ledger_schema.c, which
 * defines the macros in the SQL, for the texts.
 */
#ifdef STATEMENT

/* clang-format off */
STATEMENT(SQL_BEGIN, "BEGIN IMMEDIATE")
STATEMENT(SQL_COMMIT, "COMMIT")
STATEMENT(SQL_ROLLBACK, "ROLLBACK")
STATEMENT(SQL_OPERATION_INSERT, INSERT_OPERATIONS(ONE))
STATEMENT(SQL_OPERATIONS_INSERT, INSERT_OPERATIONS(EIGHT))
STATEMENT(SQL_OPERATION_GET,
	"SELECT " ROW ", uncertain, accepted_ms, job_state, abs(due), origin,"
	" header_digests, refusal, reason_code, retry_after_ms,"
	" retry_after_of_probe, probe_doubt, decider FROM operation WHERE op = ?1")
STATEMENT(SQL_OPERATION_SETTLE, UPDATE_ROW " WHERE op = ?1") /* leaves the due indexes alone */
STATEMENT(SQL_OPERATION_MOVE,
	UPDATE_ROW ", uncertain = ?11, accepted_ms = ?12, job_state = ?14,"
	" due = ?15, scheduled = ?16, refusal = ?17, reason_code = ?18,"
	" retry_after_ms = ?19, retry_after_of_probe = ?20, probe_doubt = ?21,"
	" decider = ?22 WHERE op = ?1")
STATEMENT(SQL_OPERATION_REFERENCED,
	WITH_REFERENCE
	" AND op <> ?4 AND (?5 = '' OR path = ?5 COLLATE NOCASE) AND account = ?6 AND action = ?7")
STATEMENT(SQL_OPERATION_WITH_RESULT,
	WITH_REFERENCE " AND op <> ?4 AND rtrim(path, '/') = rtrim(?5, '/') COLLATE NOCASE")
STATEMENT(SQL_OPERATION_FAILED_ALIKE,
	"SELECT o.op FROM operation o INDEXED BY operation_failed CROSS JOIN rule r ON "
	"r.op = o.op"
	" WHERE o.state > 5 AND o.action <> '' AND o.account = ?3 AND o.action = ?4"
	" AND (o.state = 6 OR o.accepted_ms <> 0) AND (o.reference = '' OR ?2 = '')"
	" AND r.identity = (SELECT identity FROM rule WHERE op = ?1) LIMIT 1")
STATEMENT(SQL_OPERATION_DUE_PUT, "UPDATE operation SET due = ?2, scheduled = ?3 WHERE op = ?1")
STATEMENT(SQL_OPERATION_FLAGS_PUT, "UPDATE operation SET origin_flags = ?2 WHERE op = ?1")
STATEMENT(SQL_OPERATION_SURVEY,
	"SELECT op, random, origin_flags, created_ms, updated_ms, expires_ms,"
	" abs(due), accepted_ms FROM operation INDEXED BY operation_open"
	" WHERE state = 4 AND state < 5 AND op > ?1 ORDER BY op")
STATEMENT(SQL_OPERATION_RETRIES,
	"SELECT o.op, o.random FROM rule r INDEXED BY rule_retries"
	" CROSS JOIN operation o ON o.op = r.op"
	" WHERE r.retries = ?1 AND r.retries <> 0 ORDER BY r.op LIMIT ?2")
STATEMENT(SQL_RULE_PUT, INSERT_RULES(ONE))
STATEMENT(SQL_RULES_PUT, INSERT_RULES(EIGHT))
STATEMENT(SQL_RULE_GET, "SELECT " RULE " FROM rule WHERE op = ?1")
STATEMENT(SQL_RULE_SENT, "UPDATE rule SET fence = ?2, sent_ms = ?3 WHERE op = ?1")
STATEMENT(SQL_RULE_CHANGE, "UPDATE rule SET flags = ?2, budget = ?3 WHERE op = ?1")
STATEMENT(SQL_RULE_DELETE, "DELETE FROM rule WHERE op = ?1")
STATEMENT(SQL_RULE_IDENTITY, "SELECT identity FROM rule WHERE op = ?1 AND length(identity) > 0")
STATEMENT(SQL_LOCK_PUT,
	"UPDATE lock SET version = ?2, fence = ?3, holder = ?4, since_ms = ?5"
	" WHERE op = ?1")
STATEMENT(SQL_LOCK_GET, "SELECT op, version, fence, holder, since_ms, name FROM lock WHERE op = ?1")
STATEMENT(SQL_LOCK_INSERT, "INSERT INTO lock VALUES(?1, ?7, ?8, ?6, ?2, ?3, ?4, ?5)")
STATEMENT(SQL_LOCKS_HELD,
	"SELECT l.op, o.account, o.op, o.random, o.state, " HAS_WAITER_OF_ACCOUNT
	" FROM operation o INDEXED BY operation_open CROSS JOIN rule r ON r.op = o.op"
	" CROSS JOIN lock l ON l.op = r.lock"
	" WHERE o.state = ?1 AND o.state < 5 AND o.op > ?2 AND l.holder = o.op"
	" ORDER BY o.op")
/* Grouped before the joins: a queue can be long. */
STATEMENT(SQL_LOCKS_AWAITED,
	"SELECT w.lock, o.account, w.lock, w.op, 0, " HAS_WAITER_OF_ACCOUNT
	" FROM (SELECT lock, min(op) AS op FROM line WHERE lock > ?2 GROUP BY lock) w"
	" CROSS JOIN lock l ON l.op = w.lock CROSS JOIN operation o ON o.op = w.op"
	" WHERE l.holder = 0 ORDER BY w.lock")
STATEMENT(SQL_LINE_PUT, "INSERT OR IGNORE INTO line VALUES(?1, ?2)")
STATEMENT(SQL_LINE_DELETE, "DELETE FROM line WHERE lock = ?1 AND op = ?2")
STATEMENT(SQL_LINE_COUNT, "SELECT count(*) FROM line WHERE lock = ?1")
STATEMENT(SQL_BUDGET_PUT, "INSERT INTO budget VALUES(?, ?, ?, ?, ?, ?, ?)")
STATEMENT(SQL_BUDGET_GET,
	"SELECT op, hash, currency, total, used, until_ms, opener"
	" FROM budget WHERE op = ?1")
STATEMENT(SQL_BUDGET_USE, "UPDATE budget SET used = used + ?2 WHERE op = ?1")
STATEMENT(SQL_BUDGET_LIST,
	"SELECT o.op, o.random, o.account, o.action, o.reference,"
	" b.currency, b.total, b.used, b.until_ms, b.op"
	" FROM budget b LEFT JOIN operation o ON o.op = b.opener WHERE b.op < ?1"
	" AND b.opener >= 0 ORDER BY b.op DESC")
STATEMENT(SQL_BUDGET_DELETE, "DELETE FROM budget WHERE op = ?1")
STATEMENT(SQL_REQUEST_PUT, PUT_REQUESTS(ONE))
STATEMENT(SQL_REQUESTS_PUT, PUT_REQUESTS(EIGHT))
STATEMENT(SQL_REQUEST_GET,
	"SELECT method, target, headers, has_body, body, lookup, key_place"
	" FROM request WHERE op = ?1")
STATEMENT(SQL_REQUEST_DELETE, "DELETE FROM request WHERE op = ?1")
STATEMENT(SQL_REQUESTS_DELETE, "DELETE FROM request WHERE op IN (" EIGHT("?") ")")
STATEMENT(SQL_ANSWER_PUT, PUT_ANSWERS(ONE))
STATEMENT(SQL_ANSWERS_PUT, PUT_ANSWERS(EIGHT))
STATEMENT(SQL_ANSWER_GET,
	"SELECT status, is_kept, length, digest, headers, body FROM answer WHERE op = ?1")
STATEMENT(SQL_ANSWER_DELETE, "DELETE FROM answer WHERE op = ?1")
STATEMENT(SQL_ATTEMPT_LAST, "SELECT n FROM attempt WHERE op = ?1 ORDER BY n DESC LIMIT 1")
STATEMENT(SQL_ATTEMPT_INSERT, INSERT_ATTEMPTS(ONE))
STATEMENT(SQL_ATTEMPTS_INSERT, INSERT_ATTEMPTS(EIGHT))
STATEMENT(SQL_ATTEMPT_REMARK, "UPDATE attempt SET remark = ?3 || ?4 WHERE op = ?1 AND n = ?2")
STATEMENT(SQL_FACTS_INSERT, "INSERT OR REPLACE INTO attempt_fact VALUES(?, ?, ?, ?, ?, ?)")
STATEMENT(SQL_FACTS_TRIM,
	"DELETE FROM attempt_fact AS f WHERE op = ?1 AND n <= ?2"
	" AND NOT EXISTS (SELECT 1 FROM attempt WHERE op = ?1 AND n = f.n)")
STATEMENT(SQL_ATTEMPT_END, "UPDATE attempt SET outcome = ?3 WHERE op = ?1 AND n = ?2")
STATEMENT(SQL_ATTEMPT_AMEND,
	"UPDATE attempt SET delivered = ?4 WHERE op = ?1 AND n = ?3"
	" AND EXISTS(SELECT 1 FROM operation WHERE op = ?1 AND random = ?2)")
STATEMENT(SQL_ATTEMPT_TRIM,
	"DELETE FROM attempt WHERE op = ?1 AND n > 1 AND n <= ?2"
	" AND NOT (sends & (?3 >> outcome))")
STATEMENT(SQL_ATTEMPT_TOTALS,
	"SELECT count(*) FILTER (WHERE sends & (?2 >> outcome)),"
	" count(*) FILTER (WHERE n > 1 AND NOT sends"
	" AND substr(remark, 1, 1) IN ('', '0'))" /* ACTOR_CALLER */
	" FROM attempt WHERE op = ?1")
STATEMENT(SQL_ATTEMPT_LIST,
	"SELECT at_ms, iif(n = 1 AND (SELECT first_created FROM operation WHERE op = ?1),"
	" 1, outcome)," /* OUTCOME_CREATED */
	" agent, task, step, request, delivered,"
	" credential, trace, run, client, sends, remark,"
	" note_code, problem, differs_in, error_line"
	" FROM attempt LEFT JOIN attempt_fact USING (op, n) WHERE op = ?1"
	" AND (n = 1 OR n > (SELECT max(n) - ?2 FROM attempt WHERE op = ?1)) ORDER BY n")
STATEMENT(SQL_ATTEMPT_END_OPEN, "UPDATE attempt SET outcome = ?3 WHERE op = ?1 AND outcome = 0")
STATEMENT(SQL_TOKEN_GET, "SELECT op FROM token WHERE hash = ?1")
STATEMENT(SQL_TOKEN_PUT, "INSERT OR REPLACE INTO token VALUES(?1, ?2)")
STATEMENT(SQL_TOKEN_DELETE, "DELETE FROM token WHERE hash = ?1 AND op = ?2")
STATEMENT(SQL_TOKEN_LIST, "SELECT hash FROM token")
STATEMENT(SQL_RUN_GET, "SELECT hints FROM token_run WHERE id = ?1")
STATEMENT(SQL_RUN_PUT, "INSERT INTO token_run VALUES(?1, ?2)")
STATEMENT(SQL_RUN_DELETE, "DELETE FROM token_run WHERE id BETWEEN ?1 AND ?2")
STATEMENT(SQL_RUN_LIST, "SELECT id, hints FROM token_run")
STATEMENT(SQL_ENTRIES, INDEX_ENTRIES("op > ?1 AND op <= ?2") " ORDER BY op")
STATEMENT(SQL_ENTRIES_OF, INDEX_ENTRIES("op = ?1"))
STATEMENT(SQL_ENTRIES_EXCEED, INDEX_ENTRIES("op > ?1 AND op <= ?2") " LIMIT 1 OFFSET ?3")
STATEMENT(SQL_TOMBSTONE_GET, "SELECT until_ms FROM tombstone WHERE op = ?1")
/* OR REPLACE would copy two pages to a statement journal for each row. */
STATEMENT(SQL_TOMBSTONE_PUT, "INSERT INTO tombstone VALUES(?1, ?2, ?3)")
STATEMENT(SQL_EXPIRED_GET,
	"SELECT state, length(body) FROM operation LEFT JOIN answer USING(op)"
	" WHERE op = ?1")
STATEMENT(SQL_OPERATIONS_FROM, "SELECT op, hash, origin FROM operation WHERE op >= ?1 ORDER BY op")
/* purge.c runs those from here to SQL_OPERATIONS_PURGE. */
STATEMENT(SQL_ANSWERS_PURGE, "DELETE FROM answer WHERE op BETWEEN ?1 AND ?2")
STATEMENT(SQL_ATTEMPTS_PURGE, "DELETE FROM attempt WHERE op BETWEEN ?1 AND ?2")
STATEMENT(SQL_FACTS_PURGE, "DELETE FROM attempt_fact WHERE op BETWEEN ?1 AND ?2")
STATEMENT(SQL_ALIASES_PURGE, "DELETE FROM alias WHERE op BETWEEN ?1 AND ?2")
STATEMENT(SQL_ENTRIES_PURGE, "DELETE FROM task_entry WHERE op BETWEEN ?1 AND ?2")
STATEMENT(SQL_REFUSALS_PURGE, "DELETE FROM refusal WHERE op BETWEEN ?1 AND ?2")
STATEMENT(SQL_TERMS_PURGE, "DELETE FROM term WHERE op BETWEEN ?1 AND ?2")
STATEMENT(SQL_PREVIEWS_PURGE,
	"DELETE FROM preview WHERE op BETWEEN ?1 AND ?2 OR op BETWEEN -?2 AND -?1")
STATEMENT(SQL_NOTICES_PURGE, "DELETE FROM notice WHERE op BETWEEN ?1 AND ?2")
STATEMENT(SQL_OPERATIONS_PURGE, "DELETE FROM operation WHERE op BETWEEN ?1 AND ?2")
STATEMENT(SQL_TOMBSTONES_FROM, "SELECT op, hash, NULL FROM tombstone WHERE op >= ?1 ORDER BY op")
STATEMENT(SQL_TOMBSTONES_PURGE, "DELETE FROM tombstone WHERE op BETWEEN ?1 AND ?2")
STATEMENT(SQL_LIST_ALL, "SELECT " CANDIDATE "FROM operation o WHERE o.op < ?1 ORDER BY o.op DESC")
STATEMENT(SQL_LIST_OPEN, CANDIDATES_IN("?2") " ORDER BY o.op DESC")
STATEMENT(SQL_LIST_PENDING,
	CANDIDATES_IN("2") " UNION ALL " CANDIDATES_IN("3") " UNION ALL " CANDIDATES_IN("4")
	" ORDER BY 1 DESC")
STATEMENT(SQL_LIST_TASK, "SELECT " CANDIDATE OF_ATTEMPTS " AND a.task = ?3 ORDER BY a.op DESC")
STATEMENT(SQL_LIST_RUN, "SELECT " CANDIDATE OF_ATTEMPTS " AND a.run = ?3 ORDER BY a.op DESC")
STATEMENT(SQL_LIST_REFERENCE, WITH_REFERENCE " ORDER BY op DESC")
STATEMENT(SQL_LIST_TERM, "SELECT op FROM term WHERE " IN_RANGE " AND hash = ?3 ORDER BY op DESC")
STATEMENT(SQL_REQUESTS, REQUESTS("0", ""))
STATEMENT(SQL_REQUESTS_OF_RUN,
	REQUESTS(IS_RESENT, " AND a.run = ?5 AND ?6 IN ('', o.account) AND ?7 IN ('', a.task)"))
STATEMENT(SQL_TERM_PUT, PUT_TERMS(ONE))
STATEMENT(SQL_TERMS_PUT, PUT_TERMS(EIGHT))
STATEMENT(SQL_ATTEMPT_OF,
	"SELECT max(?2 IN ('', task)) AND max(?3 IN ('', run)) FROM attempt WHERE op = ?1")
STATEMENT(SQL_ATTEMPT_REFUSED, /* attempt_is_refused() */
	"SELECT EXISTS (SELECT 1 FROM attempt a WHERE op = ?1 AND n > 1 AND NOT sends"
	" AND substr(remark, 1, 1) IN ('', '0')"
	" AND CASE " NOTE_CODE " WHEN 1 THEN 0 WHEN 2 THEN 1 ELSE ?2 >> outcome & 1 END)")
STATEMENT(SQL_ATTEMPT_FIRST, "SELECT task, run FROM attempt WHERE op = ?1 AND n = 1")
STATEMENT(SQL_SUMMARY_GET, "SELECT summary FROM operation WHERE op = ?1")
STATEMENT(SQL_SEARCH_ROWS,
	"SELECT op, random, token,"
	" iif(op & 1, (SELECT identity FROM rule WHERE op = o.op), NULL)"
	" FROM operation o WHERE op BETWEEN ?1 AND ?2 ORDER BY op")
STATEMENT(SQL_SEARCH_LAST, "SELECT last FROM search_block ORDER BY first DESC LIMIT 1")
STATEMENT(SQL_SEARCH_BLOCKS,
	"SELECT first, last, tags FROM search_block WHERE first < ?1 ORDER BY first DESC")
STATEMENT(SQL_SEARCH_WINDOW,
	"SELECT first FROM search_block WHERE first < ?1 ORDER BY first DESC "
	"LIMIT 1 OFFSET ?2")
STATEMENT(SQL_SEARCH_BLOCK_OF,
	"SELECT first, last, length(tags),"
	" (SELECT count(*) FROM operation WHERE op BETWEEN b.first AND b.last)"
	" FROM search_block b WHERE first <= ?1 ORDER BY first DESC LIMIT 1")
STATEMENT(SQL_SEARCH_UP_TO,
	"SELECT first, last FROM search_block WHERE first <= ?1 ORDER BY first DESC")
STATEMENT(SQL_SEARCH_FROM,
	"SELECT first, last FROM search_block WHERE last >= ?1 AND first >="
	" coalesce((SELECT max(first) FROM search_block WHERE first <= ?1), 0) "
	"ORDER BY first")
STATEMENT(SQL_SEARCH_VALUES,
	"SELECT op, reference FROM operation WHERE op BETWEEN ?1 AND ?2 AND reference <> ''"
	" UNION ALL SELECT op, task FROM attempt WHERE op BETWEEN ?1 AND ?2 AND task <> ''"
	" UNION ALL SELECT op, run FROM attempt WHERE op BETWEEN ?1 AND ?2 AND run <> ''"
	" UNION ALL SELECT op, hash FROM term WHERE op BETWEEN ?1 AND ?2"
	" UNION ALL SELECT op, list FROM task_entry WHERE " IN_RANGE " AND " ENTRY_HAS_HINT)
STATEMENT(SQL_SEARCH_BYTES, "SELECT coalesce(sum(length(tags)), 0) FROM search_block")
STATEMENT(SQL_SEARCH_PUT, "INSERT INTO search_block VALUES(?1, ?2, ?3)")
STATEMENT(SQL_SEARCH_DELETE, "DELETE FROM search_block WHERE first = ?1")
STATEMENT(SQL_SEARCH_ACCOUNTS,
	"SELECT account FROM search_account WHERE action = ?1"
	" UNION ALL SELECT o.account " WITH_BUSINESS_KEY " AND o.action = ?1 AND r.op > ?2")
STATEMENT(SQL_SEARCH_ACCOUNTS_PUT,
	"INSERT OR IGNORE INTO search_account SELECT o.action, o.account " WITH_BUSINESS_KEY
	" AND r.op BETWEEN ?1 AND ?2")
STATEMENT(SQL_HINTS_NEXT_ID,
	"SELECT first, last, coalesce((SELECT max(id) FROM search_hint"
	" WHERE id BETWEEN first AND last) + 1, first)"
	" FROM search_block WHERE first <= ?1 ORDER BY first DESC")
STATEMENT(SQL_HINTS_GET, "SELECT hints FROM search_hint WHERE id BETWEEN ?1 AND ?2")
STATEMENT(SQL_HINTS_PUT, "INSERT INTO search_hint VALUES(?1, ?2)")
STATEMENT(SQL_HINTS_DELETE, "DELETE FROM search_hint WHERE id BETWEEN ?1 AND ?2")
STATEMENT(SQL_HINTS_LIST,
	"SELECT first, last, hints FROM search_block"
	" LEFT JOIN search_hint ON id BETWEEN first AND last ORDER BY first")
STATEMENT(SQL_APPROVAL_PUT,
	"INSERT OR REPLACE INTO approval VALUES(?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9,"
	" x'', ?10, ?11, ?12, ?13, ?14, ?15, 0)")
STATEMENT(SQL_APPROVAL_GET,
	"SELECT needed, given, stand, asked_ms, expires_ms, policy, alike, agent,"
	" asked_by, asked_agent, answers, agreed, shown FROM approval WHERE op = ?1")
STATEMENT(SQL_APPROVAL_ANSWER,
	"UPDATE approval SET given = ?2, stand = ?3, answers = ?4,"
	" agreed = ?5 WHERE op = ?1")
STATEMENT(SQL_APPROVAL_DELETE, "DELETE FROM approval WHERE op = ?1")
STATEMENT(SQL_APPROVAL_ALIKE,
	"SELECT o.op, o.random FROM approval a INDEXED BY approval_alike"
	" CROSS JOIN operation o ON o.op = a.op WHERE a.alike = ?1"
	" AND a.stand = 1 AND a.op <> ?2 ORDER BY a.op LIMIT ?3")
STATEMENT(SQL_APPROVAL_PREVIOUS,
	"SELECT o.op, o.random, o.updated_ms, a.shown FROM approval a"
	" INDEXED BY approval_done CROSS JOIN operation o ON o.op = a.op"
	" WHERE a.account = ?1 AND a.action = ?2 AND a.done = 1 AND a.op <> ?3"
	" ORDER BY a.op DESC LIMIT 1")
STATEMENT(SQL_APPROVAL_IDENTICAL,
	"SELECT o.op, o.random, o.updated_ms, r.flags FROM (SELECT op FROM approval"
	" INDEXED BY approval_done WHERE account = ?1 AND action = ?2 AND done = 1"
	" ORDER BY op DESC LIMIT ?4) a CROSS JOIN rule r ON r.op = a.op"
	" CROSS JOIN operation o ON o.op = a.op"
	" WHERE r.identity = (SELECT identity FROM rule WHERE op = ?3)"
	" ORDER BY a.op DESC LIMIT 1")
STATEMENT(SQL_APPROVAL_UNKNOWNS,
	"SELECT o.op, o.random FROM operation o INDEXED BY operation_open"
	" CROSS JOIN rule r ON r.op = o.op WHERE o.state = 4 AND o.state < 5"
	" AND o.account = ?1 AND o.op < ?2 AND o.op > ?3"
	" AND r.identity = (SELECT identity FROM rule WHERE op = ?2)"
	" ORDER BY o.op DESC LIMIT ?4")
STATEMENT(SQL_APPROVAL_MARK, "UPDATE approval SET stand = ?2, done = ?3 WHERE op = ?1")
STATEMENT(SQL_APPROVALS_WAITING,
	"SELECT op, account FROM operation INDEXED BY operation_open"
	" WHERE state = 1 AND state < 5 AND op < ?1 ORDER BY op DESC")
STATEMENT(SQL_APPROVALS_PAST,
	"SELECT op, account FROM approval WHERE stand <> 1 AND op < ?1"
	" ORDER BY op DESC")
STATEMENT(SQL_ALIAS_PUT, "INSERT OR REPLACE INTO alias VALUES(?1, ?2, ?3, ?4, ?5)")
STATEMENT(SQL_ALIAS_GET, "SELECT op, delivered_ms, scope, connection FROM alias WHERE hash = ?1")
STATEMENT(SQL_ENTRY_PUT, "INSERT OR REPLACE INTO task_entry VALUES(?,?,?,?,?,?,?,?,?,?,?,?,?,?,?)")
STATEMENT(SQL_ENTRIES_HINTED,
	ENTRIES("WHERE " IN_RANGE " AND list = ?3 AND " ENTRY_HAS_HINT) " ORDER BY op DESC")
STATEMENT(SQL_ENTRIES_INDEXED,
	ENTRIES("INDEXED BY task_entry_list WHERE list = ?3 AND NOT " ENTRY_HAS_HINT) BY_POSITION)
STATEMENT(SQL_ENTRY_OF_WRITE, ENTRIES("WHERE op = ?3 AND flags & 1") BY_POSITION)
STATEMENT(SQL_ENTRIES_MARK, "UPDATE task_entry SET flags = flags | ?2 WHERE op = ?1")
STATEMENT(SQL_REFUSAL_INSERT,
	"INSERT INTO refusal VALUES(?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?)")
STATEMENT(SQL_REFUSALS_GET, REFUSAL_SELECT "FROM refusal" REFUSAL_FILTER)
STATEMENT(SQL_REFUSAL_PUT,
	"UPDATE refusal SET left_ms = ?2, confirmed_by = ?3 WHERE id = ?1 AND "
	"confirmed_by = 0")
STATEMENT(SQL_REFUSALS_ERASE,
	"UPDATE refusal SET request = '' WHERE scope IN (SELECT list FROM "
	"task_entry WHERE op = ?1)")
STATEMENT(SQL_REFUSALS_OF_TASK, REFUSAL_LIST("", "f.request", "f.task = $3"))
STATEMENT(SQL_REFUSALS_OF_RUN, REFUSAL_LIST("", "f.request", "f.run = $3"))
STATEMENT(SQL_REFUSALS_OF_ANY, REFUSAL_LIST("", "f.request", "$3 = ''"))
STATEMENT(SQL_WRITE_LINKS, LINKS_SELECT("", "(SELECT ?1 AS op) w"))
STATEMENT(SQL_KNOWN_PUT, "INSERT OR IGNORE INTO known VALUES(?1)")
STATEMENT(SQL_KNOWN_GET, "SELECT 1 FROM known WHERE agent = ?1")
STATEMENT(SQL_NOTICE_PUT,
	"INSERT INTO notice VALUES(?1, ?2, ?3, ?4, ?4, 0, ?4) ON CONFLICT(op, n)"
	" DO UPDATE SET at_ms = ?4, due_ms = ?4, scheduled = ?4"
	" WHERE due_ms = 0 AND tries = 0")
STATEMENT(SQL_NOTICE_DUE,
	"SELECT n.op, o.random, n.n, n.event, n.at_ms, n.due_ms, n.tries,"
	" o.state, o.epoch, abs(o.due), o.accepted_ms, o.action, o.upstream, o.updated_ms, "
	"o.origin_flags, (SELECT probe FROM rule WHERE op = n.op)"
	" FROM notice n INDEXED BY notice_due LEFT JOIN operation o ON o.op = n.op"
	" WHERE n.due_ms > 0 AND (n.due_ms <= ?1 OR n.scheduled > ?3)"
	" ORDER BY n.due_ms, n.op, n.n LIMIT ?2")
STATEMENT(SQL_NOTICE_NEXT,
	"SELECT due_ms FROM notice INDEXED BY notice_due"
	" WHERE due_ms > 0 AND due_ms > ?1 ORDER BY due_ms LIMIT 1")
STATEMENT(SQL_NOTICE_COUNT,
	"SELECT count(*) FROM (SELECT 1 FROM notice INDEXED BY notice_due"
	" WHERE due_ms > 0 AND (tries > 0 OR due_ms <= ?2) LIMIT ?1)")
STATEMENT(SQL_NOTICE_DONE,
	"UPDATE notice SET due_ms = ?3, scheduled = ?4, tries = tries + ?5 "
	"WHERE op = ?1 AND n = ?2")
STATEMENT(SQL_NOTICE_LAST, "SELECT n FROM notice WHERE op = ?1 AND n <= ?2 ORDER BY n DESC LIMIT 1")
STATEMENT(SQL_PREVIEW_PUT, "INSERT INTO preview VALUES(?1, ?2) ON CONFLICT(op) DO NOTHING")
STATEMENT(SQL_PREVIEW_GET, "SELECT value FROM preview WHERE op = ?1")
STATEMENT(SQL_SUMMARY_ERASE, "UPDATE operation SET summary = '' WHERE op = ?1")
STATEMENT(SQL_PROBE_ERASE, "UPDATE rule SET probe = ?2 WHERE op = ?1")
STATEMENT(SQL_APPROVAL_ERASE, "UPDATE approval SET shown = '' WHERE op = ?1")
STATEMENT(SQL_NOTES_ERASE,
	"UPDATE attempt SET remark = substr(remark, 1, 1) WHERE op = ?1"
	" AND substr(remark, 1, 1) IN ('1', '2')") /* see enum store_actor */
STATEMENT(SQL_FACTS_ERASE, "DELETE FROM attempt_fact WHERE op = ?1 AND error_line <> ''")
STATEMENT(SQL_COUNTER_GET, "SELECT value FROM counter WHERE id = ?1")
STATEMENT(SQL_COUNTER_PUT, "UPDATE counter SET value = ?2 WHERE id = ?1")
STATEMENT(SQL_COUNTER_REPLACE, "REPLACE INTO counter VALUES(?1, ?2)")
STATEMENT(SQL_AUDIT_PUT, "INSERT INTO audit VALUES(?1, ?2)")
STATEMENT(SQL_AUDIT_TIP_GET,
	"SELECT tip, origin, (SELECT value FROM counter WHERE id = ?1),"
	" coalesce((SELECT min(seq) FROM audit), -1) FROM audit_tip WHERE id = 1")
STATEMENT(SQL_AUDIT_TIP_PUT, "UPDATE audit_tip SET tip = ?1 WHERE id = 1")
STATEMENT(SQL_AUDIT_DROP,
	"DELETE FROM audit"
	" WHERE seq < (SELECT max(seq) FROM audit WHERE seq <= ?1)")
STATEMENT(SQL_SECRET_GET, "SELECT value FROM secret WHERE name = ?1")
STATEMENT(SQL_VAULT_PUT, "INSERT OR REPLACE INTO secret VALUES('vault', ?1)")
STATEMENT(SQL_DOCUMENT_IS, "SELECT count(*) FROM document WHERE kind = ?1 AND name = ?2")
STATEMENT(SQL_DOCUMENT_COUNT, "SELECT count(*) FROM document WHERE kind = ?1")
STATEMENT(SQL_DOCUMENT_GET, "SELECT value FROM document WHERE kind = ?1 AND name = ?2")
STATEMENT(SQL_DOCUMENT_PUT, "INSERT OR REPLACE INTO document VALUES(?1, ?2, ?3, ?4)")
STATEMENT(SQL_DOCUMENT_DELETE, "DELETE FROM document WHERE kind = ?1 AND name = ?2")
STATEMENT(SQL_DOCUMENT_LIST,
	"SELECT name, value, updated_ms FROM document WHERE kind = ?1"
	" AND name > ?3 ORDER BY name LIMIT ?2")
STATEMENT(SQL_AUDIT_FROM,
	"SELECT seq, entry FROM audit WHERE seq >= "
	"coalesce((SELECT max(seq) FROM audit WHERE seq <= ?1), ?1)"
	" ORDER BY seq")
/* clang-format on */

#undef STATEMENT
#endif
