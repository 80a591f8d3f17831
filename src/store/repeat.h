/* How a claim without an idempotency key of its own is matched to an earlier operation. */
#ifndef STORE_REPEAT_H
#define STORE_REPEAT_H

#include "store/record.h"

/* The key of a confirmed repeat starts with this and the id of the operation that it repeats. */
#define STORE_AGAIN_PREFIX "again-"

/* How a claim finds an earlier operation. If it finds none, it uses its idempotency key. */
enum store_match {
	MATCH_UNTRACKED, /* by key */
	MATCH_KEY,	 /* by key; from here on, a later MATCH_TWIN can find the operation */
	MATCH_TWIN,  /* by call id; else by content, unless the operation's first STORE_DELIVERED
			is window_ms old */
	MATCH_NAMED, /* by id; STORE_ABSENT unless it is the account's */
	MATCH_AGAIN, /* the same, but by key if that operation can be repeated by this claim */
};

struct store_repeat {
	enum store_match match;
	int64_t window_ms;
	struct str call_id;	   /* or empty */
	bool binds_call_id;	   /* also to an operation that this claim did not make */
	struct operation_id named; /* with MATCH_TWIN: confirmed in advance; or zero */

	/* Digests; 0: none. */
	int64_t scope;	     /* where the write runs, such as a directory and an environment */
	int64_t group;	     /* writes to other upstreams with this group count as following it */
	int64_t connection;  /* of the client */
	struct hash similar; /* of the request without what a retry may adjust; zero: as it is */

	struct operation_id passed[2]; /* not to be matched again: in the scope, and anywhere */
};

enum store_found_by {
	FOUND_BY_KEY,	       /* or by call id or operation id: it is a retry */
	FOUND_IN_SCOPE,	       /* the newest identical or similar one of the claim's scope */
	FOUND_ANYWHERE,	       /* the newest identical one */
	FOUND_BY_CONFIRMATION, /* made by an earlier copy of this MATCH_AGAIN claim */
};

/* About the operation that a tracked claim met (STORE_EXISTS). */
struct store_earlier {
	enum store_found_by found_by;
	int64_t scope, connection; /* of its claim; 0 if stored before SQLite 10 or PostgreSQL 5 */
	int64_t age_ms;		   /* since its last change */
	bool is_delivered;	   /* or a newer identical operation exists */
	bool is_followed;	   /* by another write; not set with FOUND_BY_KEY */
};

#endif
