/*
 * The lists in which a task remembers its writes.
 *
 * A write that may be a creation is appended to two lists: one for its content, and one for its
 * route. A run marks each operation whose result it was given. So the first unmarked creation in
 * the content list is the run's n-th identical write, and one in the route list is a creation that
 * the run has not replayed. Each run has a cursor in each list, so that it passes an entry once.
 *
 * All of this is aliases (alias.h), which are purged with their operation.
 */
#ifndef STORE_LOGIC_TASK_LIST_H
#define STORE_LOGIC_TASK_LIST_H

#include "store/logic/repeat/task.h"

/* One run's way through one list. */
struct task_walk {
	struct ledger *ledger;
	enum task_kind of;
	enum task_list kind;
	struct hash list;
	int64_t run;
	const struct store_command *claim; /* NULL for a receipt */
	struct task_head head;
	struct task_entry entry;
	int64_t cursor, position;
	int steps;
};

/* Does the write go into the lists of that task? */
bool task_is_listed(const struct store_task *task, enum task_kind of);

/* A creation that is marked for this run no longer counts for any. */
enum { TASK_EVERY_RUN = 0 };

int task_mark(struct ledger *ledger, int64_t run, int64_t op, int64_t at_ms);

/* May the claim send `record`? Other settings would skip its rules, and a drawn key is not its. */
bool task_may_resume(const struct store_command *claim, const struct store_operation *record);

/* Starts at the cursor of the claim's run. */
int task_walk_begin(struct task_walk *walk, struct ledger *ledger,
		    const struct store_command *command, enum task_kind of, enum task_list kind);

/* Is `op` a creation, as far as this list is concerned? 1, 0 or a failure. */
int task_walk_counts(const struct task_walk *walk, int64_t op);

/*
 * Stops at the next creation whose result the run lacks; entry.op is 0 if there is none.
 * STORE_MORE: the walk has used up its steps.
 */
int task_walk_on(struct task_walk *walk);

/* Moves the run's cursor to the walk's position. */
int task_walk_save(struct task_walk *walk);

/* Both, for a walk that has just begun. */
int task_walk_to_first(struct task_walk *walk);

/* Reserves the entry's result for the claim's client. 1: another request of its run has it. */
int task_walk_reserve(const struct task_walk *content);

#endif
