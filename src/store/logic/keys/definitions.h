/* The commands of store/definitions.h. Each returns 0, a result named there, or a failure. */
#ifndef STORE_LOGIC_KEYS_DEFINITIONS_H
#define STORE_LOGIC_KEYS_DEFINITIONS_H

#include "store/logic/ledger.h"

/* Before a claim starts a write, and after it has locked its keys. */
[[nodiscard]] int definitions_check(struct ledger *ledger, struct store_command *command);

/* Its part that returns STORE_OUTDATED. Unless the claim reserves a key, its own may have ended. */
[[nodiscard]] int definitions_find_newer(struct ledger *ledger, struct store_command *command,
					 bool reserves_key);

/* Before the index is replaced. */
[[nodiscard]] int definitions_change(struct ledger *ledger,
				     const struct store_definition_change *change);

/* 1 if the stored index has a definition with this ID. */
[[nodiscard]] int definitions_include(struct ledger *ledger, int64_t id);

[[nodiscard]] int definitions_list_keys(struct ledger *ledger, struct store_command *command);

/* Caches the index document, which is empty if there is none. A shared engine reads it ahead. */
[[nodiscard]] int definitions_cache(struct ledger *ledger, struct stored_text stored);

#endif
