/*
 * The backup file: a SQLite database that holds files in chunks, followed by the SHA-256 of all its
 * bytes. Functions return 0, or a failure and a message in `why`.
 */
#ifndef STORE_BACKUP_ARCHIVE_H
#define STORE_BACKUP_ARCHIVE_H

#include "base/hash.h"
#include "base/progress.h"
#include "vault/files.h"

#include <limits.h>
#include <sqlite3.h>
#include <sys/types.h>

#define ARCHIVE_DATABASE "counterfoil.db"
/* Without this file (ATTACH_FILE), a background gateway would restart without its rules. */
#define ARCHIVE_ATTACH	 "attach"

enum { ARCHIVE_VERSION = 1, ARCHIVE_CHUNK = 1 << 20, ARCHIVE_NAME_MAX = 255 };

/* Zero it, then set `path` and `why`. */
struct archive {
	const char *path;
	struct reason why;
	char temporary[PATH_MAX]; /* until it is committed */
	char taken[32];		  /* RFC 3339; later writes may be missing */
	sqlite3 *db;
	struct progress progress; /* in bytes */
};

[[nodiscard]] int archive_create(struct archive *archive);
/* Copy an open file, unless the archive already has this version of it. */
[[nodiscard]] int archive_add(struct archive *archive, const char *name, int fd);
/* The same for a file or tree in `directory`, if it exists. */
[[nodiscard]] int archive_add_path(struct archive *archive, int directory, const char *name);
/* Files added so far are dropped at the commit, unless they are added again. */
[[nodiscard]] int archive_expire(struct archive *archive);
/* Make it durable under `path`, which must not exist. */
[[nodiscard]] int archive_commit(struct archive *archive);

/* Verifies the checksum before anything is parsed. */
[[nodiscard]] int archive_open(struct archive *archive);
/* Creates new, private files only. The database's files get `prefix` before their names. */
[[nodiscard]] int archive_extract(struct archive *archive, int directory, const char *prefix);

void archive_close(struct archive *archive);

/* Is it a path that a backup may create inside a data directory? */
bool archive_name_is_safe(struct str name);
/* The checksum of a file's first `size` bytes. */
[[nodiscard]] int archive_digest(struct archive *archive, int fd, off_t size,
				 struct hash *out_digest);

#endif
