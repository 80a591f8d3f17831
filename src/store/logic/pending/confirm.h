/*
 * The store's part of `unique.confirm` (see store/confirm.h).
 *
 * A write without faults reads two aliases, and only an attempt's first one writes any. A write
 * whose caller may not learn its end is linked into a list for its action and path when that
 * happens. A claim reads that list, and a successful one drops it once all have been told.
 */
#ifndef STORE_LOGIC_CONFIRM_H
#define STORE_LOGIC_CONFIRM_H

#include "store/logic/ledger.h"

/* These return 0 or a failure, and do nothing for a claim to which `confirm` does not apply. */
[[nodiscard]] int confirm_read(struct ledger *ledger, struct store_command *claim);
[[nodiscard]] int confirm_note_pass(struct ledger *ledger, const struct store_command *claim);

/* After confirm_read(): must the worker look at earlier writes before the request is sent? */
bool confirm_stops_claim(const struct store_command *claim);

/* The aliases that confirm_read() needs first. Returns their number. */
size_t confirm_names(const struct store_command *claim, struct hash out[2]);

/* The write's caller may not learn how it ends. */
[[nodiscard]] int confirm_add_unreported(struct ledger *ledger, int64_t op);

/* The same if a send has left it unknown. After a tool's own error, a correction is ordinary. */
[[nodiscard]] int confirm_follow(struct ledger *ledger, const struct store_operation *record,
				 const struct ledger_rule *rule, const struct store_answer *answer);

/* STORE_CONFIRM_NOTE. */
[[nodiscard]] int confirm_note_refusal(struct ledger *ledger, const struct store_command *command);

#endif
