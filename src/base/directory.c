/* Creating a directory for data that must survive a power failure. */
#include "base/directory.h"

#include "base/file_io.h"
#include "base/file_owner.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

/* `made` is the result of mkdir(). */
static int sync_parent(const char *path, int made)
{
	char parent[PATH_MAX + sizeof("/..")];
	[[gnu::cleanup(file_close)]] int fd = -1;

	if (made != 0)
		return errno == EEXIST ? 0 : -1;
	snprintf(parent, sizeof(parent), "%s/..", path);
	fd = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0) /* a parent may be writable but not readable */
		return errno == EACCES ? 0 : -1;
	/* Some file systems cannot sync a directory. */
	return fsync(fd) == 0 || errno == EINVAL ? 0 : -1;
}

int directory_create(const char *path)
{
	return sync_parent(path, mkdir(path, 0700));
}

int directory_create_for_owner(const char *path)
{
	return sync_parent(path, file_owner_mkdir(AT_FDCWD, path));
}
