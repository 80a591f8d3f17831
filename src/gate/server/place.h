/*
 * Machines that share a database may have different files at one path, as two branches of a CI job
 * do. So a path counts only together with a random number in the data directory, its place.
 */
#ifndef GATE_SERVER_PLACE_H
#define GATE_SERVER_PLACE_H

#include "gate/gate.h"

/* 0 if it has none. Only a new directory gets one, because it changes the stored names. */
int64_t place_of(const struct gate *gate, bool is_new);

#endif
