/*
 * Deletes the values that a finished operation has stored, and keeps whatever stops a duplicate:
 * its keys' digests, fingerprint, path, reference, status, budgets and aliases.
 *
 * Nothing stores such a value for it afterwards. Its request went when it ended.
 */
#ifndef STORE_LOGIC_KEYS_ERASURE_H
#define STORE_LOGIC_KEYS_ERASURE_H

#include "store/logic/ledger.h"

/* STORE_ERASE_OPERATION. 0, STORE_ABSENT, a result of struct store_erasure, or a failure. */
[[nodiscard]] int erasure_carry_out(struct ledger *ledger, struct store_command *command);

/*
 * A stored format: the term that replaces that of the business key in each erased operation on this
 * one's path. It is even, unlike the digests that a claim stores.
 */
int64_t erasure_term(const struct store_operation *record);

#endif
