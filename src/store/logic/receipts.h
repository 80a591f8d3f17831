/*
 * Who waits for the result of a write without a key, and who received it. This is kept in the
 * aliases of its store_digests: `connection` holds the waiter.
 */
#ifndef STORE_RECEIPTS_H
#define STORE_RECEIPTS_H

#include "store/logic/ledger.h"

/* The `connection` of the aliases of a claim that has succeeded. */
int64_t receipts_first_waiter(const struct store_command *claim);

/* Reports who waits for command->record, which `alias` leads to. If nobody does, the claim does. */
int receipts_attend(struct ledger *ledger, struct store_command *claim,
		    const struct ledger_alias *alias);

/* STORE_DELIVERED and STORE_PERMIT. */
int receipts_store(struct ledger *ledger, const struct store_command *command);
int receipts_permit(struct ledger *ledger, struct store_command *command);

/* 0 if STORE_PERMIT was given for the operation; STORE_ABSENT; failures. */
int receipts_find_permit(struct ledger *ledger, const struct operation_id *id);

#endif
