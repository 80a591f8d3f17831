/*
 * Version 2 writes that the gateway sends by itself, and how that ends if they are not made.
 *
 * Under `finish`, a write stays unknown between its attempts, with its lock, budget and caps. It is
 * never queued for the dispatcher, so only the trial that has just proved it absent sends it.
 *
 * Once the gateway *stops*, it is no longer the dispatcher's. If it is or becomes absent, it is
 * suspended (see unsent.h). Under `finish` that is final; any other write can be resumed.
 *
 * A write that the gateway gave up is *unfinished*, in whatever state, and needs an operator. The
 * mark goes when the write is sent, made or superseded, or when an operator decides. Without
 * `finish`, it also goes when a client learns the result (see reported.h).
 *
 * All functions need a transaction, and return 0 or a failure unless they say otherwise.
 */
#ifndef STORE_LOGIC_UNFINISHED_H
#define STORE_LOGIC_UNFINISHED_H

#include "store/logic/ledger.h"

/* After record_move() or record_postpone(), and before `record` is stored or followed. */
[[nodiscard]] int unfinished_follow(struct ledger *ledger, const struct store_command *command,
				    struct store_operation *record, struct ledger_rule *rule);

/* Marks `record`, which already has its new state. Under `finish`, the operator is notified. */
[[nodiscard]] int unfinished_mark(struct ledger *ledger, const struct store_command *command,
				  struct store_operation *record, struct ledger_rule *rule);

/* After `claim` has made a new write under the business key of one that has ended unfinished. */
[[nodiscard]] int unfinished_supersede(struct ledger *ledger, const struct store_command *claim);

/*
 * An operator's move with `stops`, for a write that is being finished or is unknown in
 * version 2. Its state stays. STORE_LOST: it is neither.
 */
[[nodiscard]] int unfinished_stop(struct ledger *ledger, struct store_command *move,
				  struct store_operation *record, struct ledger_rule *rule);

/* An operator's move with `dismisses`. STORE_LOST: it has not ended, or is not unfinished. */
[[nodiscard]] int unfinished_dismiss(struct ledger *ledger, struct store_command *move,
				     struct store_operation *record, struct ledger_rule *rule);

#endif
