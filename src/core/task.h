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

/* The top bits of an attempt's number, by which alias_task_mark() knows it. */
enum { ATTEMPT_TAG = 0x6a0b, ATTEMPT_TAG_SHIFT = 48 };

/* Many tasks may call an attempt "1", so the task is a part of the run's number. */
static inline struct task_run task_run_of_attempt(struct str account, struct task_attempt named)
{
	struct task_run result = task_run_of(TASK_OF_RUN, account, named.task, named.attempt);
	uint64_t digest = (uint64_t)(result.run ^ hash_to_int(named.task));

	result.run = (int64_t)((uint64_t)ATTEMPT_TAG << ATTEMPT_TAG_SHIFT |
			       digest >> (64 - ATTEMPT_TAG_SHIFT) | 1);
	result.is_exact = true;
	return result;
}

/* What a later run does about a write. Numbers from 5 are stored (see store/blocking.h). */
enum task_memory {
	TASK_UNCLEAR,	  /* such as a 302; the ordinary rule decides */
	TASK_CREATION,	  /* replays it, and may hold different writes to its route until then */
	TASK_READ,	  /* it has a key, but is a read; stored as TASK_UNCLEAR */
	TASK_SUCCESS = 5, /* replays it */
	TASK_SIGN_IN,	  /* sends it again */
	TASK_FAILURE,	  /* likewise */
};

/* What stands against replaying the write that a claim met. */
enum task_obstacle {
	TASK_REPLAYABLE,
	TASK_DIFFERS, /* it is only on the same route, and this run has not replayed it */
	TASK_OTHER_KEY,
	TASK_DELETED,
	TASK_REPLAYED,	 /* this run has just had its result, and the write is guarded */
	TASK_NOT_STORED, /* its response */
	TASK_ERROR,	 /* its protocol calls its result an error, but it may have taken effect */
	TASK_NEW_PATH,	 /* a retried tool call writes elsewhere before it has reached it */
};

#endif
