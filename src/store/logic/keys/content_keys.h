/*
 * What the store keeps about a write that is unique per content. reservation.c has its rules.
 *
 * Each write stores its own `for`, as the distance from its creation to rule.until_ms.
 */
#ifndef STORE_LOGIC_CONTENT_KEYS_H
#define STORE_LOGIC_CONTENT_KEYS_H

#include "store/logic/ledger.h"

/* When an open write's key ends; 0 if that depends on its outcome. 0 or a failure. */
[[nodiscard]] int content_keys_read_open_end(struct ledger *ledger,
					     const struct store_operation *record,
					     const struct ledger_rule *rule, int64_t *out_ms);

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
