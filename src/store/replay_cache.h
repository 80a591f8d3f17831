/*
 * Recently replayed operations, so that a further retry does not wait for the store thread.
 *
 * A completed operation and its response change only if an operator erases or replaces them. No
 * cache is then used until its entries are too old (engine.uncached_until_ms), so nothing has to be
 * invalidated. Only the count of attempts can be out of date. A cache belongs to one thread.
 */
#ifndef STORE_REPLAY_CACHE_H
#define STORE_REPLAY_CACHE_H

#include "store/store.h"

struct replay_cache;

/* Remember the store's result if it is a plain replay. Creates *cache when it is first needed. */
void replay_cache_put(struct replay_cache **cache, const struct env *env,
		      const struct store_command *answered);

/* True: the command is a claim and now has the result that the store would give. */
bool replay_cache_get(struct replay_cache *cache, const struct env *env,
		      struct store_command *command);

void replay_cache_free(struct replay_cache *cache);

#endif
