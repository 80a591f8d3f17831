/*
 * Business keys that runs stored before their action was named. Such an operation does not record
 * its user, so any doubt refuses its result to another credential.
 */
#ifndef STORE_LOGIC_KEYS_FORMER_KEYS_H
#define STORE_LOGIC_KEYS_FORMER_KEYS_H

#include "store/logic/ledger.h"

/* Looks under store_former.keys. 0, which also sets claim.relation; STORE_ABSENT; a failure. */
int former_keys_find_owner(struct ledger *ledger, struct store_command *command,
			   struct store_operation **out_record);

/* An enum named_relation, which is NAMED_UNRELATED unless `record` has such a key; or a failure. */
int former_keys_relation(struct ledger *ledger, const struct store_command *command,
			 const struct store_operation *record);

/* Does the named claim look for this ordinary key? */
bool former_keys_include(const struct store_claim *claim, const struct hash *identity);

#endif
