/*
 * What each store command does, written once for all engines over the rows of rows.h.
 *
 * An engine embeds a struct ledger and owns transactions. It sets `now_ms` before each call of an
 * entry point, stores `counts` and `waiting` with a commit, and restores them on rollback.
 */
#ifndef STORE_LEDGER_H
#define STORE_LEDGER_H

#include "store/committer.h"
#include "store/logic/keys/alias.h"

enum { REFUSALS = 64 };

/* An account that recently had too large a share of a queue (sharing.c). */
struct refusal {
	uint64_t who; /* a hash of account, upstream and queue */
	int64_t at_ms;
};

struct ledger {
	struct engine engine;
	const struct row_ops *rows;
	const struct env *env;
	struct log *log;
	int64_t now_ms;		 /* Unix time; one reading for the whole command */
	int64_t legacy_op;	 /* rows up to this key were written under schema 8 or older */
	struct lapse lapse;	 /* for what expires */
	struct clock_mark clock; /* as this process last read or wrote it */
	struct gap_mark gap;	 /* likewise */
	int64_t started_ms;	 /* the uptime at gap_detect() */
	int64_t abandoned_from;	 /* where the next SCAN_ABANDONED starts */
	uint64_t counts[STATE_COUNT];
	uint64_t waiting;	/* queued and the dispatcher's; approximate on a shared engine */
	int64_t owner;		/* this process, on a shared engine; else 0 */
	struct permit permit;	/* its lease, as of the start of the transaction */
	struct vault *vault;	/* NULL: everything is in clear */
	struct buf sealed;	/* what ledger_seal() made last */
	struct buf *audit_text; /* the engine's, with ENTRY_TEXT_MAX bytes reserved */
	struct refusal refusals[REFUSALS];
	struct arena definitions_mem;
	struct definition_index definitions;
	bool has_definitions; /* that copy is valid; an engine clears this when it may not be */
};

/* The entry points. ledger_look() implements engine_kind.look. */
bool ledger_look(struct ledger *ledger, struct store_command *command);
/* In a transaction: the command's result. STORE_ROTATE and STORE_ERASE are the engine's own. */
[[nodiscard]] int ledger_carry_out(struct ledger *ledger, struct store_command *command);
/* In a transaction, while no process is sending: recover from the last one's end. */
[[nodiscard]] int ledger_sweep(struct ledger *ledger, uint64_t *out_interrupted);
/* The same for one operation whose gateway is gone. */
[[nodiscard]] int ledger_sweep_one(struct ledger *ledger, int64_t op);

/* False: no lock has a queue, so none needs to be read. */
static inline bool ledger_may_have_lines(const struct ledger *ledger)
{
	return ledger->waiting || ledger->engine.is_shared;
}

/* This gateway starts an attempt. */
static inline void ledger_own(const struct ledger *ledger, struct store_operation *record)
{
	record->owner = ledger->owner;
	record->permit = ledger->permit;
}

/* ledger_record.c */
int64_t id_op(const struct operation_id *id);
/* The lowest row key of an operation that is created at this time. */
int64_t id_first_op_at(int64_t ms);
int64_t id_random(const struct operation_id *id);
void id_make(int64_t op, int64_t random, struct operation_id *out_id);

/*
 * Read an operation. 0 and *out_record in `mem`; STORE_ABSENT; FAIL_MEMORY (`mem` is full);
 * failures of ledger_step().
 */
[[nodiscard]] int ledger_read(struct ledger *ledger, int64_t op, struct arena *mem,
			      struct store_operation **out_record);
/* Stores the flags and budget of a rule, and updates what `record` shows of them. */
[[nodiscard]] int ledger_put_rule(struct ledger *ledger, struct store_operation *record,
				  const struct ledger_rule *rule);
/* The whole id of a key, if it is of `account` (empty: any). 0, STORE_ABSENT. */
[[nodiscard]] int ledger_id_of(struct ledger *ledger, int64_t op, struct str account,
			       struct operation_id *out_id);
/* The same, if it has this very id and, unless it is empty, this account. */
[[nodiscard]] int ledger_read_id(struct ledger *ledger, const struct operation_id *id,
				 struct str account, struct arena *mem,
				 struct store_operation **out_record);
[[nodiscard]] int ledger_read_due(struct ledger *ledger, int64_t op, int64_t *out_due_ms);
/* The first hit of a scan; zeroed if there is none. */
[[nodiscard]] int ledger_first(struct ledger *ledger, const struct row_scan *scan,
			       struct row_hit *out_hit);
[[nodiscard]] int ledger_read_answer(struct ledger *ledger, struct arena *mem,
				     struct store_operation *record);

/* What a claim was judged by, for carrying it out. */
struct ledger_plan {
	bool takes_second_hash; /* see old_keys_second_hash() */
	bool asks;		/* people, before anything else */
	bool must_wait;		/* for its lock */
	struct ledger_lock lock;
	struct ledger_budget budget;
};

/* From one state to another. */
struct ledger_step {
	int64_t op;
	enum operation_state before, next;
};

/* ledger_rules.c: identities, and all rules together */
bool op_has_rule(int64_t op);
bool claim_has_rule(const struct store_command *command);
/* 0; STORE_ABSENT and *out_rule is zeroed, for one without. */
[[nodiscard]] int ledger_read_rule(struct ledger *ledger, int64_t op, struct ledger_rule *out_rule);
/* May this claim make an operation? 0, or the outcome that refuses it. Changes nothing. */
[[nodiscard]] int ledger_judge(struct ledger *ledger, struct store_command *command,
			       struct ledger_plan *out_plan);
/* The first part of that: 0, or STORE_REUSED with the operation that has its identity. */
[[nodiscard]] int ledger_judge_identity(struct ledger *ledger, struct store_command *command,
					struct ledger_plan *plan);
/* What its rule knows of a sending that begins. Nothing for one without. */
[[nodiscard]] int ledger_put_sending(struct ledger *ledger, int64_t op, uint64_t fence,
				     int64_t sent_ms);
/* Carry out what ledger_judge() let through, for the operation that has been inserted. */
[[nodiscard]] int ledger_begin_rules(struct ledger *ledger, struct store_command *command,
				     const struct ledger_plan *plan);
/* All that goes with a change of state: lock and line, budget, request, counts. Whose turn has
 * come is told by command->makes_due. */
[[nodiscard]] int ledger_follow(struct ledger *ledger, const struct ledger_rule *rule,
				const struct ledger_step *step, struct store_command *command);
/* The rules of an operation that is there, as command->view. */
[[nodiscard]] int ledger_view(struct ledger *ledger, const struct store_operation *record,
			      const struct ledger_rule *rule, struct store_command *command);

/* ledger_lock.c */
[[nodiscard]] int ledger_find_lock(struct ledger *ledger, const struct hash *hash,
				   struct ledger_lock *out_lock);
/* Who holds it, or else is first in line, as *out_op; 0: nobody. */
[[nodiscard]] int ledger_lock_before(struct ledger *ledger, const struct ledger_lock *lock,
				     int64_t *out_op);
/* It is `op`'s from now on; *out_fence is the new number, which its rule has yet to learn. */
[[nodiscard]] int ledger_take_lock(struct ledger *ledger, const struct ledger_lock *lock,
				   int64_t op, uint64_t *out_fence);
[[nodiscard]] int ledger_free_lock(struct ledger *ledger, int64_t key, int64_t op,
				   bool has_succeeded);
/*
 * Only the first in line is due, and only while nobody holds the lock. `joined` is who has just
 * come in with a due time of its own; 0: nobody. *out_makes_due where somebody's turn has come.
 */
[[nodiscard]] int ledger_order_line(struct ledger *ledger, int64_t key, int64_t joined,
				    bool *out_makes_due);
/* The first `limit` of a line, in their order. Returns how many. */
[[nodiscard]] int ledger_read_line(struct ledger *ledger, int64_t key, struct row_hit *out_hits,
				   int limit);
/* Completes a listed lock that has its account. Waiters of an account that is not listed are left
 * out. */
[[nodiscard]] int ledger_describe_lock(struct ledger *ledger, struct store_command *command,
				       const struct ledger_lock *row, const struct row_hit *line,
				       int count, struct store_lock *lock);
/* Puts a write with RULE_REQUEUED at the back of the queue, and updates record->due_ms. */
[[nodiscard]] int ledger_requeue(struct ledger *ledger, int64_t key,
				 struct store_operation *record);
[[nodiscard]] int ledger_release(struct ledger *ledger, struct store_command *command);

/* ledger_budget.c */

/* 0, and out_budget->key is 0 where there is none. */
[[nodiscard]] int ledger_find_budget(struct ledger *ledger, const struct hash *hash, int64_t now_ms,
				     struct ledger_budget *out_budget);
/* After a replaced response: gives the budget of `record` the ID in move->opens. */
[[nodiscard]] int ledger_rename_budget(struct ledger *ledger, const struct store_move *move,
				       const struct ledger_rule *rule,
				       const struct store_operation *record);
/* When its opener `op` completes. Does nothing where it is open already. */
[[nodiscard]] int ledger_open_budget(struct ledger *ledger, const struct hash *hash,
				     const struct ledger_rule *rule, int64_t op,
				     int64_t completed_ms);

/* ledger_errand.c */
[[nodiscard]] int ledger_make_errands(struct ledger *ledger, struct store_command *command);
[[nodiscard]] int ledger_list_by_upstream(struct ledger *ledger, struct store_command *command);
[[nodiscard]] int ledger_postpone(struct ledger *ledger, struct store_command *command);
/* Is anything due for this take or look? Sets command->due_ms. 1 yes, 0 no, < 0. */
[[nodiscard]] int ledger_has_errand(struct ledger *ledger, struct store_command *command);
[[nodiscard]] int ledger_put_request(struct ledger *ledger, int64_t op,
				     const struct store_request *request);
[[nodiscard]] int ledger_read_request(struct ledger *ledger, int64_t op, struct arena *mem,
				      struct store_request *out_request);

/* ledger_approval.c */
/* 0; STORE_ABSENT. *out_agreed is the fingerprint that was agreed to. */
[[nodiscard]] int ledger_read_approval(struct ledger *ledger, int64_t op, struct arena *mem,
				       bool with_shown, struct store_approval *out_approval,
				       struct hash *out_agreed);
/* The question of `record`, as command->question; all zero where it has none and the command could
 * be taken to. */
[[nodiscard]] int ledger_tell_approval(struct ledger *ledger, const struct store_operation *record,
				       struct store_command *command);
/* plan->asks: does this claim's operation wait for people? command->question is it. */
[[nodiscard]] int ledger_judge_asking(struct ledger *ledger, struct store_command *command,
				      struct ledger_plan *plan);
[[nodiscard]] int ledger_begin_approval(struct ledger *ledger, struct store_command *command);
/* What a change of state does to a question that was not answered by it. */
[[nodiscard]] int ledger_follow_approval(struct ledger *ledger, const struct ledger_step *step);
[[nodiscard]] int ledger_answer(struct ledger *ledger,
				struct store_command *command); /* approve, deny */
[[nodiscard]] int ledger_ask_again(struct ledger *ledger, struct store_command *command);
[[nodiscard]] int ledger_lapse(struct ledger *ledger, struct store_command *command);
/* Is anything over? Sets command->due_ms. 1 yes, 0 no, < 0. */
[[nodiscard]] int ledger_has_lapsed(struct ledger *ledger, struct store_command *command);

/* ledger_notice.c. The first does nothing unless the approval request was notified. */
[[nodiscard]] int ledger_add_notice(struct ledger *ledger, int64_t op, enum notice_event event);
[[nodiscard]] int ledger_noticed(struct ledger *ledger, struct store_command *command);
/* After a change of `record`; does nothing unless it is unknown and blocks something. */
[[nodiscard]] int ledger_notify_unknown(struct ledger *ledger,
					const struct store_operation *record);
[[nodiscard]] int ledger_notify_unfinished(struct ledger *ledger,
					   const struct store_operation *record);
[[nodiscard]] int ledger_notify_hold(struct ledger *ledger);
/* Completes a listed one. `row` has its operation's updated_ms and origin.flags. */
void ledger_describe_notice(struct ledger *ledger, struct store_notice *notice,
			    struct store_operation *row, struct stored_text probe,
			    struct arena *mem);

/* ledger_blocking.c */
void blocking_start(struct store_operation *record, const struct store_claim *claim);
/* When an unknown operation may be purged; INT64_MAX: never. Also reads created_ms, expires_ms. */
int64_t blocking_expiry_ms(const struct store_operation *record);
bool ledger_blocks_nothing(const struct ledger *ledger, const struct store_operation *record);
/* Sets has_tool_error from its stored response. */
[[nodiscard]] int ledger_read_tool_error(struct ledger *ledger, struct store_operation *record);
/* The condition of filter_blocking. store/postgres/search.c has it in SQL too. */
bool ledger_may_need_operator(const struct ledger *ledger, const struct store_operation *record);
/*
 * Sets or clears the mark of record_is_stalled(), in the stored row and in `record`, of which only
 * the ID is read. The mark outlasts changes of state.
 */
[[nodiscard]] int ledger_set_stalled(struct ledger *ledger, struct store_operation *record,
				     bool is_stalled);
/* Counts the next unknown operation, of which the key and the fields above are set. False: the page
 * is full. */
bool ledger_survey_add(struct ledger *ledger, struct store_survey *survey,
		       const struct store_operation *record);

/* ledger_preview.c */
/* Does nothing if `preview` is empty or `record` is neither unknown nor unfinished. */
[[nodiscard]] int ledger_put_preview(struct ledger *ledger, const struct store_operation *record,
				     struct str preview);
[[nodiscard]] int ledger_preview(struct ledger *ledger, const struct store_command *command);
[[nodiscard]] int ledger_read_preview(struct ledger *ledger, struct store_command *find,
				      int64_t op);
/* Sets lacks_preview of a claim that ended with `result`. Returns that, or a failure. */
[[nodiscard]] int ledger_check_preview(struct ledger *ledger, struct store_command *claim,
				       int result);

/* ledger_history.c */
[[nodiscard]] int ledger_read_oldest(struct ledger *ledger, int64_t *out_ms);
[[nodiscard]] int ledger_requests(struct ledger *ledger, struct store_command *command);
/* Sets record->repeats, in command->mem. The totals of its attempts must be set. */
[[nodiscard]] int ledger_read_repeats(struct ledger *ledger, const struct store_command *command,
				      struct store_operation *record);

/* ledger_claim.c */
[[nodiscard]] int ledger_claim(struct ledger *ledger, struct store_command *command, bool only_look,
			       bool *out_changes);

/* ledger_correction.c */
/* Does the claim take over the key of `record`, which is that key's newest operation? */
bool claim_corrects(const struct store_command *claim, const struct store_operation *record);
/* For a claim that met `record`: claim.predecessors, and the responses that a correction needs. */
[[nodiscard]] int ledger_read_corrected(struct ledger *ledger, struct store_command *command,
					struct store_operation *record);
/* ledger_check_origin() for each earlier form of a corrected request. */
[[nodiscard]] int ledger_check_corrected_origins(struct ledger *ledger,
						 struct store_command *command);
/* Sets record->is_corrected. */
[[nodiscard]] int ledger_read_is_corrected(struct ledger *ledger, struct store_operation *record);
/* Replaces a refused *record by the newest operation of its key, keeping its origin. */
[[nodiscard]] int ledger_read_successor(struct ledger *ledger, struct arena *mem,
					struct store_operation **record);

/* ledger_shared_key.c */
/* Before ledger_check_origin(). `own` is the operation that the claim picks up; or NULL. */
void key_sharing_begin(struct store_command *claim, const struct store_operation *own);
/* 1: the upstream will deduplicate the claim and `other`, which has its origin; 0: it may not. */
[[nodiscard]] int ledger_share_key(struct ledger *ledger, struct store_command *claim,
				   const struct store_operation *other);
/* Gives a new operation the key and the time that its claim shares. 0, FAIL_MEMORY. */
[[nodiscard]] int key_sharing_apply(const struct store_command *claim,
				    struct store_operation *record);

/* keys/origin.c and ledger_credential.c */
/* Sets only answer.status, and only of a failed or queued operation. */
[[nodiscard]] int ledger_read_status(struct ledger *ledger, struct store_operation *record);

/* 0; STORE_CREDENTIAL_CHANGED. *out_is_repeated: an older operation has this origin. */
[[nodiscard]] int ledger_check_origin(struct ledger *ledger, struct store_command *claim,
				      bool *out_is_repeated);
/* What `token` stands for under command->legacy_account: 0 and *out_op; STORE_ABSENT. */
[[nodiscard]] int ledger_find_legacy(struct ledger *ledger, const struct store_command *command,
				     struct str token, int64_t *out_op);
/* The newest operation that counts in caller.legacy_account; 0: none does. */
int64_t ledger_last_legacy_op(const struct ledger *ledger, const struct store_command *command);
/* ledger_read_id() under the command's account, then under its legacy account. */
[[nodiscard]] int ledger_read_own(struct ledger *ledger, const struct store_command *command,
				  const struct operation_id *id,
				  struct store_operation **out_record);
/*
 * Replaces the "Name: value" lines of `stored` that `fresh` names; with `may_add`, also adds those
 * that `stored` lacks. Every other header stays, because an approver may have seen it.
 * 1 and *out_headers in `mem`; 0: nothing would change; FAIL_MEMORY.
 */
[[nodiscard]] int ledger_merge_credentials(struct str stored, struct str fresh, bool may_add,
					   struct arena *mem, struct str *out_headers);
/*
 * Apply command->credentials to a record whose response has been read. Outside a transaction, pass
 * `out_changes`: nothing is written, and it is set if a transaction is needed.
 */
[[nodiscard]] int ledger_renew_credentials(struct ledger *ledger, struct store_command *command,
					   struct store_operation *record, bool *out_changes);

/* ledger_attempt.c */
/* Appends an attempt, and counts it in record->attempts. */
[[nodiscard]] int ledger_add_attempt(struct ledger *ledger, struct store_operation *record,
				     const struct store_attempt *attempt);
/* How attempt `n` ended. None of 0, or of one that is no longer kept, is no failure. */
[[nodiscard]] int ledger_end_attempt(struct ledger *ledger, int64_t op, uint32_t n,
				     enum outcome outcome);
[[nodiscard]] int ledger_count_attempts(struct ledger *ledger, struct store_operation *record);
[[nodiscard]] int ledger_note(struct ledger *ledger, struct store_command *command);
[[nodiscard]] int ledger_amend(struct ledger *ledger, struct store_command *command);

/* ledger_change.c */
/* The operation that is named, as it stands, with its answer. */
[[nodiscard]] int ledger_read_whole(struct ledger *ledger, const struct store_command *command,
				    struct store_operation **out_record);
/* Record an attempt if there is one, as the newest. */
[[nodiscard]] int ledger_record_attempt(struct ledger *ledger, struct store_operation *record,
					const struct store_attempt *attempt);
[[nodiscard]] int ledger_settle(struct ledger *ledger, struct store_command *command);
[[nodiscard]] int ledger_move(struct ledger *ledger, struct store_command *command);
/* Write what record_move() made of a record. */
[[nodiscard]] int ledger_update(struct ledger *ledger, const struct store_operation *record);

/* ledger_find.c */
[[nodiscard]] int ledger_read_summary(struct ledger *ledger, struct arena *mem,
				      struct store_operation *record);
struct vault_place summary_place(int64_t op);
/* Appends a row, whose response is still as stored, to a STORE_LIST with responses. */
[[nodiscard]] int ledger_list_response(struct ledger *ledger, struct store_command *command,
				       struct store_operation *row, bool is_sealed);
/* Appends an operation to the page of a STORE_LIST, unless it is gone. */
[[nodiscard]] int ledger_list_add(struct ledger *ledger, struct store_command *command, int64_t op);
/* The same for STORE_APPROVALS. STORE_ABSENT: it is gone. STORE_FULL: the page shows enough. */
[[nodiscard]] int ledger_list_approval(struct ledger *ledger, struct store_command *command,
				       int64_t op);
bool ledger_page_shows_enough(const struct store_command *command);
/* For a command with a revision, in its transaction. 0, STORE_ABSENT or STORE_CHANGED. */
[[nodiscard]] int ledger_check_revision(struct ledger *ledger, const struct store_command *command);
/* `out_changes`: as in ledger_renew_credentials(). */
[[nodiscard]] int ledger_find(struct ledger *ledger, struct store_command *command,
			      bool *out_changes);

/* ledger_seal.c: columns that are sealed by the vault. */
enum { SEALED_TEXTS_MAX = 4 };
/* Seal so many texts as one. 0, and *out_sealed lasts until the next; FAIL_UNPLANNED. */
[[nodiscard]] int ledger_seal(struct ledger *ledger, struct vault_place place,
			      const struct str *texts, size_t count, struct str *out_sealed);
/* 0 and so many texts in `mem`; FAIL_MEMORY; FAIL_UNPLANNED: it is not what was sealed there. */
[[nodiscard]] int ledger_unseal(struct ledger *ledger, struct vault_place place, struct str sealed,
				struct arena *mem, struct str *out_texts, size_t count);
/* The same for a single text, which stays in clear without a vault. */
[[nodiscard]] int ledger_seal_text(struct ledger *ledger, struct vault_place place, struct str text,
				   struct stored_text *out_stored);
[[nodiscard]] int ledger_unseal_text(struct ledger *ledger, struct vault_place place,
				     struct stored_text stored, struct arena *mem,
				     struct str *out_text);
struct vault_place probe_place(int64_t op);
struct vault_place shown_place(int64_t op);
struct vault_place document_place(const struct store_document *document);

/* path_secrets.c. Each replaces a text that has a secret with a copy in `mem`. 0, FAIL_MEMORY. */
[[nodiscard]] int ledger_encrypt_path(struct ledger *ledger, struct arena *mem, struct str *path);
[[nodiscard]] int ledger_decrypt_path(struct ledger *ledger, struct arena *mem, struct str *path);
[[nodiscard]] int ledger_decrypt_paths(struct ledger *ledger, struct arena *mem,
				       struct store_operation *record);
/* As rows->operation_put(), for a record whose paths are decrypted. */
[[nodiscard]] int ledger_put_operation(struct ledger *ledger, const struct store_operation *record);

/* ledger_document.c */
/* Sets document->value, in `mem`, by its kind and name. 0, STORE_ABSENT. */
[[nodiscard]] int ledger_read_document(struct ledger *ledger, struct arena *mem,
				       struct store_document *document);
[[nodiscard]] int ledger_put_document(struct ledger *ledger, const struct store_document *document);
[[nodiscard]] int ledger_keep(struct ledger *ledger, struct store_command *command);
[[nodiscard]] int ledger_drop(struct ledger *ledger, const struct store_command *command);

/* ledger_purge.c */
[[nodiscard]] int ledger_purge(struct ledger *ledger, struct store_command *command);

/* ledger_audit.c */
enum {
	AUDIT_EVENTS = 2, /* that one entry may tell of */
};

/* What an entry tells. Strings are read at once and not kept. */
struct ledger_said {
	enum entry_type type;
	const char *events[AUDIT_EVENTS];	 /* the second may be NULL */
	const struct store_operation *operation; /* as it is after */
	enum operation_state from;		 /* 0: it was not there, or has not moved */
	bool has_moved;
	bool has_end; /* its reference, resource, reason and decided_by are of this change */
	const struct hash *summary;	       /* the commitment to its summary; or NULL */
	const struct store_attempt *attempt;   /* NULL: none */
	uint32_t attempt_number;	       /* 0: none */
	const struct store_answer *answer;     /* NULL, or status 0: none */
	const struct store_approval *approval; /* NULL: not of one */
	const struct store_consent *consent;   /* NULL: nobody answered */
	const struct store_repeats *repeats;   /* its duplicates; or NULL */
	const struct store_administration *administration; /* then nothing else but the type */
};

/* Append an entry. 0, or a failure that ends the transaction. */
[[nodiscard]] int ledger_say(struct ledger *ledger, const struct ledger_said *said);

/* What is told of each change. As ledger_say(). */
[[nodiscard]] int ledger_say_claim(struct ledger *ledger, const struct store_command *command,
				   const struct store_operation *record, enum operation_state from);
[[nodiscard]] int ledger_say_settled(struct ledger *ledger, const struct store_command *command,
				     const struct store_operation *record,
				     enum operation_state from);
[[nodiscard]] int ledger_say_moved(struct ledger *ledger, const struct store_command *command,
				   const struct store_operation *record, enum operation_state from);
[[nodiscard]] int ledger_say_taken(struct ledger *ledger, const struct store_errand *errand,
				   const struct store_attempt *attempt);
[[nodiscard]] int ledger_say_outdated(struct ledger *ledger, const struct store_operation *record);
/* An operator's decision that leaves the state as it is: records the attempt and its entry. */
[[nodiscard]] int ledger_record_decision(struct ledger *ledger, const struct store_command *command,
					 struct store_operation *record, enum entry_type type,
					 const char *event);
[[nodiscard]] int ledger_say_amended(struct ledger *ledger, const struct store_command *command,
				     const struct store_operation *record);
/* A question that is asked (stand waits, and `answer` NULL), answered, or over. */
[[nodiscard]] int ledger_say_approval(struct ledger *ledger, const struct store_command *answer,
				      const struct store_operation *record,
				      const struct store_approval *approval,
				      enum operation_state from);
[[nodiscard]] int ledger_say_noted(struct ledger *ledger, const struct store_command *command,
				   const struct store_operation *record);
/* Nothing where it has no event. */
[[nodiscard]] int ledger_say_administration(struct ledger *ledger,
					    const struct store_administration *administration);
/* What was running when the last owner stopped: one entry an operation. */
[[nodiscard]] int ledger_say_lost(struct ledger *ledger, const struct store_operation *record);

/* Reads `op` if it still has its business key, which must be `identity` unless that is NULL.
 * 0; STORE_ABSENT; a failure. */
[[nodiscard]] int ledger_read_owner(struct ledger *ledger, const struct store_command *command,
				    int64_t op, const struct hash *identity,
				    struct store_operation **out_record);

#endif
