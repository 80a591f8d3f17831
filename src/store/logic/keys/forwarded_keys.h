/*
 * Gives a client's idempotency key to at most one stored write, for `downstream_key.from: client`.
 *
 * The upstream would answer a second write under that key with the first one's response: an old
 * decline, a freed payment or another account's result. So any later write keeps its derived key.
 */
#ifndef STORE_LOGIC_KEYS_FORWARDED_KEYS_H
#define STORE_LOGIC_KEYS_FORWARDED_KEYS_H

#include "store/logic/ledger.h"

/* Before `record` is inserted: puts the claim's key in record->probe if it is unused. 0 or a
 * failure. */
[[nodiscard]] int forwarded_keys_apply(struct ledger *ledger, const struct store_command *claim,
				       struct store_operation *record);

#endif
