/* The store's part of a claim with a version 2 business key (see store/declared.h). */
#ifndef STORE_DECLARED_KEYS_H
#define STORE_DECLARED_KEYS_H

#include "store/logic/ledger.h"

/* Fills what `hit` says about its record's state and key. 0, or a failure. */
[[nodiscard]] int declared_keys_read_hit(struct ledger *ledger, const struct store_declared *claim,
					 int64_t now_ms, struct declared_hit *hit);

/* Stores the claim's replayed key and first content with this operation. 0, or a failure. */
[[nodiscard]] int declared_keys_note(struct ledger *ledger, const struct store_command *claim,
				     const struct store_operation *record);

/* Cancels the unsent operation that a claim replaces, or that a move found absent after its key had
 * lapsed. 0, or a failure. */
[[nodiscard]] int declared_keys_cancel(struct ledger *ledger, struct store_command *by,
				       const struct store_operation *unsent);

/* Does it stop other requests with its business key? 1, 0, or a failure. */
[[nodiscard]] int declared_keys_holds(struct ledger *ledger, const struct store_operation *record,
				      int64_t now_ms);

/* When its key ends or has ended, for people; 0 if that is not known yet. 0, or a failure. */
[[nodiscard]] int declared_keys_read_end(struct ledger *ledger,
					 const struct store_operation *record,
					 const struct ledger_rule *rule, int64_t *out_ms);

/* After its outcome: keeps the operation, whatever its retention, for as long as its key. */
void declared_keys_retain(struct store_operation *record, const struct ledger_rule *rule,
			  enum approval_stand stand);

#endif
