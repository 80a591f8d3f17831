/* What the rest of the store calls to keep the memory of tasks (see store/task.h). */
#ifndef STORE_LOGIC_TASK_H
#define STORE_LOGIC_TASK_H

#include "store/logic/version_1/entry.h"
#include "store/logic/version_1/evidence.h"

/* One that may still succeed counts as a creation. Both read only its flags and state. */
enum task_memory task_memory_of(const struct store_operation *record);
bool task_remembers(enum task_kind of, const struct store_operation *record);

/* Adds the facts of `record`, which a claim has met in its task. No I/O. */
void task_read_facts(const struct store_earlier *earlier, const struct store_operation *record,
		     struct repeat_facts *it);

/*
 *   0           *out_record is another run's write that decides the claim, or NULL
 *   STORE_MORE  submit the claim again
 */
int task_match(struct ledger *ledger, struct store_command *command,
	       struct store_operation **out_record);

/* After a claim that joined an unknown write. Its result guards the run like any other replay. */
int task_guard_recovered(struct ledger *ledger, struct store_command *command, enum task_kind of);

/* Adds what the claim's task knows of `record`, which was matched by its content or key. */
int task_read_history(struct ledger *ledger, const struct store_command *command,
		      struct store_operation *record, struct repeat_facts *it);

/* Sets an *obstacle that is 0 to TASK_ERROR, if `op` ended so. Also under --once. */
int task_find_error(struct ledger *ledger, int64_t op, enum task_obstacle *obstacle);
int task_fail_handle(struct ledger *ledger, int64_t handle); /* STORE_RECEIPT_FAILED */

/* No run gets the result of `op` any more. With `frees_key`, not by its idempotency key either. */
int task_replace(struct ledger *ledger, int64_t op, bool frees_key);
/* May the claim reuse the key of `record`, which was freed or got another run a failure? */
int task_passes_key(struct ledger *ledger, struct store_command *command,
		    struct store_operation *record);

/* The enum permit_use of a new permit for `record`, or a failure. */
int task_choose_permit(struct ledger *ledger, const struct store_operation *record);

/* After a claim that made or picked up command->record. */
int task_add(struct ledger *ledger, const struct store_command *command);

/* After a claim that met command->record: fills claim.earlier. */
int task_describe(struct ledger *ledger, struct store_command *command);

/* Raises *delivered_ms to when a run of `task` (or NULL) got that result; or STORE_ABSENT. */
int task_read_delivery(struct ledger *ledger, const struct store_task *task, int64_t op,
		       int64_t *delivered_ms);

/* The part of a STORE_DELIVERED that concerns receipt.task. */
int task_receipt(struct ledger *ledger, const struct store_command *command);

/* task_import.c */
int task_import(struct ledger *ledger, struct store_command *command);

/* task_delete_add.c and task_delete.c */
int task_add_patch(struct ledger *ledger, const struct store_task *task, int64_t op);
int task_add_delete(struct ledger *ledger, const struct store_task *task, int64_t op);
enum task_deletion {
	DELETION_NONE,
	DELETION_UNLIKELY, /* a DELETE only shares a name with it, or was refused */
	DELETION_DOUBTFUL, /* the write is replayed, and the report says so */
	DELETION_POSSIBLE,
	DELETION_CERTAIN,
};
/* Has a DELETE of one of the claim's tasks removed what `record` created? Or a failure. */
int task_find_deletion(struct ledger *ledger, const struct store_task *task, enum task_kind of,
		       const struct store_operation *record);

#endif
