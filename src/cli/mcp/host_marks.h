/*
 * What `mcp init` and `mcp install` remember for later commands. Blocking.
 *
 * A mark is a symbolic link in HOST_MARKS. That of a file leads to it, and says that it was named
 * and has wrappers. That of a remote entry leads nowhere, and says that `mcp init` did not reach
 * it.
 */
#ifndef CLI_MCP_HOST_MARKS_H
#define CLI_MCP_HOST_MARKS_H

#include "mcp/install/rewrite.h"

/* Names the mark of an entry with this URL, or without `entry` that of the file. */
int64_t host_mark(const char *real_path, const struct rewrite_entry *entry, struct str url);

/* A `target` of NULL removes it. A failure gets a message. */
void host_mark_set(int64_t mark, const char *target);
bool host_mark_is_set(int64_t mark);

#endif
