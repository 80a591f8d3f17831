/*
 * Counts caps. Each period of a cap has a *counter*: a budget row that its first write opens. The
 * limit comes with each claim, so a new one applies to what has been spent.
 *
 * A DOCUMENT_CAP says whose a counter is, for lists and notifications. An operation with
 * RULE_CAPPED has an alias for each of its shares, so returning them needs neither its body nor its
 * settings. Functions return 0 or a failure unless they say otherwise.
 */
#ifndef STORE_LOGIC_CAPS_H
#define STORE_LOGIC_CAPS_H

#include "store/caps.h"
#include "store/logic/ledger.h"

/* The name of the counter of cap `index` at that time. */
struct hash caps_counter_hash(const struct cap_request *request, size_t index, struct str account,
			      int64_t now_ms);

/*
 * Whether a claim, or a move that resumes, fits all of its caps. `unsent` is the stored write that
 * it would send; NULL for a new one. Also STORE_CAP_AMOUNT, or STORE_OVER_CAP with view.cap.
 * Only a counter's first refusal writes anything: its notification.
 */
[[nodiscard]] int caps_judge(struct ledger *ledger, struct store_command *command,
			     const struct store_operation *unsent);

/* Takes what caps_judge() allowed. The caller stores the rule of a new write, command->record. */
[[nodiscard]] int caps_spend(struct ledger *ledger, const struct store_command *command,
			     struct store_operation *unsent, struct ledger_rule *rule);

/* For an operation with RULE_CAPPED. Reserving only locks the counters that returning changes. */
[[nodiscard]] int caps_return(struct ledger *ledger, int64_t op);
[[nodiscard]] int caps_reserve(struct ledger *ledger, int64_t op);

/* Before the budget row `key` is deleted, which need not be a counter. */
[[nodiscard]] int caps_before_purge(struct ledger *ledger, int64_t key);

/* STORE_CAPS. */
[[nodiscard]] int caps_list(struct ledger *ledger, struct store_command *command);

/* STORE_NOTICES, with the cap of each NOTICE_CAP_REACHED. */
[[nodiscard]] int caps_list_notices(struct ledger *ledger, struct store_command *command);

#endif
