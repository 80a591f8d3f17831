/*
 * Keeps a probe by the client's idempotency key from accepting another request's result.
 *
 * A key names one operation within an account, but several accounts can be one at the upstream, as
 * after a token is renewed. So operations that make the same search are linked, newest first.
 * In version 2, so are those that search by a business key. A probe that was declared after
 * the write has no links, so the search term of the business key leads to the others.
 */
#ifndef STORE_LOGIC_PROBED_KEYS_H
#define STORE_LOGIC_PROBED_KEYS_H

#include "store/logic/ledger.h"

/* After a claim has created command->record. 0 or a failure. */
[[nodiscard]] int probed_keys_add(struct ledger *ledger, const struct store_command *command);

/*
 * Before a move gives `record` the result that its probe found.
 *   0             no other request can have made it, or `record` is not linked
 *   STORE_REUSED  one can, or the list is too long or partly purged
 */
[[nodiscard]] int probed_keys_check(struct ledger *ledger, const struct store_command *move,
				    const struct store_operation *record);

#endif
