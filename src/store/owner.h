/*
 * One process at a time owns a SQLite store, also where file locks do not cross sandboxes. It keeps
 * a heartbeat in the file `owner`, which it removes at the end. See docs/internals/storage.md.
 */
#ifndef STORE_OWNER_H
#define STORE_OWNER_H

#include "base/lease.h"

#include <stddef.h>

struct store_owner;

/*
 * Call it with the directory's lock. Waits up to 15 seconds for a silent owner in another sandbox.
 * 0; FAIL_CONFIG if it has an owner; FAIL_IO if it is read-only or full. Both set `why`.
 */
[[nodiscard]] int store_owner_take(const char *path, struct store_owner **out, char *why,
				   size_t why_size);

/* Whether an owner that the lock may not show has been silent for less than 15 seconds. */
bool store_owner_is_elsewhere(int directory);

/* Ends the process if another has taken over. Any thread. NULL is fine, also for release. */
void store_owner_confirm(const struct store_owner *owner);
/* A permit that never expires. Checking it calls store_owner_confirm(). */
struct permit store_owner_permit(const struct store_owner *owner);
void store_owner_release(struct store_owner *owner);

#endif
