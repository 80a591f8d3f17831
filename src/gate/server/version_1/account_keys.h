/* Keeps a run's business keys when its credential changes, or warns that it cannot. */
#ifndef GATE_SERVER_VERSION_1_ACCOUNT_KEYS_H
#define GATE_SERVER_VERSION_1_ACCOUNT_KEYS_H

#include "gate/gate.h"

/* former_accounts_load(), if these version 1 settings name an action. */
int account_keys_load(struct gate *gate, struct settings *settings);

/* Appends a line for each way in which a new credential would get past a run's business keys. */
void account_keys_warn(const struct settings *settings, struct buf *out);

#endif
