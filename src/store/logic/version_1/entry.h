/* Where the store enters the repeat detection of version 1. Any result may be a failure. */
#ifndef STORE_REPEAT_ENTRY_H
#define STORE_REPEAT_ENTRY_H

#include "store/logic/ledger.h"
#include "store/logic/rules.h"

/* The operation that command->repeat leads to, or NULL. 0, STORE_ABSENT, STORE_MORE or a failure.
 */
int version_1_match(struct ledger *ledger, struct store_command *command,
		    struct store_operation **out_record);

/* `record` has the claim's key. A task may change *way. 0, STORE_CREDENTIAL_CHANGED. */
int version_1_meet_key(struct ledger *ledger, struct store_command *command,
		       struct store_operation *record, enum claim_way *way);

/* `other` has the claim's key and request. 0, STORE_CREDENTIAL_CHANGED. */
int version_1_judge_origin(struct ledger *ledger, struct store_command *claim,
			   struct store_operation *other, int64_t op);

/*
 * Before a claim makes or picks up an operation. STORE_TASK_TAKEN: see store_task.exclusive.
 * Otherwise as task_check_forbidden().
 */
int version_1_check_exclusive(struct ledger *ledger, struct store_command *command);

/* After a claim with this result: stores or reports what finds its repeats. */
int version_1_track(struct ledger *ledger, struct store_command *command, int result);

/* After `command` has ended `record`, which was to be kept for `claimed_ms`. */
int version_1_end(struct ledger *ledger, const struct store_command *command,
		  struct store_operation *record, int64_t claimed_ms);

/* An import, a receipt, a permit, or the release of a task's idempotency key. */
int version_1_carry_out(struct ledger *ledger, struct store_command *command);

/* The aliases that a new write of `task` uses, or else the receipt for `op`. Returns how many. */
enum { TASK_ALIASES_MAX = 11 * TASK_KINDS + 2 };
size_t version_1_aliases(const struct store_task *task, int64_t op,
			 struct hash out[TASK_ALIASES_MAX]);

#endif
