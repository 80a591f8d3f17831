/* Finds out which variables a wrapper has from its entry, and which it has only inherited. */
#ifndef CLI_MCP_ENTRY_VARIABLES_H
#define CLI_MCP_ENTRY_VARIABLES_H

#include "base/buf.h"

/*
 * Appends the names that the entries of `server` set, each with a NUL. It reads `host_file`, which
 * may be NULL, and the files of the known hosts. False: none has such an entry.
 */
bool entry_variables_find(const char *host_file, const char *server, struct buf *out);

#endif
