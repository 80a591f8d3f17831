/* Finds the writes of earlier files for a version 2 claim. */
#ifndef STORE_LOGIC_KEYS_EARLIER_KEYS_H
#define STORE_LOGIC_KEYS_EARLIER_KEYS_H

#include "store/logic/ledger.h"

/* For the lookups from LOOKUP_PLAIN_KEY on. 0, STORE_ABSENT, or a failure. */
int earlier_keys_find(struct ledger *ledger, const struct store_command *claim,
		      struct declared_lookup *lookup, int64_t *out_op);

/* 0; STORE_CREDENTIAL_CHANGED with the write that has definitions.origin; a failure. */
int earlier_keys_check_origin(struct ledger *ledger, struct store_command *claim);

/* 0; STORE_REUSED with the write that has definitions.scoped_key under another name; a failure. */
int earlier_keys_check_scoped(struct ledger *ledger, struct store_command *claim);

#endif
