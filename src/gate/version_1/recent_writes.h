/*
 * What a gateway remembers of its runs' writes beyond the store's matching, which finds only the
 * newest identical request. It serves their reports, and shows that a key which comes back with
 * another credential is a retry. One worker uses it.
 */
#ifndef GATE_VERSION_1_RECENT_WRITES_H
#define GATE_VERSION_1_RECENT_WRITES_H

#include "base/list.h"
#include "core/operation.h"

enum { RECENT_WRITES_MAX = 256 };

struct recent_write {
	int64_t digest; /* 0: the slot is free */
	struct operation_id id;
	int64_t run;	  /* hash_to_int() of its run's id */
	int64_t until_ms; /* Unix time; from then on it counts only in its own run */
	int note;	  /* the caller's */
};

/* The oldest one makes room. */
struct recent_ring {
	struct recent_write writes[RECENT_WRITES_MAX];
	size_t next;
	bool has_changed; /* since its user cleared this */
};

/* From its claim to its result. */
struct sending_write {
	struct list link;
	const struct exchange *exchange;
	const struct recent_write *write;
};

/* Zero it, and initialise the lists. */
struct recent_writes {
	struct list sending;	   /* of struct sending_write */
	struct recent_ring lost;   /* by method, host and path: no client has their results */
	struct recent_ring failed; /* by content: repeats that had no effect */
	struct recent_ring keyed;  /* by content: writes whose client chose the key */
	struct recent_ring missed; /* by key and content: refusals that reached no client */

	/* See pass_report.h. */
	struct list presuming;	     /* presumed reads that await their response */
	struct recent_ring presumed; /* by content: those that may have been writes */
};

/* Replaces the write of the same operation in its slot, so that retries evict no other write. */
void recent_add(struct recent_ring *ring, const struct recent_write *write);

void recent_remove(struct recent_ring *ring, const struct operation_id *id);

/* The first write with the digest of `like` and another id that counts for its run; or NULL. */
const struct recent_write *recent_find(const struct recent_ring *ring,
				       const struct recent_write *like, int64_t now_ms);

/* Up to `max` operations on the route of `like` whose result no client has. Returns how many. */
size_t recent_find_lost(struct recent_writes *recent, const struct recent_write *like,
			int64_t now_ms, size_t max, struct operation_id *out);

#endif
