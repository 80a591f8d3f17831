/* One libpq connection in pipeline mode (see connection.h). */
#include "store/postgres/connection.h"

#include "base/err.h"
#include "store/store.h"

#include <ctype.h>
#include <errno.h>
#include <libpq-fe.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PARAMETERS_MAX = 72, SERVER_VERSION_MIN = 150000, UNNAMED = -1, NEXT_HOST_MS = 3000 };

/* A result that the server still owes. */
struct pending {
	pg_reader *reader;
	void *context;
	int prepares; /* index in `prepared`, or UNNAMED */
	bool is_kept, is_commit;
};

/*
 * $1: for this transaction only. Plans are cached while tables are still empty, so the planner is
 * held to index scans. The advisory lock marks the session as a gateway's.
 */
static const char settings_sql[] =
	"SELECT count(set_config(name, value, $1 = 1)), CASE $1"
	" WHEN 1 THEN pg_advisory_xact_lock_shared(" PG_SESSION_MARK ")"
	" ELSE pg_advisory_lock_shared(" PG_SESSION_MARK ") END FROM (VALUES"
	" ('counterfoil.schema', $2::text), ('counterfoil.release', '" COUNTERFOIL_VERSION "'),"
	" ('synchronous_commit', CASE current_setting('synchronous_commit')"
	"  WHEN 'remote_apply' THEN 'remote_apply' ELSE 'on' END),"
	" ('client_min_messages', 'warning'), ('lock_timeout', '2s'),"
	" ('idle_in_transaction_session_timeout', '5s'), ('jit', 'off'),"
	" ('plan_cache_mode', 'force_generic_plan'), ('max_parallel_workers_per_gather', '0'),"
	" ('enable_seqscan', 'off'), ('enable_bitmapscan', 'off'), ('enable_hashjoin', 'off'),"
	" ('enable_mergejoin', 'off'), ('enable_material', 'off')) AS setting(name, value)";

int pg_fail(struct pg_connection *db, int failure, const char *message)
{
	size_t len = 0;

	if (db->failure)
		return db->failure;
	for (; *message && len < sizeof(db->why) - 1; message++) {
		if (!isspace((unsigned char)*message))
			db->why[len++] = *message;
		else if (message[1] && !isspace((unsigned char)message[1]))
			db->why[len++] = ' ';
	}
	db->why[len] = '\0';
	db->failure = failure;
	return failure;
}

void pg_disconnect(struct pg_connection *db)
{
	PQclear(db->rows);
	PQfinish(db->link);
	db->rows = NULL;
	db->link = NULL;
	buf_fini(&db->pending);
	for (int i = 0; i < PG_PREPARED_MAX; i++) {
		free(db->prepared[i]);
		db->prepared[i] = NULL;
	}
}

static int drop(struct pg_connection *db, int failure, const char *message)
{
	pg_fail(db, failure, message);
	pg_disconnect(db);
	return db->failure;
}

static void on_notice(void *context, const PGresult *notice)
{
	const char *severity = PQresultErrorField(notice, PG_DIAG_SEVERITY_NONLOCALIZED);
	struct pg_connection *db = context;

	if (severity && strcmp(severity, "WARNING") == 0)
		db->has_warning = true;
}

/* Asks the server, because a pooler invents the process id and the role that it announces. */
static int set_up_session(struct pg_connection *db)
{
	bool is_read_only = false;
	int backend = 0, r;

	r = pg_get(db,
		   "SELECT pg_backend_pid(),"
		   " pg_is_in_recovery() OR current_setting('transaction_read_only')::boolean",
		   NULL, PG_VALUES(PG(backend), PG(is_read_only)));
	if (r != 0)
		return r;
	if (is_read_only) {
		snprintf(db->why, sizeof(db->why), "the server at \"%s\", port %s is read-only",
			 PQhost(db->link), PQport(db->link));
		return FAIL_STORE;
	}
	if (backend != PQbackendPID(db->link))
		return 0;
	db->is_pooled = false;
	return pg_get(db, settings_sql, PG_VALUES(PG_NUM(0), PG_NUM(PG_SCHEMA_VERSION)), NULL);
}

/*
 * Connects to one host of a URL at a time.
 *
 * libpq can choose among hosts, but it trusts what a host announces at login. PgBouncer keeps
 * announcing what its server once was, also after a promotion or a crash.
 */

enum { OPTIONS_MAX = 128 };

/* A later option overrides an earlier one. The arrays end with NULL. */
struct options {
	const char *names[OPTIONS_MAX + 1], *values[OPTIONS_MAX + 1];
	int count;
};

/* libpq quotes a malformed URL, and takes part of an unescaped password for the host or port. */
static bool is_valid_url(const char *url, const PQconninfoOption *options)
{
	const char *authority = strstr(url, "://"), *last_at = strrchr(url, '@');
	bool is_valid = options && authority;

	for (const PQconninfoOption *option = options; is_valid && option->keyword; option++) {
		if (option->val && strcmp(option->keyword, "port") == 0)
			is_valid = !option->val[strspn(option->val, "0123456789,")];
		else if (option->val && !strstr(option->keyword, "password"))
			is_valid = !strstr(option->val, "password="); /* after a mistyped ? or & */
	}
	return is_valid && (!last_at || last_at == strpbrk(authority + 3, "@/?"));
}

/* 0 unless the option has a value, which may be a list with an item for each host. */
static int count_items(const PQconninfoOption *option)
{
	int count = 1;

	if (!option->val ||
	    (strcmp(option->keyword, "host") != 0 && strcmp(option->keyword, "hostaddr") != 0 &&
	     strcmp(option->keyword, "port") != 0))
		return 0;
	for (const char *at = option->val; *at; at++)
		count += *at == ',';
	return count;
}

static int count_hosts(const PQconninfoOption *options)
{
	int count = 1;

	for (const PQconninfoOption *option = options; option->keyword; option++)
		if (strcmp(option->keyword, "port") != 0 && count_items(option) > count)
			count = count_items(option);
	return count;
}

/* How many hosts the URL lists, and at least 1. 0: it is malformed, and must not be quoted. */
static int pg_host_count(const char *url)
{
	PQconninfoOption *options = PQconninfoParse(url, NULL);
	int count = is_valid_url(url, options) ? count_hosts(options) : 0;

	PQconninfoFree(options);
	return count;
}

/* Cuts the list in place. */
static const char *cut_item(char *list, int index)
{
	for (; index > 0; index--)
		list = strchr(list, ',') + 1;
	list[strcspn(list, ",")] = '\0';
	return list;
}

static void add(struct options *options, const char *name, const char *value)
{
	if (!value || options->count == OPTIONS_MAX)
		return;
	options->names[options->count] = name;
	options->values[options->count++] = value;
}

/* Connect to one of them, which may be a standby. Check the result with PQstatus(). Blocks. */
static PGconn *pg_host_open(const char *url, int index)
{
	PQconninfoOption *parsed = PQconninfoParse(url, NULL);
	struct options options = {0};
	PGconn *link;
	int hosts;

	if (!parsed)
		return NULL;
	hosts = count_hosts(parsed);
	add(&options, "connect_timeout", "3");
	add(&options, "tcp_user_timeout", "10000");
	add(&options, "fallback_application_name", "counterfoil");
	for (PQconninfoOption *option = parsed; option->keyword; option++)
		add(&options, option->keyword,
		    hosts > 1 && count_items(option) == hosts ? cut_item(option->val, index)
							      : option->val);
	add(&options, "client_encoding", "UTF8");
	/* One name can stand for several servers, through DNS or a service file. */
	add(&options, "target_session_attrs", "read-write");
	link = PQconnectdbParams(options.names, options.values, 0);
	if (PQstatus(link) != CONNECTION_OK && strstr(PQerrorMessage(link), "read-only")) {
		PQfinish(link);
		add(&options, "target_session_attrs", "any");
		link = PQconnectdbParams(options.names, options.values, 0);
	}
	PQconninfoFree(parsed);
	return link;
}

static int connect_to_host(struct pg_connection *db, const char *url, int index, int timeout_ms)
{
	*db = (struct pg_connection){
		.timeout_ms = timeout_ms, .round_trips = db->round_trips, .is_pooled = true};
	buf_init(&db->pending, INT32_MAX);
	db->link = pg_host_open(url, index);
	if (PQstatus(db->link) != CONNECTION_OK || PQsetnonblocking(db->link, 1) != 0 ||
	    !PQenterPipelineMode(db->link))
		return drop(db, FAIL_STORE, PQerrorMessage(db->link));
	if (PQserverVersion(db->link) < SERVER_VERSION_MIN)
		return drop(db, FAIL_CONFIG, "the server is too old: use PostgreSQL 15 or newer");
	PQsetNoticeReceiver(db->link, on_notice, db);
	if (set_up_session(db) == 0)
		return 0;
	pg_disconnect(db);
	return FAIL_STORE;
}

int pg_connect(struct pg_connection *db, const char *url)
{
	int timeout_ms = db->timeout_ms, hosts, r = FAIL_STORE;
	char reasons[PG_WHY_SIZE] = "";

	if (db->link)
		return 0;
	db->failure = 0;
	hosts = pg_host_count(url);
	if (!hosts)
		return drop(db, FAIL_CONFIG,
			    "the URL is malformed or has an unknown parameter: use "
			    "postgresql://USER:PASSWORD@HOST:PORT/DATABASE and percent-encode "
			    "special characters");
	for (int i = 0; r == FAIL_STORE && i < hosts; i++) {
		size_t used = strlen(reasons);

		/* A pooler whose server is down accepts the login and then holds every query. */
		r = connect_to_host(db, url, i, i + 1 < hosts ? NEXT_HOST_MS : timeout_ms);
		if (snprintf(reasons + used, sizeof(reasons) - used, "%s%s", used ? "; " : "",
			     db->why) < 0)
			break;
	}
	db->timeout_ms = timeout_ms;
	if (r != 0)
		memcpy(db->why, reasons, sizeof(db->why));
	return r;
}

static void expect(struct pg_connection *db, int was_sent, struct pending pending)
{
	if (!was_sent)
		drop(db, FAIL_BUSY, PQerrorMessage(db->link));
	else if (buf_append(&db->pending, &pending, sizeof(pending)) != 0)
		drop(db, FAIL_STORE, "out of memory");
}

/* The index of `sql` in `prepared`, else a free one, else UNNAMED. */
static int find_prepared(const struct pg_connection *db, const char *sql)
{
	for (int i = 0; !db->is_pooled && i < PG_PREPARED_MAX; i++)
		if (!db->prepared[i] || strcmp(db->prepared[i], sql) == 0)
			return i;
	return UNNAMED;
}

static void send_statement(struct pg_connection *db, const char *sql,
			   const struct pg_value *parameters, struct pending pending)
{
	int lengths[PARAMETERS_MAX], formats[PARAMETERS_MAX], count = 0, sent;
	int index = parameters ? find_prepared(db, sql) : UNNAMED;
	const char *values[PARAMETERS_MAX];
	uint64_t scratch[PARAMETERS_MAX];
	Oid types[PARAMETERS_MAX];
	char name[16];

	for (; parameters && parameters[count].type != PG_END; count++) {
		struct str bytes;

		require(count < PARAMETERS_MAX);
		bytes = pg_encode(parameters[count], &scratch[count]);
		if (!bytes.at)
			drop(db, FAIL_STORE, "out of memory");
		types[count] = pg_oid(parameters[count]);
		values[count] = bytes.at;
		lengths[count] = (int)bytes.len;
		formats[count] = 1;
		db->queued_bytes += bytes.len;
	}
	if (!db->link || db->failure)
		return;
	snprintf(name, sizeof(name), "s%d", index);
	if (index != UNNAMED && !db->prepared[index]) {
		db->prepared[index] = strdup(sql);
		expect(db, db->prepared[index] && PQsendPrepare(db->link, name, sql, count, types),
		       (struct pending){.prepares = index});
	}
	if (index == UNNAMED)
		sent = PQsendQueryParams(db->link, sql, count, types, values, lengths, formats, 1);
	else
		sent = PQsendQueryPrepared(db->link, name, count, values, lengths, formats, 1);
	pending.prepares = UNNAMED;
	expect(db, sent, pending);
}

void pg_send(struct pg_connection *db, const char *sql, const struct pg_value *parameters)
{
	send_statement(db, sql, parameters, (struct pending){0});
}

void pg_send_read(struct pg_connection *db, const char *sql, const struct pg_value *parameters,
		  pg_reader *reader, void *context)
{
	send_statement(db, sql, parameters, (struct pending){.reader = reader, .context = context});
}

/* NULL: disconnected. A timeout never cancels: a cancelled COMMIT skips its replication wait. */
static PGresult *next_result(struct pg_connection *db)
{
	PGresult *result;

	while (PQisBusy(db->link)) {
		int unsent = PQflush(db->link), ready;
		struct pollfd server = {PQsocket(db->link), unsent ? POLLIN | POLLOUT : POLLIN};

		if (!PQisBusy(db->link)) /* flushing reads too */
			break;
		ready = unsent < 0
				? 1
				: poll(&server, 1, db->timeout_ms ? db->timeout_ms : PG_TIMEOUT_MS);
		if (ready == 0 || (ready < 0 && errno != EINTR)) {
			drop(db, FAIL_STORE,
			     "the server or its synchronous standby did not respond in time");
			return NULL;
		}
		if (unsent < 0 || !PQconsumeInput(db->link)) {
			drop(db, FAIL_BUSY, PQerrorMessage(db->link));
			return NULL;
		}
	}
	result = PQgetResult(db->link);
	if (!result)
		drop(db, FAIL_BUSY, "the connection was lost");
	return result;
}

/* Only the primary message is kept: details quote row contents. */
static void read_error(struct pg_connection *db, const PGresult *result)
{
	const char *message = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
	struct str severity = str_from(PQresultErrorField(result, PG_DIAG_SEVERITY_NONLOCALIZED));
	struct str state = str_from(PQresultErrorField(result, PG_DIAG_SQLSTATE));

	if (!message)
		message = PQerrorMessage(db->link);
	if (!str_equal(severity, STR("ERROR")) || str_starts_with(state, STR("08")))
		drop(db, FAIL_BUSY, message);
	else if (str_equal(state, STR("25006"))) /* read-only: look for the new primary */
		drop(db, FAIL_STORE, message);
	else if (str_starts_with(state, STR("40")) || str_equal(state, STR("55P03")))
		pg_fail(db, FAIL_BUSY, message);
	else if (str_starts_with(state, STR("22")) || str_starts_with(state, STR("23")) ||
		 str_starts_with(state, STR("54")))
		pg_fail(db, FAIL_UNPLANNED, message);
	else
		pg_fail(db, FAIL_STORE, message);
}

static bool is_ok(const PGresult *result)
{
	return PQresultStatus(result) == PGRES_COMMAND_OK ||
	       PQresultStatus(result) == PGRES_TUPLES_OK;
}

static void receive(struct pg_connection *db, struct pending pending)
{
	PGresult *result = next_result(db);

	if (!result)
		return;
	if (!is_ok(result)) {
		if (pending.prepares != UNNAMED) {
			free(db->prepared[pending.prepares]);
			db->prepared[pending.prepares] = NULL;
		}
		if (PQresultStatus(result) != PGRES_PIPELINE_ABORTED)
			read_error(db, result);
		db->was_rejected |= db->link && !pending.is_commit;
	} else if (pending.is_kept) {
		PQclear(db->rows);
		db->rows = result;
		result = NULL;
	} else if (pending.reader && !db->failure) {
		int r = pending.reader(pending.context, result);

		if (r < 0)
			pg_fail(db, r, fail_text(r));
	}
	PQclear(result);
	if (db->link)
		PQclear(PQgetResult(db->link)); /* the NULL that ends each statement */
}

static int take_failure(struct pg_connection *db)
{
	int r = db->failure;

	if (!db->is_in_transaction)
		db->failure = 0;
	return r == 0 && !db->link ? FAIL_STORE : r;
}

int pg_wait(struct pg_connection *db)
{
	PGresult *sync;

	if (!db->pending.len)
		return take_failure(db);
	db->round_trips++;
	db->queued_bytes = 0;
	if (!PQpipelineSync(db->link))
		drop(db, FAIL_BUSY, PQerrorMessage(db->link));
	while (db->link && db->pending.len) {
		struct pending pending;

		memcpy(&pending, db->pending.at, sizeof(pending));
		buf_consume(&db->pending, sizeof(pending));
		receive(db, pending);
	}
	sync = db->link ? next_result(db) : NULL;
	if (sync && PQresultStatus(sync) != PGRES_PIPELINE_SYNC) {
		read_error(db, sync);
		pg_disconnect(db);
	}
	PQclear(sync);
	return take_failure(db);
}

int pg_query(struct pg_connection *db, const char *sql, const struct pg_value *parameters)
{
	int r;

	send_statement(db, sql, parameters, (struct pending){.is_kept = true});
	r = pg_wait(db);
	return r < 0 ? r : PQntuples(db->rows);
}

int pg_get(struct pg_connection *db, const char *sql, const struct pg_value *parameters,
	   const struct pg_value *columns)
{
	int count = pg_query(db, sql, parameters);

	if (count <= 0)
		return count < 0 ? count : STORE_ABSENT;
	return columns ? pg_read(db->rows, 0, NULL, columns) : 0;
}

int pg_script(struct pg_connection *db, const char *sql)
{
	PGresult *result;
	int r = pg_wait(db);

	if (r < 0)
		return r;
	PQexitPipelineMode(db->link);
	result = PQexec(db->link, sql);
	if (!is_ok(result))
		read_error(db, result);
	PQclear(result);
	if (db->link && !PQenterPipelineMode(db->link))
		drop(db, FAIL_STORE, PQerrorMessage(db->link));
	return take_failure(db);
}

void pg_begin(struct pg_connection *db)
{
	db->is_in_transaction = true;
	pg_send(db, "BEGIN ISOLATION LEVEL READ COMMITTED", NULL);
	if (db->is_pooled)
		pg_send(db, settings_sql, PG_VALUES(PG_NUM(1), PG_NUM(PG_SCHEMA_VERSION)));
}

int pg_commit(struct pg_connection *db)
{
	int r;

	db->has_warning = false;
	db->was_rejected = db->failure || !db->link;
	send_statement(db, "COMMIT", NULL, (struct pending){.is_commit = true});
	r = pg_wait(db);
	if (r == 0 && !db->has_warning) {
		db->is_in_transaction = false;
		return 0;
	}
	/* An interrupted wait for the standby reports success, with a warning. */
	if (!db->was_rejected) {
		drop(db, FAIL_STORE, "the commit may not have been replicated");
		r = FAIL_UNCERTAIN;
	}
	pg_rollback(db);
	return r;
}

void pg_rollback(struct pg_connection *db)
{
	if (!db->is_in_transaction)
		return;
	db->is_in_transaction = false;
	(void)pg_wait(db);
	pg_send(db, "ROLLBACK", NULL);
	if (pg_wait(db) < 0)
		pg_disconnect(db);
}
