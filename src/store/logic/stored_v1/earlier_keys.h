/* Finds the writes of version 1 for a version 2 claim. */
#ifndef STORE_LOGIC_STORED_V1_EARLIER_KEYS_H
#define STORE_LOGIC_STORED_V1_EARLIER_KEYS_H

#include "store/logic/ledger.h"

/* For the lookups from LOOKUP_PLAIN_KEY on. 0, STORE_ABSENT, or a failure. */
[[nodiscard]] int earlier_keys_find(struct ledger *ledger, const struct store_command *claim,
				    struct declared_lookup *lookup, int64_t *out_op);

/* 0; STORE_CREDENTIAL_CHANGED with the write that has definitions.origin; a failure. */
[[nodiscard]] int earlier_keys_check_origin(struct ledger *ledger, struct store_command *claim);

#endif
