/* What a gateway knows of the others on its database. Any thread; also works with SQLite. */
#ifndef GATE_PEERS_STATUS_H
#define GATE_PEERS_STATUS_H

#include "store/cluster/cluster.h"

struct gate;

struct peers_status {
	struct cluster_status cluster;
	int64_t others, mismatched; /* live gateways; those with another configuration */
	bool is_outdated;	    /* one of them has a newer configuration */
};
struct peers_status peers_status(const struct gate *gate);
bool peers_cache_is_valid(const struct gate *gate);
/* Is the store a database server, which can be away for a few seconds? */
bool gate_has_store_server(const struct gate *gate);

#endif
