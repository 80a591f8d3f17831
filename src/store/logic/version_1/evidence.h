/*
 * The evidence of repeat detection in the store. Any int result may be a negative failure.
 *
 * A question, such as is_past_window(), stores nothing and returns true or false. Its result goes
 * into a variable that is named for it. Other functions return 0, or an outcome that their comment
 * names. Only such a status goes into `r`.
 */
#ifndef STORE_REPEAT_EVIDENCE_H
#define STORE_REPEAT_EVIDENCE_H

#include "base/err.h"
#include "store/logic/ledger.h"
#include "store/logic/rules.h"
#include "store/logic/version_1/rule.h"

/* Outcomes that never leave this folder. No STORE_ outcome has one of these values. */
enum {
	SEARCH_DECIDED = 100, /* by *out_record, or without one by the ordinary rule */
	EARLIER_DELETED,      /* the task has deleted what the earlier write created */
	EARLIER_PASSED,	      /* the claim may run in spite of it */
	EARLIER_RESERVED,     /* another request of this run is getting its result */
	KEY_IS_KEPT,	      /* the job does not draw a new key for each attempt */
};

static inline int failure_of(int result)
{
	return result < 0 ? result : 0;
}

/* Each protocol's part of version_1_match(), and of ledger_track() for a claim that met a record.
 */
int match_http(struct ledger *ledger, struct store_command *command,
	       struct store_operation **out_record);
int match_mcp(struct ledger *ledger, struct store_command *command,
	      struct store_operation **out_record);
int match_http_describe(struct ledger *ledger, struct store_command *command);
int match_mcp_describe(struct ledger *ledger, struct store_command *command);
/* Before a claim takes over ALIAS_SERVER: keeps another scope's operation findable. */
int match_mcp_displace(struct ledger *ledger, const struct store_command *command);

/* out->op is 0 if the claim has no such alias. */
int match_read(struct ledger *ledger, const struct store_command *command, enum alias_kind kind,
	       struct request_alias *out);
/* Leaves *out_record alone if the operation is gone or has expired. */
int match_read_kept(struct ledger *ledger, int64_t op, struct arena *mem,
		    struct store_operation **out_record);
/* The same, and also if the rule lets the claim pass the operation. */
int match_alias(struct ledger *ledger, struct store_command *command,
		const struct request_alias *alias, enum store_candidate candidate,
		struct store_operation **out_record);
/*
 * The same for the operation that has the business key of a --once write. Unlike a declared key,
 * this one leaves the verdict to the repeat rule, and the next operation takes it over.
 */
int match_once(struct ledger *ledger, struct store_command *command,
	       struct store_operation **out_record);
/* For a --once write: 0 or KEY_IS_KEPT. `op` has its key, and may prove that; or is 0. */
int match_once_note_key(struct ledger *ledger, const struct store_command *command, int64_t op);
/* Sets is_followed if `op`, the newest write of the scope or group, came after command->record. */
int match_followed(struct ledger *ledger, struct store_command *command, enum alias_kind kind,
		   int64_t op);
bool match_precedes(const struct store_operation *record, int64_t write_ms);

/* Stores the digests of a claim that has succeeded. */
int receipts_begin(struct ledger *ledger, const struct store_command *claim);

/* Reports who has or awaits the result of claim->record. If no client does, the claim waits. */
int receipts_attend(struct ledger *ledger, struct store_command *claim);

/* For a guarded claim: advances *start_ms to the time when `op` last held a retry. */
int receipts_restart_window(struct ledger *ledger, const struct store_command *claim, int64_t op,
			    int64_t *start_ms);

/* STORE_DELIVERED and STORE_PERMIT. */
int receipts_store(struct ledger *ledger, const struct store_command *command);
int receipts_permit(struct ledger *ledger, struct store_command *command);

/*
 * 0 if the claim may use a STORE_PERMIT of the operation; STORE_ABSENT; failures. One that a run of
 * a task has taken is only for that run.
 */
int receipts_find_permit(struct ledger *ledger, const struct store_command *claim,
			 const struct operation_id *id);

/* Takes an unused one for a task's `run`, or ends any with PERMIT_USED. 0; STORE_ABSENT. */
enum { PERMIT_USED = 2 }; /* the digest of a run is odd */
int receipts_take_permit(struct ledger *ledger, int64_t op, int64_t run);

/* recorded.c: after a claim that has repeat.recorded. */
int match_recorded(struct ledger *ledger, struct store_command *command);

#endif
