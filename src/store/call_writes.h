/*
 * The HTTP writes that a wrapped server made during a tool call. Version 1 listed them in the
 * `resource` of the call's operation.
 */
#ifndef STORE_CALL_WRITES_H
#define STORE_CALL_WRITES_H

#include "store/record.h"

#define CALL_WRITES_PREFIX "counterfoil-writes:"

enum { CALL_WRITES_MAX = 16 };

/* The operation IDs, separated by commas; empty if it lists none. */
struct str call_writes_of(const struct store_operation *operation);

/* Parses them, and returns their number. */
size_t call_writes_read(const struct store_operation *operation,
			struct operation_id out[CALL_WRITES_MAX]);

/* After a find or list: did the tool report an error although one of its writes has completed? */
bool call_writes_belie_failure(const struct store_operation *operation);

#endif
