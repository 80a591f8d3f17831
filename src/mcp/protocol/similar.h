/* Digests a tool's arguments without the details that a model changes when it retries. No I/O. */
#ifndef MCP_SIMILAR_H
#define MCP_SIMILAR_H

#include "json/span.h"

/*
 * Ignores the order of members, timeouts, empty values, white space around strings, and the order
 * of a list of scalars.
 */
uint64_t mcp_similar_digest(struct editor *editor, struct str arguments);

#endif
