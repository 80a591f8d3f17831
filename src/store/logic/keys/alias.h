/*
 * Every kind of row in the `alias` table. A row leads from a digest, its name, to an operation
 * (`op`), and is purged with that operation.
 *
 * Each kind has a record, and a function that binds a record to its row:
 *
 *   r = alias_read(ledger, alias_task_head(&list, &head));
 */
#ifndef STORE_LOGIC_ALIAS_H
#define STORE_LOGIC_ALIAS_H

#include "store/logic/rows.h"

struct alias {
	struct hash name;
	struct {
		int64_t *op, *delivered_ms, *scope, *connection;
	} raw_row;   /* the record's field for each; private to alias.c */
	bool is_new; /* it is named after an operation that this command creates */
};

/* All return 0 or a failure. Reading a missing row sets the record's stored fields to 0. */
int alias_read(struct ledger *ledger, struct alias alias);
int alias_write(struct ledger *ledger, struct alias alias);
/* Sets delivered_ms in each record of `op` where it is 0. */
int alias_set_delivered(struct ledger *ledger, int64_t op);

/* The newest operation that was made for a request. */
struct request_alias {
	int64_t op;
	int64_t delivered_ms;	   /* when a client first got its result; or 0 */
	int64_t scope, connection; /* alias_claim() only: as in store_repeat */
	int64_t open_writes;	   /* ALIAS_SCOPE only: in progress at its claim, with itself */
	int64_t waiter, gateway;   /* alias_digest() only: who waits for it, and where; or 0 */
};

/* The numbers are part of stored names. */
enum alias_kind {
	ALIAS_IDENTICAL, /* the fingerprint, in any scope */
	ALIAS_CALL,	 /* the fingerprint, or the first of repeat.digests, and the call id */
	ALIAS_SIMILAR,	 /* repeat.similar, in one scope */
	ALIAS_SCOPE,	 /* any write to one upstream, in one scope */
	ALIAS_GROUP,	 /* any write of one group */
	ALIAS_SERVER,	 /* the fingerprint, at one server */
	ALIAS_UNKEYED,	 /* ALIAS_SIMILAR of repeat.unkeyed */
	ALIAS_UNKEYED_ANYWHERE, /* the same in any scope of one server */
	ALIAS_STORED_KINDS,
	ALIAS_ALSO_SIMILAR = ALIAS_STORED_KINDS, /* ALIAS_SIMILAR of repeat.also_similar */
	ALIAS_KINDS,
};
bool claim_has_alias(const struct store_command *claim, enum alias_kind kind);
struct alias alias_claim(const struct store_command *claim, enum alias_kind kind,
			 struct request_alias *record);
/* A former ALIAS_SERVER record that a call from another scope has replaced. */
struct alias alias_displaced(const struct store_command *claim, unsigned slot,
			     struct request_alias *record);
struct alias alias_digest(const struct store_digest *digest, struct request_alias *record);

/* The newest HTTP write to an upstream. */
struct last_write {
	int64_t op;
	int64_t bypassed_ms; /* when a later write went there without a claim; or 0 */
	int64_t older_op;    /* an older operation that may have ended after its claim; or 0 */
};
struct alias alias_last_write(struct hash upstream, struct last_write *record);
/* The `upstream` that release 0.3.0 stored. */
struct hash alias_former_upstream(struct str account, struct str upstream, struct str host);

/* An operator has allowed one repeat of an operation. */
struct repeat_permit {
	int64_t op, at_ms; /* releases up to 0.4.0 stored no time */
	int64_t taken_by;  /* a task's run, PERMIT_USED or 0 */
	int64_t use;	   /* enum permit_use */
};
struct alias alias_permit(const struct operation_id *id, struct repeat_permit *record);

/* When a guarded retry of an operation was last held. */
struct last_hold {
	int64_t op, at_ms;
};
struct alias alias_last_hold(int64_t op, struct last_hold *record);

/* An operation's neighbours among those with an identical request; 0: none; -1: all purged. */
struct duplicate_link {
	int64_t op, earlier, later;
};
struct alias alias_duplicate(int64_t op, struct duplicate_link *record);

/* An identical operation that executed and was purged. Positions count from 0, without gaps. */
struct purged_duplicate {
	int64_t op;
	int64_t key, random; /* its ID */
	int64_t fingerprint; /* the first bytes; never 0 */
};
struct alias alias_purged_duplicate(int64_t op, int position, struct purged_duplicate *record);

/* Where an operation of a run or wrapper was sent. */
struct store_place {
	int64_t op;
	int64_t server, scope, run; /* digests, as in store_repeat; a stored `run` is never 0 */
};
struct alias alias_place(int64_t op, struct store_place *record);

/* The newest named write with a business key, and who made it. */
struct named_holder {
	int64_t op;
	struct named_caller caller;
};
struct alias alias_named_key(const struct hash *key, struct named_holder *record);

/*
 * The version 2 write that an idempotency key got as its result, without being stored under it.
 * Likewise the newest write of a LOOKUP_SIGNER_KEY.
 */
struct alias alias_replayed_key(const struct hash *name, int64_t *op);

/* The newest freed write of a business key that is older than the freed write `before`; 0: any. */
struct alias alias_freed_write(const struct hash *key, int64_t before, int64_t *op);

/* The write that has a client's key as its upstream idempotency key. */
struct alias alias_forwarded_key(const struct hash *name, int64_t *op);

/* The first request with which an attempt met a version 2 write that is unique per task. */
struct first_request {
	int64_t op, content;
};
struct alias alias_first_request(int64_t op, int64_t attempt, struct first_request *record);

/* The newest recorded write with some content. */
struct recorded_alias {
	int64_t op, repeated; /* the operation that it repeats; or 0 */
	int64_t run, form;    /* store_recorded's sender and headers */
};
struct alias alias_recorded(const struct store_recorded *write, struct recorded_alias *record);

/* A resumed write's place in its lock's queue: a row key from when it was resumed. */
struct queue_place {
	int64_t op, position;
};
struct alias alias_queue_place(int64_t op, struct queue_place *record);

/* What an operation last took from one cap. store/postgres/load.c reads `counter` in SQL. */
struct cap_share {
	int64_t op;
	int64_t counter; /* the key of the cap's budget row */
	int64_t amount;
	int64_t tag; /* negative; see pending/caps.c */
};
struct alias alias_cap_share(int64_t op, size_t index, struct cap_share *record);

/* How long an unknown write keeps its key, under `per: content` with `for`. */
struct unknown_hold {
	int64_t op;
	int64_t since_ms;  /* with RULE_RESENT */
	int64_t settle_ms; /* of its probe, if that is longer than `for`; or 0 */
};
struct alias alias_unknown_hold(int64_t op, struct unknown_hold *record);

/* The unknown write that an operation follows under unique.hold. */
struct followed_write {
	int64_t op, earlier;
};
struct alias alias_followed_write(int64_t op, struct followed_write *record);

/* When an operator freed an operation's business key. */
struct freed_key {
	int64_t op, at_ms;
};
struct alias alias_freed_key(int64_t op, struct freed_key *record);

/* The newest operation whose probe searches for the same client's key as that of `operation`. */
struct search_link {
	int64_t op, request; /* its store_claim.probed_request */
	int64_t previous;    /* the operation before it; or 0 */
};
struct alias alias_search(const struct store_operation *operation, struct search_link *record);
/* The same by its operation, once there is a newer one. */
struct alias alias_earlier_search(int64_t op, struct search_link *record);

/* The lists of a task (task_list.h). The `op` of a head or cursor outlives the other entries. */
struct task_head {
	int64_t op, length;
	/* LIST_CONTENT only. */
	int64_t credential; /* of the first entry */
	int64_t second;	    /* a write that its run made under a second credential; or 0 */
};
struct task_entry {
	int64_t op, run, key; /* a write, the run that made it, and its store_task.key */
	int64_t credential;
};
struct task_cursor {
	int64_t op, position;
};
struct task_replay {
	int64_t op, at_ms, credential; /* the last write that was replayed to a run */
};
struct task_reader {
	int64_t op, waiter; /* the creation that is being replayed, and to which request */
};
struct task_mark {
	int64_t op, at_ms;  /* when a run got this result; or 0. Release 0.4.0 stored 1. */
	int64_t credential; /* that got it */
};
struct task_user {
	int64_t op; /* a run has tried the write under this credential and under another */
};
struct task_holds {
	int64_t op, count, last; /* the writes that `op` has held, and a digest of the newest */
};
struct alias alias_task_head(const struct hash *list, struct task_head *record);
struct alias alias_task_entry(const struct hash *list, int64_t position, struct task_entry *record);
struct alias alias_task_key(const struct hash *list, int64_t key, struct task_entry *record);
struct alias alias_task_cursor(const struct hash *list, int64_t run, struct task_cursor *record);
struct alias alias_task_replay(const struct hash *list, int64_t run, struct task_replay *record);
struct alias alias_task_reader(const struct hash *list, int64_t run, struct task_reader *record);
struct alias alias_task_mark(int64_t run, int64_t op, struct task_mark *record);
struct alias alias_task_user(const struct hash *list, int64_t credential, struct task_user *record);
struct alias alias_task_holds(int64_t op, enum permit_use use, struct task_holds *record);

/* Evidence that overrides a guess. The numbers are part of stored names. */
enum proof_kind {
	PROOF_USER,   /* by operation; `value` is its user. By list and user: names their list. */
	PROOF_ERROR,  /* by operation: see store_move.has_error */
	PROOF_HANDLE, /* by store_handle_of(); `value` is store_task.is_named */
	PROOF_LENT,   /* by route and key: run `value` got the result of `op`, which had `key` */
	PROOF_KEPT_KEYS,   /* by route and enum key_place, or by host and once_route */
	PROOF_DIGEST_KEYS, /* likewise */
	PROOF_FREE_KEY,	   /* by operation: a run may use its idempotency key again */
	PROOF_EXCLUSIVE,   /* by store_task.exclusive; `value` is the credential of `op` */
	PROOF_RENEWED,	   /* by operation: its stored request was given another credential */
};
struct proof {
	int64_t op, value, key;
};
struct alias alias_proof(enum proof_kind kind, const struct hash *of, int64_t by,
			 struct proof *record);

enum task_list { LIST_CONTENT, LIST_ROUTE, LIST_CREDENTIAL, LIST_KINDS };
struct hash alias_list_name(const struct store_task *task, enum task_kind of, enum task_list kind);

/* The operation that sent a task's marker, or that was imported for it. */
struct task_marked {
	int64_t op, is_provisional;
};
struct alias alias_task_marked(struct str marker, struct task_marked *record);

/* The newest DELETE of a task on task->host in which that part was `text`. */
struct task_delete {
	int64_t op, previous; /* the one before it to its path; or 0 */
	int64_t run, field;   /* that sent it; a digest of the name in a query such as ?id=7 */
};
enum deleted_part {
	DELETED_HOST,
	DELETED_PATH,
	DELETED_NAME,
	DELETED_COLLECTION,
	PATCHED_PATH, /* not a DELETE: the newest PATCH to a path or its items */
	DELETED_PARTS,
};
struct alias alias_task_delete(const struct store_task *task, enum task_kind of,
			       enum deleted_part part, struct str text, struct task_delete *record);
/* The same by its operation, if it has a `previous`. */
struct alias alias_task_delete_of(int64_t op, struct task_delete *record);

#endif
