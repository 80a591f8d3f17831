/*
 * Under unique.hold, a success takes the equal unknown writes before it off the operator's list.
 *
 * Each claim links its write to the newest of those, so retries form a chain. Only marks are
 * stored: no state, key or retention changes. All functions return 0 or a failure.
 */
#ifndef STORE_LOGIC_SUPERSEDED_H
#define STORE_LOGIC_SUPERSEDED_H

#include "store/logic/ledger.h"

/* After `claim` has made its operation. */
[[nodiscard]] int superseded_link(struct ledger *ledger, struct store_command *claim);

/* After `claim` has made or picked up its operation: sets first_unknown. */
[[nodiscard]] int superseded_find_first(struct ledger *ledger, struct store_command *claim);

/* After the write `op`, which has RULE_HAS_HOLD, has succeeded. */
[[nodiscard]] int superseded_mark(struct ledger *ledger, int64_t op);

/* After the tool call `op` was settled with move.met_write: marks the call that it follows. */
[[nodiscard]] int superseded_mark_beneath(struct ledger *ledger, int64_t op);

/* Lists `write` again, because it holds a retry with its idempotency key after an edit of `hold`.
 */
[[nodiscard]] int superseded_unmark(struct ledger *ledger, struct store_operation *write);

#endif
