/* Digests a tool's arguments without the details that a model changes when it retries. No I/O. */
#ifndef MCP_SIMILAR_H
#define MCP_SIMILAR_H

#include "mcp/protocol/span.h"

enum { MCP_SIMILAR_SCHEMA_MAX = 64 * 1024 }; /* the defaults of a larger schema are not used */

/*
 * Ignores the order of members, timeouts, empty values, white space around strings, members that
 * equal their default in `schema`, and the order of a list of scalars. `schema` may be empty.
 */
uint64_t mcp_similar_digest(struct editor *editor, struct str arguments, struct str schema);

/* The digest that release 0.3.0 stored, which ignores only the first three. */
uint64_t mcp_similar_digest_released(struct str arguments);

/* The arguments with null for each idempotency key, at any depth; empty if they have none. */
struct str mcp_without_keys(struct editor *editor, struct str arguments);

#endif
