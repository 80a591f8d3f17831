/*
 * Gives what root creates to the directory's owner (see file_owner.h).
 *
 * That user can rename anything in the directory, so root changes only a file that it has just
 * created, through its descriptor. A file system that refuses the change is not an error.
 */
#include "base/file_owner.h"

#include <errno.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { NO_GROUP = 65534 };

struct place {
	int parent;
	const char *name; /* in `parent` */
	struct stat owner;
};

static bool find_other_owner(int directory, struct stat *out)
{
	return geteuid() == 0 && fstatat(directory, ".", out, 0) == 0 &&
	       (out->st_uid != 0 || (fstatat(directory, "lock", out, AT_SYMLINK_NOFOLLOW) == 0 &&
				     S_ISREG(out->st_mode) && out->st_uid != 0));
}

/* True if root is about to create `path` in another user's directory. Then close out->parent. */
static bool find_place(int directory, const char *path, struct place *out)
{
	const char *slash = strrchr(path, '/');
	char parent[PATH_MAX];

	out->name = slash ? slash + 1 : path;
	if (geteuid() != 0 || !out->name[0] ||
	    snprintf(parent, sizeof(parent), "%.*s.", (int)(out->name - path), path) >= PATH_MAX)
		return false;
	out->parent = openat(directory, parent, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (out->parent < 0)
		return false;
	if (find_other_owner(out->parent, &out->owner))
		return true;
	close(out->parent);
	return false;
}

/* Closes the parent, and keeps errno. */
static void hand_over(const struct place *place, int fd)
{
	int error = errno;

	if (fd >= 0)
		(void)!fchown(fd, place->owner.st_uid, place->owner.st_gid);
	close(place->parent);
	errno = error;
}

int file_owner_open(int directory, const char *path, int flags, mode_t mode)
{
	struct place place;
	int fd;

	if (!(flags & O_CREAT) || !find_place(directory, path, &place))
		return openat(directory, path, flags, mode);
	fd = openat(place.parent, place.name, flags | O_EXCL, mode);
	hand_over(&place, fd);
	return fd < 0 && errno == EEXIST ? openat(directory, path, flags, mode) : fd;
}

int file_owner_mkdir(int directory, const char *path)
{
	const int flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
	struct place place;
	int fd, r;

	if (!find_place(directory, path, &place))
		return mkdirat(directory, path, 0700);
	r = mkdirat(place.parent, place.name, 0700);
	fd = r == 0 ? openat(place.parent, place.name, flags) : -1;
	hand_over(&place, fd);
	if (fd >= 0)
		close(fd);
	return r;
}

int file_owner_become(int directory)
{
	const struct passwd *user;
	struct stat owner;
	gid_t group;

	if (!find_other_owner(directory, &owner))
		return 0;
	user = getpwuid(owner.st_uid);
	group = owner.st_gid;
	if (group == 0) /* as after `chown USER`; the user need not be in root's group */
		group = user ? user->pw_gid : NO_GROUP;
	if ((user ? initgroups(user->pw_name, group) : setgroups(0, NULL)) != 0 ||
	    setgid(group) != 0)
		return -1;
	return setuid(owner.st_uid);
}
