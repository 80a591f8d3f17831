/* The version 1 writes that no business key will find: where they went, and which are held. */
#ifndef GATE_SERVER_STORED_V1_UNKEYED_H
#define GATE_SERVER_STORED_V1_UNKEYED_H

#include "gate/server/changes/load.h"

struct unkeyed {
	struct load *load;
	struct buf uses; /* see realms_read_uses() */
	struct buf held; /* the writes that any load has held, as little-endian live_key.op */
	size_t stored_len;
	int64_t oldest_ms; /* when the first write that this load holds was made; or INT64_MAX */
};

/* Drops the holds of an earlier pass. Failures go to load->failure. */
void unkeyed_begin(struct unkeyed *it, struct load *load);
void unkeyed_end(struct unkeyed *it, bool will_load);

/*
 * The file's upstream or MCP server that the write went to; or NULL.
 * `action` would get the write by its route; it may be NULL.
 */
const struct settings_upstream *unkeyed_find_upstream(const struct unkeyed *it,
						      const struct store_operation *write,
						      const struct action *action);

/* Holds its retries if it is open, or was at an earlier load. `upstream` may be NULL. */
bool unkeyed_hold(struct unkeyed *it, const struct live_key *key,
		  const struct settings_upstream *upstream);

/*
 * For a write whose idempotency key the file finds. A run's retry with a renewed credential is
 * found only under the same upstream and action names, so otherwise that key is held.
 */
void unkeyed_hold_renewal(struct unkeyed *it, const struct live_key *key,
			  const struct settings_upstream *upstream, const struct action *action);

/*
 * Holds the write if it went to a host that --profile adds, even if it has ended: there is no file
 * to refuse. False: it went elsewhere.
 */
bool unkeyed_hold_under_profile(struct unkeyed *it, const struct live_key *key);

#endif
