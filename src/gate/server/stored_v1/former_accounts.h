/* Finds the accounts under which runs stored business keys before their actions were named. */
#ifndef GATE_SERVER_FORMER_ACCOUNTS_H
#define GATE_SERVER_FORMER_ACCOUNTS_H

#include "gate/gate.h"

/* Control thread; waits for the store. Sets settings->named.former. 0, or a failure. */
int former_accounts_load(struct gate *gate, struct settings *settings);

#endif
