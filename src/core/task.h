/*
 * A task is work that may be started more than once, and each start is a run of it. The store
 * remembers a task's writes, so that a later run gets their results instead of repeating them.
 */
#ifndef CORE_TASK_H
#define CORE_TASK_H

#include "base/hash.h"

#include <string.h>

enum { TASK_ID_MAX = 255 };

/* A write can belong to one task of each kind. The first that knows the write decides. */
enum task_kind {
	TASK_OF_CALL, /* the HTTP writes of an MCP tool call and of its retries */
	TASK_OF_RUN,  /* counterfoil run --task, or the request's headers */
	TASK_KINDS,
};

/* All zero: no task. */
struct task_run {
	struct hash task;
	int64_t run;
	bool is_exact; /* --exact: only identical writes match */
};

/* `account` is that of the run's API key, or empty for the data directory's user. */
static inline struct task_run task_run_of(enum task_kind kind, struct str account, struct str task,
					  struct str run)
{
	struct task_run result = {0};
	struct hasher hasher;
	struct hash digest;

	hasher_init(&hasher);
	hasher_add_part(&hasher, STR("task"));
	hasher_add_number(&hasher, kind);
	hasher_add_part(&hasher, account);
	hasher_add_part(&hasher, task);
	hasher_end(&hasher, &result.task);
	hasher_init(&hasher);
	hasher_add_part(&hasher, run);
	hasher_end(&hasher, &digest);
	memcpy(&result.run, digest.bytes, sizeof(result.run));
	result.run |= 1;
	return result;
}

/* The task and run that a request's headers name. Both are set, or neither. */
struct task_attempt {
	struct str task, attempt;
};

#endif
