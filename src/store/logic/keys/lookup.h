/* Finds the earlier writes that a claim's keys lead to, for either kind of key. */
#ifndef STORE_LOGIC_KEYS_LOOKUP_H
#define STORE_LOGIC_KEYS_LOOKUP_H

#include "store/logic/ledger.h"

/* What the claim is to do. */
struct claim_step {
	enum declared_step step;
	struct store_operation
		*target; /* the write that it cancels, continues or looks at; or NULL */
};

/*
 * Outside a transaction, pass `out_changes`, which is set if the lookup itself needs one.
 *   0                sets *out
 *   STORE_EXISTS     the writes of a business key are not as the claim has seen them
 *   STORE_OUTDATED, STORE_EXPIRED, STORE_LEGACY, STORE_KEY_FREE, or a failure
 */
[[nodiscard]] int lookup_claim(struct ledger *ledger, struct store_command *claim,
			       bool *out_changes, struct claim_step *out);

/* Fills a business key's hits. 0: they are as the claim has seen them; STORE_EXISTS; a failure. */
[[nodiscard]] int lookup_refresh(struct ledger *ledger, struct store_command *claim);

#endif
