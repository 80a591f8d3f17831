/*
 * Pages of locks, budgets, approval requests, notifications and documents.
 *
 * A paged query returns up to one row more than fits. Its second column numbers the candidates, so
 * that a filter which matches little ends its page after STORE_SCAN_MAX of them.
 */
#include "store/postgres/ledger.h"

/* $1 cursor, $2 account, $3 rows that fit, $4 candidates at most, $5 the query's own. */
/* clang-format off */
#define PAGE(order, candidates) \
	"SELECT op, n FROM (SELECT *, row_number() OVER (ORDER BY op " order " ROWS CURRENT ROW)" \
	" AS n FROM (" candidates " ORDER BY 1 " order " LIMIT $4 + 1) c) c" \
	" WHERE n > $4 OR $2 IN ('', account) ORDER BY op " order " LIMIT $3 + 1"
#define ACCOUNT_OF(op) "(SELECT account FROM counterfoil.operation WHERE op = " op ")"
/* An account also sees another's lock that it waits for. */
#define WAITER_OR(lock, account) \
	"coalesce((SELECT account FROM counterfoil.line q JOIN counterfoil.operation USING (op)" \
	" WHERE $2 <> '' AND q.lock = " lock " AND account = $2 LIMIT 1), " account ") AS account"

static const char held_sql[] = PAGE("ASC",
	"SELECT op, " WAITER_OR("(SELECT lock FROM counterfoil.rule WHERE op = o.op)", "account")
	" FROM counterfoil.operation o WHERE state = $5 AND state < 5 AND op > $1"
	" AND op = (SELECT holder FROM counterfoil.lock"
	"  WHERE op = (SELECT lock FROM counterfoil.rule WHERE op = o.op))");
static const char awaited_sql[] = PAGE("ASC",
	"SELECT lock AS op, " WAITER_OR("w.lock", ACCOUNT_OF("w.first"))
	" FROM (SELECT lock, min(op) AS first FROM counterfoil.line WHERE lock > $1 GROUP BY 1) w"
	" WHERE (SELECT holder FROM counterfoil.lock WHERE op = w.lock) = 0");
static const char budgets_sql[] = PAGE("DESC",
	"SELECT op, " ACCOUNT_OF("b.opener") " AS account"
	" FROM counterfoil.budget b WHERE op < $1 AND until_ms > $5 AND opener >= 0");
static const char pending_sql[] = PAGE("DESC",
	"SELECT op, account FROM counterfoil.operation WHERE state = 1 AND op < $1");
static const char decided_sql[] = PAGE("DESC",
	"SELECT op, account FROM counterfoil.approval WHERE stand <> 1 AND op < $1");

/* $1 now, $2 limit, $3 clock slack, $4 this gateway, $5 lease, $6 is_exclusive. */
#define LEASED_ELSEWHERE \
	"abs($1 - leased_ms) <= $5" \
	" AND owner = ANY(ARRAY(SELECT id FROM counterfoil.owner WHERE id <> $4))"
#define DUE_NOTICES \
	"SELECT op, n, event, at_ms, due_ms, tries FROM counterfoil.notice" \
	" WHERE due_ms > 0 AND (due_ms <= $1 OR scheduled_ms > $1 + $3)" \
	" AND NOT (" LEASED_ELSEWHERE ") AND ($6 = 0 OR NOT EXISTS" \
	"  (SELECT FROM counterfoil.notice WHERE due_ms > 0 AND " LEASED_ELSEWHERE "))" \
	" ORDER BY due_ms, op, n LIMIT $2"
#define READ_NOTICES \
	" SELECT op, o.random, n, event, at_ms, due_ms, tries, o.state, o.epoch, o.next_ms," \
	" o.accepted_ms, o.action, o.upstream, o.updated_ms, o.origin_flags, r.* FROM due" \
	" LEFT JOIN LATERAL" \
	" (SELECT probe, is_sealed FROM counterfoil.rule WHERE op = due.op LIMIT 1) r ON true" \
	" LEFT JOIN LATERAL" \
	" (SELECT random, state, epoch, due_ms AS next_ms, accepted_ms, action, upstream," \
	"  updated_ms, origin_flags FROM counterfoil.operation WHERE op = due.op LIMIT 1)" \
	" o ON true ORDER BY due_ms, op, n"

static const char peek_notices_sql[] = "WITH due AS (" DUE_NOTICES ")" READ_NOTICES;
static const char lease_notices_sql[] =
	"WITH due AS (" DUE_NOTICES " FOR UPDATE SKIP LOCKED),"
	" leased AS (UPDATE counterfoil.notice t SET owner = $4, leased_ms = $1"
	"  FROM due WHERE t.op = due.op AND t.n = due.n)" READ_NOTICES;

/*
 * Clients' attempts before operation $1 and number $2; $3 limit, $4 run. The first attempt is in
 * the operation's row, and the index by run omits running operations.
 */
#define ATTEMPTS(table, n, code, filter) \
	"(SELECT op, " n " AS n, at_ms, outcome, sends, " code " FROM counterfoil." table \
	" t WHERE actor = 0 AND op <= $1 AND (op, " n ") < ($1, $2)" filter \
	" ORDER BY 1 DESC, 2 DESC LIMIT $3)"
#define OF_RUN \
	" AND run = $4 AND run <> '' AND (task = $6 OR $6 = '') AND" \
	" ((SELECT account FROM counterfoil.operation WHERE op = t.op LIMIT 1) = $5 OR $5 = '')"
/* The outcomes are OUTCOME_CREATED and OUTCOME_UNKNOWN. */
#define IS_RESENT \
	"(SELECT count(*) FROM (SELECT FROM counterfoil.attempt l WHERE l.op = a.op AND l.n > a.n" \
	" AND l.sends = 1 AND l.outcome IN (1, 11) AND l.run <> $4 AND l.actor = 0 LIMIT 1) l)"
#define REQUESTS(is_resent, filter) \
	"SELECT a.op, random, n, at_ms, outcome, state, sends, note_code, " is_resent " FROM (" \
	ATTEMPTS("operation", "1", "0 AS note_code", " AND state <> 3" filter) " UNION ALL " \
	ATTEMPTS("operation", "1", "0", " AND state = 3" filter) " UNION ALL " \
	ATTEMPTS("attempt", "n", "note_code", filter) ") a," \
	" LATERAL (SELECT random, state FROM counterfoil.operation WHERE op = a.op LIMIT 1) o" \
	" ORDER BY a.op DESC, n DESC LIMIT $3"
/* clang-format on */

struct page {
	const char *sql;
	int64_t cursor, parameter;
	bool ascends;
	size_t taken;
	/* 0; STORE_ABSENT: it is gone; STORE_FULL: the page ends before it. */
	int (*add)(struct ledger *ledger, struct store_command *command, int64_t key);
};

static int fill_page(struct pg_ledger *pg, struct store_command *command, struct page page)
{
	struct row_hit hits[STORE_LIST_MAX + 1];
	size_t room = command->page.limit - page.taken;
	int count = pg_query_hits(
		pg, page.sql,
		PG_VALUES(PG_NUM(page.cursor || page.ascends ? page.cursor : INT64_MAX),
			  PG(command->page.filter_account), PG_NUM(room), PG_NUM(STORE_SCAN_MAX),
			  PG(page.parameter)),
		hits, STORE_LIST_MAX + 1);
	int r = pg_load_hits(pg, hits, count);

	for (int i = 0; r >= 0 && r != STORE_FULL && i < count; i++) {
		bool fits = (size_t)i < room && hits[i].value <= STORE_SCAN_MAX;

		id_make(hits[i].key + (page.ascends ? -1 : 1), 0, &command->page.next_before);
		r = fits ? page.add(&pg->base, command, hits[i].key) : STORE_FULL;
	}
	command->page.has_more = r == STORE_FULL;
	return r < 0 ? r : 0;
}

static bool is_visible(const struct store_command *command, struct str account)
{
	return !command->page.filter_account.len ||
	       str_equal(command->page.filter_account, account);
}

/* Lists the lock under the account of its holder, or else of its first waiter. */
static int add_lock(struct ledger *ledger, struct store_command *command, int64_t key)
{
	struct store_lock *lock = &command->locks.locks[command->locks.lock_count];
	struct row_hit line[STORE_WAITERS_LISTED] = {0};
	struct store_operation first = {0};
	int count, r;
	const struct pg_lock *row = pg_fetch(pg_of(ledger), TABLE_LOCK, pg_number(key), &r);

	if (!row)
		return r;
	count = row->waiting ? ledger_read_line(ledger, key, line, STORE_WAITERS_LISTED) : 0;
	r = pg_load_hits(pg_of(ledger), line, count);
	if (r == 0)
		r = ledger->rows->operation_get(
			ledger, row->lock.holder ? row->lock.holder : line->key, NULL, &first);
	if (r != 0)
		return r;
	*lock = (struct store_lock){.account = arena_str(command->mem, first.account),
				    .waiting = (size_t)row->waiting};
	if (row->lock.holder) {
		lock->holder = first.id;
		lock->holder_state = first.state;
	}
	r = ledger_describe_lock(ledger, command, &row->lock, line, count, lock);
	command->locks.lock_count += /* it may have changed hands */
		is_visible(command, first.account) || lock->waiting;
	return r;
}

static int add_lock_of(struct ledger *ledger, struct store_command *command, int64_t holder)
{
	struct ledger_rule rule;
	int r = ledger_read_rule(ledger, holder, &rule);

	return r == 0 ? add_lock(ledger, command, rule.lock) : r;
}

static int list_locks(struct pg_ledger *pg, struct store_command *command)
{
	struct page page = {.cursor = id_op(&command->page.before), .ascends = true};

	for (enum store_lock_part part = command->locks.lock_part; part < LOCKS_PARTS; part++) {
		int r;

		page.sql = part == LOCKS_AWAITED ? awaited_sql : held_sql;
		page.add = part == LOCKS_AWAITED ? add_lock : add_lock_of;
		page.parameter = part == LOCKS_RUNNING ? STATE_RUNNING : STATE_UNKNOWN;
		page.taken = command->locks.lock_count;
		r = fill_page(pg, command, page);
		if (command->page.has_more)
			command->locks.lock_part = part;
		if (r < 0 || command->page.has_more)
			return r;
		page.cursor = 0;
	}
	return 0;
}

static int add_budget(struct ledger *ledger, struct store_command *command, int64_t key)
{
	struct store_budget *budget = &command->budgets.budgets[command->budgets.budget_count];
	struct pg_connection *db = &pg_of(ledger)->writer.db;
	int r = pg_get(db,
		       "SELECT o.op, random, account, action, reference, currency, total, used,"
		       " until_ms FROM counterfoil.budget b"
		       " LEFT JOIN counterfoil.operation o ON o.op = b.opener WHERE b.op = $1",
		       PG_VALUES(PG(key)), NULL);

	if (r == 0)
		r = pg_read(db->rows, 0, command->mem,
			    PG_VALUES(PG_ID(budget->opener), PG(budget->account),
				      PG(budget->action), PG(budget->reference),
				      {PG_CURRENCY, budget->currency}, PG(budget->total),
				      PG(budget->used), PG(budget->until_ms)));
	command->budgets.budget_count += r == 0;
	return r;
}

static int list_budgets(struct pg_ledger *pg, struct store_command *command)
{
	const struct page page = {.sql = budgets_sql,
				  .cursor = id_op(&command->page.before),
				  .parameter = lapse_now(&pg->base.lapse, pg->base.env),
				  .add = add_budget};

	return fill_page(pg, command, page);
}

static int list_approvals(struct pg_ledger *pg, struct store_command *command)
{
	struct page page = {.sql = pending_sql,
			    .cursor = id_op(&command->page.before),
			    .add = ledger_list_approval};
	int r;

	if (!command->list.is_past) {
		r = fill_page(pg, command, page);
		if (r < 0 || command->page.has_more ||
		    command->list.filter_state == STATE_AWAITING_APPROVAL)
			return r;
		page.cursor = 0;
	}
	page.sql = decided_sql;
	page.taken = command->list.found_count;
	r = fill_page(pg, command, page);
	command->list.is_past |= r == 0;
	return r;
}

static int read_notices(struct pg_ledger *pg, struct store_command *command)
{
	struct store_notices *notices = &command->notices;
	struct pg_connection *db =
		pg_flush(pg); /* a new notice must meet its operation's new state */
	int r = 0, count = pg_query(db, pg->is_writing ? lease_notices_sql : peek_notices_sql,
				    PG_VALUES(PG(pg->base.now_ms), PG_NUM(notices->limit),
					      PG_NUM(CLOCK_SLACK_MS), PG(pg->base.owner),
					      PG_NUM(STORE_LEASE_MS), PG(notices->is_exclusive)));

	if (count < 0)
		return count;
	notices->notices =
		arena_zalloc(command->mem, ((size_t)count + 1) * sizeof(*notices->notices));
	if (!notices->notices)
		return FAIL_MEMORY;
	for (int i = 0; r == 0 && i < count; i++) {
		struct store_notice *notice = &notices->notices[notices->notice_count++];
		struct store_operation row = {0};
		struct stored_text probe = {};

		r = pg_read(db->rows, i, command->mem,
			    PG_VALUES(PG_ID(notice->id), PG(notice->number), PG(notice->event),
				      PG(notice->at_ms), PG(notice->due_ms), PG(notice->tries),
				      PG(notice->state), PG(notice->epoch),
				      PG(notice->operation_due_ms), PG(notice->accepted_ms),
				      PG(notice->action), PG(notice->upstream), PG(row.updated_ms),
				      PG(row.origin.flags), PG(probe.bytes), PG(probe.is_sealed)));
		ledger_describe_notice(&pg->base, notice, &row, probe, command->mem);
	}
	return r;
}

static int list_notices(struct pg_ledger *pg, struct store_command *command)
{
	struct store_notices *notices = &command->notices;
	int r = notices->is_exclusive ? pg_lock_topic(pg, STR("notice"), STR("")) : 0;

	require(notices->limit >= 1 && notices->limit <= STORE_NOTICES_MAX);
	notices->notice_count = 0;
	if (r == 0)
		r = read_notices(pg, command);
	if (r < 0)
		return r;
	return pg_get(
		&pg->writer.db,
		"SELECT count(*),"
		" (SELECT min(due_ms) FROM counterfoil.notice WHERE due_ms > 0 AND due_ms > $1)"
		" FROM (SELECT FROM counterfoil.notice"
		"  WHERE due_ms > 0 AND (tries > 0 OR due_ms <= $1) LIMIT $2) n",
		PG_VALUES(PG(pg->base.now_ms), PG_NUM(STORE_NOTICES_COUNTED)),
		PG_VALUES(PG(notices->notices_waiting), PG(notices->due_ms)));
}

/*
 * A DOCUMENT_CHANGE row is named after a revision from before its commit, and each change adds 1 to
 * the revision. So the rows are complete if their number is the difference. Otherwise some were
 * pruned. The one statement sees both in one snapshot.
 */
static int query_changes(struct pg_connection *db, int64_t revision)
{
	return pg_query(
		db,
		"WITH c AS (SELECT get_byte(name, 8)::bigint kind, substr(name, 10) AS name"
		" FROM counterfoil.document WHERE kind = $1 AND name >= int8send($2) LIMIT $3)"
		" SELECT coalesce(value, ''), coalesce(is_sealed, 0), c.kind,"
		" coalesce(updated_ms, 0), c.name FROM c LEFT JOIN LATERAL (SELECT *"
		"  FROM counterfoil.document WHERE kind = c.kind AND name = c.name LIMIT 1) d"
		" ON true WHERE (SELECT count(*) FROM c) ="
		"  (SELECT document_revision - $2 FROM counterfoil.cluster)",
		PG_VALUES(PG_NUM(DOCUMENT_CHANGE), PG(revision), PG_NUM(STORE_DOCUMENTS_MAX)));
}

static int query_page(struct pg_connection *db, const struct store_kept *page)
{
	struct str after = page->after.len ? page->after : STR("");

	return pg_query(db,
			"SELECT value, is_sealed, kind, updated_ms, name FROM counterfoil.document"
			" WHERE kind = $1 AND name > $2 ORDER BY name LIMIT nullif($3, 0)",
			PG_VALUES(PG(page->kind), PG(after), PG(page->limit)));
}

static int list_documents(struct pg_ledger *pg, struct store_command *command)
{
	struct pg_connection *db = &pg->writer.db;
	int64_t revision = command->kept.revision;
	int r = 0, count = revision ? query_changes(db, revision) : query_page(db, &command->kept);

	if (revision && !count)
		return STORE_ABSENT;
	command->kept.document_count = 0;
	if (count < 0)
		return count;
	command->kept.documents =
		arena_zalloc(command->mem, ((size_t)count + 1) * sizeof(*command->kept.documents));
	if (!command->kept.documents)
		return FAIL_MEMORY;
	for (int i = 0; r == 0 && i < count; i++) {
		struct store_document *out = &command->kept.documents[i];
		struct stored_text value = {0};

		if (pg_read(db->rows, i, NULL,
			    PG_VALUES(PG(value.bytes), PG(value.is_sealed), PG(out->kind),
				      PG(out->updated_ms), PG(out->name))) != 0)
			return FAIL_STORE;
		out->name = arena_str(command->mem, out->name);
		if (!out->name.at)
			return FAIL_MEMORY;
		if (!revision || value.bytes.len)
			r = ledger_unseal_text(&pg->base, document_place(out), value, command->mem,
					       &out->value);
		command->kept.document_count += r == 0;
	}
	if (r == 0 && revision)
		command->kept.revision += count;
	return r;
}

static int survey_unknown(struct pg_ledger *pg, struct store_survey *survey)
{
	struct pg_connection *db = &pg->writer.db;
	struct store_operation row = {.state = STATE_UNKNOWN};
	int r = 0,
	    count = pg_query(db,
			     "SELECT op, random, origin_flags, created_ms, updated_ms, expires_ms,"
			     " due_ms, accepted_ms FROM counterfoil.operation"
			     " WHERE state = 4 AND state < 5 AND op > $1 ORDER BY op LIMIT $2",
			     PG_VALUES(PG(survey->after), PG_NUM(STORE_SURVEY_MAX)));

	for (int i = 0; i < count; i++) {
		r = pg_read(db->rows, i, NULL,
			    PG_VALUES(PG_ID(row.id), PG(row.origin.flags), PG(row.created_ms),
				      PG(row.updated_ms), PG(row.expires_ms), PG(row.due_ms),
				      PG(row.job.accepted_ms)));
		if (r < 0 || !ledger_survey_add(&pg->base, survey, &row))
			break;
	}
	return count < 0 ? count : r;
}

static int list_requests(struct pg_connection *db, struct store_requests *requests)
{
	int64_t after = id_op(&requests->after.id);
	int r = 0,
	    count = pg_query(
		    db, requests->run.len ? REQUESTS(IS_RESENT, OF_RUN) : REQUESTS("0::bigint", ""),
		    PG_VALUES(PG_NUM(after ? after : INT64_MAX), PG(requests->after.number),
			      PG_NUM(STORE_REQUESTS_MAX), PG(requests->run), PG(requests->account),
			      PG(requests->task)));

	for (int i = 0; r == 0 && i < count; i++) {
		struct store_request_row *row = &requests->rows[requests->count++];
		struct store_attempt attempt = {0};

		r = pg_read(db->rows, i, NULL,
			    PG_VALUES(PG_ID(row->id), PG(row->number), PG(row->at_ms),
				      PG(attempt.outcome), PG(row->state), PG(attempt.sends),
				      PG(attempt.note_code), PG(row->is_resent)));
		row->outcome = attempt.outcome;
		row->is_held = attempt_is_held(&attempt);
		row->is_refused = attempt_is_refused(&attempt);
	}
	return count < 0 ? count : r;
}

static int list(struct ledger *ledger, struct store_command *command)
{
	struct pg_ledger *pg = pg_of(ledger);

	if (command->kind == STORE_KEPT)
		return list_documents(pg, command);
	if (command->kind == STORE_NOTICES)
		return list_notices(pg, command);
	if (command->kind == STORE_REQUESTS)
		return list_requests(&pg->writer.db, &command->requests);
	if (command->kind == STORE_SURVEY)
		return survey_unknown(pg, &command->survey);
	if (command->kind == STORE_LOCKS)
		return list_locks(pg, command);
	if (command->kind == STORE_BUDGETS)
		return list_budgets(pg, command);
	return command->kind == STORE_LIST ? pg_search(pg, command) : list_approvals(pg, command);
}

void pg_list_rows(struct row_ops *rows)
{
	rows->list = list;
	rows->list_related = pg_list_related;
}
