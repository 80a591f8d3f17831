/*
 * The lists in which a task remembers its writes.
 *
 * A write that is not idempotent is appended to two lists: one for its content, and one for its
 * route. A run marks each operation whose result it was given. So the first unmarked success in
 * the content list is the run's n-th identical write, and one in the route list is a creation that
 * the run has not replayed. Each run has a cursor in each list, so that it passes an entry once.
 *
 * A write with another credential than the first of its content also enters a list for that
 * credential. Those lists are read only once one run has made the write under several credentials.
 *
 * All of this is aliases (alias.h), which are purged with their operation.
 */
#ifndef STORE_LOGIC_TASK_LIST_H
#define STORE_LOGIC_TASK_LIST_H

#include "store/logic/repeat/task.h"

/* How many of a list's last entries are searched for a write that did not match. */
enum { TASK_RECENT_ENTRIES = 4 };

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
	int64_t credential; /* only its entries count; 0: all do */
	bool is_exact;
	bool has_key;	 /* the list's name covers the claim's idempotency key */
	int64_t skipped; /* an operation whose entries do not count; or 0 */
	int steps;
};

/* Does the write go into the lists of that task? */
bool task_is_listed(const struct store_task *task, enum task_kind of);

/* A write that is marked for this run no longer counts for any. */
enum { TASK_EVERY_RUN = 0 };

int task_mark(struct ledger *ledger, int64_t run, struct task_mark mark);
int task_is_marked(struct ledger *ledger, int64_t run, int64_t op);

/* May the claim send `record`? Other settings would skip its rules, and a drawn key is not its. */
bool task_may_resume(const struct task_walk *walk, const struct store_operation *record);

/* Start at the cursor of the run: the first for a receipt, and the second for a claim. */
int task_walk_open(struct task_walk *walk, struct ledger *ledger, const struct store_task *task,
		   enum task_kind of, enum task_list kind);
int task_walk_begin(struct task_walk *walk, struct ledger *ledger,
		    const struct store_command *command, enum task_kind of, enum task_list kind);

/* Limits a content walk that has just begun to the claim's credential, if the list has several. */
int task_walk_narrow(struct task_walk *content);

/* Is `op` remembered, as far as this list is concerned? 1, 0 or a failure. */
int task_walk_counts(const struct task_walk *walk, int64_t op);

/*
 * Stops at the next write whose result the run lacks; entry.op is 0 if there is none.
 * STORE_MORE: the walk has used up its steps.
 */
int task_walk_on(struct task_walk *walk);

/* Moves the run's cursor to the walk's position. */
int task_walk_save(struct task_walk *walk);

/* Both, for a walk that has just begun. */
int task_walk_to_first(struct task_walk *walk);

/* task_receipt.c */

/* Reserves the entry's result for the claim's client. 1: another request of its run has it. */
int task_walk_reserve(const struct task_walk *content);

/* task_permit.c */

/* `op` has held this write, whose error advises a permit of that kind. */
int task_count_hold(struct ledger *ledger, const struct store_task *task, int64_t op,
		    enum permit_use use);

/* 1: a permit lets the claim run, although `record` would be replayed to it. */
int task_take_replay_permit(const struct task_walk *content, struct store_command *command,
			    const struct store_operation *record);

#endif
