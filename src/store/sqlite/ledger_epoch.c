/*
 * Epochs of the audit log: the key that signs, and the one that encrypts, change together
 * (audit/format/epoch.h).
 *
 *   table audit_epoch   epoch, its first entry, when it began; `erased`: the entry that says that
 *                       its data key is erased (-1: none); `gone`: and the file is; `prune`: 1 its
 *                       entries are to be taken away, 2 they are
 *
 * Ending one takes these steps, and a crash after any of them ends in the same place:
 *
 *   the next keys are files      nobody uses them yet; the next try finds them
 *   certificate, seal, the row   one transaction: from now on entries are of the next epoch
 *   a checkpoint up to there     by the old key (store/sealer.h), which is there for it until then
 *   the old seed is erased       when it is published, before the next end, or at the next start
 *
 * The row says before the file goes that a data key is to be erased, so what was begun is ended at
 * the next start.
 */
#include "store/sqlite/ledger.h"

#include "audit/format/epoch.h"
#include "base/err.h"

#include <errno.h>
#include <stdio.h>

enum { AGAIN_MS = 60000 }; /* what could not be done by itself is tried again after */

/* -- the table --------------------------------------------------------------------- */

/* When the oldest epoch that has ended and can still be read is kept no longer. */
static int load_keep_due(struct sqlite_ledger *ledger)
{
	struct ledger_audit *audit = &ledger->audit;
	int64_t ended_ms;
	int r = sql_once(ledger,
			 "SELECT e.epoch, n.begun_ms FROM audit_epoch e"
			 " JOIN audit_epoch n ON n.epoch = e.epoch + 1"
			 " WHERE e.erased < 0 ORDER BY e.epoch LIMIT 1",
			 NULL, CELLS(COL(audit->kept_oldest), COL(ended_ms)));

	audit->kept_due_ms =
		r == 0 && audit->keep_ms ? time_add(ended_ms, audit->keep_ms) : INT64_MAX;
	return r < 0 ? r : 0;
}

int ledger_epoch_load(struct sqlite_ledger *ledger)
{
	static const char table[] =
		"CREATE TABLE IF NOT EXISTS audit_epoch(epoch INTEGER PRIMARY KEY,"
		" first INTEGER NOT NULL, begun_ms INTEGER NOT NULL,"
		" erased INTEGER NOT NULL DEFAULT -1, gone INTEGER NOT NULL DEFAULT 0,"
		" prune INTEGER NOT NULL DEFAULT 0)";
	struct ledger_audit *audit = &ledger->audit;
	uint32_t number;
	uint64_t first;
	int64_t begun_ms;
	int r = 0;

	if (!audit->is_open && sqlite3_exec(ledger->db, table, NULL, NULL, NULL) != SQLITE_OK)
		return fail(FAIL_STORE);
	if (!audit->is_open)
		r = sql_once(ledger,
			     "INSERT INTO audit_epoch(epoch, first, begun_ms) SELECT 0, 0, ?1"
			     " WHERE NOT EXISTS (SELECT 1 FROM audit_epoch)",
			     CELLS(NUM(env_wall_ms(ledger->base.env))), NULL);
	if (r == 0)
		r = sql_once(ledger,
			     "SELECT epoch, first, begun_ms FROM audit_epoch"
			     " ORDER BY epoch DESC LIMIT 1",
			     NULL, CELLS(COL(number), COL(first), COL(begun_ms)));
	if (r != 0)
		return r < 0 ? r : fail(FAIL_STORE);
	/* After a commit of which nobody knew: it is one or the other. */
	if (audit->is_open && number != audit->now.number)
		audit->now = audit->now_before;
	if (audit->is_open && number != audit->now.number)
		return fail(FAIL_STORE);
	audit->now.number = number;
	audit->now.first = first;
	audit->now.begun_ms = begun_ms;
	audit->now_before = audit->now;
	audit->has_erased = audit->has_prunes = true;
	return load_keep_due(ledger);
}

/* -- entries ----------------------------------------------------------------------- */

/* That somebody, or the gate by itself, did this to an epoch. */
static int say_who(struct sqlite_ledger *ledger, const struct store_command *command,
		   const char *event, uint32_t epoch)
{
	epoch_event_write(event, epoch, command->operation.decided_by, command->operation.reason,
			  &ledger->audit.text);
	return ledger_audit_append(ledger, ENTRY_ADMINISTRATION);
}

static int say_note(struct sqlite_ledger *ledger, enum entry_type type,
		    const struct note_verifier *next)
{
	struct ledger_audit *audit = &ledger->audit;
	struct epoch_note said = {.epoch = audit->now.number,
				  .seq = audit->tip.frontier.size,
				  .next = *next,
				  .first_seq = audit->now.first};
	int r;

	tip_root(&audit->tip, &said.root);
	buf_clear(&audit->text);
	r = epoch_note_write(type, &said, &audit->now.signer, &audit->text);
	return r == 0 ? ledger_audit_append(ledger, type) : r;
}

/* -- the next epoch ---------------------------------------------------------------- */

int ledger_epoch_keys(struct sqlite_ledger *ledger, struct ledger_epoch *epoch, char *why,
		      size_t why_size)
{
	struct ledger_audit *audit = &ledger->audit;
	int r = audit_data_key_read(audit->keys_path, ledger->base.vault, epoch->number,
				    &epoch->keys.data, why, why_size);

	if (r == 0)
		r = audit_seed_read(audit->keys_path, ledger->base.vault, epoch->number,
				    epoch->keys.seed, why, why_size);
	if (r != 0)
		return r;
	require(note_signer_init(&epoch->signer, str_from(audit->origin), epoch->keys.seed));
	return audit_vkey_write(audit->keys_path, epoch->number, &epoch->signer.verifier, why,
				why_size);
}

/* Its keys, as files that last. */
static int make_next(struct sqlite_ledger *ledger, struct ledger_epoch *next)
{
	struct ledger_audit *audit = &ledger->audit;
	char why[512] = "";
	int r = audit_keys_make(audit->keys_path, ledger->base.vault, next->number,
				ledger->base.env, why, sizeof(why));

	if (r == 0)
		r = ledger_epoch_keys(ledger, next, why, sizeof(why));
	if (r != 0)
		log_note(ledger->base.log, LOG_ERROR, "audit_not_rotated", "why", why);
	return r;
}

/* Once an epoch's end is published its key has nothing to sign any more. After a crash, and where a
 * copy of the folder was put back, there may be several. */
static void erase_old_seeds(struct sqlite_ledger *ledger)
{
	struct ledger_audit *audit = &ledger->audit;

	if (audit->sealed < audit->now.first)
		return;
	for (; audit->seeds_gone < audit->now.number; audit->seeds_gone++)
		if (audit_seed_erase(audit->keys_path, audit->seeds_gone) != 0)
			log_note(ledger->base.log, LOG_ERROR, "audit_key_not_erased", "why",
				 strerror(errno));
}

static int rotate(struct sqlite_ledger *ledger, struct store_command *command)
{
	struct ledger_audit *audit = &ledger->audit;
	struct ledger_epoch next = {.number = audit->now.number + 1,
				    .begun_ms = env_wall_ms(ledger->base.env)};
	int r;

	if (audit->sealed < audit->now.first)
		return STORE_LOST; /* its key still has to sign */
	if (next.number >= STORE_EPOCHS_MAX)
		return STORE_FULL;
	erase_old_seeds(ledger);
	if (make_next(ledger, &next) != 0)
		return STORE_ABSENT;
	r = say_who(ledger, command, "epoch_ended", audit->now.number);
	if (r == 0)
		r = say_note(ledger, ENTRY_CERTIFICATE, &next.signer.verifier);
	if (r == 0)
		r = say_note(ledger, ENTRY_SEAL, &next.signer.verifier);
	next.first = audit->tip.frontier.size;
	if (r == 0)
		r = sql_once(ledger,
			     "INSERT INTO audit_epoch(epoch, first, begun_ms) VALUES(?1, ?2, ?3)",
			     CELLS(COL(next.number), COL(next.first), COL(next.begun_ms)), NULL);
	if (r == 0) {
		command->epoch.log_epoch = next.number;
		audit->now = next;
		audit->has_turned = true;
	}
	audit_keys_fini(&next.keys);
	note_signer_fini(&next.signer);
	return r;
}

/* -- erasing ----------------------------------------------------------------------- */

static int erase(struct sqlite_ledger *ledger, struct store_command *command)
{
	struct ledger_audit *audit = &ledger->audit;
	uint32_t epoch = command->epoch.log_epoch;
	struct entry_key key;
	char why[512] = "";
	bool has_key;
	int64_t range[2], erased;
	int r;

	if (epoch >= audit->now.number)
		return STORE_LOST;
	r = sql_once(ledger,
		     "SELECT e.first, n.first, e.erased FROM audit_epoch e"
		     " JOIN audit_epoch n ON n.epoch = e.epoch + 1 WHERE e.epoch = ?1",
		     CELLS(COL(epoch)), CELLS(COL(range[0]), COL(range[1]), COL(erased)));
	if (r != 0)
		return r;
	if (erased >= 0)
		return STORE_EXISTS;
	has_key = audit_data_key_read(audit->keys_path, ledger->base.vault, epoch, &key, why,
				      sizeof(why)) == 0;
	r = say_who(ledger, command, "audit_key_erased", epoch);
	/* The range names the entries that may be missing. */
	epoch_erasure_write(epoch, has_key ? &key : NULL, command->epoch.prunes ? range : NULL,
			    &audit->text);
	if (r == 0)
		r = ledger_audit_append(ledger, ENTRY_KEY_ERASED);
	if (has_key)
		entry_key_fini(&key);
	if (r == 0)
		r = sql_once(ledger,
			     "UPDATE audit_epoch SET erased = ?2, prune = ?3 WHERE epoch = ?1",
			     CELLS(COL(epoch), NUM(audit->tip.frontier.size - 1),
				   COL(command->epoch.prunes)),
			     NULL);
	audit->has_erased = true;
	if (command->epoch.prunes && !audit->has_prunes) {
		audit->has_prunes = true;
		audit->prune_after = audit->tip.frontier.size - 1;
	}
	return r;
}

/* The files of data keys that the log says are erased, and when the next of them is. */
void ledger_epoch_finish(struct sqlite_ledger *ledger)
{
	struct ledger_audit *audit = &ledger->audit;
	uint32_t epoch;

	if (audit->has_turned) {
		audit->has_turned = false;
		(void)load_keep_due(ledger);
	}
	if (!audit->has_erased)
		return;
	while (sql_once(ledger,
			"SELECT epoch FROM audit_epoch WHERE erased >= 0 AND gone = 0"
			" ORDER BY epoch LIMIT 1",
			NULL, CELLS(COL(epoch))) == 0) {
		if (audit_data_key_erase(audit->keys_path, epoch) != 0) {
			log_note(ledger->base.log, LOG_ERROR, "audit_key_not_erased", "why",
				 strerror(errno));
			return;
		}
		if (sql_once(ledger, "UPDATE audit_epoch SET gone = 1 WHERE epoch = ?1",
			     CELLS(COL(epoch)), NULL) != 0)
			return;
	}
	audit->has_erased = false;
	(void)load_keep_due(ledger);
}

/* -- by itself --------------------------------------------------------------------- */

/* Entries of which a published entry says that they go. One epoch at a time. */
static void prune(struct sqlite_ledger *ledger)
{
	struct ledger_audit *audit = &ledger->audit;
	uint64_t from, to;
	int r;

	if (!audit->has_prunes || !sealer_has_pruned(audit->sealer))
		return;
	if (audit->is_pruning)
		(void)sql_once(ledger, "UPDATE audit_epoch SET prune = 2 WHERE epoch = ?1",
			       CELLS(COL(audit->pruning)), NULL);
	audit->is_pruning = false;
	r = sql_once(ledger,
		     "SELECT e.epoch, e.first, n.first FROM audit_epoch e"
		     " JOIN audit_epoch n ON n.epoch = e.epoch + 1"
		     " WHERE e.prune = 1 AND e.erased >= 0 AND e.erased < ?1"
		     " ORDER BY e.epoch LIMIT 1",
		     CELLS(COL(audit->sealed)), CELLS(COL(audit->pruning), COL(from), COL(to)));
	if (r == 0) {
		audit->is_pruning = true;
		sealer_prune(audit->sealer, from, to);
	} else if (r > 0) {
		audit->prune_after = 0;
		r = sql_once(
			ledger,
			"SELECT erased FROM audit_epoch WHERE prune = 1 ORDER BY erased LIMIT 1",
			NULL, CELLS(COL(audit->prune_after)));
		audit->has_prunes = r == 0;
	}
}

int ledger_change_epoch(struct sqlite_ledger *ledger, struct store_command *command)
{
	return command->kind == STORE_ROTATE ? rotate(ledger, command) : erase(ledger, command);
}

/* One that nobody waits for, in a transaction of its own. */
static void change_alone(struct sqlite_ledger *ledger, struct store_command *command)
{
	const struct engine_kind *kind = ledger->base.engine.kind;
	int r = kind->begin(&ledger->base.engine);

	if (r == 0) {
		r = ledger_change_epoch(ledger, command);
		if (r == 0)
			r = kind->commit(&ledger->base.engine);
		else
			kind->rollback(&ledger->base.engine);
	}
	if (r != 0)
		ledger->audit.epoch_again_ms = env_monotonic_ms(ledger->base.env) + AGAIN_MS;
}

static int64_t change_due_ms(const struct sqlite_ledger *ledger)
{
	const struct ledger_audit *audit = &ledger->audit;
	int64_t due_ms = audit->kept_due_ms;

	if (audit->rotate_ms && time_add(audit->now.begun_ms, audit->rotate_ms) < due_ms)
		due_ms = time_add(audit->now.begun_ms, audit->rotate_ms);
	return due_ms;
}

int64_t ledger_epoch_due_ms(struct sqlite_ledger *ledger)
{
	struct ledger_audit *audit = &ledger->audit;
	int64_t due_ms = change_due_ms(ledger), left_ms, again_ms;

	if (audit->sealed < audit->now.first || due_ms == INT64_MAX)
		return -1;
	left_ms = due_ms - env_wall_ms(ledger->base.env);
	again_ms = audit->epoch_again_ms - env_monotonic_ms(ledger->base.env);
	if (left_ms < again_ms)
		left_ms = again_ms;
	return left_ms > 0 ? left_ms : 0;
}

void ledger_epoch_tidy(struct sqlite_ledger *ledger)
{
	struct ledger_audit *audit = &ledger->audit;
	struct store_command command = {
		.kind = STORE_ROTATE, .epoch.prunes = true, .epoch.log_epoch = audit->kept_oldest};

	erase_old_seeds(ledger);
	prune(ledger);
	if (ledger_epoch_due_ms(ledger) != 0)
		return;
	if (audit->kept_due_ms <= env_wall_ms(ledger->base.env))
		command.kind = STORE_ERASE;
	change_alone(ledger, &command);
}
