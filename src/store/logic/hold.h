/*
 * The restore hold. A restored store does not know what happened after its backup, so it starts no
 * attempt until an operator acknowledges that gap.
 */
#ifndef STORE_LOGIC_HOLD_H
#define STORE_LOGIC_HOLD_H

#include "store/logic/ledger.h"

/* True if the hold stops this background command; its result is then set. */
bool hold_defers(const struct ledger *ledger, struct store_command *command);

/* Would this STORE_MOVE send a request, or tell a client that it was never sent? */
bool hold_forbids_move(const struct ledger *ledger, const struct store_command *command);

/* The fencing token after `last`. It also exceeds those that a restore has lost. */
uint64_t hold_next_fence(const struct ledger *ledger, uint64_t last);

[[nodiscard]] int hold_acknowledge(struct ledger *ledger, struct store_command *command);

#endif
