/* Finds the accounts under which runs stored business keys before their actions were named. */
#ifndef GATE_SERVER_FORMER_ACCOUNTS_H
#define GATE_SERVER_FORMER_ACCOUNTS_H

#include "gate/server/changes/load.h"

/* Waits for the store. Sets settings->named.former, and warns if some are missing. 0, or a failure.
 */
[[nodiscard]] int former_accounts_load(struct load *load);

#endif
