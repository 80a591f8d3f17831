/* Applies limits.memory to the gateway's budget. */
#ifndef GATE_MEMORY_LIMIT_H
#define GATE_MEMORY_LIMIT_H

#include "gate/gate.h"

/* limits.memory, or less if the operating system allows less. Any thread. */
size_t memory_limit_budget(const struct settings *settings);

/* At start-up and after a reload, on the control thread. */
void memory_limit_apply(struct gate *gate);

#endif
