/*
 * How long a write that is unique per content keeps its business key.
 *
 * Two equal writes can both be wanted, so the key ends once a client has the result, or with `for`.
 * Each write stores its own `for`, as the distance from its creation to rule.until_ms.
 * `hold` is not stored: a claim brings the loaded file's, for writes that have RULE_HAS_HOLD.
 */
#ifndef STORE_LOGIC_CONTENT_KEYS_H
#define STORE_LOGIC_CONTENT_KEYS_H

#include "store/logic/ledger.h"

/* For a write that has ended. */
int64_t content_keys_end_ms(const struct store_operation *record, const struct ledger_rule *rule);

/* For one that is open; *out_ms is 0 if that depends on its outcome. 0 or a failure. */
[[nodiscard]] int content_keys_read_open_end(struct ledger *ledger,
					     const struct store_operation *record,
					     const struct ledger_rule *rule, int64_t *out_ms);

/* Sets hit->holds_key and hit->is_recent, from the rest of `hit`. */
void content_keys_judge(const struct store_operation *record, const struct ledger_rule *rule,
			int64_t now_ms, struct declared_hit *hit);

/*
 * After that, for a claim: sets hit->is_past_hold, with which the write no longer holds its key,
 * and hit->is_untold and hit->commit_ms.
 */
void content_keys_judge_hold(const struct store_declared *declared, int64_t now_ms,
			     struct declared_hit *hit);

/* These return 0 or a failure, and do nothing for other writes. */

/* Sets record->has_lapsed_key. */
[[nodiscard]] int content_keys_read_lapse(struct ledger *ledger, struct store_operation *record,
					  const struct ledger_rule *rule);

/* After `claim` has made its operation. */
[[nodiscard]] int content_keys_begin(struct ledger *ledger, struct store_command *claim);

/* Keeps a resend from extending `for`. The write has been unknown since `since_ms`. */
[[nodiscard]] int content_keys_note_resend(struct ledger *ledger, struct store_operation *record,
					   struct ledger_rule *rule, int64_t since_ms);

#endif
