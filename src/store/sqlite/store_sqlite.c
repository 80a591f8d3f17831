/*
 * The embedded store: the ledger as the committer's engine.
 *
 * A first write only appends. Whatever is found by a hash goes through index.c, since an SQL index
 * on a hash would cost a page of write-ahead log for each row.
 *
 * How a commit can fail, and what is said then:
 *   the disk is full             nothing was changed; the next commit may succeed
 *   a write or an fsync failed   the file is closed and opened again. SQLite recovers what
 *                                reached the log, a checkpoint makes that durable, and the
 *                                number of the batch says whether ours is in it
 *   it cannot be opened again    uncertain; opening is tried again before later batches
 */
#include "store/sqlite/ledger.h"

#include "base/err.h"
#include "base/explain.h"
#include "base/file_io.h"
#include "store/directory.h"
#include "store/sqlite/row_queue.h"
#include "store/sqlite/search.h"
#include "store/sqlite/search_values.h"
#include "store/sqlite/snapshot.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { FAILED_COMMIT_BYTES = 16 * 1024 * 1024 };

enum {
	CHECKPOINT_BYTES = 4000 * 1024, /* of the write-ahead log */
	REVIVE_MS = 100,		/* between two tries to open a broken file again */
};

static bool engine_look(struct engine *engine, struct store_command *command);
static int engine_begin(struct engine *engine);
static int engine_apply(struct engine *engine, struct store_command *command);
static void engine_flush(struct engine *engine);
static int engine_commit(struct engine *engine);
static void engine_rollback(struct engine *engine);
static void engine_tidy(struct engine *engine);
static int64_t engine_tidy_due_ms(struct engine *engine);
static void engine_count(struct engine *engine, uint64_t out_counts[STATE_COUNT]);
static enum store_outage engine_find_outage(struct engine *engine, bool is_healthy);
static void engine_close(struct engine *engine);

static const struct engine_kind sqlite_kind = {
	.look = engine_look,
	.begin = engine_begin,
	.apply = engine_apply,
	.flush = engine_flush,
	.commit = engine_commit,
	.rollback = engine_rollback,
	.tidy = engine_tidy,
	.tidy_due_ms = engine_tidy_due_ms,
	.count = engine_count,
	.find_outage = engine_find_outage,
	.close = engine_close,
};

static int secure(struct sqlite_ledger *ledger);
static int sweep(struct sqlite_ledger *ledger, uint64_t *out_interrupted);
static int look_again(struct sqlite_ledger *ledger, int64_t wanted_batch);
static void close_as_it_is(struct sqlite_ledger *ledger);

static struct sqlite_ledger *ledger_of(struct engine *engine)
{
	return list_entry(engine, struct sqlite_ledger, base.engine);
}

struct sqlite_ledger *ledger_new(const char *path, const struct env *env, struct log *log)
{
	struct sqlite_ledger *ledger = calloc(1, sizeof(*ledger));

	if (!ledger)
		return NULL;
	ledger->base.engine.kind = &sqlite_kind;
	ledger->base.rows = &sqlite_rows;
	ledger->base.audit_text = &ledger->audit.text;
	ledger->base.env = env;
	ledger->base.log = log;
	ledger->lock_fd = -1;
	lapse_now(&ledger->base.lapse, env);
	buf_init(&ledger->base.sealed, INT32_MAX);
	ledger->wal_bytes_due = CHECKPOINT_BYTES;
	if (asprintf(&ledger->path, "%s/counterfoil.db", path) < 0)
		ledger->path = NULL;
	ledger->queue = row_queue_new();
	if (ledger->path && ledger->queue)
		return ledger;
	free(ledger->queue);
	free(ledger->path);
	free(ledger);
	return NULL;
}

int store_open_sqlite(const char *path, const struct store_options *options, const struct env *env,
		      struct log *log, struct store **out_store, uint64_t *out_interrupted,
		      char *why, size_t why_size)
{
	static const struct store_options none;
	struct sqlite_ledger *ledger;
	int r;

	/* One thread has the connection. Refused, harmlessly, where SQLite is in use already. */
	sqlite3_config(SQLITE_CONFIG_MULTITHREAD);
	sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
	ledger = ledger_new(path, env, log);
	if (!ledger)
		return explain(fail(FAIL_MEMORY), why, why_size, "out of memory while opening %s",
			       path);
	options = options ? options : &none;
	ledger->base.vault = options->vault;
	r = store_lock_directory(path, &ledger->lock_fd, why, why_size);
	if (r == 0)
		r = store_owner_take(path, &ledger->owner, why, why_size);
	if (r == 0) {
		ledger->base.permit = store_owner_permit(ledger->owner);
		snapshot_remove_stale(path);
		r = ledger_connect(ledger, why, why_size);
	}
	if (r == 0)
		r = ledger_check_vault(ledger, why, why_size);
	if (r == 0)
		r = ledger_audit_open(ledger, options->audit, path, why, why_size);
	if (r == 0) {
		r = secure(ledger);
		if (r == 0)
			ledger_epoch_finish(ledger); /* an erasure that a crash interrupted */
		if (r == 0)
			r = sweep(ledger, out_interrupted);
		if (r == 0)
			r = ledger_audit_start(ledger);
		if (r < 0)
			snprintf(why, why_size,
				 "%s cannot be written; check its disk for free space and errors, "
				 "and start again",
				 ledger->path);
	}
	if (r < 0) {
		ledger_free(ledger);
		return r == FAIL_MEMORY ? r : FAIL_STORE;
	}
	search_catch_up(ledger);
	ledger->base.engine.log.drafts = ledger->audit.drafts;
	r = committer_start(&ledger->base.engine, env, log, out_store);
	if (r < 0)
		snprintf(why, why_size, "out of memory while opening %s", path);
	return r;
}

static int sync_log(struct sqlite_ledger *ledger)
{
	char name[PATH_MAX];
	[[gnu::cleanup(file_close)]] int fd = -1;

	snprintf(name, sizeof(name), "%s-wal", ledger->path);
	fd = open(name, O_RDWR | O_CLOEXEC);
	if (fd < 0)
		return errno == ENOENT ? 0 : fail_errno(FAIL_STORE, errno);
	return fsync(fd) == 0 ? 0 : fail_errno(FAIL_STORE, errno);
}

/*
 * The last owner may have died between writing and syncing: what it left in the log is made
 * durable before anything of it is told. Where there is no room for a checkpoint a sync will do.
 */
static int secure(struct sqlite_ledger *ledger)
{
	int rc =
		sqlite3_wal_checkpoint_v2(ledger->db, NULL, SQLITE_CHECKPOINT_TRUNCATE, NULL, NULL);

	return rc == SQLITE_OK ? 0 : sync_log(ledger);
}

/* What was running when the last owner stopped: nobody knows what became of it. */
static int sweep(struct sqlite_ledger *ledger, uint64_t *out_interrupted)
{
	const uint64_t *counts = ledger->base.counts;
	int r;

	*out_interrupted = 0;
	if (!counts[STATE_RUNNING] && !counts[STATE_UNKNOWN] && !counts[STATE_QUEUED] &&
	    !counts[STATE_AWAITING_APPROVAL])
		return 0;
	r = engine_begin(&ledger->base.engine);
	if (r < 0)
		return r;
	ledger->base.now_ms = env_wall_ms(ledger->base.env);
	r = ledger_sweep(&ledger->base, out_interrupted);
	if (r == 0)
		return engine_commit(&ledger->base.engine);
	engine_rollback(&ledger->base.engine);
	return r;
}

/* Close without a checkpoint: what is in the log is looked at first. */
static void close_as_it_is(struct sqlite_ledger *ledger)
{
	sqlite3_db_config(ledger->db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
	ledger_disconnect(ledger);
}

/*
 * Open a file that had to be closed. What SQLite finds in the log was perhaps never synced (a sync
 * that failed once may pretend to have gone well the next time), so nothing of it is told before
 * a checkpoint has written it anew. True: it is open, and all that it says is durable.
 */
static bool reopen(struct sqlite_ledger *ledger)
{
	char why[512];

	if (ledger_connect(ledger, why, sizeof(why)) < 0) {
		log_note(ledger->base.log, LOG_ERROR, "store_not_opened", "why", why);
		return false;
	}
	if (sqlite3_wal_checkpoint_v2(ledger->db, NULL, SQLITE_CHECKPOINT_TRUNCATE, NULL, NULL) ==
	    SQLITE_OK)
		return true;
	log_note(ledger->base.log, LOG_ERROR, "store_not_opened", "why",
		 sqlite3_errmsg(ledger->db));
	close_as_it_is(ledger);
	return false;
}

/* Is the file open? One that had to be closed is opened again, not too often. */
static bool is_usable(struct sqlite_ledger *ledger)
{
	int64_t now_ms;

	store_owner_confirm(ledger->owner);
	if (ledger->db)
		return true;
	now_ms = env_monotonic_ms(ledger->base.env);
	if (now_ms < ledger->revive_ms && !ledger->base.engine.is_closing)
		return false;
	ledger->revive_ms = now_ms + REVIVE_MS;
	return reopen(ledger);
}

/*
 * Is the file still where the next gate will look for it? What is promised into one that was
 * removed, or moved away, or replaced by another, is lost with this process.
 */
static bool is_in_place(struct sqlite_ledger *ledger)
{
	bool was_missed = ledger->is_missed;

	ledger->is_missed = !ledger_is_in_place(ledger);
	if (ledger->is_missed && !was_missed)
		log_note(ledger->base.log, LOG_ERROR, "store_gone", "why",
			 "the database was removed, moved or replaced; restore it, or restart the "
			 "gateway");
	return !ledger->is_missed;
}

static bool engine_look(struct engine *engine, struct store_command *command)
{
	struct sqlite_ledger *ledger = ledger_of(engine);
	bool is_answered;

	if (command->kind != STORE_COUNT_STATES && !is_usable(ledger)) {
		if (command->kind == STORE_LIST)
			sqlite_list_end(command);
		command->result = FAIL_STORE;
		return true;
	}
	if (command->kind == STORE_SNAPSHOT) {
		command->result = snapshot_command(ledger, &command->snapshot);
		return true;
	}
	if (command->kind == STORE_EXCLUDE_OLDER) {
		command->result = engine->admits_older ? ledger_exclude_older(ledger) : 0;
		if (command->result < 0)
			close_as_it_is(ledger);
		return true;
	}
	if (command->kind == STORE_ROTATE || command->kind == STORE_ERASE)
		snapshot_end(ledger, "The audit keys changed during the backup. Run it again.");
	ledger->base.now_ms = env_wall_ms(ledger->base.env);
	is_answered = ledger_look(&ledger->base, command);
	sql_release(&ledger->base);
	return is_answered;
}

static int engine_begin(struct engine *engine)
{
	struct sqlite_ledger *ledger = ledger_of(engine);

	if (!is_usable(ledger) || !is_in_place(ledger))
		return FAIL_STORE;
	index_begin(ledger);
	memcpy(ledger->counts_before, ledger->base.counts, sizeof(ledger->base.counts));
	ledger->waiting_before = ledger->base.waiting;
	ledger->acknowledged_before_ms = engine->acknowledged_ms;
	ledger_audit_begin(&ledger->audit);
	ledger->purged_count = 0;
	return ledger_run(&ledger->base, ledger_statement(&ledger->base, SQL_BEGIN));
}

static int engine_apply(struct engine *engine, struct store_command *command)
{
	struct sqlite_ledger *ledger = ledger_of(engine);
	int r;

	ledger->base.now_ms = env_wall_ms(ledger->base.env);
	if (command->kind == STORE_ROTATE || command->kind == STORE_ERASE)
		r = ledger_change_epoch(ledger, command);
	else
		r = ledger_carry_out(&ledger->base, command);
	if (command->kind == STORE_PURGE)
		ledger_counter_put(ledger, COUNTER_LAST_OP, ledger->last_op, &r);
	if (r < 0 && r != FAIL_MEMORY && r != FAIL_LIMIT)
		return r;
	command->result = r; /* a full arena, or a limit, shows before the first change */
	return 0;
}

static void engine_flush(struct engine *engine)
{
	sql_release(&ledger_of(engine)->base);
	row_queue_write(ledger_of(engine), SQL_COMMIT);
}

/* The numbers that are true together with the batch, and its share of the index. */
static int write_tail(struct sqlite_ledger *ledger)
{
	int r = search_maintain(ledger, SEARCH_BLOCK_ROWS);

	if (r == 0 && ledger->added)
		r = index_write(ledger, TOKENS_RUN);
	for (int i = 1; i < STATE_COUNT; i++)
		if (ledger->base.counts[i] != ledger->counts_before[i])
			ledger_counter_put(ledger, i, (int64_t)ledger->base.counts[i], &r);
	if (ledger->base.waiting != ledger->waiting_before)
		ledger_counter_put(ledger, COUNTER_WAITING, (int64_t)ledger->base.waiting, &r);
	ledger_audit_put(ledger, &r);
	ledger_counter_put(ledger, COUNTER_BATCH, ledger->batch + 1, &r);
	return r;
}

static void committed(struct sqlite_ledger *ledger)
{
	index_committed(ledger);
	ledger_audit_committed(&ledger->audit);
	ledger_audit_show(ledger);
	ledger_epoch_finish(ledger);
}

static int engine_commit(struct engine *engine)
{
	struct sqlite_ledger *ledger = ledger_of(engine);
	sqlite3_stmt *commit = ledger_statement(&ledger->base, SQL_COMMIT);
	int rc, r = write_tail(ledger);

	if (r < 0) {
		engine_rollback(engine);
		return r;
	}
	store_owner_confirm(ledger->owner);
	if (ledger->wal_bytes) /* so the journal is a write-ahead log, and open */
		write_buffer_attach(&ledger->writes, ledger->db, SQLITE_FCNTL_JOURNAL_POINTER);
	rc = sqlite3_step(commit);
	rc = write_buffer_detach(&ledger->writes, rc);
	sqlite3_reset(commit);
	store_owner_confirm(ledger->owner);
	if (rc == SQLITE_DONE) {
		ledger->batch++;
		committed(ledger);
		return 0;
	}
	log_note(ledger->base.log, LOG_ERROR, "store_commit_failed", "why",
		 sqlite3_errmsg(ledger->db));
	if ((rc & 0xff) != SQLITE_FULL)
		return look_again(ledger, ledger->batch + 1);
	engine_rollback(engine); /* the frame that commits is the last one written */
	return fail(FAIL_STORE);
}

/* Did the transaction reach the disk? 0: yes. FAIL_STORE: no. FAIL_UNCERTAIN. */
static int look_again(struct sqlite_ledger *ledger, int64_t wanted_batch)
{
	close_as_it_is(ledger);
	if (!reopen(ledger)) {
		ledger->base.engine.doubts++;
		return fail(FAIL_UNCERTAIN);
	}
	return ledger->batch == wanted_batch ? 0 : fail(FAIL_STORE);
}

static void engine_rollback(struct engine *engine)
{
	struct sqlite_ledger *ledger = ledger_of(engine);

	sql_release(&ledger->base);
	row_queue_discard(ledger);
	memset(ledger->running, 0, sizeof(ledger->running));
	if (!sqlite3_get_autocommit(ledger->db)) /* SQLite may have done it by itself */
		ledger_run(&ledger->base, ledger_statement(&ledger->base, SQL_ROLLBACK));
	index_undo(ledger);
	ledger->base.has_definitions = false;
	memcpy(ledger->base.counts, ledger->counts_before, sizeof(ledger->base.counts));
	ledger->base.waiting = ledger->waiting_before;
	engine->acknowledged_ms = ledger->acknowledged_before_ms;
	ledger_audit_undo(&ledger->audit);
}

static void engine_tidy(struct engine *engine)
{
	struct sqlite_ledger *ledger = ledger_of(engine);
	int rc;

	store_owner_confirm(ledger->owner);
	if (!snapshot_advance(ledger))
		ledger_audit_tidy(ledger);
	if (ledger->db)
		values_renew_filter(ledger);
	if (!ledger->db || ledger->wal_bytes < ledger->wal_bytes_due)
		return;
	write_buffer_attach(&ledger->writes, ledger->db, SQLITE_FCNTL_FILE_POINTER);
	rc = sqlite3_wal_checkpoint_v2(ledger->db, NULL, SQLITE_CHECKPOINT_PASSIVE, NULL, NULL);
	rc = write_buffer_detach(&ledger->writes, rc);
	if (rc == SQLITE_OK) {
		ledger->wal_bytes = 0;
		ledger->wal_bytes_due = CHECKPOINT_BYTES;
		return;
	}
	ledger->wal_bytes_due = ledger->wal_bytes + CHECKPOINT_BYTES;
	log_note(ledger->base.log, LOG_WARNING, "store_checkpoint_failed", "why",
		 sqlite3_errmsg(ledger->db));
}

static int64_t engine_tidy_due_ms(struct engine *engine)
{
	struct sqlite_ledger *ledger = ledger_of(engine);

	return ledger->snapshot ? snapshot_due_ms(ledger) : ledger_audit_due_ms(ledger);
}

static void engine_count(struct engine *engine, uint64_t out_counts[STATE_COUNT])
{
	memcpy(out_counts, ledger_of(engine)->base.counts, sizeof(ledger_of(engine)->base.counts));
}

/* A commit that failed for lack of space may leave some, which was too little for it. */
static enum store_outage engine_find_outage(struct engine *engine, bool is_healthy)
{
	const struct sqlite_ledger *ledger = ledger_of(engine);
	uint64_t needed = is_healthy ? 1 : FAILED_COMMIT_BYTES;
	struct statvfs disk;

	if (!ledger_is_in_place(ledger))
		return STORE_OUTAGE_DELETED;
	if (statvfs(ledger->path, &disk) == 0 && disk.f_blocks &&
	    (uint64_t)(geteuid() == 0 ? disk.f_bfree : disk.f_bavail) * disk.f_frsize < needed)
		return STORE_OUTAGE_DISK_FULL;
	return STORE_OUTAGE_NONE;
}

static void engine_close(struct engine *engine)
{
	ledger_free(ledger_of(engine));
}
