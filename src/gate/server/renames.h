/* Lets the pending operations of a file follow their upstream to a new name. */
#ifndef GATE_SERVER_RENAMES_H
#define GATE_SERVER_RENAMES_H

#include "gate/gate.h"

/*
 * Records the upstreams' names, and sets their former_names. Only files with the same `scope` share
 * names. Control thread; waits for the store. After a failure, the operations of a former name wait
 * for the next load.
 */
void renames_load(struct gate *gate, struct settings *settings, struct str scope);

#endif
