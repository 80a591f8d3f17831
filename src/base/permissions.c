/* Checks and tightens file modes (see permissions.h). */
#include "base/permissions.h"

#include "base/env.h"
#include "base/log.h"

#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { GROUPS_MAX = 1024 };

static bool is_own_group(gid_t group)
{
	gid_t groups[GROUPS_MAX];
	int count = getgroups(GROUPS_MAX, groups);

	while (count > 0 && groups[count - 1] != group)
		count--;
	return count > 0 || group == getegid();
}

static bool read_status(int fd, const char *path, struct stat *out)
{
	return (fd < 0 ? stat(path, out) : fstat(fd, out)) == 0;
}

/* A sticky directory, such as /tmp, is shared on purpose. A mount may ignore the change. */
static void tighten(int fd, const char *path, struct stat *file)
{
	mode_t before = file->st_mode, mode = before & (S_ISGID | S_IRWXU);

	if (file->st_uid != geteuid() || !(S_ISDIR(before) ? !(before & S_ISVTX) : S_ISREG(before)))
		return;
	if ((fd < 0 ? chmod(path, mode) : fchmod(fd, mode)) == 0 && read_status(fd, path, file) &&
	    file->st_mode != before)
		log_to_stderr(LOG_WARNING, "permissions-tightened", "path", path);
}

const char *permissions_check(int fd, const char *path, unsigned rule)
{
	unsigned bits = rule & PERMISSIONS_PRIVATE;
	struct statvfs mount;
	struct stat file;

	if (!read_status(fd, path, &file))
		return "cannot be examined; check the path and its file system";
	if ((file.st_mode & bits) && !(rule & PERMISSIONS_AS_IS))
		tighten(fd, path, &file);
	bits &= file.st_mode;
	if (!bits || (S_ISREG(file.st_mode) && !(bits & S_IWOTH) && statvfs(path, &mount) == 0 &&
		      (mount.f_flag & ST_RDONLY)))
		return NULL;
	if (file.st_uid != geteuid() && file.st_uid != 0)
		return "belongs to another user and is not private; make this user its owner";
	if (is_own_group(file.st_gid))
		bits &= S_IRWXO;
	/* A Secret is 0644. An emptyDir with fsGroup is 2777, but its whole pod has that group. */
	if (bits && file.st_uid == 0 && !(rule & PERMISSIONS_AS_IS) &&
	    (S_ISDIR(file.st_mode) ? bits == S_IWOTH && (file.st_mode & S_ISGID) && !env_is_host()
				   : geteuid() != 0 && !(bits & PERMISSIONS_UNWRITABLE))) {
		log_to_stderr(LOG_WARNING, "permissions-open", "path", path);
		return NULL;
	}
	if (!bits)
		return NULL;
	return rule & S_IROTH ? "is accessible to other users; have its owner run chmod go= on it, "
				"or mount it with mode 0700"
			      : "is writable by other users; use a new directory inside it, or "
				"mount it with mode 0700";
}
