/*
 * The one check of who else can use a key, a record or their directory. Root and the process's own
 * groups are trusted, because that is how a container gets its volumes.
 */
#ifndef BASE_PERMISSIONS_H
#define BASE_PERMISSIONS_H

enum {
	PERMISSIONS_PRIVATE = 077,    /* other users have no access */
	PERMISSIONS_UNWRITABLE = 022, /* they may read */
	PERMISSIONS_AS_IS = 01000,    /* a flag: change nothing and log nothing */
};

/*
 * Checks `fd`, or `path` if that is -1, for the mode bits in `rule`. If the user owns the file, it
 * is made private and that is logged. NULL, or the problem and its remedy, to follow the path.
 */
const char *permissions_check(int fd, const char *path, unsigned rule);

#endif
