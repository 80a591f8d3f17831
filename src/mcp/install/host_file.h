/* Finds, reads and replaces the configuration files of MCP hosts. Blocking. */
#ifndef MCP_INSTALL_HOST_FILE_H
#define MCP_INSTALL_HOST_FILE_H

#include "base/buf.h"

#include <limits.h>
#include <sys/stat.h>

enum { HOST_FILE_MAX = 128 * 1024 * 1024 };

/*
 * Calls `found` once for each existing file of the known hosts: the user's, and those of the
 * working directory.
 */
void host_files_find(void (*found)(void *owner, const char *host, const char *path), void *owner);

/* The project that the file belongs to. For a user's own file, that is the working directory. */
void host_file_workspace(const char *path, char out[PATH_MAX]);

struct host_file {
	char path[PATH_MAX]; /* without symbolic links, so that a replacement keeps them */
	struct stat status;
	struct buf content;
};

/* These return NULL, or what went wrong. Call host_file_fini() in either case. */
const char *host_file_read(const char *path, struct host_file *out);
/* Atomically, with the same owner and permissions, and only if it has not changed meanwhile. */
const char *host_file_replace(const struct host_file *file, struct str content);
void host_file_fini(struct host_file *file);

/* Does VS Code's Settings Sync carry the file at this path, if the user has turned it on? */
bool host_file_may_be_synced(const char *path);

#endif
