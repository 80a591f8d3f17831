/* How a claim is matched to what other runs of its tasks created (see core/task.h). */
#ifndef STORE_TASK_H
#define STORE_TASK_H

#include "core/task.h"
#include "store/record.h"

enum { STORE_QUOTES_MAX = 4, STORE_QUOTE_SIZE = 512, TASK_NO_CREDENTIAL = 1 };

/* Where a client puts a UUID that it may keep or draw again. The numbers are stored. */
enum key_place { KEY_NOWHERE, KEY_IN_HEADER, KEY_IN_OTHER_HEADER, KEY_IN_FIELD };

/* A write that belongs to a task. */
struct store_task {
	struct task_run runs[TASK_KINDS];

	bool may_create;	/* the task may remember it; otherwise it is only a DELETE */
	bool is_final_edit;	/* such as a merge or asset; remembered only if it succeeds */
	bool is_declared;	/* it is a creation if it succeeds */
	bool is_guarded;	/* the ordinary rule would hold it after an identical write */
	bool is_named;		/* by a pattern or a guarded action, so no guess sends it again */
	bool guesses_reference; /* its action has the default reference */
	struct hash route, content; /* of its method and path or mutation; of all of it */
	int64_t target;		    /* narrows the route, as a channel does; or 0 */
	int64_t key;		    /* of the idempotency key that its client chose; or 0 */
	bool is_key_random;	    /* a UUID, which a restart may draw again */
	bool is_key_hex;	    /* a UUID without hyphens, or a digest */
	enum key_place key_place;
	int64_t user;	    /* that its credential names; or 0 */
	int64_t credential; /* the only digest that covers it; TASK_NO_CREDENTIAL or less: unknown
			     */

	bool is_job; /* its request names its task, whose every attempt starts from the beginning */
	bool is_only_exact;    /* in every run, so it needs no list for its route */
	bool has_unread_route; /* likewise, but permits still use that list's head and cursor */

	/* Only one credential may make this write, although each has a task of its own. */
	struct {
		struct hash write;  /* of the task's ID and the request or its business key */
		int64_t credential; /* 0: there is no such limit */
	} exclusive;

	/* HTTP only, and only for a claim. */
	bool is_delete;
	bool is_key_in_other_header;
	bool is_own_item; /* an import whose marker shows the claim's credential */
	bool is_read;	  /* only its key makes it an operation */
	bool may_sign_in; /* by its name */
	struct hash host;
	struct str path, query, body;
	struct hash keyed_content; /* with a random key in the body: as release 0.4.0 stored it */
};

/*
 * Aliases are stored in the order of their names. A name in a group starts with the group's number
 * and a run of zeros, so the aliases of a job share a page of the index. 160 bits of it remain.
 */
enum { ALIAS_GROUP_BYTES = 4, ALIAS_GROUP_PREFIX = 12 };
static inline void alias_join_group(struct hash *name, const struct hash *group)
{
	memset(name->bytes, 0, ALIAS_GROUP_PREFIX);
	memcpy(name->bytes, group->bytes, ALIAS_GROUP_BYTES);
}

/* What `op repeat` allows. The numbers are stored. */
enum permit_use {
	PERMIT_ORDINARY,    /* any write that the operation would stop */
	PERMIT_DIFFERENT,   /* the same, after it has held a different write of its task */
	PERMIT_SECOND,	    /* also one that it would be replayed to; the task keeps both */
	PERMIT_REPLACEMENT, /* likewise, but the task forgets the first */
};

struct store_quote {
	struct operation_id id;
	enum operation_state state;
	int status;
	struct str body; /* its start; or empty */
};

/* For a claim that met, or has joined, an operation of another run. */
struct store_task_match {
	enum task_kind kind;
	enum task_obstacle obstacle;
	bool may_resume;      /* the claim may send that operation if it did not execute */
	bool may_be_deleted;  /* but not so probably that the claim is held */
	bool was_misdirected; /* this run also gave its result to another credential */
	bool has_other_credential, has_other_key; /* than the claim */
	struct str run;				  /* that made it */

	/* With TASK_DIFFERS: the next creations on the route. */
	struct store_quote *quotes;
	size_t quote_count;
};

#endif
