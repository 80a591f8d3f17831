/*
 * The business keys of named writes.
 *
 * Each key is an alias of the operation that took it, and lasts as long as that operation's
 * identity. An action's write also keeps the identity of its `unique` rule, so the same file finds
 * it without `undeclared: record`, and the reverse.
 */
#ifndef STORE_LOGIC_KEYS_NAMED_KEYS_H
#define STORE_LOGIC_KEYS_NAMED_KEYS_H

#include "store/logic/ledger.h"

/* 0, which also sets claim.relation; STORE_ABSENT; a failure. */
int named_find_owner(struct ledger *ledger, struct store_command *command,
		     struct store_operation **out_record);

/* Likewise, for an operation that only the action's `unique` rule has found. */
int named_check_declared_owner(struct ledger *ledger, struct store_command *command,
			       const struct store_operation *record);

/* Gives the keys to the claim's new operation. 0, or a failure. */
int named_take_keys(struct ledger *ledger, const struct store_command *command);

/* The claim is about to send the unsent `op`, so its caller will own the result. 0, or a failure.
 */
int named_take_over(struct ledger *ledger, const struct store_command *command, int64_t op);

/*
 * `record` has the claim's idempotency key. If it is unsent and has its business key too, an
 * ignored header or a move must not stop the retry, so the claim gets its tenant. 0, or a failure.
 */
int named_adopt_tenant(struct ledger *ledger, struct store_command *command,
		       const struct store_operation *record);

/* 1: the claim is named, and only business keys relate it to `op`. 0, or a failure. */
int named_keys_decide(struct ledger *ledger, const struct store_command *command, int64_t op);

/*
 * 1: `record` has the claim's idempotency key and business key, and differs only in its headers or
 * in how it was declared. 0, or a failure.
 */
int named_is_same_write(struct ledger *ledger, struct store_command *command,
			const struct store_operation *record);

#endif
