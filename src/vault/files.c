/*
 * Reading and writing the files of a vault (see files.h).
 *
 * A file is written under a name of its own, synced, and then linked (a new one) or renamed (in
 * place of one): half a file is never found under its name, and of two that make the same one the
 * first wins.
 */
#include "vault/files.h"

#include "base/err.h"
#include "base/file_io.h"
#include "base/file_owner.h"
#include "base/permissions.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { NAME_SIZE = 300 };

int reason_put(const struct reason *why, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(why->text, why->size, format, arguments);
	va_end(arguments);
	return FAIL_CONFIG;
}

static int refuse_errno(const struct reason *why, const char *shown, int error_number)
{
	const char *mend =
		"give the user that runs counterfoil access (in Kubernetes, set fsGroup)";

	if (error_number == ENOENT)
		mend = "create its parent directory";
	if (error_number == EROFS)
		mend = "make its file system writable";
	if (error_number == ENOSPC || error_number == EDQUOT)
		mend = "free some disk space";
	return reason_put(why, "%s cannot be used: %s; %s, or choose another directory", shown,
			  strerror(error_number), mend);
}

int files_open_folder(const char *folder, bool may_make, const struct reason *why)
{
	const char *problem;
	int fd;

	if (may_make && file_owner_mkdir(AT_FDCWD, folder) != 0 && errno != EEXIST)
		return refuse_errno(why, folder, errno);
	fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return refuse_errno(why, folder, errno);
	problem = permissions_check(fd, folder, PERMISSIONS_PRIVATE);
	if (!problem)
		return fd;
	close(fd);
	return reason_put(why, "%s %s", folder, problem);
}

int files_read(int folder, const char *name, const char *shown, struct buf *out,
	       const struct reason *why)
{
	int links = folder == AT_FDCWD ? 0 : O_NOFOLLOW;
	[[gnu::cleanup(file_close)]] int fd =
		openat(folder, name, O_RDONLY | O_CLOEXEC | O_NONBLOCK | links);
	const char *problem;
	struct stat facts;
	int r;

	if (fd < 0 && errno == ENOENT) {
		reason_put(why, "%s is missing", shown);
		return FILES_ABSENT;
	}
	if (fd < 0 || fstat(fd, &facts) != 0)
		return refuse_errno(why, shown, errno);
	problem = S_ISREG(facts.st_mode)
			  ? permissions_check(fd, shown, PERMISSIONS_PRIVATE)
			  : "is not a regular file: replace it with the correct file";
	if (problem)
		return reason_put(why, "%s %s", shown, problem);
	r = file_read_all(fd, out);
	if (r == FAIL_IO)
		return refuse_errno(why, shown, errno);
	return r ? reason_put(why, "%s is too long: replace it with the correct file", shown) : 0;
}

/* Under a name that is this process's own: 0 and the file is whole and durable; else errno. */
static int write_beside(int folder, const char *name, struct str bytes, char other[NAME_SIZE])
{
	int fd, error_number = 0;

	require(snprintf(other, NAME_SIZE, "%s.%ld.new", name, (long)getpid()) < NAME_SIZE);
	unlinkat(folder, other, 0);
	fd = file_owner_open(folder, other, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW,
			     0600);
	if (fd < 0)
		return errno;
	if (!file_write_all(fd, bytes) || fsync(fd) != 0)
		error_number = errno;
	close(fd);
	if (error_number)
		unlinkat(folder, other, 0);
	return error_number;
}

int files_make(int folder, const char *name, const char *shown, struct str bytes,
	       const struct reason *why)
{
	char other[NAME_SIZE];
	int error_number = write_beside(folder, name, bytes, other);

	if (error_number)
		return refuse_errno(why, shown, error_number);
	if (linkat(folder, other, folder, name, 0) != 0)
		error_number = errno;
	unlinkat(folder, other, 0);
	if (error_number == EEXIST)
		return FILES_TAKEN;
	if (error_number || fsync(folder) != 0)
		return refuse_errno(why, shown, error_number ? error_number : errno);
	return 0;
}

int files_replace(int folder, const char *name, const char *shown, struct str bytes,
		  const struct reason *why)
{
	char other[NAME_SIZE];
	int error_number = write_beside(folder, name, bytes, other);

	int r;

	if (error_number)
		return refuse_errno(why, shown, error_number);
	r = files_rename(folder, other, name, why);
	if (r != 0)
		unlinkat(folder, other, 0);
	return r;
}

int files_rename(int folder, const char *from, const char *to, const struct reason *why)
{
	if (renameat(folder, from, folder, to) != 0)
		return refuse_errno(why, to, errno);
	return fsync(folder) == 0 ? 0 : refuse_errno(why, to, errno);
}
