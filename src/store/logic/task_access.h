/*
 * Limits a command with caller.task to that task's operations. An operation belongs to the task of
 * its first attempt, so a later request cannot acquire it. One without a task counts as another's.
 */
#ifndef STORE_LOGIC_TASK_ACCESS_H
#define STORE_LOGIC_TASK_ACCESS_H

#include "store/logic/ledger.h"

/* 1 if the operation is another task's; 0, also for NULL; or a failure. */
[[nodiscard]] int task_access_is_denied(struct ledger *ledger, const struct store_command *command,
					const struct store_operation *record);

/* Sets caller.met_other_task after a claim. Returns `result`, or a failure. */
[[nodiscard]] int task_access_check_claim(struct ledger *ledger, struct store_command *claim,
					  int result);

/* Removes the labels of other tasks' requests from the attempts that a find has read. */
void task_access_hide_labels(struct store_command *find);

#endif
