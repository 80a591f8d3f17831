/* Creating a directory for data that must survive a power failure. */
#ifndef BASE_DIRECTORY_H
#define BASE_DIRECTORY_H

/*
 * Creates a private directory, unless `path` exists, and syncs its parent. Syncing a file does not
 * make the names above it durable. 0, or -1 with errno.
 */
[[nodiscard]] int directory_create(const char *path);
/* The same inside a data directory (see file_owner.h). */
[[nodiscard]] int directory_create_for_owner(const char *path);

#endif
