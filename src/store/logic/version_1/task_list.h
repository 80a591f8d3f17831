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
 * If credentials name their users, each further user has lists of their own.
 *
 * All of this is aliases (alias.h), which are purged with their operation.
 */
#ifndef STORE_LOGIC_TASK_LIST_H
#define STORE_LOGIC_TASK_LIST_H

#include "store/logic/version_1/task.h"

/* A list has an alias for this key once a write of it has had a digest as its key. */
enum { TASK_DIGEST_KEY = 0 };

#define TASK_ROUTE_CLEARED INT64_MAX /* the position of a run that has used a permit there */

/* One run's way through one list. */
struct task_walk {
	struct ledger *ledger;
	const struct store_task *task;
	enum task_kind of;
	enum task_list kind;
	struct hash list;
	int64_t run;
	const struct store_command *claim; /* NULL for a receipt */
	struct task_head head;
	struct task_entry entry;
	int64_t cursor_owner; /* usually `run` */
	int64_t cursor, position;
	int64_t credential; /* only its entries count; 0: all do */
	int64_t user;	    /* entries that name another one do not count */
	bool is_exact;
	bool keeps_keys; /* the job does, where the claim has its key */
	bool has_key;	 /* the list's name covers the claim's idempotency key */
	int64_t skipped; /* an operation whose entries do not count; or 0 */
	int steps;
};

static inline bool task_has_list(const struct store_task *task, enum task_list kind)
{
	return task->is_only_exact ? kind == LIST_CONTENT : kind < LIST_KINDS;
}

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

/* Is `op` remembered, as far as this list is concerned? */
int task_walk_counts(const struct task_walk *walk, int64_t op);
/* The same for the walk's entry, which must also be neither replaced nor another user's. */
int task_walk_entry_counts(const struct task_walk *walk);

/*
 * Stops at the next write whose result the run lacks; entry.op is 0 if there is none.
 * STORE_MORE: the walk has used up its steps.
 */
int task_walk_on(struct task_walk *walk);

/* Moves the run's cursor to the walk's position. */
int task_walk_save(struct task_walk *walk);

/* Both, for a walk that has just begun. */
int task_walk_to_first(struct task_walk *walk);

/* How many of the list's last entries are searched for a write that did not match. */
int64_t task_walk_recent(const struct task_walk *walk);
/* Reads the list's last entry but `skipped`. */
int task_walk_read_last(const struct task_walk *walk, int64_t skipped, struct task_entry *out);

/* task_credential.c */

bool task_is_other_credential(const struct task_walk *walk, int64_t credential);

/* Did the credential of `op` name another user? A `user` of 0 may be anybody. */
int task_names_other_user(struct ledger *ledger, int64_t user, int64_t op);

/* The name of the list that `user` gets when `list` is another user's. */
struct hash task_user_list(const struct hash *list, int64_t user);

/* Changes to the user's own list, unless the one whose head the walk has just read is theirs. */
int task_walk_choose_user(struct task_walk *walk);

/* Does the write also belong in a LIST_CREDENTIAL? */
bool task_has_own_list(const struct task_walk *content);

/* Before `op` is appended to a content list that has entries. */
int task_note_credential(struct task_walk *content, int64_t op);

/* Limits a content walk that has just begun to the claim's credential, if the list has several. */
int task_walk_narrow(struct task_walk *content);

/* Has the walk's entry another credential, and has a run used the claim's as one of several? */
int task_is_for_other_user(const struct task_walk *content);

/* Does `op` count, and did this run get its result under another credential than the claim's? */
int task_went_to_other_credential(const struct task_walk *content, int64_t op);

/* Takes back the claim's own result, which its run gave to another credential; or STORE_ABSENT. */
int task_reclaim(struct task_walk *content);

/* kept_keys.c: once the entry of the claim's key is read. Drops one that was a wrong guess. */
int task_walk_note_key(struct task_walk *content);

/* task_delete_add.c */

/* The path without its last segment. */
struct str task_collection_of(struct str path);

/* The text under which a DELETE with that query is stored; empty: with any query or body. */
struct str task_filtered_path(struct str path, struct str query, struct arena *mem);

/* task_receipt.c */

/* Reserves the entry's result for the claim's client. 0 or EARLIER_RESERVED. */
int task_walk_reserve(const struct task_walk *content);

/* task_permit.c */

/* `op` has held this write, whose error advises a permit of that kind. */
int task_count_hold(struct ledger *ledger, const struct store_task *task, int64_t op,
		    enum permit_use use);

/* EARLIER_PASSED: a permit lets the claim run, although `record` would be replayed to it. */
int task_take_replay_permit(const struct task_walk *content, struct store_command *command,
			    const struct store_operation *record, struct repeat_permit *permit);

/* STORE_FORBIDDEN, or STORE_REUSED. `other` is the same write under another credential, or 0. */
int task_check_forbidden(struct ledger *ledger, struct store_command *command, int64_t other);

#endif
