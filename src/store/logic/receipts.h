/*
 * The aliases of a claim with store_digests. Each digest of a request leads to its newest
 * operation, and records who waits for that result and when it was delivered.
 *
 * Every function that reads an alias sets out->op to 0 if there is none, and returns 0 or a
 * failure.
 */
#ifndef STORE_RECEIPTS_H
#define STORE_RECEIPTS_H

#include "store/logic/ledger.h"

/* Stores the digests of a claim that has succeeded. */
int receipts_begin(struct ledger *ledger, const struct store_command *claim);

/* The newest operation under the variants, or under the other digests. */
int receipts_newest(struct ledger *ledger, const struct store_digests *digests, bool is_variant,
		    struct request_alias *out);

/* An alias that still leads to `op`. One that records a delivery is preferred. */
int receipts_find(struct ledger *ledger, const struct store_digests *digests, int64_t op,
		  struct request_alias *out);

/* The newest write that comes between a request and its retry. */
int receipts_last_write(struct ledger *ledger, const struct store_digests *digests,
			struct last_write *out);

/* Reports who waits for command->record, which `alias` leads to. If nobody does, the claim does. */
int receipts_attend(struct ledger *ledger, struct store_command *claim,
		    const struct request_alias *alias);

/* STORE_DELIVERED and STORE_PERMIT. */
int receipts_store(struct ledger *ledger, const struct store_command *command);
int receipts_permit(struct ledger *ledger, struct store_command *command);

/*
 * 0 if the claim may use a STORE_PERMIT of the operation; STORE_ABSENT; failures. One that a run of
 * a task has taken is only for that run.
 */
int receipts_find_permit(struct ledger *ledger, const struct store_command *claim,
			 const struct operation_id *id);

/* Takes an unused one for a task's `run`, or with PERMIT_USED from every task. 0; STORE_ABSENT. */
enum { PERMIT_USED = 2 }; /* the digest of a run is odd */
int receipts_take_permit(struct ledger *ledger, int64_t op, int64_t run);

#endif
