/*
 * Lets `serve` finish the operations of runs that have a copy of its file.
 *
 * Such a run stores its upstreams under other names (config/project.h). It records each name with
 * a digest of its rules and server, and `serve` adopts the names whose digest is its own.
 */
#ifndef GATE_ADOPTION_H
#define GATE_ADOPTION_H

#include "gate/gate.h"

/* Both wait for the store. After a failure, the operations wait for the next call. */
void adoption_offer(struct gate *gate, const struct settings *settings);
void adoption_load(struct gate *gate);

/* Any thread. Like settings_upstream(), but also finds a stored name that is adopted. */
const struct settings_upstream *
adoption_upstream(const struct gate *gate, const struct settings *settings, struct str stored);

#endif
