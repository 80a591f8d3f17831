/* Creating and locking the data directory. */
#include "store/directory.h"

#include "audit/format/note.h"
#include "base/directory.h"
#include "base/err.h"
#include "base/explain.h"
#include "base/file_io.h"
#include "base/file_owner.h"
#include "base/log.h"
#include "base/permissions.h"
#include "base/shell_word.h"
#include "store/store.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/* Explain why `path` cannot be used. */
static int refuse(char *why, size_t why_size, const char *path, int error_number)
{
	const char *mend = "grant write access to the user that runs counterfoil";

	if (error_number == ENOENT)
		mend = "create its parent directory";
	if (error_number == EROFS)
		mend = "make its file system writable";
	return explain(FAIL_CONFIG, why, why_size,
		       "%s cannot be used: %s; %s, or choose another directory with --data DIR",
		       path, strerror(error_number), mend);
}

static int lock_is_taken(int fd, const char *path, char *why, size_t why_size)
{
	char pid[24] = "";
	ssize_t len = pread(fd, pid, sizeof(pid) - 1, 0);

	if (len > 0)
		pid[strcspn(pid, "\n")] = '\0';
	return explain(FAIL_CONFIG, why, why_size,
		       "%s is in use by another counterfoil (pid %s): stop that process, or choose "
		       "another directory; for the background gateway of run or mcp, use "
		       "`counterfoil stop --data %s`",
		       path, len > 0 ? pid : "unknown", SHELL_WORD(path));
}

static bool is_foreign(const char *directory, const char *name)
{
	char path[4096];
	struct stat file;

	snprintf(path, sizeof(path), "%s/%s", directory, name);
	return lstat(path, &file) == 0 && file.st_uid != geteuid() && file.st_uid != 0;
}

bool store_is_another_users(const char *path)
{
	return is_foreign(path, ".") || is_foreign(path, "lock");
}

static int check_mode(const char *path, unsigned rule, char *why, size_t why_size)
{
	const char *problem = permissions_check(-1, path, rule);

	if (problem)
		snprintf(why, why_size, "%s %s", path, problem);
	return problem ? FAIL_CONFIG : 0;
}

/* A volume's mount opens every file to the group. Keys are checked when they are read. */
static int check_records(const char *directory, char *why, size_t why_size)
{
	struct str name, names = STR("counterfoil.db counterfoil.db-wal audit audit-index attach "
				     "lock owner clock used-hosts gate.log gate.log.1 .gitignore "
				     "trusted place");
	char path[4096];

	while (str_split(&names, ' ', &name)) {
		unsigned rule = str_starts_with(name, STR("counterfoil.db"))
					? PERMISSIONS_PRIVATE
					: PERMISSIONS_UNWRITABLE;

		snprintf(path, sizeof(path), "%s/%.*s", directory, STR_ARG(name));
		if (is_foreign(directory, strrchr(path, '/') + 1) &&
		    !store_is_another_users(directory))
			return explain(
				FAIL_CONFIG, why, why_size,
				"%s belongs to another user; check it, and make this user its "
				"owner",
				path);
		if (access(path, F_OK) == 0 && check_mode(path, rule, why, why_size) != 0)
			return FAIL_CONFIG;
	}
	return 0;
}

static bool is_empty(DIR *listing)
{
	const struct dirent *child;

	while ((child = readdir(listing))) {
		if (strcmp(child->d_name, ".") != 0 && strcmp(child->d_name, "..") != 0 &&
		    strcmp(child->d_name, "lost+found") != 0)
			return false;
	}
	return true;
}

/*
 * Keeps `git add` from staging the keys. A directory with other files may be the user's project.
 * A failure is left for the store's own files to report.
 */
static void hide_from_git(const char *path)
{
	DIR *listing = opendir(path);
	[[gnu::cleanup(file_close)]] int fd = -1;

	if (!listing)
		return;
	if (is_empty(listing))
		fd = file_owner_open(dirfd(listing), ".gitignore",
				     O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd >= 0 && write(fd, "*\n", 2) != 2)
		unlinkat(dirfd(listing), ".gitignore", 0);
	closedir(listing);
}

int store_make_directory(const char *path, char *why, size_t why_size)
{
	/* Root must not lock the gateway's user out of a volume. */
	unsigned flags = store_is_another_users(path) ? PERMISSIONS_AS_IS : 0;

	if (directory_create(path) != 0)
		return refuse(why, why_size, path, errno);
	if (check_mode(path, PERMISSIONS_UNWRITABLE | flags, why, why_size) != 0)
		return FAIL_CONFIG;
	hide_from_git(path);
	return 0;
}

void store_log_created(struct log *log)
{
	log_note(log, LOG_WARNING, "store-created", "what",
		 "created an empty store, which knows no earlier write; if this gateway had a "
		 "store, "
		 "stop it, and check its data and store settings or restore a backup");
}

void store_log_audit(struct log *log, const struct note_verifier *first, uint32_t epoch,
		     uint64_t entries)
{
	char key[NOTE_KEY_MAX];
	struct log_line line;

	note_verifier_write(first, key);
	log_begin(&line, log, LOG_INFO, "audit_log");
	log_text(&line, "verifier_key", key);
	log_int(&line, "epoch", epoch);
	log_int(&line, "entries", (int64_t)entries);
	log_end(&line);
}

void store_log_migration(struct log *log, int schema, int percent)
{
	struct log_line line;

	/* Commands that open a stopped store show only warnings. */
	log_begin(&line, log, LOG_WARNING, percent < 100 ? "store_migrating" : "store_migrated");
	log_int(&line, "schema", schema);
	log_int(&line, "percent", percent);
	log_end(&line);
	log_flush(log);
}

int store_lock_directory(const char *path, int *out_fd, char *why, size_t why_size)
{
	char name[4096], pid[24];
	int len;

	if (store_make_directory(path, why, why_size) != 0 ||
	    check_records(path, why, why_size) != 0)
		return FAIL_CONFIG;
	if (snprintf(name, sizeof(name), "%s/lock", path) >= (int)sizeof(name))
		return refuse(why, why_size, path, ENAMETOOLONG);
	*out_fd = file_owner_open(AT_FDCWD, name, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (*out_fd < 0)
		return refuse(why, why_size, path, errno);
	if (flock(*out_fd, LOCK_EX | LOCK_NB) != 0)
		return errno == EWOULDBLOCK ? lock_is_taken(*out_fd, path, why, why_size)
					    : refuse(why, why_size, path, errno);
	len = snprintf(pid, sizeof(pid), "%ld\n", (long)getpid());
	if (ftruncate(*out_fd, 0) != 0 || pwrite(*out_fd, pid, (size_t)len, 0) != len)
		return refuse(why, why_size, path, errno);
	return 0;
}
