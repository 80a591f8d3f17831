/*
 * A data directory remembers its last configuration file. A version 2 file is remembered apart:
 * operators' commands restart the gateway with it, but it applies to no run or MCP server that does
 * not name it.
 */
#ifndef ATTACH_REMEMBERED_H
#define ATTACH_REMEMBERED_H

#include "attach/control.h"

/* Like attach_background_config(), but for a command without --config: only version 1 counts. */
bool attach_default_config(const char *data, struct attach_hello *out);

/*
 * Writes the config and upstream of `with` to ATTACH_FILE, which is open as `fd`. `data` is the
 * directory's real path. `is_named`: they come from --config. False: see errno.
 */
bool attach_remember(int fd, const char *data, const struct attach_hello *with, bool is_named);

#endif
