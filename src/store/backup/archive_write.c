/* Writes a backup file (see archive.h). */
#include "store/backup/archive.h"

#include "base/file_io.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <linux/fs.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static int cannot(struct archive *archive, const char *verb, const char *name)
{
	return reason_put(&archive->why, "cannot %s %s: %s", verb, name, strerror(errno));
}

static int sql_failure(struct archive *archive)
{
	return reason_put(&archive->why, "cannot write %s: %s", archive->path,
			  sqlite3_errmsg(archive->db));
}

/* `format` is that of sqlite3_mprintf(). */
static int run(struct archive *archive, const char *format, ...)
{
	va_list arguments;
	char *sql;
	int rc;

	va_start(arguments, format);
	sql = sqlite3_vmprintf(format, arguments);
	va_end(arguments);
	rc = sql ? sqlite3_exec(archive->db, sql, NULL, NULL, NULL) : SQLITE_NOMEM;
	sqlite3_free(sql);
	return rc == SQLITE_OK ? 0 : sql_failure(archive);
}

int archive_create(struct archive *archive)
{
	const time_t now = time(NULL);
	struct stat existing;
	struct tm utc;
	int fd;

	if (lstat(archive->path, &existing) == 0)
		return reason_put(&archive->why, "%s already exists: choose a new file name",
				  archive->path);
	snprintf(archive->temporary, PATH_MAX, "%s.partial-XXXXXX", archive->path);
	fd = mkostemp(archive->temporary, O_CLOEXEC);
	if (fd < 0) {
		archive->temporary[0] = '\0';
		return cannot(archive, "create", archive->path);
	}
	close(fd);
	strftime(archive->taken, sizeof(archive->taken), "%Y-%m-%dT%H:%M:%SZ",
		 gmtime_r(&now, &utc));
	if (sqlite3_open_v2(archive->temporary, &archive->db, SQLITE_OPEN_READWRITE, NULL) !=
	    SQLITE_OK)
		return sql_failure(archive);
	return run(archive,
		   "PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; BEGIN;"
		   "CREATE TABLE backup AS SELECT %d AS version, %Q AS taken;"
		   "CREATE TABLE chunk(name TEXT, start INTEGER, data BLOB, UNIQUE(name, start));"
		   "CREATE TEMP TABLE seen(name PRIMARY KEY, stamp, is_current) WITHOUT ROWID",
		   ARCHIVE_VERSION, archive->taken);
}

/* An empty file has one empty chunk. */
static int copy_chunks(struct archive *archive, const char *name, int fd, off_t size)
{
	char *bytes = malloc(ARCHIVE_CHUNK);
	sqlite3_stmt *insert = NULL;
	off_t start = 0;
	int r = 0;

	if (!bytes)
		return cannot(archive, "read", name);
	if (sqlite3_prepare_v2(archive->db, "INSERT INTO chunk VALUES(?, ?, ?)", -1, &insert, NULL))
		r = sql_failure(archive);
	while (r == 0) {
		ssize_t len = pread(fd, bytes, ARCHIVE_CHUNK, start);

		if (len == 0)
			errno = ENODATA;
		if (len < 0 || (len == 0 && size)) {
			r = cannot(archive, "read", name);
			break;
		}
		sqlite3_bind_text(insert, 1, name, -1, SQLITE_STATIC);
		sqlite3_bind_int64(insert, 2, start);
		sqlite3_bind_blob(insert, 3, bytes, (int)len, SQLITE_STATIC);
		if (sqlite3_step(insert) != SQLITE_DONE)
			r = sql_failure(archive);
		sqlite3_reset(insert);
		progress_add(&archive->progress, (uint64_t)len);
		start += len;
		if (start >= size)
			break;
	}
	sqlite3_finalize(insert);
	free(bytes);
	return r;
}

int archive_add(struct archive *archive, const char *name, int fd)
{
	struct stat file;
	char stamp[96];
	int r;

	if (fstat(fd, &file) != 0)
		return cannot(archive, "read", name);
	if (!S_ISREG(file.st_mode) || !archive_name_is_safe(str_from(name)))
		return reason_put(&archive->why, "%s is not a gateway's file: move it elsewhere",
				  name);
	snprintf(stamp, sizeof(stamp), "%ju %jd %jd.%ld", (uintmax_t)file.st_ino,
		 (intmax_t)file.st_size, (intmax_t)file.st_ctim.tv_sec, file.st_ctim.tv_nsec);
	r = run(archive, "UPDATE seen SET is_current = 1 WHERE name = %Q AND stamp = %Q", name,
		stamp);
	if (r != 0 || sqlite3_changes(archive->db))
		return r;
	r = run(archive, "REPLACE INTO seen VALUES(%Q, %Q, 1); DELETE FROM chunk WHERE name = %Q",
		name, stamp, name);
	return r == 0 ? copy_chunks(archive, name, fd, file.st_size) : r;
}

static bool is_unfinished(const char *name)
{
	struct str path = str_from(name);

	return str_starts_with(path, STR("audit/")) && str_ends_with(path, STR(".new"));
}

/* The limit on names bounds the recursion. */
static int add_children(struct archive *archive, int directory, const char *name, DIR *listing)
{
	char path[ARCHIVE_NAME_MAX + 1];
	int r = 0;

	while (r == 0) {
		const struct dirent *child;

		errno = 0;
		child = readdir(listing);
		if (!child)
			return errno ? cannot(archive, "list", name) : 0;
		if (child->d_name[0] == '.' || strcmp(child->d_name, "lost+found") == 0)
			continue;
		if (snprintf(path, sizeof(path), "%s/%s", name, child->d_name) >= (int)sizeof(path))
			return reason_put(&archive->why, "a path in %s is too long", name);
		if (!is_unfinished(path))
			r = archive_add_path(archive, directory, path);
	}
	return r;
}

int archive_add_path(struct archive *archive, int directory, const char *name)
{
	int fd = openat(directory, name, O_RDONLY | O_NONBLOCK | O_CLOEXEC), r;
	DIR *listing;

	if (fd < 0)
		return errno == ENOENT ? 0 : cannot(archive, "read", name);
	listing = fdopendir(fd);
	if (listing) {
		r = add_children(archive, directory, name, listing);
		closedir(listing);
	} else {
		r = archive_add(archive, name, fd);
		close(fd);
	}
	return r;
}

/* The checkpoint is replaced so often that its stamp could repeat on a coarse clock. */
int archive_expire(struct archive *archive)
{
	return run(archive, "UPDATE seen SET is_current = 0;"
			    "UPDATE seen SET stamp = '' WHERE name = 'audit/checkpoint'");
}

static int append_digest(struct archive *archive)
{
	[[gnu::cleanup(file_close)]] int fd = open(archive->temporary, O_RDWR | O_CLOEXEC);
	struct hash digest;
	off_t size;
	int r;

	if (fd < 0)
		return cannot(archive, "write", archive->path);
	size = lseek(fd, 0, SEEK_END);
	r = archive_digest(archive, fd, size, &digest);
	if (r == 0 && (pwrite(fd, digest.bytes, HASH_SIZE, size) != HASH_SIZE || fsync(fd) != 0))
		r = cannot(archive, "write", archive->path);
	return r;
}

/* NFS lacks RENAME_NOREPLACE, and FAT lacks links. */
static int publish(struct archive *archive)
{
	char parent[PATH_MAX];
	[[gnu::cleanup(file_close)]] int fd = -1;

	if (syscall(SYS_renameat2, AT_FDCWD, archive->temporary, AT_FDCWD, archive->path,
		    RENAME_NOREPLACE) != 0 &&
	    link(archive->temporary, archive->path) != 0)
		return cannot(archive, "create", archive->path);
	snprintf(parent, sizeof(parent), "%s", archive->path);
	fd = open(dirname(parent), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	return fd >= 0 && fsync(fd) == 0 ? 0
					 : cannot(archive, "sync the directory of", archive->path);
}

int archive_commit(struct archive *archive)
{
	int r = run(archive,
		    "DELETE FROM chunk WHERE name IN (SELECT name FROM seen WHERE NOT is_current);"
		    "COMMIT");

	sqlite3_close(archive->db);
	archive->db = NULL;
	if (r == 0)
		r = append_digest(archive);
	return r == 0 ? publish(archive) : r;
}

void archive_close(struct archive *archive)
{
	progress_end(&archive->progress);
	sqlite3_close(archive->db);
	if (archive->temporary[0])
		(void)unlink(archive->temporary);
}
