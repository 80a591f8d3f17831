/*
 * Logs one warning for each write that `op list --needs-operator` lists, and keeps their number in
 * gate.needing_operator. Control thread.
 */
#ifndef ADMIN_OPERATOR_WARNINGS_H
#define ADMIN_OPERATOR_WARNINGS_H

#include "gate/gate.h"

struct operator_warnings;

/* After gate_open(). 0, or FAIL_MEMORY with `why`. */
[[nodiscard]] int operator_warnings_start(struct gate *gate, struct operator_warnings **out,
					  char *why, size_t why_size);

/* Stop before gate_close(), and free after it: the store may still have a command. NULL is fine. */
void operator_warnings_stop(struct operator_warnings *warnings);
void operator_warnings_free(struct operator_warnings *warnings);

#endif
