/*
 * A data directory remembers its last configuration file. Operators' commands restart the gateway
 * with it, but it applies to no run or MCP server that does not name it.
 */
#ifndef ATTACH_REMEMBERED_H
#define ATTACH_REMEMBERED_H

#include "attach/control.h"

/* Whether an earlier release applied a file to commands that named none; then `out` names it. */
bool attach_remembers_old_file(const char *data, char out[PATH_MAX]);

/*
 * Writes ATTACH_FILE, which is open as `fd`. `data` is the directory's real path. The config and
 * upstream are those of `named`, and stay as they are if that is NULL. False: see errno.
 */
[[nodiscard]] bool attach_remember(int fd, const char *data, const struct attach_hello *named);

#endif
