/*
 * The running gateway's part of a backup.
 *
 * The store thread copies the database to SNAPSHOT_NAME, a few pages between batches; SQLite
 * applies concurrent commits to both files. Once the copy is complete, audit entries collect in the
 * database instead of being published, so audit/ and keys/ keep matching the copy while they are
 * read.
 *
 * The backup process holds a flock() on the data directory itself. The snapshot ends with that
 * lock.
 */
#ifndef STORE_SQLITE_SNAPSHOT_H
#define STORE_SQLITE_SNAPSHOT_H

#include "store/store.h"

#define SNAPSHOT_NAME "snapshot.db"

struct sqlite_ledger;

/* STORE_SNAPSHOT, outside a transaction. Returns the command's result. */
[[nodiscard]] int snapshot_command(struct sqlite_ledger *ledger, struct store_snapshot *request);

/* Between batches. True: the audit log's files must not change. */
bool snapshot_advance(struct sqlite_ledger *ledger);

/* While ledger->snapshot is set: the time until snapshot_advance() has work. */
int64_t snapshot_due_ms(const struct sqlite_ledger *ledger);

/* Discard the snapshot, if there is one. `why` is a literal that the next poll reports. */
void snapshot_end(struct sqlite_ledger *ledger, const char *why);

/* At start-up, under the gateway's lock: delete the copy that a crash left behind. */
void snapshot_remove_stale(const char *directory);

#endif
