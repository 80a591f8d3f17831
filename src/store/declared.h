/*
 * What a claim carries if it is a version 2 write with a business key.
 *
 * The store decides nothing about it. It finds the writes that the lookups lead to, and carries out
 * the claim's step only if they are still as the claim has seen them. Otherwise, and after
 * DECLARED_LOOK, the result is STORE_EXISTS. A first claim has seen nothing, so a new key takes
 * one.
 */
#ifndef STORE_DECLARED_H
#define STORE_DECLARED_H

#include "core/rules/declared/retry.h"
#include "store/confirm.h"
#include "store/named.h"
#include "store/record.h"
#include "store/reservation.h"

enum lookup_kind : uint8_t {
	LOOKUP_BUSINESS_KEY,	/* by `hash` */
	LOOKUP_OTHER_SLOT,	/* likewise, of an equal write; see gate/flow/retry/slots.c */
	LOOKUP_IDEMPOTENCY_KEY, /* the operation that is stored under the client's key */
	LOOKUP_REPLAYED_KEY,	/* by `hash`: another one that the client's key was used for */
	LOOKUP_OWN,		/* store_declared.target, which this request made */
	LOOKUP_SIGNER_KEY,	/* by `hash`: the business key, with a signing key as its account */

	/* By `hash`: the business keys of version 1. */
	LOOKUP_PLAIN_KEY,
	LOOKUP_FORMER_KEY, /* the same in one of many accounts, so it is locked only if it exists */
	LOOKUP_NAMED_KEY,
};

struct declared_lookup {
	enum lookup_kind kind;
	struct hash hash;

	/* out; all zero if it leads to nothing */
	struct declared_hit {
		struct store_operation
			*record;	/* with its response, if it may be the key's write */
		enum write_state write; /* whether or not it still reserves its key */
		struct reservation_write stored;
		struct reservation reservation; /* the worker decides it again for its request */
		bool is_unreported; /* a recent background failure that no client has had */
		bool is_declared;   /* it has a version 2 business key: `key` */
		struct hash key;
		bool is_other_task; /* than the one that the caller's API key is bound to */
		enum approval_stand stand;
		int64_t first_content; /* of the attempt's first request that met it; or 0 */
	} hit;

	struct first_lookup first_lookup; /* out of the first claim, and then kept */

	/* only for version 1's keys */
	bool is_guard;			/* see NAMED_KEY_GUARD */
	bool is_unconfirmed;		/* its file may not have had this key */
	bool is_attached, is_same_task; /* out */
	struct named_caller first;	/* out */
};

enum declared_step : uint8_t {
	DECLARED_SEND,	   /* claim a new operation, and cancel `target` if there is one */
	DECLARED_CONTINUE, /* pick up `target` */
	DECLARED_LOOK,	   /* only note the request at `target`, if there is one */
};

struct store_declared {
	struct declared_lookup *lookups; /* the first is the request's own business key */
	size_t count;
	struct str token; /* the client's idempotency key; or empty */
	int64_t attempt;  /* digest of the request's attempt, under `per: task`; or 0 */

	bool is_per_content;
	int64_t settle_ms;     /* with that: of the action's probe; or 0 */
	bool has_hold;	       /* the action has unique.hold, */
	int64_t hold_ms;       /* of this length */
	bool is_in_call;       /* with a hold of 0: see record_is_in_call() */
	bool is_left_to_model; /* see record_is_left_to_model() */

	struct store_confirm confirm;

	enum declared_step step;
	int64_t seen; /* `found` of the claim that the step was decided from */
	struct operation_id target;
	struct operation_id
		follows; /* with DECLARED_SEND: an unknown write that had the key; or zero */
	/* To note at the target, with caller.credentials, or else at the new operation. */
	const struct hash *replayed_key; /* or NULL */
	const struct hash *signer_key;	 /* only for a new operation; or NULL */
	int64_t first_content;		 /* or 0 */
	bool lists_target;		 /* with DECLARED_LOOK: see blocking_must_list() */
	const struct store_operation
		*known; /* completed; its response is not read again. Or NULL */

	/* The write that the request has met as its retry; or zero. Its failure or cancellation is
	 * the request's result, even if a newer write has the business key by then. Under
	 * `per: content`, so is its success. */
	struct operation_id awaited;
	bool has_left; /* its client, which therefore learns nothing */

	struct store_operation *ended; /* out: `awaited` in that case, and nothing else is done */
	int64_t first_unknown; /* out: id_op() of the oldest unknown write that it follows; or 0 */
	int64_t found;	       /* out: a digest of the hits; 0 if there is none */
	int64_t found_ms;      /* out: when they were read */
};

#endif
