/*
 * What a claim and an event mean for a record, the same for every ledger. Pure.
 */
#ifndef STORE_RULES_H
#define STORE_RULES_H

#include "store/store.h"

/* Is the claim the very request that the record stands for? */
bool claim_repeats(const struct store_command *claim, const struct store_operation *record);

/* The record holds the claim's business key. May the claim be given its result? */
bool claim_may_reuse(const struct store_command *claim, const struct store_operation *record);

/* `other` has the claim's key and request. Is it another account's, and may it take effect? */
bool claim_may_duplicate(const struct store_command *claim, const struct store_operation *other,
			 int64_t now_ms);

/* Do the key or the credentials suggest that the claim is the retry of such an operation? */
bool claim_changes_credential(const struct store_command *claim,
			      const struct store_operation *other);

/* Its state for a retry. `stand` counts only if it was cancelled. */
enum write_state record_write_state(const struct store_operation *record,
				    enum approval_stand stand);

/* Is it certain that the operation has not executed, and that only a retry would send it? */
bool record_is_dormant(const struct store_operation *record);

/* Did an operator resolve it with --no-retry? */
bool record_is_forbidden(const struct store_operation *record);

/* Did the dispatcher's attempt of a write with a version 2 business key fail, and free that key? */
bool record_failed_in_background(const struct store_operation *record);

/* The same, if no client has had that failure. */
bool record_has_unreported_failure(const struct store_operation *record);

/* Is it unfinished, and would its client's learning that be enough? See pending/unfinished.h. */
bool record_awaits_report(const struct store_operation *record);

/* Can `op cancel` keep the gateway from sending it, although it may have been made? */
bool record_is_stoppable(const struct store_operation *record);

/* Did the upstream definitely refuse its client's own attempt? Needs answer.status. */
bool record_is_refusal(const struct store_operation *record);

/* May a business retry name this record? Only one that ended without an effect. */
bool claim_may_retry(const struct store_operation *record);

/*
 * Move `record` by a settle or move command: state, epoch, times, and what the command
 * says about it. Its identity is taken until `taken_until_ms` (0: it has none). 0, or STORE_LOST
 * and `record` is as it was.
 */
int record_move(struct store_operation *record, const struct store_command *command,
		int64_t taken_until_ms, int64_t now_ms);

/*
 * The epoch of the next pick-up of `record`. `doubts` is how many commits of this process have
 * been uncertain: a pick-up that may have been lost that way never has the epoch of a later one,
 * so that whoever settles what is in doubt cannot settle somebody else's sending.
 */
uint32_t claim_epoch(const struct store_operation *record, uint32_t doubts);

/*
 * The time by which something may be forgotten: the wall clock's, but a step forward is believed
 * only when it has lasted. A clock that was wrong for a minute would have forgotten every token
 * for good; being late costs nothing but room. Sleep is no step, because the uptime counts it.
 */
enum {
	LAPSE_STEP_MS = 60 * 1000,	    /* a clock that gains less is only being set right */
	LAPSE_BELIEVED_MS = 60 * 60 * 1000, /* how long a step has to last */
};
struct lapse {
	int64_t boot_ms;	  /* the wall clock minus the uptime, as last read; 0: never */
	int64_t trusted_boot_ms;  /* the same without the steps that are in doubt */
	int64_t doubted_until_ms; /* the uptime at which they are believed; 0: there are none */
};
int64_t lapse_now(struct lapse *lapse, const struct env *env);

/* May another operation not have the identity of this one, which it has until `until_ms`? */
bool identity_is_taken(const struct store_operation *record, int64_t until_ms, int64_t now_ms);

/* Is `expected` the version of a lock that has seen `version` successes? Can it still be? */
bool version_is(int64_t expected, uint64_t version);
bool version_may_come(int64_t expected, uint64_t version);

/* A budget, as far as a claim is judged by it. */
struct budget_facts {
	char currency[4];
	int64_t total, used; /* minor units; used is never less than nothing, or more than total */
};
/*
 * May `spends` come from it? 0; STORE_OTHER_CURRENCY; STORE_OVER_BUDGET, as for less than nothing:
 * given back it would make room that nobody opened.
 */
int budget_judge_spending(const struct budget_facts *budget, const struct money *spends);

/* The attempt of a claim, as it is recorded: one that does not send is not under way. */
struct store_attempt attempt_of_claim(const struct store_command *claim,
				      enum operation_state state);

/* When the gate sees to a record next, once it is in `next`; see store_command.next_ms. */
int64_t record_due(bool is_dispatched, enum operation_state next, int64_t next_ms);

/*
 * command->next_ms, keeping its delay if the clock was set back since it was computed. That shows
 * in planned_ms, or in the record's last change (`changed_ms`; 0: none), being in the future.
 */
int64_t command_next_ms(const struct store_schedule *schedule, int64_t changed_ms, int64_t now_ms);

/* Does the response stored before its latest change still describe the record? */
bool record_keeps_response(const struct store_operation *record);

/*
 * A stored time more than CLOCK_SLACK_MS in the future shows that the clock was set back. So does
 * a wait above QUEUED_WAIT_MAX_MS, twice the longest outbox.max_pause or Retry-After.
 */
enum { CLOCK_SLACK_MS = 1000 };
#define QUEUED_WAIT_MAX_MS INT64_C(172800000)

/* Picked up for sending: state, epoch, tries and times. `doubts` as for claim_epoch(). */
void record_send(struct store_operation *record, uint32_t doubts, int64_t now_ms);

/* The state, epoch and times of a new operation. */
void record_start(struct store_operation *record, int64_t now_ms, int64_t retention_ms);

/* When an attempt was: as it says, but not before its operation was. */
int64_t attempt_time(const struct store_attempt *attempt, int64_t created_ms);

/*
 * When the gate asks after an unknown `record` next, and that it has tried. STORE_LOST: somebody
 * has decided about it in the meantime, and it is no longer the epoch's to postpone.
 */
int record_postpone(struct store_operation *record, const struct store_command *command,
		    int64_t now_ms);

/* Is `wanted` what the service calls the effect, or the key under which the gate sends it there?
 * Nothing wanted is true of any. */
bool is_referred_to(const struct operation_id *id, struct str reference, struct str wanted);

/* Has it a name, and are name and value no longer than they may be? */
bool document_fits(const struct store_document *document);

#endif
