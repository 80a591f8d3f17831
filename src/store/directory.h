/* The data directory's lock, which both engines hold for as long as they run. */
#ifndef STORE_DIRECTORY_H
#define STORE_DIRECTORY_H

#include <stddef.h>
#include <stdint.h>

struct log;
struct note_verifier;

/* Whether the directory or its lock belongs to neither this user nor root, who owns volumes. */
bool store_is_another_users(const char *path);

/*
 * Create the directory if needed and lock it. 0; FAIL_CONFIG and `why`. In either case the caller
 * closes *out_fd if it is not negative.
 */
[[nodiscard]] int store_lock_directory(const char *path, int *out_fd, char *why, size_t why_size);

/* Warns that the store is new, because a retry of an earlier write would be sent again. */
void store_log_created(struct log *log);

/* Logs the open audit log, with the key of its first epoch, which vouches for all others. */
void store_log_audit(struct log *log, const struct note_verifier *first, uint32_t epoch,
		     uint64_t entries);

/* Logs the progress of a migration to `schema`. 100 ends it. */
void store_log_migration(struct log *log, int schema, int percent);

#endif
