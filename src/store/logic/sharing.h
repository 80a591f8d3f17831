/* Fair sharing of the outbox among accounts: who may enqueue, and whose operation is sent next. */
#ifndef STORE_LOGIC_SHARING_H
#define STORE_LOGIC_SHARING_H

#include "store/logic/ledger.h"

/*
 * Whether the claim's account may add to a queue of `length`, whose rows `kind` selects.
 * 0, STORE_FULL, or a failure.
 */
[[nodiscard]] int sharing_admit(struct ledger *ledger, const struct store_command *command,
				enum scan_kind kind, uint64_t length);

/*
 * For a STORE_TAKE with `sharing`. `*hit` is the operation that has been due longest, and becomes
 * the one to send. Returns 1; 0 if no account with due work may send more; or a failure.
 */
[[nodiscard]] int sharing_pick(struct ledger *ledger, const struct store_command *command,
			       struct row_hit *hit);

#endif
