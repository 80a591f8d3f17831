/* The declared money of a request, which a lookup's hit must not contradict. Pure. */
#ifndef CORE_DECLARED_AMOUNTS_H
#define CORE_DECLARED_AMOUNTS_H

#include "core/command/action.h"

/*
 * Copies only the request's money fields and their currency fields into `mem`, with their defaults,
 * and without those in may_differ or server_assigned. *out is NULL if none remain. 0, FAIL_MEMORY.
 */
[[nodiscard]] int amounts_select(const struct action *action, const struct json_value *request,
				 struct arena *mem, const struct json_value **out);

#endif
