/* The operations that a list finds by one account's idempotency key. */
#ifndef STORE_LOGIC_KEYS_LISTED_KEYS_H
#define STORE_LOGIC_KEYS_LISTED_KEYS_H

#include "store/logic/ledger.h"

struct listed_key {
	int64_t op;	    /* 0: there is none */
	struct str account; /* that its row must have */
	struct str token;   /* likewise; empty if the key only got its result */
};

/* The newest operation below `before` that the key created or replayed. 0 or a failure. */
[[nodiscard]] int listed_keys_next(struct ledger *ledger, const struct store_command *list,
				   int64_t before, struct listed_key *out);

#endif
