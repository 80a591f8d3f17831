/*
 * Root's commands keep a data directory's owner. Everything that is created in a data directory
 * goes through these functions, so that the gateway's own user can still open it afterwards.
 *
 * A directory's owner is the user who owns it. If that is root, as on a volume, it is the user who
 * owns its file `lock`. For any user but root, these are the plain system calls.
 */
#ifndef BASE_FILE_OWNER_H
#define BASE_FILE_OWNER_H

#include <fcntl.h>

/* openat(). A file that root creates gets its directory's owner; an existing file is unchanged. */
[[nodiscard]] int file_owner_open(int directory, const char *path, int flags, mode_t mode);

/* mkdirat() with mode 0700, likewise. */
[[nodiscard]] int file_owner_mkdir(int directory, const char *path);

/* If this is root in another user's directory, becomes that user permanently. 0, or -1 and errno.
 */
[[nodiscard]] int file_owner_become(int directory);

#endif
