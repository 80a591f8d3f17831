/* Finds version 1's writes in the per-user store, which a file with a new store would send again.
 */
#ifndef CLI_INIT_INIT_OLD_WRITES_H
#define CLI_INIT_INIT_OLD_WRITES_H

#include "base/arena.h"

struct old_writes {
	struct str upstreams; /* a line for each that has a live write */
	struct str data;      /* that store, as in struct init_writes */
	bool is_unreadable;
};

/* Reads local_user_directory(). */
struct old_writes old_writes_read(struct arena *mem);

/* May one have gone to this host, or to this MCP server? Either may be empty. In doubt, yes. */
bool old_writes_concern(const struct old_writes *old, struct str host, struct str server);

#endif
