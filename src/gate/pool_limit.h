/* How many connections the gateway may open to an upstream. */
#ifndef GATE_POOL_LIMIT_H
#define GATE_POOL_LIMIT_H

#include "config/settings.h"

enum { POOL_OTHER_FILES = 64 }; /* descriptors that are not connections */

/* What the process may use. */
struct pool_resources {
	uint64_t files;
	uint64_t memory_budget; /* bytes */
};

/* Makes system calls, so call it only when settings are applied. */
struct pool_resources pool_resources_read(const struct settings *settings);

/* Over all threads: the upstream's max_connections, or else its part of the resources. */
size_t pool_limit(const struct settings *settings, size_t upstream,
		  struct pool_resources resources);

#endif
